//! Recognises the partial aggregates in repartition topics, and reads what does not depend on the types of their functions.
//!
//! The runtime's `streams::operator::partial_aggregate` describes and writes the format.

use crate::{Cursor, pack};

/// The prefix of a partial aggregate: a byte that starts neither a string nor a framed record, and `sum`. The format
/// version and a fingerprint follow, and all together are longer than any encoded number.
pub const MARK: [u8; 4] = *b"\xffsum";

/// Whether a value is a partial aggregate, whatever its version and its functions.
#[inline]
pub fn is_partial_aggregate(topic: &str, value: Option<&[u8]>) -> bool {
    // Other producers may write such bytes to topics that are not internal to the processor.
    pack::may_hold_packs(topic) && value.is_some_and(|value| value.starts_with(&MARK))
}

/// What a partial aggregate says about itself. Version 1 has no field besides its version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PartialSummary {
    /// The version of its format.
    pub version: u8,
    /// The number of its aggregate functions.
    pub functions: Option<usize>,
    /// The number of records that it represents.
    pub records: Option<i64>,
    /// The earliest event time of those records, if they belong to a session.
    pub first: Option<i64>,
}

impl PartialSummary {
    /// Reads the start of a partial aggregate; `None` if it is truncated, or has an unknown version.
    pub fn read(value: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(value.strip_prefix(&MARK)?);
        let [version @ 1..=3, _, _, _, _] = cursor.fixed().ok()? else { return None };
        if version == 1 {
            return Some(Self { version, ..Self::default() });
        }
        let functions = usize::try_from(cursor.long().ok()?).ok()?;
        let mut cursor = Cursor::new(cursor.rest().get(functions.checked_mul(size_of::<u32>())?..)?);
        let (records, first) = (cursor.long().ok()?, (version == 3).then(|| cursor.long()).transpose().ok()?);
        Some(Self { version, functions: Some(functions), records: Some(records), first })
    }
}
