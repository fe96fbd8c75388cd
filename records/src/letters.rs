//! Records that failed, and the headers that say what happened.
//!
//! A group that keeps its dead letters has topics of its own for them, and for what it handles again. All hold records with the
//! key, the value and the headers of the original, and behind those the nine `HEADERS`. A service reads its retry topic like
//! the topics of the manifest, and takes a record there for the original: nobody else who reads the original topic sees it
//! again.

use codec::TimestampMillis;

use crate::headers::Header;
use crate::point::Place;
use crate::read::Record;
use crate::write::NewRecord;

/// The headers that a record gets when it is set aside. Services know it by their number and their order.
const HEADERS: [&str; 9] = [
    "topology-topic",
    "topology-partition",
    "topology-offset",
    "topology-timestamp",
    TRIES,
    "topology-kind",
    "topology-error",
    "topology-service",
    "topology-failed-at",
];

const TRIES: &str = "topology-tries";

/// What the headers of a dead letter say.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Letter {
    /// Where the original is.
    pub origin: Place,
    /// The original's timestamp, in milliseconds since 1970.
    pub timestamp: Option<i64>,
    /// How often it was tried in all.
    pub tries: u32,
    /// `poison`, `rejected`, `failed`, `panicked`, `refused` or `oversized`.
    pub kind: String,
    /// The message of the last try.
    pub error: String,
    /// The service that gave it up.
    pub service: String,
    /// When, in milliseconds since 1970.
    pub failed_at: Option<i64>,
}

impl Letter {
    /// Whether the value was too large to be kept. Replayed, the record would be a tombstone.
    pub fn lacks_value(&self) -> bool {
        self.kind == "oversized"
    }

    /// What the headers of a record say; none if it does not say where it is from.
    pub fn of(record: &Record) -> Option<Self> {
        let text = |name: &str| {
            let is_meant = |header: &&Header| header.name.strip_prefix(b"topology-") == Some(name.as_bytes());
            std::str::from_utf8(record.headers.iter().rev().find(is_meant)?.value.as_deref()?).ok()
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

/// The record that makes a service handle another one again, once it is in its retry topic. An original gets the headers that
/// say where it is; of a dead letter, which has them, all tries are forgotten.
pub fn again(record: Record, service: &str, retry_topic: &str) -> NewRecord {
    let own = if Letter::of(&record).is_some() { Vec::new() } else { story(&record, service) };
    let Record { key, value, mut headers, .. } = record;
    headers.extend(own);
    if let Some(tries) = headers.iter_mut().rfind(|header| header.name == TRIES.as_bytes()) {
        tries.value = Some(b"0".to_vec());
    }
    NewRecord { topic: retry_topic.to_owned(), partition: None, timestamp: None, key, value, headers }
}

/// The headers of an original that did not fail.
fn story(record: &Record, service: &str) -> Vec<Header> {
    let Place { topic, partition, offset } = &record.place;
    let timestamp = record.timestamp.map(|millis| millis.to_string()).unwrap_or_default();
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

    /// What a service finds at the end of the headers.
    fn own(record: &NewRecord) -> Vec<&str> {
        record.headers[record.headers.len() - HEADERS.len()..]
            .iter()
            .map(|header| std::str::from_utf8(&header.name).expect("it is a text"))
            .collect()
    }

    #[test]
    fn an_original_says_where_it_is_from_and_keeps_its_headers() {
        let again = again(record(vec![header("trace", "t1")]), "billing", "shop-billing-retry");
        assert_eq!((again.topic.as_str(), again.key.as_deref()), ("shop-billing-retry", Some(&b"k"[..])));
        assert_eq!((again.headers[0].clone(), own(&again)), (header("trace", "t1"), HEADERS.to_vec()));
        let letter = Letter::of(&Record { headers: again.headers, ..record(Vec::new()) }).expect("it is one");
        assert_eq!((letter.origin.to_string().as_str(), letter.timestamp, letter.tries), ("orders:3:7", Some(1500), 0));
    }

    #[test]
    fn the_tries_of_a_letter_are_forgotten_and_nothing_else() {
        let values = ["orders", "1", "9", "", "6", "failed", "no", "billing", "1500"];
        let headers: Vec<Header> = HEADERS.iter().zip(values).map(|(name, value)| header(name, value)).collect();
        let again = again(record(headers.clone()), "billing", "r");
        assert_eq!(own(&again), HEADERS);
        let changed: Vec<&Header> = again.headers.iter().filter(|header| !headers.contains(header)).collect();
        assert_eq!(changed, [&header(TRIES, "0")]);
    }
}
