//! Supports the API versions that Kafka 4.3 has but the `kafka-protocol` codec does not.
//!
//! Each such version has the layout of a version that the codec supports, plus a few new fields. The shim passes each
//! new field through the codec as a tagged field of its struct, with a private tag. Handlers read and write those
//! tagged fields.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use bytes::Bytes;
use kafka_protocol::messages::RequestKind;
use uuid::Uuid;

use super::shape::{Shape, ShapeError, Walk, parse};

/// The first private tag. Kafka's own tags are small numbers.
const FIRST_TAG: i32 = 10_000;
/// The topic id, which replaces the topic name.
const TOPIC_ID: i32 = FIRST_TAG;
/// 1 if a share consumer wants a strict limit on the number of records (KIP-1206).
pub(crate) const ACQUIRE_MODE: i32 = FIRST_TAG + 1;
/// 1 if the acknowledgements may renew acquisition locks (KIP-1222).
pub(crate) const IS_RENEWAL: i32 = FIRST_TAG + 2;
/// The acquisition lock timeout, in milliseconds.
pub(crate) const LOCK_TIMEOUT: i32 = FIRST_TAG + 3;
/// The lag of a share partition: the number of records that are not yet processed (KIP-1226).
pub(crate) const LAG: i32 = FIRST_TAG + 4;

/// Each shim has an API key and a version. For both the request and the response, it has the version that the codec
/// uses instead, and the wire layout if that differs.
///
/// Layouts use the notation of `shapes.txt`, with two additions. `+` and a digit precede a new field, whose tag is
/// `FIRST_TAG` plus that digit. `-` is an empty string that only the codec's version has.
const SHIMS: [(i16, i16, CodecVersion, CodecVersion); 9] = [
    (2, 11, (10, ""), (10, "")),
    (8, 10, (9, "(c4cCk(+0u-k(484Ct)t)t)"), (10, "")),
    (9, 10, (9, "(k(cC4K(+0u-k4t)t)1t)"), (10, "")),
    (27, 2, (1, "(k(821k(ck4t)4+51t)t)"), (1, "")),
    (35, 5, (4, ""), (4, "(42k(2ck(ck(4881t)t)88+61t)t)")),
    (78, 2, (1, "(CC444444+11+21k(uk(4k(88k1t)t)t)k(uk4t)t)"), (1, "")),
    (79, 2, (1, "(CC4+21k(uk(4k(88k1t)t)t)t)"), (1, "(42C+34k(uk(42C(44t)t)t)k(4c4Ct)t)")),
    (80, 1, (0, "(C44uk(cc2t)+71t)"), (0, "")),
    (90, 1, (0, ""), (0, "(4k(ck(cuk(484+482Ct)t)2Ct)t)")),
];

type CodecVersion = (i16, &'static str);

/// The parsed layouts of [`SHIMS`].
static SHAPES: LazyLock<Vec<[Option<Shape>; 2]>> = LazyLock::new(|| {
    let shape = |(_, text): CodecVersion| (!text.is_empty()).then(|| parse(&mut text.as_bytes()));
    SHIMS.iter().map(|(_, _, request, response)| [shape(*request), shape(*response)]).collect()
});

fn index(key: i16, version: i16) -> Option<usize> {
    SHIMS.iter().position(|(api, new_fields, _, _)| (*api, *new_fields) == (key, version))
}

/// Returns the version with which the codec decodes a request.
pub(super) fn request_version(key: i16, version: i16) -> i16 {
    index(key, version).map_or(version, |index| SHIMS[index].2.0)
}

/// Returns the version with which the codec encodes a response.
pub(super) fn response_version(key: i16, version: i16) -> i16 {
    index(key, version).map_or(version, |index| SHIMS[index].3.0)
}

/// Converts a request body to the layout that the codec decodes.
pub(super) fn request(key: i16, version: i16, body: Bytes) -> Result<Bytes, ShapeError> {
    let Some(shape) = index(key, version).and_then(|index| SHAPES[index][0].as_ref()) else { return Ok(body) };
    let mut copier = Copier { walk: Walk::new(&body), out: Vec::with_capacity(body.len() + 64) };
    copier.copy(shape, Copier::move_to_tags)?;
    Ok(copier.out.into())
}

/// Moves topic ids from their private tags to the fields that the codec's structs already have for them.
pub(super) fn restore_topic_ids(request: &mut RequestKind) {
    let id = |tagged: &mut BTreeMap<i32, Bytes>| tagged.remove(&TOPIC_ID).and_then(|id| Uuid::from_slice(&id).ok());
    match request {
        RequestKind::OffsetCommit(body) => {
            for topic in &mut body.topics {
                topic.topic_id = id(&mut topic.unknown_tagged_fields).unwrap_or_default();
            }
        }
        RequestKind::OffsetFetch(body) => {
            for topic in body.groups.iter_mut().filter_map(|group| group.topics.as_mut()).flatten() {
                topic.topic_id = id(&mut topic.unknown_tagged_fields).unwrap_or_default();
            }
        }
        _ => {}
    }
}

/// Converts an encoded response to the layout that the client expects. Returns `None` if no conversion is needed.
///
/// # Errors
///
/// Fails if the codec's output does not match the layout in [`SHIMS`], which is a bug.
pub(super) fn response(key: i16, version: i16, body: &[u8]) -> Result<Option<Vec<u8>>, ShapeError> {
    let Some(shape) = index(key, version).and_then(|index| SHAPES[index][1].as_ref()) else { return Ok(None) };
    let mut copier = Copier { walk: Walk::new(body), out: Vec::with_capacity(body.len() + 64) };
    copier.copy(shape, Copier::move_from_tags)?;
    Ok(Some(copier.out))
}

/// Copies a message, and moves its new fields to or from tagged fields.
struct Copier<'a> {
    walk: Walk<'a>,
    out: Vec<u8>,
}

/// Copies the fields of one struct.
type Fields<'a> = fn(&mut Copier<'a>, &[Shape]) -> Result<(), ShapeError>;

impl<'a> Copier<'a> {
    fn copy(&mut self, shape: &Shape, fields: Fields<'a>) -> Result<(), ShapeError> {
        match shape {
            Shape::Struct(inside) => fields(self, inside),
            Shape::Array { length, nullable, element } => {
                let mut count = 0;
                let written = self.walk.capture(|walk| {
                    count = walk.length(*length, *nullable)?.unwrap_or(0);
                    Ok(())
                })?;
                self.out.extend_from_slice(written);
                (0..count).try_for_each(|_| self.copy(element, fields))
            }
            other => {
                let written = self.walk.capture(|walk| walk.walk(other))?;
                self.out.extend_from_slice(written);
                Ok(())
            }
        }
    }

    fn move_to_tags(&mut self, fields: &[Shape]) -> Result<(), ShapeError> {
        let mut moved = Vec::new();
        for field in fields {
            match field {
                Shape::Newer { digit, shape } => moved.push((*digit, self.walk.capture(|walk| walk.walk(shape))?)),
                Shape::Absent => self.out.push(1),
                Shape::Tags(_) => {
                    let mut tags = self.tags()?;
                    tags.extend(moved.drain(..).map(|(digit, value)| (FIRST_TAG + i32::from(digit), value)));
                    self.write_tags(&tags);
                }
                other => self.copy(other, Self::move_to_tags)?,
            }
        }
        Ok(())
    }

    fn move_from_tags(&mut self, fields: &[Shape]) -> Result<(), ShapeError> {
        let mut positions = Vec::new();
        for field in fields {
            match field {
                Shape::Newer { digit, shape } => positions.push((FIRST_TAG + i32::from(*digit), self.out.len(), shape)),
                Shape::Tags(_) => {
                    let (new_fields, rest): (Vec<_>, Vec<_>) =
                        self.tags()?.into_iter().partition(|(tag, _)| *tag >= FIRST_TAG);
                    self.write_tags(&rest);
                    for (wanted, position, shape) in positions.drain(..).rev() {
                        let value = new_fields.iter().find(|(tag, _)| *tag == wanted).map(|(_, value)| value.to_vec());
                        self.out.splice(position..position, value.unwrap_or_else(|| shape.zeros()));
                    }
                }
                other => self.copy(other, Self::move_from_tags)?,
            }
        }
        Ok(())
    }

    fn tags(&mut self) -> Result<Vec<(i32, &'a [u8])>, ShapeError> {
        let count = self.walk.varint()?;
        let tag = |_| {
            let number = i32::try_from(self.walk.varint()?).map_err(|_| ShapeError::Varint)?;
            let size = usize::try_from(self.walk.varint()?).unwrap_or(usize::MAX);
            Ok((number, self.walk.take(size)?))
        };
        (0..count).map(tag).collect()
    }

    fn write_tags(&mut self, tags: &[(i32, &[u8])]) {
        self.write_varint(tags.len());
        for (tag, value) in tags {
            self.write_varint(usize::try_from(*tag).unwrap_or(0));
            self.write_varint(value.len());
            self.out.extend_from_slice(value);
        }
    }

    fn write_varint(&mut self, mut value: usize) {
        while value >= 0x80 {
            self.out.push(value.to_le_bytes()[0] | 0x80);
            value >>= 7;
        }
        self.out.push(value.to_le_bytes()[0]);
    }
}

#[cfg(test)]
mod tests;
