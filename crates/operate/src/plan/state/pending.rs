//! Checks the flow of each processor against the metadata of its committed offsets, as the service does when a
//! partition is assigned.

use codec::offset_metadata::{RetiredChangelogs, changelog_id};
use provision::plan::Notice;
use provision::{Connection, Observed};
use topology::Topology;

/// A notice for each processor that would strand results, or use a retired changelog. If this principal cannot read the
/// offsets, the check is left to the service.
///
/// Only groups that have one of the `changelogs` are queried, because the first such request makes a cluster create its
/// offsets topic.
pub(super) async fn stranded(
    topology: &Topology,
    (observed, changelogs): (&Observed, &[&str]),
    connection: &Connection,
) -> Vec<Notice> {
    let groups = topology.processors().map(|(_, processor)| processor.reading.group.as_str());
    let groups: Vec<&str> = groups.filter(|group| changelogs.iter().any(|topic| topic.starts_with(group))).collect();
    if groups.is_empty() {
        return Vec::new();
    }
    let committed = provision::status::offset_metadata(connection, &groups).await.unwrap_or_default();
    let notices = topology.processors().filter_map(|(service, processor)| {
        let offsets = committed.get(processor.reading.group.as_str()).filter(|offsets| !offsets.is_empty())?;
        let own = topology.pending_results(service, processor);
        // The offsets under a renamed topic's earlier name are never overwritten.
        let is_superseded = |name: &str| {
            let mut sources = service.reads_as_group().map(|topic| &topology[topic.value]);
            let renamed = sources.find(|topic| topic.was.as_ref().is_some_and(|was| was.value.as_str() == name));
            renamed.is_some_and(|renamed| offsets.iter().any(|(topic, _)| topic == renamed.name.as_str()))
        };
        let outdated = |topic: &str, metadata: &str| {
            let retired = own.inputs.contains(topic).then(|| RetiredChangelogs::of(metadata))?;
            own.outputs.iter().find_map(|name| {
                let id = u128::from_str_radix(observed.topics.get(name.as_str())?.id.as_deref()?, 16).ok()?;
                retired.contains(changelog_id(name, id.to_be_bytes())).then(|| RetiredChangelogs::reason(name))
            })
        };
        let reason = offsets
            .iter()
            .filter(|(topic, _)| !is_superseded(topic))
            .find_map(|(topic, metadata)| own.stranded(topic, metadata).or_else(|| outdated(topic, metadata)))?;
        Some(Notice::ResultsStranded { remedy: own.remedy(), processor: own.service, reason })
    });
    notices.collect()
}
