//! Tests records against a key and a filter, decoding only as much as the test needs.

use records::Record;
use records::filter::Filter;
pub(in crate::operations::monitor) use records::internal::Match;
use records::internal::{RecordFilter, Tally};

use super::key::Key;
use crate::failure::Failure;
use crate::operations::monitor::decoding::RecordDecoder;

pub(in crate::operations::monitor) struct Matcher {
    key: Option<Key>,
    filter: Option<RecordFilter>,
}

/// Parses a filter; `None` if it is empty.
pub(in crate::operations::monitor) fn parse_filter(text: &str) -> Result<Option<Filter>, String> {
    match text.trim() {
        "" => Ok(None),
        text => text.parse().map(Some).map_err(|error| format!("cannot parse the filter: {error}")),
    }
}

impl Matcher {
    pub(in crate::operations::monitor) fn new(key: &str, filter: Option<Filter>) -> Self {
        Self { key: (!key.is_empty()).then(|| Key::new(key)), filter: filter.map(RecordFilter::new) }
    }

    pub(in crate::operations::monitor) fn matches_all(&self) -> bool {
        self.key.is_none() && self.filter.is_none()
    }

    /// Sets the zone of the filter's times: it converts milliseconds on a local clock to epoch milliseconds.
    pub(in crate::operations::monitor) fn in_zone(self, zone: impl Fn(i64) -> i64 + 'static) -> Self {
        Self { filter: self.filter.map(|filter| filter.in_zone(zone)), ..self }
    }

    /// An empty tally for the records of one topic.
    pub(in crate::operations::monitor) fn tally(&self) -> Tally {
        self.filter.as_ref().map_or_default(RecordFilter::tally)
    }

    pub(in crate::operations::monitor) fn test(
        &self,
        record: &Record,
        decoder: &mut RecordDecoder<'_>,
        tally: &mut Tally,
    ) -> Result<Match, Failure> {
        let by_key = self.key.as_ref().map_or(Ok(Match::Yes), |key| key.test(record, decoder, tally))?;
        match &self.filter {
            Some(filter) if by_key == Match::Yes => {
                filter.test((record, decoder.types(record)), &mut decoder.decoder, tally)
            }
            _ => Ok(by_key),
        }
    }
}
