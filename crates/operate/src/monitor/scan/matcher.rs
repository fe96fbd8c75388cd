//! Tests records against a key and a filter, decoding only as much as the test needs.

use monitoring::messages::is_key;
use records::Record;
use records::decode::Part;
use records::filter::{self, Filter};
use records::frame::Frame;

use crate::failure::Failure;
use crate::monitor::decoding::RecordDecoder;

pub(super) struct Matcher {
    key: Option<String>,
    filter: Option<Filter>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Match {
    Yes,
    No,
    /// The record does not match, but might if it could be decoded.
    Undecodable,
}

/// Parses a filter; `None` if it is empty.
pub(in crate::monitor) fn parse_filter(text: &str) -> Result<Option<Filter>, String> {
    match text.trim() {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|error| format!("cannot parse the filter: {error}")),
    }
}

impl Matcher {
    pub(super) fn new(key: &str, filter: Option<Filter>) -> Self {
        Self { key: (!key.is_empty()).then(|| key.to_owned()), filter }
    }

    pub(super) fn matches_all(&self) -> bool {
        self.key.is_none() && self.filter.is_none()
    }

    /// The fields that the filter refers to.
    pub(super) fn fields(&self) -> Vec<filter::Part> {
        self.filter.as_ref().map(Filter::parts).unwrap_or_default()
    }

    /// Tests a record. Fields that occur in the record are removed from `missing_fields`.
    pub(super) fn test(
        &self,
        record: &Record,
        decoder: &mut RecordDecoder<'_>,
        missing_fields: &mut Vec<filter::Part>,
    ) -> Result<Match, Failure> {
        let by_key = self.key.as_ref().map_or(Ok(Match::Yes), |key| test_key(key, record, decoder))?;
        let Some(filter) = self.filter.as_ref().filter(|_| by_key == Match::Yes) else { return Ok(by_key) };
        let document = decoder.document(record)?;
        missing_fields.retain(|field| !field.is_in(&document));
        // A value of unknown type falls back to plain bytes if its schema is unavailable.
        let lacks_schema = record.value.as_deref().and_then(Frame::of).is_some()
            && document.get("value_schema").is_none()
            && decoder.registry_problem().is_some();
        // A forbidden null is reported as unreadable, but it hides no content that the filter might match.
        let is_hidden =
            |side: &str, bytes: &Option<Vec<u8>>| bytes.is_some() && document["unreadable"].get(side).is_some();
        Ok(if filter.admits(&document) {
            Match::Yes
        } else if lacks_schema || is_hidden("key", &record.key) || is_hidden("value", &record.value) {
            Match::Undecodable
        } else {
            Match::No
        })
    }
}

fn test_key(input: &str, record: &Record, decoder: &mut RecordDecoder<'_>) -> Result<Match, Failure> {
    let Some(bytes) = record.key.as_deref() else { return Ok(Match::No) };
    if bytes == input.as_bytes() {
        return Ok(Match::Yes);
    }
    let is_untyped = !decoder.knows_key_type(record);
    Ok(match decoder.key(record)? {
        Part::Value { value, .. } if is_key(&value, input) => Match::Yes,
        Part::Unreadable { .. } => Match::Undecodable,
        Part::Value { schema: None, .. } if is_untyped && is_integer(bytes, input) => Match::Yes,
        // A key of unknown type falls back to plain bytes if its schema is unavailable.
        Part::Value { schema: None, .. }
            if is_untyped && Frame::of(bytes).is_some() && decoder.registry_problem().is_some() =>
        {
            Match::Undecodable
        }
        Part::Value { .. } | Part::Null => Match::No,
    })
}

/// Whether `bytes` are the number in `input`, as Kafka's `IntegerSerializer` or `LongSerializer` encodes it.
fn is_integer(bytes: &[u8], input: &str) -> bool {
    input.parse::<i32>().is_ok_and(|number| bytes == number.to_be_bytes())
        || input.parse::<i64>().is_ok_and(|number| bytes == number.to_be_bytes())
}
