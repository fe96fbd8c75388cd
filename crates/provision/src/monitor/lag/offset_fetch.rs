//! Fetches the committed offsets of many groups in one request; the client library fetches one group at a time.

use std::collections::HashMap;

use bytes::Bytes;
use krafka::__private::protocol::{Decode as _, KafkaString, TaggedFields, TryEncode as _};
use krafka::__private::util::varint::{decode_unsigned_varint, encode_unsigned_varint};
use krafka::error::{ErrorCode, KrafkaError};

use crate::client::cluster::offsets::CommittedOffsets;

/// The first version of OffsetFetch that takes several groups: that of Kafka 3.0.
pub(super) const VERSION: i16 = 8;

/// Encodes an OffsetFetch request for all committed offsets of these groups.
pub(super) fn encode_request(groups: &[String]) -> Result<Vec<u8>, KrafkaError> {
    let mut request = Vec::new();
    encode_unsigned_varint(u32::try_from(groups.len()).unwrap_or(u32::MAX - 1) + 1, &mut request);
    for group in groups {
        KafkaString::new(group).try_encode_compact(&mut request)?;
        // No list of topics, which means all of them, and no tagged fields.
        request.extend([0, 0]);
    }
    // `require_stable` is false, so pending transactional offsets are ignored; no tagged fields.
    request.extend([0, 0]);
    Ok(request)
}

/// Decodes an OffsetFetch response into the committed offsets or the error of each group.
pub(super) fn decode_response(
    response: &mut Bytes,
) -> Result<HashMap<String, Result<CommittedOffsets, KrafkaError>>, KrafkaError> {
    let _throttled = i32::decode(response)?;
    let mut groups = HashMap::new();
    for _ in 0..array_length(response)? {
        let group = string(response)?;
        let committed_offsets = decode_offsets(response)?;
        let code = ErrorCode::from_i16(i16::decode(response)?);
        TaggedFields::decode(response)?;
        let offsets =
            if code.is_ok() { Ok(committed_offsets) } else { Err(KrafkaError::broker(code, format!("{code:?}"))) };
        groups.insert(group, offsets);
    }
    Ok(groups)
}

fn decode_offsets(response: &mut Bytes) -> Result<CommittedOffsets, KrafkaError> {
    let mut committed_offsets = CommittedOffsets::new();
    for _ in 0..array_length(response)? {
        let topic = string(response)?;
        for _ in 0..array_length(response)? {
            let (partition, offset, _epoch) = (i32::decode(response)?, i64::decode(response)?, i32::decode(response)?);
            let _metadata = KafkaString::decode_compact(response)?;
            let code = ErrorCode::from_i16(i16::decode(response)?);
            TaggedFields::decode(response)?;
            committed_offsets
                .insert((topic.clone(), partition), Some(offset).filter(|offset| code.is_ok() && *offset >= 0));
        }
        TaggedFields::decode(response)?;
    }
    Ok(committed_offsets)
}

/// Decodes the length of a compact array.
fn array_length(response: &mut Bytes) -> Result<u32, KrafkaError> {
    Ok(decode_unsigned_varint(response)?.saturating_sub(1))
}

fn string(response: &mut Bytes) -> Result<String, KrafkaError> {
    Ok(KafkaString::decode_compact(response)?.0.unwrap_or_default())
}
