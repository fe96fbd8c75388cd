//! The payload of an Avro schema whose root is `bytes`, with or without a logical type.
//!
//! Confluent's serializers omit the length of such a value, because it extends to the end of the key or value.

use crate::encode;

/// Converts a payload to Avro's encoding.
pub fn with_length(payload: &[u8]) -> Vec<u8> {
    let mut encoded = Vec::with_capacity(payload.len() + 5);
    encode::bytes(payload, &mut encoded);
    encoded
}

/// Converts the encoded value at the offset `start` of `out` to a payload.
pub fn remove_length(out: &mut Vec<u8>, start: usize) {
    if let Some(last) = out.iter().skip(start).position(|byte| *byte < 0x80) {
        out.drain(start..=start + last);
    }
}
