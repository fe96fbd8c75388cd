//! Encodes the ranks that `max_by` and `min_by` compare as bytes with the same order, so that the state does not depend
//! on their type.

use std::cmp::Reverse;

use topology_codec::{
    AnyDecimal, Date, Decimal, LocalTimestampMicros, LocalTimestampMillis, LocalTimestampNanos, TimeMicros, TimeMillis,
    TimestampMicros, TimestampMillis, TimestampNanos, Uuid,
};

/// A value that `max_by` and `min_by` can compare. NaN is larger than any other number.
#[diagnostic::on_unimplemented(
    message = "`max_by` and `min_by` cannot compare `{Self}`",
    note = "pass a number, a string, a time, or a tuple of two to four of those; an `Option` needs a nullable result, and cannot be in a tuple"
)]
pub trait Rank {
    /// Appends bytes that sort as the value does. The bytes of one value are never a prefix of another's.
    fn write_rank(&self, out: &mut Vec<u8>);
}

/// Implements `Rank` for types that are ordered by converting them to another type.
macro_rules! ranked_as {
    ($($($name:ty),+ => |$value:ident| $rank:expr;)*) => {$(
        ranked_as!(@each [$($name),+] $value $rank);
    )*};
    (@each [$($name:ty),+] $value:ident $rank:expr) => {$(
        impl Rank for $name {
            #[inline]
            fn write_rank(&self, out: &mut Vec<u8>) {
                let $value = self;
                $rank.write_rank(out);
            }
        }
    )+};
}

// All integers have one encoding, so a field can be widened.
ranked_as! {
    bool, i8, i16, i32, u8, u16, u32 => |number| i64::from(*number);
    u64 => |number| i128::from(*number);
    usize => |number| *number as i128;
    f32 => |number| f64::from(*number);
    str, String => |text| text.as_bytes();
    Vec<u8> => |bytes| bytes.as_slice();
    Uuid => |id| id.to_bytes().as_slice();
    Date, TimeMillis, TimeMicros, TimestampMillis, TimestampMicros, TimestampNanos => |time| time.0;
    LocalTimestampMillis, LocalTimestampMicros, LocalTimestampNanos => |time| time.0;
}

impl Rank for i128 {
    /// Writes a length byte, inverted for a negative number, and then the significant bytes.
    #[inline]
    fn write_rank(&self, out: &mut Vec<u8>) {
        let (sign, magnitude) = if *self < 0 { (u8::MAX, !*self) } else { (0, *self) };
        let length = 16 - magnitude.leading_zeros() / 8;
        out.push((0x80 + length.to_le_bytes()[0]) ^ sign);
        // Appending a fixed number of bytes and truncating is faster than a variable-length copy.
        let end = out.len() + length as usize;
        out.extend_from_slice(&self.unbounded_shl(8 * (16 - length)).to_be_bytes());
        out.truncate(end);
    }
}

impl Rank for i64 {
    /// As for `i128`, which takes twice as long.
    #[inline]
    fn write_rank(&self, out: &mut Vec<u8>) {
        let (sign, magnitude) = if *self < 0 { (u8::MAX, !*self) } else { (0, *self) };
        let length = 8 - magnitude.leading_zeros() / 8;
        let mut bytes = [(0x80 + length.to_le_bytes()[0]) ^ sign; 9];
        bytes[1..].copy_from_slice(&self.wrapping_shl(8 * (8 - length)).to_be_bytes());
        let end = out.len() + 1 + length as usize;
        out.extend_from_slice(&bytes);
        out.truncate(end);
    }
}

impl Rank for f64 {
    fn write_rank(&self, out: &mut Vec<u8>) {
        const SIGN: u64 = 1 << 63;
        // Adding 0.0 turns -0.0 into 0.0.
        let bits = if self.is_nan() { !SIGN } else { (self + 0.0).to_bits() };
        out.extend_from_slice(&(if bits & SIGN == 0 { bits | SIGN } else { !bits }).to_be_bytes());
    }
}

impl Rank for [u8] {
    /// Two zero bytes terminate the value, so a zero byte within it is escaped.
    fn write_rank(&self, out: &mut Vec<u8>) {
        for byte in self {
            out.push(*byte);
            out.extend((*byte == 0).then_some(1));
        }
        out.extend_from_slice(&[0, 0]);
    }
}

impl<const SCALE: u32> Rank for Decimal<SCALE> {
    fn write_rank(&self, out: &mut Vec<u8>) {
        self.unscaled().write_rank(out);
    }
}

impl Rank for AnyDecimal {
    /// The scale may differ from record to record, so this writes the sign, the exponent and the significant digits.
    fn write_rank(&self, out: &mut Vec<u8>) {
        let digits = self.unscaled().unsigned_abs().to_string();
        let magnitude = (digits.len() as i128 - i128::from(self.scale()), digits.trim_end_matches('0'));
        match self.unscaled().signum() {
            0 => 0.write_rank(out),
            1 => (1, magnitude).write_rank(out),
            _ => (-1, Reverse(magnitude)).write_rank(out),
        }
    }
}

impl<T: Rank + ?Sized> Rank for &T {
    fn write_rank(&self, out: &mut Vec<u8>) {
        (**self).write_rank(out);
    }
}

impl<T: Rank> Rank for Reverse<T> {
    fn write_rank(&self, out: &mut Vec<u8>) {
        let start = out.len();
        self.0.write_rank(out);
        out[start..].iter_mut().for_each(|byte| *byte = !*byte);
    }
}

macro_rules! tuples {
    ($(($($name:ident $position:tt),+))*) => {$(
        impl<$($name: Rank),+> Rank for ($($name,)+) {
            fn write_rank(&self, out: &mut Vec<u8>) {
                $(self.$position.write_rank(out);)+
            }
        }
    )*};
}

tuples!((A 0, B 1)(A 0, B 1, C 2)(A 0, B 1, C 2, D 3));

#[cfg(test)]
mod tests {
    use topology_codec::dec;

    use super::*;

    fn bytes(rank: &impl Rank) -> Vec<u8> {
        let mut out = Vec::new();
        rank.write_rank(&mut out);
        out
    }

    /// Checks the order of the encoded values, also reversed, and with a suffix that must not affect the order.
    #[track_caller]
    fn assert_ascending<T: Rank + std::fmt::Debug>(values: &[T]) {
        for pair in values.windows(2) {
            assert!(bytes(&(&pair[0], i64::MAX)) < bytes(&(&pair[1], i64::MIN)), "{pair:?}");
            assert!(bytes(&(Reverse(&pair[0]), i64::MIN)) > bytes(&(Reverse(&pair[1]), i64::MAX)), "{pair:?}");
        }
    }

    #[test]
    fn bytes_sort_as_their_values() {
        assert_ascending(&[i128::MIN, -65_537, -65_536, -257, -256, -255, -2, -1, 0, 1, 255, 256, 65_536, i128::MAX]);
        assert_ascending(&[f64::NEG_INFINITY, -1.5, -1e-320, 0.0, 1e-320, 2.0, f64::INFINITY, -f64::NAN]);
        assert_ascending(&[
            dec!(-10),
            dec!(-9.99),
            dec!(-9.9),
            dec!(0.00),
            dec!(0.05),
            dec!(0.5),
            dec!(0.51),
            dec!(10),
        ]);
        assert_eq!(bytes(&dec!(1.50)), bytes(&dec!(1.5)));
        assert_ascending(&["", "\0", "\0\0", "\0a", "\u{1}", "a", "a\0", "aa", "b", "é"]);
        assert_eq!([0, -1, 258, -256].map(|number| bytes(&number)), [&[0x80][..], &[0x7f], &[0x82, 1, 2], &[0x7e, 0]]);
        for number in (0..63).flat_map(|bits| [1_i64 << bits, (1 << bits) - 1]).flat_map(|number| [number, !number]) {
            assert_eq!(bytes(&number), bytes(&i128::from(number)), "{number}");
        }
        assert_eq!((bytes(&-0.0), bytes(&7_i32)), (bytes(&0.0), bytes(&7_u64)));
    }
}
