//! Checks the flow of each processor against the metadata of its committed offsets, as the service does when it gets a partition.

use provision::Connection;
use provision::plan::Notice;
use topology::Topology;

/// A notice for each processor that would strand results. Offsets that this principal cannot read are left to the service.
///
/// Only groups with one of `changelogs` are asked for, because a cluster creates its offsets topic at the first such request.
pub(super) async fn stranded(topology: &Topology, changelogs: &[&str], connection: &Connection) -> Vec<Notice> {
    let groups = topology.processors().map(|(_, processor)| processor.reading.group.as_str());
    let groups: Vec<&str> = groups.filter(|group| changelogs.iter().any(|topic| topic.starts_with(group))).collect();
    if groups.is_empty() {
        return Vec::new();
    }
    let committed = provision::status::offset_metadata(connection, &groups).await.unwrap_or_default();
    let notices = topology.processors().filter_map(|(service, processor)| {
        let offsets = committed.get(processor.reading.group.as_str()).filter(|offsets| !offsets.is_empty())?;
        let own = topology.pending_results(service, processor);
        let reason = offsets.iter().find_map(|(topic, metadata)| own.stranded(topic, metadata))?;
        Some(Notice::ResultsStranded { remedy: own.remedy(), processor: own.service, reason })
    });
    notices.collect()
}
