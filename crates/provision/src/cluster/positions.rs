//! Fetches the committed offsets of many groups in one request; the client library fetches one group at a time.

use std::collections::{BTreeMap, HashMap};

use bytes::Bytes;
use krafka::__private::protocol::{Decode as _, KafkaString, TaggedFields, TryEncode as _};
use krafka::__private::util::varint::{decode_unsigned_varint, encode_unsigned_varint};
use krafka::error::{ErrorCode, KrafkaError};

/// The first version of OffsetFetch that takes several groups: that of Kafka 3.0.
pub(super) const VERSION: i16 = 8;

/// The committed offsets of a group, by topic and partition; `None` for a partition without a commit.
pub(super) type Positions = BTreeMap<(String, i32), Option<i64>>;

/// Encodes an OffsetFetch request for all committed offsets of these groups.
pub(super) fn question(groups: &[String]) -> Result<Vec<u8>, KrafkaError> {
    let mut question = Vec::new();
    encode_unsigned_varint(u32::try_from(groups.len()).unwrap_or(u32::MAX - 1) + 1, &mut question);
    for group in groups {
        KafkaString::new(group).try_encode_compact(&mut question)?;
        // No list of topics, which means all of them, and no tagged fields.
        question.extend([0, 0]);
    }
    // `require_stable` is false, so pending transactional offsets are ignored; no tagged fields.
    question.extend([0, 0]);
    Ok(question)
}

/// Decodes an OffsetFetch response into the committed offsets or the error of each group.
pub(super) fn told(answer: &mut Bytes) -> Result<HashMap<String, Result<Positions, KrafkaError>>, KrafkaError> {
    let _throttled = i32::decode(answer)?;
    let mut groups = HashMap::new();
    for _ in 0..count(answer)? {
        let group = text(answer)?;
        let positions = positions(answer)?;
        let code = ErrorCode::from_i16(i16::decode(answer)?);
        TaggedFields::decode(answer)?;
        let told = if code.is_ok() { Ok(positions) } else { Err(KrafkaError::broker(code, format!("{code:?}"))) };
        groups.insert(group, told);
    }
    Ok(groups)
}

fn positions(answer: &mut Bytes) -> Result<Positions, KrafkaError> {
    let mut positions = Positions::new();
    for _ in 0..count(answer)? {
        let topic = text(answer)?;
        for _ in 0..count(answer)? {
            let (partition, offset, _epoch) = (i32::decode(answer)?, i64::decode(answer)?, i32::decode(answer)?);
            let _metadata = KafkaString::decode_compact(answer)?;
            let code = ErrorCode::from_i16(i16::decode(answer)?);
            TaggedFields::decode(answer)?;
            positions.insert((topic.clone(), partition), Some(offset).filter(|offset| code.is_ok() && *offset >= 0));
        }
        TaggedFields::decode(answer)?;
    }
    Ok(positions)
}

/// Decodes the length of a compact array.
fn count(answer: &mut Bytes) -> Result<u32, KrafkaError> {
    Ok(decode_unsigned_varint(answer)?.saturating_sub(1))
}

fn text(answer: &mut Bytes) -> Result<String, KrafkaError> {
    Ok(KafkaString::decode_compact(answer)?.0.unwrap_or_default())
}
