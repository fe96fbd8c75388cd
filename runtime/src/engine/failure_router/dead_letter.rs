//! The format of records in retry and dead-letter topics: the original key, value and headers, followed by headers that
//! describe the failure.

use std::time::{SystemTime, UNIX_EPOCH};

use crate::engine::{Failure, RawRecord};
use crate::librdkafka::Header;
use crate::record::error::SendError;

/// The number of failure headers.
pub(super) const OWN_HEADERS: usize = 9;
/// The names of the failure headers, in order.
const NAMES: [&str; OWN_HEADERS] = [
    "topology-topic",
    "topology-partition",
    "topology-offset",
    "topology-timestamp",
    "topology-tries",
    "topology-kind",
    "topology-error",
    "topology-service",
    "topology-failed-at",
];
/// The maximum length of the error header, in characters.
const MAX_ERROR_CHARS: usize = 4000;

/// The topic from which a failed record was first read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SourcePosition<'a> {
    pub(crate) topic: &'a str,
    /// The number of attempts before the record was written to a failure topic.
    pub(crate) tries: u32,
}

/// Restores the original record from a record of a failure topic. Returns `None` if the failure headers are missing.
pub(crate) fn restored<'a>(raw: &RawRecord<'a>) -> Option<(SourcePosition<'a>, RawRecord<'a>)> {
    let headers = raw.headers();
    let own = headers.get(headers.len().checked_sub(OWN_HEADERS)?..)?;
    let text = |index: usize| -> Option<&'a str> {
        let (name, value): Header<'a> = own[index];
        (name == NAMES[index].as_bytes()).then_some(())?;
        str::from_utf8(value?).ok()
    };
    let origin = SourcePosition { topic: text(0)?, tries: text(4)?.parse().ok()? };
    let mut original = raw.without_headers(OWN_HEADERS);
    (original.partition, original.offset) = (text(1)?.parse().ok()?, text(2)?.parse().ok()?);
    original.timestamp = text(3)?.parse().ok();
    Some((origin, original))
}

/// The values of a record's failure headers.
#[derive(Debug)]
pub(crate) struct FailureHistory(Vec<String>);

impl FailureHistory {
    /// `topic` is the topic that the record was just read from, and `tries` is the number of attempts there.
    pub(crate) fn new(raw: &RawRecord<'_>, topic: &str, tries: u32, failure: &Failure, service: &str) -> Self {
        let before = restored(raw);
        let (origin, original) = before.unwrap_or((SourcePosition { topic, tries: 0 }, *raw));
        let error: String = failure.to_string().chars().take(MAX_ERROR_CHARS).collect();
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
        Self(vec![
            origin.topic.to_owned(),
            original.partition.to_string(),
            original.offset.to_string(),
            original.timestamp.map(|time| time.to_string()).unwrap_or_default(),
            (origin.tries + tries).to_string(),
            kind(failure).to_owned(),
            error,
            service.to_owned(),
            now.to_string(),
        ])
    }

    /// Marks a dead letter whose value was omitted.
    pub(crate) fn oversized(mut self) -> Self {
        "oversized".clone_into(&mut self.0[5]);
        self
    }

    /// The record's original headers, followed by the failure headers.
    pub(crate) fn headers<'a>(&'a self, raw: &RawRecord<'a>) -> Vec<Header<'a>> {
        let mut headers = restored(raw).map_or_else(|| raw.headers(), |(_, original)| original.headers());
        headers.extend(NAMES.iter().zip(&self.0).map(|(name, value)| (name.as_bytes(), Some(value.as_bytes()))));
        headers
    }
}

/// The value of the `topology-kind` header.
pub(crate) fn kind(failure: &Failure) -> &'static str {
    match failure {
        Failure::Undecodable { .. }
        | Failure::CorruptPack(_)
        | Failure::UnknownType
        | Failure::UnknownSchema { .. } => "poison",
        Failure::Handler(error) if error.is_retryable() => "failed",
        Failure::Handler(_) | Failure::Timer { .. } | Failure::Due { .. } => "rejected",
        Failure::Panicked(_) => "panicked",
        Failure::Undelivered(SendError::Refused { .. }) => "refused",
        Failure::DeadlineExceeded(_) | Failure::Undelivered(_) => "failed",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::record::error::HandlerError;
    use crate::record::owned::OwnedRecord;

    fn record_with(headers: &[Header<'_>]) -> OwnedRecord {
        let headers = headers.iter().map(|(name, value)| (name.to_vec(), value.map(<[u8]>::to_vec))).collect();
        OwnedRecord {
            partition: 3,
            offset: 17,
            timestamp: Some(5),
            value: Some(b"v".to_vec()),
            headers,
            ..OwnedRecord::default()
        }
    }

    #[test]
    fn a_record_that_fails_twice_keeps_its_original_source() {
        let own: [Header<'_>; 2] = [(b"trace", Some(b"1")), (b"\xff", None)];
        let first = record_with(&own);
        let raw = RawRecord::from_owned(&first);
        assert_eq!(restored(&raw).map(|(origin, _)| origin), None);
        let failure = Failure::Handler(HandlerError::retry("busy"));
        let history = FailureHistory::new(&raw, "orders", 3, &failure, "billing");
        let second =
            OwnedRecord { partition: 0, offset: 1, timestamp: Some(900), ..record_with(&history.headers(&raw)) };
        let history = FailureHistory::new(&RawRecord::from_owned(&second), "billing-retry-1m", 2, &failure, "billing");
        let third = OwnedRecord {
            partition: 0,
            offset: 8,
            timestamp: None,
            ..record_with(&history.headers(&RawRecord::from_owned(&second)))
        };
        let third = RawRecord::from_owned(&third);
        let (origin, original) = restored(&third).expect("it has failure headers");
        assert_eq!(origin, SourcePosition { topic: "orders", tries: 5 });
        assert_eq!((original.partition, original.offset, original.timestamp), (3, 17, Some(5)));
        assert_eq!(original.headers(), own);
    }

    #[test]
    fn a_missing_timestamp_stays_missing() {
        let first = OwnedRecord { timestamp: None, ..record_with(&[]) };
        let raw = RawRecord::from_owned(&first);
        let history =
            FailureHistory::new(&raw, "orders", 1, &Failure::Panicked("panicked: boom".to_owned()), "billing");
        let second = record_with(&history.headers(&raw));
        assert_eq!(restored(&RawRecord::from_owned(&second)).expect("it has failure headers").1.timestamp, None);
    }
}
