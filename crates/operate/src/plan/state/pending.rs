//! Checks the flow of each processor against the metadata of its committed offsets and the flow records in changelogs,
//! as the service does when it starts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{SystemTime, UNIX_EPOCH};

use codec::flow_record::{CHANGELOG_SUFFIX, Conflict, Continuation, FlowRecord, History, Refusal, TopicGraph};
use codec::internal::dropped::DroppedStages;
use codec::offset_metadata::PendingResults;
use provision::Connection;
use provision::internal::{Observed, store_changed};
use provision::plan::Notice;
use records::{Cluster, Partitions};
use schema::internal::CollectMap as _;
use tokio::task::block_in_place;
use topology::internal::compatibility::{StoreChange, allows_stranded_results};
use topology::internal::ir::{self, Service, Topology};

use super::marks::RefusalMarks;
use crate::flow_records::{self, LastFlows};
use crate::operations::plan::PlanRequest;
use crate::operations::plan::sample::Sample;

/// The distinct topics and metadata of a group's committed offsets.
type Offsets = BTreeSet<(String, String)>;

/// A notice for each processor that would lose results, process records twice, or use an outdated changelog. If this
/// principal cannot read the offsets, the check is left to the service. `latest` samples the declared changelogs,
/// unless that was denied. The marks are for the conflicts that a service cannot see.
pub(super) async fn conflicts(
    request: &PlanRequest<'_>,
    observed: &Observed,
    latest: Option<&Sample>,
    connection: &Connection,
) -> (Vec<Notice>, RefusalMarks) {
    let (topology, cluster) = (request.topology, crate::operations::context::cluster(connection));
    let mut flows = topology.flow_records();
    let declared: BTreeSet<&str> = flows.values().flat_map(|flow| &flow.changelogs).map(String::as_str).collect();
    let is_declared =
        |topic: &String| topic.strip_prefix(topology.prefix()).is_some_and(|name| declared.contains(name));
    let changelogs = observed.topics.keys().filter(|topic| topic.ends_with(CHANGELOG_SUFFIX)).cloned();
    // After a denial, even the declared changelogs are searched only if a flow needs them.
    let (mut used, mut others): (Vec<String>, Vec<String>) =
        changelogs.partition(|topic| latest.is_some() && is_declared(topic));
    others.retain(|topic| topic.starts_with(topology.prefix()));
    let mut records = latest.map_or_default(sampled);
    used.retain(|topic| !records.contains_key(topic));
    let LastFlows { records: searched, mut unread } = flow_records::last(&cluster, used).await;
    records.extend(searched);
    let groups: Vec<&str> = topology.processors().map(|(_, processor)| processor.reading.group.as_str()).collect();
    // Avoid a needless offset fetch, because the first one makes a cluster create its offsets topic.
    let is_unused = latest.is_none_or(Sample::is_empty) && records.is_empty() && unread.is_empty();
    if groups.is_empty() || (is_unused && others.is_empty()) {
        return (Vec::new(), RefusalMarks::default());
    }
    let committed = provision::status::offset_metadata(connection, &groups).await.unwrap_or_default();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_millis().try_into().unwrap_or(0));
    let declared = flows.values().map(|flow| (flow.group.clone(), flow.clone())).collect_map();
    let mut history = History { offsets: Vec::new(), declared, records, now };
    let (mut notices, mut marks) = (Vec::new(), RefusalMarks::default());
    // On a cluster of `up`, services have full access.
    let has_derived_acls = topology.access.is_some() && matches!(request.environment.cluster, ir::Cluster::External(_));
    for (service, processor) in topology.processors() {
        let Some(all_offsets) = committed.get(processor.reading.group.as_str()) else { continue };
        let own = topology.pending_results(service, processor);
        let offsets = current(all_offsets, &own, (topology, service));
        // The other checks see the cluster as it is once a migration has dropped the removed stages.
        let mut dropped = DroppedStages::default();
        let without = |(topic, metadata): (String, String)| (topic, dropped.take_from_metadata(&own, &metadata));
        let mut offsets: Vec<(String, String)> = offsets.into_iter().map(without).collect();
        notices.extend(dropped_notices(&dropped, (service, processor)));
        notices.extend(super::returning::reinstate(request, service, observed, &mut offsets));
        let stranded = offsets.iter().find_map(|(topic, metadata)| own.stranded(topic, metadata));
        let is_stranded = stranded.is_some();
        notices.extend(stranded.map(|reason| Notice::ResultsStranded {
            remedy: own.remedy(),
            processor: own.service,
            reason,
        }));
        let Some(flow) = flows.remove(&service.name).filter(|_| !service.is_aggregate()) else { continue };
        let mut flow = FlowRecord { prefix: topology.prefix().to_owned(), ..flow };
        history.offsets = offsets;
        // The group is new, or has dropped a source.
        let may_replace = history.committed().next().is_none() || history.offsets.len() < all_offsets.len();
        if flow.needs_other_changelogs(&history) {
            let last = flow_records::last(&cluster, std::mem::take(&mut others)).await;
            history.records.extend(last.records);
            unread.extend(last.unread);
            topology.add_identities(&mut flow, Some(request.environment));
        }
        if !dropped.0.is_empty() {
            history.records.values_mut().for_each(|earlier| dropped.take_from_record(&flow, earlier));
        }
        let Continuation { mut conflicts, suspected, .. } = flow.continue_from(&history);
        conflicts.extend(suspected.into_iter().filter(|conflict| {
            let Conflict::Repeated(repeat) = conflict else { return false };
            may_have_had_records(
                topology,
                &TopicGraph::upstream(&flow.links).reachable([repeat.topic.as_str()]),
                &cluster,
            )
        }));
        conflicts.retain(|conflict| match conflict {
            // A service that can read the other changelogs waits by itself.
            Conflict::Unrecorded(_) => has_derived_acls,
            _ => !is_stranded || conflict.kind() != Refusal::Loss,
        });
        notices.extend(conflicts.iter().map(|conflict| notice(&flow, conflict)));
        let mut hidden = if has_derived_acls { flow.marks(&conflicts, &history) } else { Vec::new() };
        let is_checked = || has_derived_acls || !allows_stranded_results(topology, service);
        if may_replace && !unread.is_empty() && is_checked() {
            let paths = unchecked_paths((topology, &flow), &history, &unread, (&committed, &cluster));
            hidden.extend(paths.iter().filter(|_| has_derived_acls).map(|(input, _)| (input.clone(), Refusal::Repeat)));
            notices.extend(paths.into_iter().map(|(_, notice)| notice));
        }
        if !unread.is_empty()
            && is_checked()
            && let Some(notice) = unchecked_takeover((topology, &flow), &history, &unread, &cluster)
        {
            hidden.extend(flow.sources.iter().filter(|_| has_derived_acls).map(|input| (input.clone(), Refusal::Loss)));
            notices.push(notice);
        }
        let hidden = hidden.into_iter().map(|(topic, refusal)| (topology.topic_on_cluster(&topic), refusal));
        marks.add((&flow.service, &processor.reading.group), hidden, &history);
    }
    // A denied sample has its own notice, and the changelogs of other applications need none.
    let own = format!("{}{}-", topology.prefix(), topology.name.value);
    unread.retain(|topic| latest.is_some() && topic.starts_with(&own));
    notices.extend((!unread.is_empty()).then(|| Notice::RecordsNotChecked { topics: Vec::from_iter(unread) }));
    (notices, marks)
}

/// Refuses each input that starts a path to a store that is in use, if none of its changelogs could be read. Derived ACLs
/// hide them from the service too, so nothing else would check the path.
fn unchecked_paths(
    (topology, flow): (&Topology, &FlowRecord),
    history: &History,
    unread: &BTreeSet<String>,
    (committed, cluster): (&BTreeMap<String, Offsets>, &Cluster),
) -> Vec<(String, Notice)> {
    let upstream = TopicGraph::upstream(&flow.links);
    // A repeat needs records on both paths.
    let may_repeat = |input: &str, source: &str| {
        let (origins, mut others) = (upstream.reachable([input]), upstream.reachable([source]));
        others.retain(|topic| *topic == source || !origins.contains(topic));
        [origins, others].iter().all(|topics| may_have_had_records(topology, topics, cluster))
    };
    let mut paths = BTreeMap::new();
    for reader in history.declared.values().filter(|reader| reader.group != flow.group) {
        let changelogs = || reader.changelogs.iter().map(|name| format!("{}{name}", flow.prefix));
        let is_known = changelogs().any(|name| history.records.contains_key(&name));
        let Some(changelog) = changelogs().find(|name| !is_known && unread.contains(name)) else { continue };
        let Some(offsets) = committed.get(&topology.group_on_cluster(&reader.group)) else { continue };
        let is_read = |source: &str| offsets.iter().any(|(topic, _)| *topic == topology.topic_on_cluster(source));
        for (input, source) in flow.unread_paths_to(reader, history) {
            if is_read(source) && may_repeat(input, source) {
                paths.insert(input.to_owned(), unchecked_notice(flow, input, (&reader.service, &changelog)));
            }
        }
    }
    paths.into_iter().collect()
}

/// Refuses a new sink that has records, if a changelog that could not be read may hold back results for it.
fn unchecked_takeover(
    (topology, flow): (&Topology, &FlowRecord),
    history: &History,
    unread: &BTreeSet<String>,
    cluster: &Cluster,
) -> Option<Notice> {
    let own = format!("{}-", flow.topology);
    flow.new_sinks(history).iter().find_map(|sink| {
        let may_have_dropped_sink = |name: &str| {
            let owner = history.declared.values().find(|other| other.changelogs.contains(name));
            owner.map_or(name.starts_with(&own), |other| !other.sinks.contains(sink) && !other.sources.contains(sink))
        };
        let changelog = unread.iter().find(|name| name.strip_prefix(&flow.prefix).is_some_and(may_have_dropped_sink))?;
        let topics = [BTreeSet::from([sink.as_str()]), flow.sources.iter().map(String::as_str).collect()];
        topics.iter().all(|topics| may_have_had_records(topology, topics, cluster)).then(|| {
            let conflict = Conflict::Stranded(format!(
                "it starts to write `{sink}`, for which another processor may hold back results. That cannot be checked \
                 without reading changelog `{changelog}`"
            ));
            let remedy =
                format!("run `topology plan` as a principal with Read on that changelog, or {}", flow.remedy(&conflict));
            Notice::ResultsStranded { processor: flow.service.clone(), reason: conflict.to_string(), remedy }
        })
    })
}

fn may_have_had_records(topology: &Topology, topics: &BTreeSet<&str>, cluster: &Cluster) -> bool {
    block_in_place(|| had_records(topology, topics, cluster)).unwrap_or(true)
}

/// Whether anything was ever written to one of these declared topics.
fn had_records(topology: &Topology, topics: &BTreeSet<&str>, cluster: &Cluster) -> Result<bool, records::Error> {
    let (client, mut partitions) = (Partitions::connect(cluster, None)?, Vec::new());
    for topic in topics.iter().map(|topic| topology.topic_on_cluster(topic)) {
        // A missing topic may be about to get the records of its earlier name.
        let Some(numbers) = client.of(&topic)? else {
            if topology.topics.iter().any(|own| own.name.as_str() == topic && own.was.is_some()) {
                return Ok(true);
            }
            continue;
        };
        partitions.extend(numbers.into_iter().map(|number| (topic.clone(), number)));
    }
    Ok(!partitions.is_empty() && client.bounds(&partitions)?.values().any(|bounds| bounds.end > 0))
}

fn unchecked_notice(flow: &FlowRecord, input: &str, (store, changelog): (&str, &str)) -> Notice {
    let processor = flow.service.clone();
    let reason = format!(
        "it starts to read `{input}`, whose records the state of `{store}` may already include. That cannot be checked without \
             reading changelog `{changelog}`"
    );
    let remedy = format!(
        "run `topology plan` as a principal with Read on that changelog, or choose the first offsets with \
             `topology offsets reset {processor} --topic {input} --to POINT`"
    );
    Notice::RecordsRepeated { processor, reason, remedy }
}

fn dropped_notices(dropped: &DroppedStages, (service, processor): (&Service, &ir::Processor)) -> Vec<Notice> {
    let notices = dropped.0.iter().map(|(stage, lines)| {
        store_changed(service.name.as_str(), stage, StoreChange::dropping(stage, lines.clone(), processor))
    });
    notices.collect()
}

/// The flow records that are in the sample.
fn sampled(latest: &Sample) -> BTreeMap<String, FlowRecord> {
    let records = latest.iter().filter_map(|(topic, partitions)| {
        let last = partitions.get(&0)?.iter().rfind(|record| record.key.as_deref() == Some(codec::flow_record::KEY))?;
        Some((topic.clone(), FlowRecord::read(last.value.as_deref()?)?))
    });
    records.collect_map()
}

/// The offsets from which a processor would continue. Those under a renamed topic's earlier name are never overwritten.
fn current(offsets: &Offsets, own: &PendingResults, (topology, service): (&Topology, &Service)) -> Offsets {
    let is_superseded = |name: &str| {
        let mut sources = service.reads_as_group().map(|topic| &topology[topic.value]);
        let renamed = sources.find(|topic| topic.was.as_ref().is_some_and(|was| was.value.as_str() == name));
        renamed.is_some_and(|renamed| offsets.iter().any(|(topic, _)| topic == renamed.name.as_str()))
    };
    offsets.iter().filter(|(topic, _)| own.inputs.contains(topic) && !is_superseded(topic)).cloned().collect()
}

fn notice(flow: &FlowRecord, conflict: &Conflict) -> Notice {
    let (processor, reason, remedy) = (flow.service.clone(), conflict.to_string(), flow.remedy(conflict));
    match conflict.kind() {
        Refusal::Loss => Notice::ResultsStranded { processor, reason, remedy },
        Refusal::Repeat => Notice::RecordsRepeated { processor, reason, remedy },
        Refusal::Unrecorded => Notice::PathNotRecorded { processor, reason, remedy },
    }
}
