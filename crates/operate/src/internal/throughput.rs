//! Derives the throughput of topics from two samples of their logs.

use std::collections::BTreeMap;

use provision::TopicLog;
use schema::internal::CollectMap as _;

/// Bytes per second for each topic that is in both samples.
pub fn written(
    first: &BTreeMap<String, TopicLog>,
    second: &BTreeMap<String, TopicLog>,
    seconds: f64,
) -> BTreeMap<String, f64> {
    let of_topic =
        |(name, now): (&String, &TopicLog)| Some((name.clone(), added(first.get(name)?, now) / seconds.max(0.001)));
    second.iter().filter_map(of_topic).collect_map()
}

/// The bytes written to a topic between two samples. This is the growth of its log, unless records were deleted in
/// between; it is then estimated from the average record size, which is too low for compacted topics.
fn added(before: &TopicLog, now: &TopicLog) -> f64 {
    let records = now.written.saturating_sub(before.written);
    if now.kept == before.kept + records && now.bytes > before.bytes {
        return count(now.bytes - before.bytes);
    }
    let size = |log: &TopicLog| count(log.bytes) / count(log.kept).max(1.0);
    count(records) * size(before).max(size(now))
}

#[expect(clippy::cast_precision_loss, reason = "an estimate does not need exact counts")]
fn count(number: u64) -> f64 {
    number as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_records_are_measured_despite_compaction_and_expiry() {
        let before = TopicLog { written: 1_000_000, kept: 1_000_000, bytes: 5_000 };
        let compacted = TopicLog { written: 1_000_010, kept: 1_000_010, bytes: 6_000 };
        assert_eq!(added(&before, &compacted).to_string(), "1000");
        let before = TopicLog { written: 500, kept: 500, bytes: 50_000 };
        let expired = TopicLog { written: 510, kept: 110, bytes: 11_000 };
        assert_eq!(added(&before, &expired).to_string(), "1000");
    }
}
