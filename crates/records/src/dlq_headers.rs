//! The headers of failed records in dead-letter and retry topics.
//!
//! A group with a dead-letter queue has a dead-letter topic and retry topics. Their records have the key, value and
//! headers of the original, followed by the nine `HEADERS`. A service consumes its retry topic like a declared topic
//! and treats each record as the original, so other consumers of the original topic do not see it again.

use codec::TimestampMillis;

use crate::headers::Header;
use crate::point::Place;
use crate::read::Record;
use crate::write::NewRecord;

/// The headers that are added to a failed record. Services recognize them by their count and order.
const HEADERS: [&str; 9] = [
    "topology-topic",
    "topology-partition",
    "topology-offset",
    "topology-timestamp",
    ATTEMPTS_HEADER,
    "topology-kind",
    "topology-error",
    "topology-service",
    "topology-failed-at",
];

const ATTEMPTS_HEADER: &str = "topology-tries";

/// The failure details in the headers of a dead letter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterHeaders {
    /// The location of the original record.
    pub origin: Place,
    /// The timestamp of the original record, in epoch milliseconds.
    pub timestamp: Option<i64>,
    /// The total number of attempts.
    pub tries: u32,
    /// `poison`, `rejected`, `failed`, `panicked`, `refused` or `oversized`.
    pub kind: String,
    /// The error message of the last attempt.
    pub error: String,
    /// The service that dead-lettered the record.
    pub service: String,
    /// The time of the failure, in epoch milliseconds.
    pub failed_at: Option<i64>,
}

impl DeadLetterHeaders {
    /// Whether the value was dropped because it was too large. Replaying such a record would produce a tombstone.
    pub fn lacks_value(&self) -> bool {
        self.kind == "oversized"
    }

    /// Parses the headers of a record. Returns `None` if they do not identify an original record.
    pub fn of(record: &Record) -> Option<Self> {
        let text = |name: &str| {
            let is_match = |header: &&Header| header.name.strip_prefix(b"topology-") == Some(name.as_bytes());
            std::str::from_utf8(record.headers.iter().rev().find(is_match)?.value.as_deref()?).ok()
        };
        let number = |name: &str| text(name)?.parse::<i64>().ok();
        let origin = Place {
            topic: text("topic")?.to_owned(),
            partition: i32::try_from(number("partition")?).ok()?,
            offset: number("offset")?,
        };
        Some(Self {
            origin,
            timestamp: number("timestamp"),
            tries: number("tries").and_then(|tries| u32::try_from(tries).ok()).unwrap_or_default(),
            kind: text("kind").unwrap_or_default().to_owned(),
            error: text("error").unwrap_or_default().to_owned(),
            service: text("service").unwrap_or_default().to_owned(),
            failed_at: number("failed-at"),
        })
    }
}

/// Builds the retry-topic record that makes a service process `record` again. An original record gets the headers with
/// its location. A dead letter already has them, and its attempt count is reset.
pub fn retry_record(record: Record, service: &str, retry_topic: &str) -> NewRecord {
    let added_headers =
        if DeadLetterHeaders::of(&record).is_some() { Vec::new() } else { replay_headers(&record, service) };
    let Record { key, value, mut headers, .. } = record;
    headers.extend(added_headers);
    if let Some(tries) = headers.iter_mut().rfind(|header| header.name == ATTEMPTS_HEADER.as_bytes()) {
        tries.value = Some(b"0".to_vec());
    }
    NewRecord { topic: retry_topic.to_owned(), partition: None, timestamp: None, key, value, headers }
}

/// Builds the headers for an original record that is replayed without having failed.
fn replay_headers(record: &Record, service: &str) -> Vec<Header> {
    let Place { topic, partition, offset } = &record.place;
    let timestamp = record.timestamp.map_or_default(|millis| millis.to_string());
    let now = TimestampMillis::now().0.to_string();
    let values = [
        topic.clone(),
        partition.to_string(),
        offset.to_string(),
        timestamp,
        "0".to_owned(),
        "replayed".to_owned(),
        "a replay was requested".to_owned(),
        service.to_owned(),
        now,
    ];
    let header = |(name, value): (&str, String)| Header { name: name.into(), value: Some(value.into_bytes()) };
    HEADERS.into_iter().zip(values).map(header).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(name: &str, value: &str) -> Header {
        Header { name: name.into(), value: Some(value.into()) }
    }

    fn record(headers: Vec<Header>) -> Record {
        let place = Place { topic: "orders".to_owned(), partition: 3, offset: 7 };
        Record { place, timestamp: Some(1500), key: Some(b"k".to_vec()), value: None, headers }
    }

    /// The names of the last nine headers, which a service examines.
    fn added_headers(record: &NewRecord) -> Vec<&str> {
        record.headers[record.headers.len() - HEADERS.len()..]
            .iter()
            .map(|header| std::str::from_utf8(&header.name).expect("the header name is UTF-8"))
            .collect()
    }

    #[test]
    fn a_replayed_original_gets_its_location_and_keeps_its_headers() {
        let retried = retry_record(record(vec![header("trace", "t1")]), "billing", "shop-billing-retry");
        assert_eq!((retried.topic.as_str(), retried.key.as_deref()), ("shop-billing-retry", Some(&b"k"[..])));
        assert_eq!((retried.headers[0].clone(), added_headers(&retried)), (header("trace", "t1"), HEADERS.to_vec()));
        let letter = DeadLetterHeaders::of(&Record { headers: retried.headers, ..record(Vec::new()) })
            .expect("the record has dead-letter headers");
        assert_eq!((letter.origin.to_string().as_str(), letter.timestamp, letter.tries), ("orders:3:7", Some(1500), 0));
    }

    #[test]
    fn replaying_a_dead_letter_resets_only_its_attempt_count() {
        let values = ["orders", "1", "9", "", "6", "failed", "no", "billing", "1500"];
        let headers: Vec<Header> = HEADERS.iter().zip(values).map(|(name, value)| header(name, value)).collect();
        let retried = retry_record(record(headers.clone()), "billing", "r");
        assert_eq!(added_headers(&retried), HEADERS);
        let changed: Vec<&Header> = retried.headers.iter().filter(|header| !headers.contains(header)).collect();
        assert_eq!(changed, [&header(ATTEMPTS_HEADER, "0")]);
    }
}
