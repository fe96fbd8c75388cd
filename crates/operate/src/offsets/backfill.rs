//! Refuses to start a new path to a state store at the end of a topic whose writers have lag.
//!
//! Such a reset is meant to skip the records that the state already includes. Those that a writer has yet to copy would
//! follow the new offsets, and would reach the store again.

use std::collections::BTreeSet;

use codec::flow_record::{FlowRecord, Link, TopicGraph};
use records::Place;
use records::read::Range;
use topology::internal::compatibility::allows_stranded_results;
use topology::internal::ir::{Service, Topology};

use super::Offsets;
use super::old_path::{MIGRATE_INSTEAD, NewSource};
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};

/// Fails if `offsets` has the end of one of the `new_sources` of a group, and records are in transit on its path
/// or on the one that it replaces.
pub(super) fn refuse_unfinished(
    context: &ClusterContext,
    group: &Group,
    new_sources: &BTreeSet<String>,
    offsets: &Offsets,
) -> Result<(), Failure> {
    let Some((topology, service)) = context.manifest().zip(context.service_of(&group.owner)) else { return Ok(()) };
    let flows = topology.flow_records();
    let Some(flow) = flows.get(&service.name) else { return Ok(()) };
    for source in new_sources {
        let topic = topology.topic_on_cluster(source);
        let own = offsets.iter().filter(|(id, _)| id.0 == topic);
        let at_end: Vec<bool> = own.map(|(id, offset)| *offset >= group.positions[id].bounds.end).collect();
        let is_at_end = at_end.contains(&true);
        let changelogs = changelogs_fed_by(flow, source).into_iter().map(|name| format!("{}{name}", topology.prefix()));
        let changelogs: BTreeSet<String> = changelogs.filter(|name| is_at_end && is_used(context, name)).collect();
        if changelogs.is_empty() {
            continue;
        }
        for link in links_into(flow, source) {
            let id = topology.group_on_cluster(&link.group);
            let writer = topology.processors().find(|(_, own)| own.reading.group.as_str() == id);
            let Some((writer, _)) = writer else { continue };
            if let Some(place) = next_record(context, (topology, writer), &link.input)? {
                return Err(refusal(group.name(), source, (writer.name.as_str(), &place)));
            }
        }
        // After an earlier time, the new path reads what the old one has left. An idle partition is at its end even then.
        if !at_end.contains(&false) {
            NewSource { context, topology, flows: &flows, flow, topic: source }
                .check_paths_to(Vec::from_iter(changelogs), allows_stranded_results(topology, service))?;
        }
    }
    Ok(())
}

/// The changelogs of the processors that accumulate the records which `flow` reads from a source.
fn changelogs_fed_by<'f>(flow: &'f FlowRecord, source: &str) -> Vec<&'f String> {
    let (sinks, is_stored) =
        (flow.sinks_from(source).unwrap_or_default(), flow.stage_sources.iter().any(|(_, topic)| topic == source));
    let downstream = flow.downstream_stores.iter().filter(|(sink, _)| sinks.contains(sink));
    downstream.map(|(_, changelog)| changelog).chain(flow.changelogs.iter().filter(|_| is_stored)).collect()
}

/// Whether a changelog has had records, or that is unknown.
fn is_used(context: &ClusterContext, changelog: &str) -> bool {
    let Ok(numbers) = context.client.of(changelog) else { return true };
    let partitions: Vec<_> = numbers.into_iter().flatten().map(|number| (changelog.to_owned(), number)).collect();
    !partitions.is_empty() && !context.client.bounds(&partitions).is_ok_and(|all| all.values().all(|one| one.end == 0))
}

/// The links of other groups upstream of a source. Earlier ones come first, so that no record passes between two checks.
fn links_into<'f>(flow: &'f FlowRecord, source: &str) -> Vec<&'f Link> {
    let upstream = TopicGraph::upstream(&flow.links);
    let origins = upstream.reachable([source]);
    let is_upstream = |link: &&Link| link.group != flow.group && origins.contains(link.output.as_str());
    let mut links: Vec<&Link> = flow.links.iter().filter(is_upstream).collect();
    links.sort_by_cached_key(|link| upstream.reachable([link.input.as_str()]).len());
    links
}

/// A record that a processor has yet to process, in a declared input or in an internal topic.
fn next_record(
    context: &ClusterContext,
    (topology, service): (&Topology, &Service),
    input: &str,
) -> Result<Option<Place>, Failure> {
    let (group, mut topics) = (context.group(service.name.as_str())?, context.internal_topics(Some(service)));
    topics.push(topology.topic_on_cluster(input));
    for (partition, position) in group.positions.iter().filter(|((topic, _), _)| topics.contains(topic)) {
        let (from, end) = (position.next(), position.bounds.end);
        // Transaction markers have offsets too.
        if from < end
            && let Some(record) = context.first_record(partition, Range { from, to: Some(end) })?
        {
            return Ok(Some(record.place));
        }
    }
    Ok(None)
}

fn refusal(service: &str, source: &str, (writer, place): (&str, &Place)) -> Failure {
    Failure::usage(format!(
        "cannot start `{service}` at the end of `{source}`: `{writer}` has yet to process {place}, whose results a state \
         store may already include"
    ))
.help(MIGRATE_INSTEAD)
}
