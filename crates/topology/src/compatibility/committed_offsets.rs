//! Finds services that would lose their committed offsets and reprocess records.
//!
//! A consumer group is named after its service, so a renamed service gets a new group, which starts at the earliest
//! offset. Only the user knows whether a service is new or renamed, so this module reports the candidates.

use std::collections::BTreeSet;

use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Reading, Service, Start, Topology};
use crate::name::{GroupId, TopicName};
use crate::rule::STARTS_OVER;

/// A consuming service, with the names of its topics.
struct Reader<'t> {
    service: &'t Service,
    reading: &'t Reading,
    topics: BTreeSet<&'t TopicName>,
}

/// Reports each service that has a new consumer group and reads a topic that a removed group used to read.
pub(super) fn left_behind(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let (now, before) = (readers(new), readers(old));
    let groups = |readers: &[Reader<'_>]| readers.iter().map(|reader| reader.reading.group.clone()).collect();
    let (groups_now, groups_before): (BTreeSet<GroupId>, BTreeSet<GroupId>) = (groups(&now), groups(&before));
    let left: Vec<&Reader<'_>> = before.iter().filter(|reader| !groups_now.contains(&reader.reading.group)).collect();
    let is_new = |reader: &&Reader<'_>| !groups_before.contains(&reader.reading.group);
    now.iter().filter(is_new).filter_map(|reader| starts_over(reader, best_match(reader, &left)?, old)).collect()
}

fn readers(topology: &Topology) -> Vec<Reader<'_>> {
    let reader = |service| {
        let topics = Service::reads_as_group(service).map(|topic| &topology[topic.value].name).collect();
        Some(Reader { service, reading: service.membership()?, topics })
    };
    topology.services.iter().filter_map(reader).collect()
}

/// The likely predecessor of `reader` among the earlier services that share a topic with it: the service with the same
/// name, or else the one with the most topics in common.
fn best_match<'a, 't>(reader: &Reader<'_>, left: &[&'a Reader<'t>]) -> Option<&'a Reader<'t>> {
    let common = |other: &Reader<'_>| reader.topics.intersection(&other.topics).count();
    let candidates = left.iter().copied().filter(|other| common(other) > 0);
    candidates.max_by_key(|other| (other.service.name == reader.service.name, common(other)))
}

fn starts_over(reader: &Reader<'_>, before: &Reader<'_>, old: &Topology) -> Option<Diagnostic> {
    let (name, earlier) = (&reader.service.name, &before.service.name);
    let (group, left) = (&reader.reading.group, &before.reading.group);
    // Adding `group` to a service confirms its new group. Changing an existing `group` is no confirmation, because the
    // user may have intended only a rename, so that change needs an `allow` entry.
    let confirm = match (before.reading.group_named, reader.reading.group_named) {
        (None, Some(_)) => return None,
        (None, None) => format!("group: {group}"),
        (Some(_), _) => format!("allow: {{ {STARTS_OVER}: REASON }}"),
    };
    let topic = reader.topics.intersection(&before.topics).next()?;
    let consequence = match reader.reading.start {
        Start::Earliest => format!("reprocesses every record in `{topic}`"),
        Start::Latest => format!("skips the unprocessed records in `{topic}`"),
    };
    let message =
        format!("service `{name}` gets a new consumer group and loses the committed offsets of group `{left}`");
    let is_default = before.reading.group_named.is_none() && group.as_str().starts_with(old.name.value.as_str());
    let keep = if is_default && name != earlier { format!("was: {earlier}") } else { format!("group: {left}") };
    Some(
        Diagnostic::warning(STARTS_OVER, message)
            .label(reader.service.declared, format!("uses the new group `{group}`"))
            .note(format!("`{earlier}` consumed `{topic}` as group `{left}`. A new group {consequence}."))
            .help(format!(
                "write `{keep}` to resume from the offsets of `{earlier}`, or `{confirm}` to confirm the new group"
            )),
    )
}
