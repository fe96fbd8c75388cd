//! Implements `Encode` and `Decode` for the standard Rust types that make up the state of stream processors.
//!
//! Generated records call [`encode`](mod@crate::encode) and [`Cursor`] directly. These implementations serve generic
//! code.

use std::collections::BTreeMap;

use crate::{Cursor, Decode, DecodeError, Encode, encode};

macro_rules! numbers {
    ($($type:ty: $name:ident),*) => {$(
        impl Encode for $type {
            #[inline]
            fn encode(&self, out: &mut Vec<u8>) {
                encode::$name(*self, out);
            }
        }

        impl Decode for $type {
            #[inline]
            fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
                cursor.$name()
            }
        }
    )*};
}

numbers!(bool: boolean, i32: int, i64: long, f32: float, f64: double);

impl Encode for u8 {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        out.push(*self);
    }
}

impl Decode for u8 {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        cursor.fixed::<1>().map(|[byte]| byte)
    }
}

impl Encode for u64 {
    /// Uses a fixed eight bytes: `u64` values are hashes, which a varint would not shorten.
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.to_le_bytes());
    }
}

impl Decode for u64 {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        cursor.fixed().map(Self::from_le_bytes)
    }
}

impl Encode for String {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        encode::string(self, out);
    }
}

impl Decode for String {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        cursor.string()
    }
}

impl<T: Encode> Encode for Option<T> {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        encode::option(self.as_ref(), out, T::encode);
    }
}

impl<T: Decode> Decode for Option<T> {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        cursor.option("option", T::decode)
    }
}

impl<T: Encode> Encode for Vec<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode::array(self, out, T::encode);
    }
}

impl<T: Decode> Decode for Vec<T> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        cursor.array(T::decode)
    }
}

impl<T: Encode> Encode for BTreeMap<String, T> {
    fn encode(&self, out: &mut Vec<u8>) {
        encode::map(self, out, T::encode);
    }
}

impl<T: Decode> Decode for BTreeMap<String, T> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        cursor.map(T::decode)
    }
}

impl Encode for () {
    #[inline]
    fn encode(&self, _: &mut Vec<u8>) {}
}

impl Decode for () {
    #[inline]
    fn decode(_: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(())
    }
}

impl<A: Encode, B: Encode> Encode for (A, B) {
    #[inline]
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
        self.1.encode(out);
    }
}

impl<A: Decode, B: Decode> Decode for (A, B) {
    #[inline]
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok((A::decode(cursor)?, B::decode(cursor)?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn assert_round_trips<T: Encode + Decode + PartialEq + std::fmt::Debug>(value: T) {
        let mut bytes = Vec::new();
        value.encode(&mut bytes);
        let mut cursor = Cursor::new(&bytes);
        assert_eq!(T::decode(&mut cursor), Ok(value));
        assert_eq!(cursor.finish(), Ok(()));
    }

    #[test]
    fn values_round_trip() {
        assert_round_trips((-1_i32, i64::MIN));
        assert_round_trips((u64::MAX, true));
        assert_round_trips((1.5_f32, -0.25_f64));
        assert_round_trips(vec![Some("a".to_owned()), None]);
        assert_round_trips((vec![0_u8, 255], ()));
        assert_round_trips(BTreeMap::from([("a".to_owned(), 1_i64)]));
    }
}
