//! The number of records in topics and partitions, as a `read_committed` consumer would receive them.
//!
//! The group poll counts them between the offsets that it knew. Offsets that the layout has seen since then give an
//! upper bound, until the next poll has counted them. Log start offsets and topic ids come from the layout, which is read
//! rarely, so every count has an age.

use provision::lag::Quantity;
use provision::observed::Partition;
use serde_json::{Value, json};

use crate::clock::now;
use crate::freshness::Source;
use crate::poller::PolledState;
use crate::units;

/// `None` if the leader does not respond.
pub(crate) fn of_partition(polled: &PolledState, topic: &str, partition: &Partition) -> Option<Quantity> {
    let (start, end) = partition.first.zip(partition.end)?;
    let offsets = |from: i64| u64::try_from(end.saturating_sub(from)).unwrap_or_default();
    let counted = || *polled.report.topics.get(topic)?.partitions.get(usize::try_from(partition.number).ok()?)?;
    let is_layout_newer = || polled.freshness.of(Source::Layout).measured_at_ms > counted_at(polled, topic);
    Some(match counted() {
        // The log was truncated or recreated since it was counted.
        Some(counted) if counted.end > end && is_layout_newer() => Quantity::at_most(offsets(start)),
        Some(counted) if counted.start >= start && counted.end >= end => counted.records,
        Some(counted) => Quantity::at_most(offsets(start).min(counted.records.value + offsets(counted.end))),
        None => Quantity::at_most(offsets(start)),
    })
}

/// `None` if no leader responds.
pub(crate) fn of_topic(polled: &PolledState, topic: &str) -> Option<Quantity> {
    let counts = polled.layout()?.topics.get(topic)?.iter().map(|partition| of_partition(polled, topic, partition));
    counts.map(|count| count.unwrap_or(Quantity::UNKNOWN)).sum::<Quantity>().known()
}

fn counted_at(polled: &PolledState, topic: &str) -> Option<u64> {
    polled.report.topics.get(topic).map(|records| records.at_ms)
}

/// When the oldest offsets behind the counts and the rate of a topic were read, in milliseconds since 1970.
fn measured_at(polled: &PolledState, topic: &str) -> Option<u64> {
    counted_at(polled, topic).into_iter().chain(polled.freshness.of(Source::Layout).measured_at_ms).min()
}

/// The age of the counts of a topic, such as `as of 12 s ago`.
pub(crate) fn age_note(polled: &PolledState, topic: &str) -> Option<String> {
    Some(format!("as of {} ago", age(measured_at(polled, topic)?)))
}

/// The age of the oldest count of any topic, such as `12 s`.
pub(crate) fn oldest_age(polled: &PolledState) -> Option<String> {
    polled.layout()?.topics.keys().filter_map(|topic| measured_at(polled, topic)).min().map(age)
}

/// The time since `at_ms`, rounded up to whole seconds.
fn age(at_ms: u64) -> String {
    units::duration(now().saturating_sub(at_ms).div_ceil(1000).max(1) * 1000)
}

/// The counts and the rate of a topic in the JSON API.
pub(crate) fn document(polled: &PolledState, topic: &str) -> Value {
    let figures = |count: Option<Quantity>| json!({ "records": count.map(|count| count.value), "accuracy": count.map(|count| count.accuracy) });
    let partitions =
        polled.layout().and_then(|layout| layout.topics.get(topic)).into_iter().flatten().map(|partition| {
            let mut document = figures(of_partition(polled, topic, partition));
            document["partition"] = json!(partition.number);
            document
        });
    let (mut document, rate) = (figures(of_topic(polled, topic)), polled.throughput.rate(topic, now()));
    document["partitions"] = partitions.collect();
    let at_ms = measured_at(polled, topic);
    document["measured_at_ms"] = json!(at_ms);
    document["age_ms"] = json!(at_ms.map(|at_ms| now().saturating_sub(at_ms)));
    document["records_per_second"] = json!(rate.map(|rate| rate.per_second));
    document["rate_accuracy"] = json!(rate.map(|rate| rate.accuracy));
    document
}
