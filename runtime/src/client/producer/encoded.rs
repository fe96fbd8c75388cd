//! Locates an encoded key or value in a buffer.

use crate::record::error::SendError;
use crate::schema::format::{Format, Presence};
use crate::schema::topic_schemas::TopicSchemas;

/// The position of a key or a value in a buffer, or null.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Span {
    start: usize,
    end: usize,
}

impl Span {
    /// No buffer has a range that ends before its start. An `Option` would enlarge every staged record.
    pub(crate) const NULL: Self = Self { start: 1, end: 0 };

    #[inline]
    pub(crate) fn written(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>) -> Presence) -> Self {
        let start = out.len();
        match write(out) {
            Presence::Null => Self::NULL,
            Presence::Bytes => Self { start, end: out.len() },
        }
    }

    /// Appends a value of a topic, unless its format refuses it.
    #[inline]
    pub(crate) fn of_value<V: Format>(
        value: &V::Borrowed,
        schemas: &TopicSchemas,
        out: &mut Vec<u8>,
    ) -> Result<Self, SendError> {
        let start = out.len();
        match V::try_encode(value, &schemas.value, out) {
            Ok(Presence::Null) => Ok(Self::NULL),
            Ok(Presence::Bytes) => Ok(Self { start, end: out.len() }),
            Err(reason) => Err(SendError::Refused { topic: schemas.topic.to_owned(), reason }),
        }
    }

    #[inline]
    pub(crate) fn of(self, buffer: &[u8]) -> Option<&[u8]> {
        buffer.get(self.start..self.end)
    }
}
