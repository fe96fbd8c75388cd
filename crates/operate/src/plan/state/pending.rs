//! Checks the flow of each processor against the metadata of its committed offsets and the flow records in changelogs,
//! as the service does when it starts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{SystemTime, UNIX_EPOCH};

use codec::flow_record::{CHANGELOG_SUFFIX, Conflict, FlowRecord, History};
use codec::offset_metadata::{PendingResults, RetiredChangelogs, changelog_id};
use provision::plan::Notice;
use provision::{Connection, Observed};
use topology::Topology;
use topology::compatibility::allows_stranded_results;
use topology::ir::Service;

use crate::flow_records::{self, LastFlows};
use crate::plan::PlanRequest;
use crate::plan::sample::Sample;

/// The distinct topics and metadata of a group's committed offsets.
type Offsets = BTreeSet<(String, String)>;

/// A notice for each processor that would lose results, process records twice, or use an outdated changelog. If this
/// principal cannot read the offsets, the check is left to the service. `latest` samples the declared changelogs,
/// unless that was denied.
pub(super) async fn conflicts(
    request: &PlanRequest<'_>,
    observed: &Observed,
    latest: Option<&Sample>,
    connection: &Connection,
) -> Vec<Notice> {
    let (topology, cluster) = (request.topology, crate::context::cluster(connection));
    let mut flows = topology.flow_records();
    let declared: BTreeSet<&str> = flows.values().flat_map(|flow| &flow.changelogs).map(String::as_str).collect();
    let is_declared =
        |topic: &String| topic.strip_prefix(topology.prefix()).is_some_and(|name| declared.contains(name));
    let changelogs = observed.topics.keys().filter(|topic| topic.ends_with(CHANGELOG_SUFFIX)).cloned();
    // After a denial, even the declared changelogs are searched only if a flow needs them.
    let (mut used, mut others): (Vec<String>, Vec<String>) =
        changelogs.partition(|topic| latest.is_some() && is_declared(topic));
    others.retain(|topic| topic.starts_with(topology.prefix()));
    let mut records = latest.map(sampled).unwrap_or_default();
    used.retain(|topic| !records.contains_key(topic));
    let LastFlows { records: searched, mut unread } = flow_records::last(&cluster, used).await;
    records.extend(searched);
    let groups: Vec<&str> = topology.processors().map(|(_, processor)| processor.reading.group.as_str()).collect();
    // Avoid a needless offset fetch, because the first one makes a cluster create its offsets topic.
    let is_unused = latest.is_none_or(Sample::is_empty) && records.is_empty() && unread.is_empty();
    if groups.is_empty() || (is_unused && others.is_empty()) {
        return Vec::new();
    }
    let committed = provision::status::offset_metadata(connection, &groups).await.unwrap_or_default();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_millis().try_into().unwrap_or(0));
    let declared = flows.values().map(|flow| (flow.group.clone(), flow.clone())).collect();
    let mut history = History { offsets: Vec::new(), declared, records, now };
    let mut notices = Vec::new();
    for (service, processor) in topology.processors() {
        let Some(all_offsets) = committed.get(processor.reading.group.as_str()) else { continue };
        let own = topology.pending_results(service, processor);
        let offsets = current(all_offsets, &own, (topology, service));
        let stranded = offsets.iter().find_map(|(topic, metadata)| refusal(&own, (topic, metadata), observed));
        let is_stranded = stranded.is_some();
        notices.extend(stranded.map(|reason| Notice::ResultsStranded {
            remedy: own.remedy(),
            processor: own.service,
            reason,
        }));
        let Some(flow) = flows.remove(&service.name).filter(|_| !service.is_aggregate()) else { continue };
        let mut flow = FlowRecord { prefix: topology.prefix().to_owned(), ..flow };
        // The group is new, or has dropped a source.
        let may_replace = offsets.is_empty() || offsets.len() < all_offsets.len();
        history.offsets = offsets.into_iter().collect();
        if flow.needs_other_changelogs(&history) {
            let last = flow_records::last(&cluster, std::mem::take(&mut others)).await;
            history.records.extend(last.records);
            unread.extend(last.unread);
            topology.add_identities(&mut flow, Some(request.environment));
        }
        let is_allowed = || allows_stranded_results(topology, service);
        if may_replace && !unread.is_empty() && !is_allowed() {
            notices.extend(unchecked_path((topology, &flow), &history, &unread, &committed));
        }
        // If the service accepts a repeat, the `allow` entry is all that `up` needs for it.
        let is_reported = |conflict: &&Conflict| match conflict {
            Conflict::Repeated(_) | Conflict::Replaced(_) => conflict.stops_service() || !is_allowed(),
            _ => !is_stranded,
        };
        let conflicts = flow.continue_from(&history).conflicts;
        notices.extend(conflicts.iter().filter(is_reported).map(|conflict| notice(&flow, conflict)));
    }
    // A denied sample has its own notice, and the changelogs of other applications need none.
    let own = format!("{}{}-", topology.prefix(), topology.name.value);
    unread.retain(|topic| latest.is_some() && topic.starts_with(&own));
    notices.extend((!unread.is_empty()).then(|| Notice::RecordsNotChecked { topics: Vec::from_iter(unread) }));
    notices
}

/// Refuses a new path to a store that is in use, if none of its changelogs could be read. Derived ACLs hide them from the
/// service too, so nothing else would check the path.
fn unchecked_path(
    (topology, flow): (&Topology, &FlowRecord),
    history: &History,
    unread: &BTreeSet<String>,
    committed: &BTreeMap<String, Offsets>,
) -> Option<Notice> {
    history.declared.values().filter(|reader| reader.group != flow.group).find_map(|reader| {
        let changelogs = || reader.changelogs.iter().map(|name| format!("{}{name}", flow.prefix));
        let is_known = changelogs().any(|name| history.records.contains_key(&name));
        let changelog = changelogs().find(|name| !is_known && unread.contains(name))?;
        let offsets = committed.get(&topology.group_on_cluster(&reader.group))?;
        let is_read = |source: &str| offsets.iter().any(|(topic, _)| *topic == topology.topic_on_cluster(source));
        let (input, _) = flow.unread_paths_to(reader, history).into_iter().find(|&(_, source)| is_read(source))?;
        let (processor, store) = (flow.service.clone(), &reader.service);
        let reason = format!(
            "it starts to read `{input}`, whose records the state of `{store}` may already include. That cannot be checked without \
             reading changelog `{changelog}`"
        );
        let remedy = format!(
            "run `topology plan` as a principal with Read on that changelog, or choose the first offsets with \
             `topology offsets reset {processor} --topic {input} --to POINT`"
        );
        Some(Notice::RecordsRepeated { processor, reason, remedy })
    })
}

/// The flow records that are in the sample.
fn sampled(latest: &Sample) -> BTreeMap<String, FlowRecord> {
    let records = latest.iter().filter_map(|(topic, partitions)| {
        let last = partitions.get(&0)?.iter().rfind(|record| record.key.as_deref() == Some(codec::flow_record::KEY))?;
        Some((topic.clone(), FlowRecord::read(last.value.as_deref()?)?))
    });
    records.collect()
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

/// Why a flow cannot continue from one offset.
fn refusal(own: &PendingResults, (topic, metadata): (&str, &str), observed: &Observed) -> Option<String> {
    let retired = RetiredChangelogs::of(metadata);
    own.stranded(topic, metadata).or_else(|| {
        own.outputs.iter().find_map(|name| {
            let id = u128::from_str_radix(observed.topics.get(name.as_str())?.id.as_deref()?, 16).ok()?;
            retired.contains(changelog_id(name, id.to_be_bytes())).then(|| RetiredChangelogs::reason(name))
        })
    })
}

fn notice(flow: &FlowRecord, conflict: &Conflict) -> Notice {
    let (processor, reason, remedy) = (flow.service.clone(), conflict.to_string(), flow.remedy(conflict));
    match conflict {
        Conflict::Repeated(_) | Conflict::Replaced(_) => Notice::RecordsRepeated { processor, reason, remedy },
        _ => Notice::ResultsStranded { processor, reason, remedy },
    }
}
