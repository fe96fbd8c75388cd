//! Lists the partitions of topics for the checks that read records.

use provision::internal::Observed;
use records::partitions::PartitionId;
use tokio::runtime::{Handle, RuntimeFlavor};

/// The first `limit` partitions of each existing topic.
pub(super) fn partitions<'t>(
    topics: impl Iterator<Item = &'t str>,
    observed: &Observed,
    limit: usize,
) -> Vec<PartitionId> {
    let partitions = topics.filter_map(|name| Some((name, observed.topics.get(name)?))).flat_map(|(name, topic)| {
        (0..).take(limit.min(topic.partitions as usize)).map(move |number| (name.to_owned(), number))
    });
    partitions.collect()
}

/// Runs blocking registry requests, on either kind of Tokio runtime.
pub(super) fn blocking<T>(requests: impl FnOnce() -> T) -> T {
    let has_workers = Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread;
    if has_workers { tokio::task::block_in_place(requests) } else { requests() }
}
