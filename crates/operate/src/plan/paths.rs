//! Replaces the conflicts that a [change of paths](PathChange) resolves by one notice of that change.

mod placement;

use codec::flow_record::{CHANGELOG_SUFFIX, Conflict, Link};
use codec::internal::offset_metadata::OffsetMetadata;
use provision::internal::{Observed, path_changed};
use provision::plan::Notice;
use provision::{Connection, Plan};
use topology::internal::compatibility::{PathChange, PathEdit, path_refusal};
use topology::internal::ir::Topology;

use crate::flow_records;

pub(super) async fn check(topology: &Topology, observed: &Observed, connection: &Connection, plan: &mut Plan) {
    if !plan.notices.iter().any(|notice| is_of_path(notice) || matches!(notice, Notice::ResultsStranded { .. })) {
        return;
    }
    let edit = edit(topology, &plan.notices, observed.topics.keys().cloned().collect(), connection).await;
    let is_concerned = |notice: &Notice| is_of_path(notice) || takeover(&edit, notice).is_some();
    let change = match edit.change() {
        Ok(change) => placement::obstacle(topology, &change, observed, connection).await.map_or(Ok(change), Err),
        refused => refused,
    };
    match change {
        Ok(change) => {
            let is_resolved = |notice: &mut Notice| is_concerned(notice) || is_named_loss(&change, notice);
            let conflicts: Vec<Notice> = plan.notices.extract_if(.., is_resolved).collect();
            let notice =
                (!conflicts.is_empty()).then(|| path_changed(edit.services(&change), change.lines(), conflicts));
            plan.notices.extend(notice);
        }
        Err(cause) => {
            for notice in plan.notices.iter_mut().filter(|notice| is_concerned(notice)) {
                if let Notice::RecordsRepeated { remedy, .. } | Notice::ResultsStranded { remedy, .. } = notice {
                    *remedy = path_refusal(remedy, &cause);
                }
            }
        }
    }
}

/// The edit that has these conflicts. `topics` are those of the cluster.
pub(crate) async fn edit(
    topology: &Topology,
    conflicts: &[Notice],
    mut topics: Vec<String>,
    connection: &Connection,
) -> PathEdit {
    let prefix = topology.prefix();
    topics.retain(|topic| topic.starts_with(prefix) && topic.ends_with(CHANGELOG_SUFFIX));
    let records =
        flow_records::last(&crate::operations::context::cluster(connection), topics).await.records.into_values();
    let name = topology.as_declared().name.value.to_string();
    let mut edit = PathEdit::new(topology, records.filter(|flow| flow.topology == name && flow.prefix == prefix));
    for notice in conflicts {
        if let Notice::RecordsRepeated { processor, .. } = notice {
            edit.repeating.extend(group_of(&edit, processor));
        }
        edit.takeovers.extend(takeover(&edit, notice));
    }
    restore_running_links(&mut edit, topology, connection).await;
    edit
}

/// The name on the cluster of a topic that the manifest has or had.
pub(crate) fn on_cluster(topology: &Topology, topic: &str) -> String {
    let is_declared = topology.as_declared().topics.iter().any(|own| own.name.as_str() == topic);
    if is_declared { topology.topic_on_cluster(topic) } else { format!("{}{topic}", topology.prefix()) }
}

/// A store that was deployed first has recorded the new path, although the old one still runs.
async fn restore_running_links(edit: &mut PathEdit, topology: &Topology, connection: &Connection) {
    for record in edit.recorded.values_mut() {
        let is_refused =
            |link: &Link| record.repeating_links.contains_key(link) && edit.repeating.contains(&link.group);
        let is_deployed = edit.declared.get(&record.group).is_some_and(|flow| flow.links == record.links);
        if !is_deployed || !record.links.iter().any(is_refused) {
            continue;
        }
        record.links.retain(|link| !is_refused(link));
        for link in &record.former_links {
            let group = format!("{}{}", topology.prefix(), link.group);
            let committed = provision::status::offset_metadata(connection, &[group.as_str()]).await.unwrap_or_default();
            let input = on_cluster(topology, &link.input);
            let mut offsets = committed.values().flatten().filter(|(topic, _)| *topic == input);
            if offsets.any(|(_, metadata)| OffsetMetadata::parse(metadata).mark.is_none()) {
                record.links.insert(link.clone());
            }
        }
    }
}

fn is_of_path(notice: &Notice) -> bool {
    matches!(notice, Notice::RecordsRepeated { .. } | Notice::PathNotRecorded { .. })
}

fn is_named_loss(change: &PathChange, notice: &Notice) -> bool {
    matches!(notice, Notice::ResultsStranded { reason, .. } if change.names_loss(reason))
}

/// The old and the new group, if a notice is about a sink that moves.
fn takeover(edit: &PathEdit, notice: &Notice) -> Option<(String, String)> {
    let Notice::ResultsStranded { processor, reason, .. } = notice else { return None };
    let opening = |group: &str| Conflict::TakenOver { group: group.to_owned(), reason: String::new() }.to_string();
    edit.recorded.keys().find(|group| reason.starts_with(&opening(group))).cloned().zip(group_of(edit, processor))
}

fn group_of(edit: &PathEdit, processor: &str) -> Option<String> {
    edit.declared.values().find(|flow| flow.service == processor).map(|flow| flow.group.clone())
}
