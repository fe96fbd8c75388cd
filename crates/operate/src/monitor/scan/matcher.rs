//! Tests records against a key and a filter, decoding only as much as the test needs.

use monitoring::messages::is_key;
use records::Record;
use records::decode::Part;
use records::filter::Filter;
pub(in crate::monitor) use records::internal::Match;
use records::internal::{RecordFilter, Tally, literal_bytes};

use crate::failure::Failure;
use crate::monitor::decoding::RecordDecoder;

pub(in crate::monitor) struct Matcher {
    key: Option<Key>,
    filter: Option<RecordFilter>,
}

/// A key as the user typed it.
struct Key {
    text: String,
    /// The bytes that it stands for if it is a quoted string, a UUID or `0x…`.
    literal: Option<Vec<u8>>,
    integer: Option<i64>,
}

/// Parses a filter; `None` if it is empty.
pub(in crate::monitor) fn parse_filter(text: &str) -> Result<Option<Filter>, String> {
    match text.trim() {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|error| format!("cannot parse the filter: {error}")),
    }
}

impl Matcher {
    pub(in crate::monitor) fn new(key: &str, filter: Option<Filter>) -> Self {
        let parsed = || Key { text: key.to_owned(), literal: literal_bytes(key), integer: key.parse().ok() };
        Self { key: (!key.is_empty()).then(parsed), filter: filter.map(RecordFilter::new) }
    }

    pub(in crate::monitor) fn matches_all(&self) -> bool {
        self.key.is_none() && self.filter.is_none()
    }

    /// Sets the zone of the filter's times: it converts milliseconds on a local clock to epoch milliseconds.
    pub(in crate::monitor) fn in_zone(self, zone: impl Fn(i64) -> i64 + 'static) -> Self {
        Self { filter: self.filter.map(|filter| filter.in_zone(zone)), ..self }
    }

    /// An empty tally for the records of one topic.
    pub(in crate::monitor) fn tally(&self) -> Tally {
        self.filter.as_ref().map(RecordFilter::tally).unwrap_or_default()
    }

    pub(in crate::monitor) fn test(
        &self,
        record: &Record,
        decoder: &mut RecordDecoder<'_>,
        tally: &mut Tally,
    ) -> Result<Match, Failure> {
        let by_key = self.key.as_ref().map_or(Ok(Match::Yes), |key| key.test(record, decoder))?;
        match &self.filter {
            Some(filter) if by_key == Match::Yes => {
                filter.test((record, decoder.types(record)), &mut decoder.decoder, tally)
            }
            _ => Ok(by_key),
        }
    }
}

impl Key {
    fn test(&self, record: &Record, decoder: &mut RecordDecoder<'_>) -> Result<Match, Failure> {
        let Some(bytes) = record.key.as_deref() else { return Ok(Match::No) };
        if bytes == self.text.as_bytes() || self.literal.as_deref() == Some(bytes) {
            return Ok(Match::Yes);
        }
        Ok(match decoder.key(record)? {
            Part::Value { value, .. } if is_key(&value, &self.text) => Match::Yes,
            Part::Value { value, .. } if value.as_str().is_some_and(|text| self.is_literal(text)) => Match::Yes,
            Part::Value { schema: None, .. } if self.is_integer(bytes) && !decoder.knows_key_type(record) => Match::Yes,
            Part::Unreadable { .. } => Match::Undecodable,
            Part::Value { .. } | Part::Null => Match::No,
        })
    }

    fn is_literal(&self, text: &str) -> bool {
        self.literal.as_deref() == Some(text.as_bytes())
    }

    /// Whether `bytes` are this number, as Kafka's serializers of shorts, integers and longs encode it.
    fn is_integer(&self, bytes: &[u8]) -> bool {
        self.integer.is_some_and(|number| {
            bytes == number.to_be_bytes()
                || i32::try_from(number).is_ok_and(|number| bytes == number.to_be_bytes())
                || u8::try_from(number).is_ok_and(|number| bytes == [0, number])
        })
    }
}
