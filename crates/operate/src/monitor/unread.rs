//! Looks up which offsets a `read_committed` consumer cannot read, for the readers that use such a consumer.

use std::collections::BTreeSet;
use std::time::Duration;

use monitoring::messages::DlqQuery;
use monitoring::omission::{Omission, OmissionReason};
use monitoring::search::Isolation;
use provision::log::LogClient;
use records::Point;
use records::partitions::PartitionId;

use super::log_scan::{self, Selection};
use crate::context::{ClusterContext, Owner};
use crate::failure::Failure;
use crate::interrupt;

/// The interval at which a reader that follows a topic looks for open transactions.
const WATCH_INTERVAL: Duration = Duration::from_secs(3);

/// What a consumer that starts now cannot read in these topics. An empty `partitions` selects all partitions.
///
/// Call it before the consumer looks up its end offsets: a transaction that ends in between is then reported
/// needlessly, instead of hiding records unreported.
pub fn unreadable_offsets(
    context: &ClusterContext,
    topics: &[String],
    partitions: &[i32],
    from: Point,
) -> Result<Vec<Omission>, Failure> {
    let mut selections = Vec::new();
    for topic in topics {
        let select = |id: PartitionId| Selection { id, start: from, end: i64::MAX };
        selections.extend(context.select_partitions(topic, partitions)?.into_iter().map(select));
    }
    if selections.is_empty() {
        return Ok(Vec::new());
    }
    let lookup = log_scan::look_up(LogClient::new(&context.connection), Isolation::ReadCommitted, selections);
    let partitions = interrupt::runtime()?.block_on(lookup);
    Ok(partitions.chunk_by(|one, other| one.id.0 == other.id.0).flat_map(log_scan::omissions).collect())
}

/// What cannot be read in the dead-letter topic of one service, or in those of all.
pub fn unreadable_dead_letters(context: &ClusterContext, query: &DlqQuery) -> Result<Vec<Omission>, Failure> {
    let owners = if query.service.is_empty() { context.owners() } else { vec![context.owner(&query.service)?] };
    let mut topics = Vec::new();
    for topic in owners.iter().map(Owner::dead_letter_topic) {
        if context.client.of(&topic)?.is_some() {
            topics.push(topic);
        }
    }
    unreadable_offsets(context, &topics, &[], Point::Earliest)
}

/// Calls `each`, on a thread that lives as long as the process, with each transaction that opens later and stays open.
/// `reported` is what the caller already knows.
pub fn watch_open_transactions(
    context: &ClusterContext,
    (topic, partitions): (&str, &[i32]),
    reported: &[Omission],
    each: impl Fn(&Omission) + Send + 'static,
) -> Result<(), Failure> {
    let (client, runtime) = (LogClient::new(&context.connection), interrupt::runtime()?);
    let (topics, partitions) = ([topic.to_owned()], partitions.to_vec());
    let mut reported = open_transactions(reported);
    let watch = async move {
        let mut previous = BTreeSet::new();
        loop {
            tokio::time::sleep(WATCH_INTERVAL).await;
            let existing = client.leaders(&topics).await.unwrap_or_default().into_keys();
            let selected = existing.filter(|(_, number)| partitions.is_empty() || partitions.contains(number));
            let selections = selected.map(|id| Selection { id, start: Point::Latest, end: i64::MAX }).collect();
            let omissions =
                log_scan::omissions(&log_scan::look_up(client.clone(), Isolation::ReadCommitted, selections).await);
            let open = open_transactions(&omissions);
            if open.intersection(&previous).any(|transaction| !reported.contains(transaction)) {
                omissions.iter().filter(|omission| omission.reason == OmissionReason::OpenTransaction).for_each(&each);
                reported.clone_from(&open);
            }
            previous = open;
        }
    };
    std::thread::spawn(move || runtime.block_on(watch));
    Ok(())
}

/// The partition and the first offset of each open transaction.
fn open_transactions(omissions: &[Omission]) -> BTreeSet<(i32, i64)> {
    let open = omissions.iter().filter(|omission| omission.reason == OmissionReason::OpenTransaction);
    open.flat_map(|omission| &omission.partitions).map(|offsets| (offsets.partition, offsets.start)).collect()
}
