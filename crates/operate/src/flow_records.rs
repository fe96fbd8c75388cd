//! Reads the [flow records](codec::flow_record) in changelogs, and marks those that a reset has made obsolete.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use codec::flow_record::{FlowRecord, KEY, TailSearch};
use records::partitions::PartitionId;
use records::read::Range;
use records::write::NewRecord;
use records::{Cluster, Partitions, Writer};
use schema::internal::CollectMap as _;
use topology::internal::ir::{Service, Topology};

use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::{interrupt, log};

/// The time limit of one search.
const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// The result of a search in changelogs.
pub(crate) struct LastFlows {
    /// The last flow record of each changelog that has one.
    pub(crate) records: BTreeMap<String, FlowRecord>,
    /// The changelogs that this principal may not read, or that were not read in time.
    pub(crate) unread: BTreeSet<String>,
}

/// The record that stores a flow in a changelog.
pub(crate) fn changelog_record(topic: String, flow: &FlowRecord) -> NewRecord {
    reserved_record(topic, KEY, flow.to_bytes())
}

/// A record for partition 0 of a changelog.
pub(crate) fn reserved_record(topic: String, key: &[u8], value: Vec<u8>) -> NewRecord {
    NewRecord { topic, partition: Some(0), key: Some(key.to_vec()), value: Some(value), ..NewRecord::default() }
}

/// Searches these changelogs for their last flow records.
pub(crate) async fn last(cluster: &Cluster, changelogs: Vec<String>) -> LastFlows {
    let (mut searches, mut unread) = (BTreeMap::new(), changelogs.iter().cloned().collect::<BTreeSet<_>>());
    let search_all = async {
        let mut open = vec![changelogs.as_slice()];
        while let Some(changelogs) = open.pop().filter(|changelogs| !changelogs.is_empty()) {
            match search(cluster, changelogs, &mut searches).await {
                Ok(()) => unread.retain(|topic| !changelogs.contains(topic)),
                // One denied topic fails the whole read, so bisect to read the others.
                Err(error) if error.is_unauthorized() && changelogs.len() > 1 => {
                    open.extend(<[_; 2]>::from(changelogs.split_at(changelogs.len() / 2)));
                }
                Err(_) => {}
            }
        }
    };
    tokio::time::timeout(READ_TIMEOUT, search_all).await.ok();
    let records: BTreeMap<String, FlowRecord> =
        searches.into_iter().filter_map(|(topic, search)| Some((topic, search.record()?))).collect_map();
    unread.retain(|topic| !records.contains_key(topic));
    LastFlows { records, unread }
}

/// Notes in the abandoned changelogs that a stateless processor has been reset. Only its offsets would show that
/// otherwise, and they expire. A stateful processor needs no note, because the record in its own changelogs takes
/// precedence.
pub(crate) fn note_reset(context: &ClusterContext, topology: &Topology, service: &Service) -> Result<(), Failure> {
    let mut flows = topology.flow_records();
    let Some(flow) = flows.remove(&service.name).filter(|flow| flow.changelogs.is_empty()) else { return Ok(()) };
    let flow = FlowRecord { prefix: topology.prefix().to_owned(), ..flow };
    let is_declared = |topic: &str| {
        let name = topic.strip_prefix(topology.prefix()).unwrap_or(topic);
        flows.values().any(|other| other.changelogs.contains(name))
    };
    let mut abandoned = context.client.topics()?;
    abandoned.retain(|topic| flow.is_other_changelog(topic) && !is_declared(topic));
    let noted = |(topic, mut record): (String, FlowRecord)| {
        let applies = flow.shares_manifest_with(&record)
            && (record.group == flow.group || !record.sinks.is_disjoint(&flow.sinks));
        (applies && record.reset_groups.insert(flow.group.clone())).then(|| changelog_record(topic, &record))
    };
    interrupt::block_on(async {
        let records: Vec<NewRecord> =
            last(&context.cluster, abandoned).await.records.into_iter().filter_map(noted).collect();
        if records.is_empty() {
            return Ok(());
        }
        match Writer::connect(&context.cluster)?.write(&records, |_| {}).await {
            // The offsets are enough for the processor to start.
            Err(error) if error.is_unauthorized() => Ok(()),
            written => Ok(written?),
        }
    })
}

async fn search(
    cluster: &Cluster,
    changelogs: &[String],
    searches: &mut BTreeMap<String, TailSearch>,
) -> Result<(), records::Error> {
    let partitions: Vec<PartitionId> = changelogs.iter().map(|topic| (topic.clone(), 0)).collect();
    let bounds = tokio::task::block_in_place(|| Partitions::connect(cluster, None)?.bounds(&partitions))?;
    searches.extend(bounds.into_iter().map(|((topic, _), bounds)| (topic, TailSearch::new(bounds.first..bounds.end))));
    loop {
        let next = |partition: &PartitionId| {
            let offsets = searches.get_mut(&partition.0)?.next_range()?;
            Some((partition.clone(), Range { from: offsets.start, to: Some(offsets.end) }))
        };
        let ranges: BTreeMap<PartitionId, Range> = partitions.iter().filter_map(next).collect_map();
        if ranges.is_empty() {
            return Ok(());
        }
        let mut reader = log::read(cluster, ranges)?;
        while let Some(record) = reader.next().await? {
            if let Some(search) = searches.get_mut(&record.place.topic) {
                search.add(record.key.as_deref(), record.value.as_deref());
            }
        }
    }
}
