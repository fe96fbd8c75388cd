//! Stores events unchanged, in any format.

use std::borrow::Borrow;

use topology_codec::{Cursor, Decode, DecodeError, Encode, Event};

use super::key::{read_event, write_event};

/// Wraps a Protobuf message, a JSON document, or a record of one of several schemas for a state store. Avro records
/// need no wrapper.
#[derive(Clone, Debug, PartialEq)]
pub struct Whole<T>(pub T);

impl<T: Event> Encode for Whole<T> {
    fn encode(&self, out: &mut Vec<u8>) {
        let mut bytes = Vec::new();
        write_event(&self.0, &mut bytes);
        topology_codec::encode::bytes(&bytes, out);
    }
}

impl<T: Event> Decode for Whole<T> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let offset = cursor.offset();
        let bytes = cursor.byte_slice()?;
        read_event(bytes).map(Self).ok_or(DecodeError::EndOfInput { offset, needed: bytes.len() })
    }
}

impl<T> From<T> for Whole<T> {
    fn from(value: T) -> Self {
        Self(value)
    }
}

impl<T> Borrow<T> for Whole<T> {
    fn borrow(&self) -> &T {
        &self.0
    }
}
