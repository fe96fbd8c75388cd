//! The number of records in topics and partitions, as a `read_committed` consumer would receive them.
//!
//! The group poll counts them between the offsets that it knew. Offsets that the layout has seen since then give an
//! upper bound, until the next poll has counted them.

use provision::lag::Quantity;
use provision::observed::Partition;
use serde_json::{Value, json};

use crate::poller::{PolledState, now};

/// `None` if the leader does not respond.
pub(crate) fn of_partition(polled: &PolledState, topic: &str, partition: &Partition) -> Option<Quantity> {
    let (start, end) = partition.first.zip(partition.end)?;
    let offsets = |from: i64| u64::try_from(end.saturating_sub(from)).unwrap_or_default();
    let counted = || *polled.report.topics.get(topic)?.partitions.get(usize::try_from(partition.number).ok()?)?;
    Some(match counted() {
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
    document["records_per_second"] = json!(rate.map(|rate| rate.per_second));
    document["rate_accuracy"] = json!(rate.map(|rate| rate.accuracy));
    document
}
