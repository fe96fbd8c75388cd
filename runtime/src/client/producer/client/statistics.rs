//! Parses a producer's statistics without losing a broker connection.
//!
//! After an outage, a transactional client retains the closed handle of its group coordinator for minutes (librdkafka
//! #5511). The statistics list it after the broker's current handle and under the same key, so a JSON parser keeps only
//! the closed one.

use rdkafka::Statistics;

/// What librdkafka writes between the key of a broker and its name.
const AFTER_BROKER_KEY: &str = r#"": { "name":"#;

/// Appends a number to the key of each broker, so that every handle has an entry.
pub(super) fn parse(json: &[u8]) -> serde_json::Result<Statistics> {
    let mut unique = String::with_capacity(json.len());
    for (number, part) in String::from_utf8_lossy(json).split(AFTER_BROKER_KEY).enumerate() {
        if number > 0 {
            unique.extend(["#", &number.to_string(), AFTER_BROKER_KEY]);
        }
        unique.push_str(part);
    }
    serde_json::from_str(&unique)
}
