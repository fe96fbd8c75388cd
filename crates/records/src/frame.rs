//! The Schema Registry wire format: the magic byte 0, a 4-byte schema id, and the payload.

/// The length of the magic byte and the schema id.
const HEADER_BYTES: usize = 5;

/// A payload and the id of the schema that it was written with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame<'a> {
    /// The schema id.
    pub schema: u32,
    /// The payload. In Protobuf, it starts with the message indexes.
    pub payload: &'a [u8],
}

impl<'a> Frame<'a> {
    /// Splits bytes into schema id and payload, if they are in the wire format.
    pub fn of(bytes: &'a [u8]) -> Option<Self> {
        let (header, payload) = bytes.split_first_chunk::<HEADER_BYTES>()?;
        let [0, id @ ..] = header else { return None };
        Some(Self { schema: u32::from_be_bytes(*id), payload })
    }

    /// Encodes the schema id and the payload.
    pub fn bytes(self) -> Vec<u8> {
        [&[0], self.schema.to_be_bytes().as_slice(), self.payload].concat()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_round_trip_and_other_bytes_are_rejected() {
        let frame = Frame { schema: 258, payload: b"payload" };
        assert_eq!(frame.bytes()[..5], [0, 0, 0, 1, 2]);
        assert_eq!(Frame::of(&frame.bytes()), Some(frame));
        assert_eq!(Frame::of(b"text"), None);
        assert_eq!(Frame::of(&[0, 0, 0, 1]), None);
    }
}
