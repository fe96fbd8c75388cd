//! Reports the [conflicts](Conflict) between the flows of two revisions, which `plan` and the services would refuse.

use codec::flow_record::{Conflict, FlowRecord, Repeat};
use codec::internal::dropped::DroppedStages;

use super::paths::findings::{self, RefusedFlow};
use super::store_change::StoreChange;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{FlowRole, Processor, Service, Topology};
use crate::rule::STATE_CHANGED;
use crate::source::Location;

/// A finding for each conflict of each processor.
pub(super) fn between(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let flows = new.flow_records();
    let mut earlier: Vec<FlowRecord> = old.flow_records().into_values().collect();
    // Identities are compared only if a new group replaces a removed one, and are expensive to derive.
    for flow in earlier.iter_mut().filter(|flow| flows.values().all(|own| own.group != flow.group)) {
        old.add_identities(flow, None);
    }
    let others: Vec<&FlowRecord> = earlier.iter().filter(|flow| !flow.holders.is_empty()).collect();
    let declared = |reader: &FlowRecord| flows.values().find(|flow| flow.group == reader.group);
    let readers = earlier.iter().filter(|reader| !reader.stage_sources.is_empty());
    let readers = readers.filter_map(|reader| Some((reader, declared(reader)?)));
    let readers: Vec<_> = readers.filter(|(reader, declared)| reader.links != declared.links).collect();
    let mut found = Vec::new();
    let mut refused = Vec::new();
    for (service, processor) in new.processors() {
        let Some(mut flow) = flows.get(&service.name).cloned() else { continue };
        let mut before = earlier.iter().find(|before| before.group == flow.group).cloned();
        found.extend(before.as_mut().and_then(|before| drop_stages(&flow, before, (service, processor))));
        let before = before.as_ref();
        if before.is_none() {
            new.add_identities(&mut flow, None);
        }
        let mut written: Vec<Repeat> =
            readers.iter().flat_map(|(reader, declared)| flow.repeats_for(reader, Some(declared))).collect();
        // A link that is only new to the store continues from its offsets.
        written.retain(|repeat| repeat.link.as_ref().zip(before).is_none_or(|(link, old)| !old.links.contains(link)));
        for mut conflict in flow.conflicts(before, &others, written) {
            // Only a cluster shows whether the topic has old records.
            if matches!(conflict, Conflict::Repeated(Repeat { is_suspected: true, .. })) {
                continue;
            }
            if let Conflict::Repeated(Repeat { link: Some(_), topic, is_certain, .. }) = &mut conflict {
                *is_certain &= before.is_none_or(|before| !before.sources.contains(topic));
            }
            let help = format!(
                "revert the edit{}. To keep the edit, {}",
                if matches!(conflict, Conflict::Stranded(_)) {
                    ", or write `was` if the stage was renamed"
                } else {
                    ""
                },
                flow.remedy(&conflict)
            );
            let reason = with_stage_names(conflict.to_string(), new, (service, processor));
            let message = format!("processor `{}` {}: {reason}", service.name, conflict.consequence());
            let (place, label, note) = explanation(service, &conflict);
            let error = Diagnostic::error(STATE_CHANGED, message).label(place, label).note(note).help(help);
            refused.push(RefusedFlow { service, group: flow.group.clone(), conflict, error });
        }
    }
    found.extend(findings::of(new, &earlier, refused));
    found
}

/// Removes the stages that a migration drops from the earlier flow, and reports them, unless others would be stranded.
fn drop_stages(
    flow: &FlowRecord,
    before: &mut FlowRecord,
    (service, processor): (&Service, &Processor),
) -> Option<Diagnostic> {
    let stranded = |before: &FlowRecord| {
        flow.conflicts(Some(before), &[], Vec::new()).into_iter().find(|it| matches!(it, Conflict::Stranded(_)))
    };
    // A migration finds the stages in the offsets from which the flow continues.
    let is_read = |topic: &String| flow.sources.contains(flow.renames.get(topic).unwrap_or(topic));
    if before.holders.is_subset(&flow.holders) || !before.sources.iter().any(is_read) {
        return None;
    }
    let reason = stranded(before)?;
    let mut dropped = DroppedStages::default();
    dropped.take_from_record(flow, before);
    let effects = dropped.0.into_iter().map(|(stage, lines)| {
        let lines = StoreChange::dropping(&stage, lines, processor).verbs;
        format!("The effect on stage `{stage}` is:\n    {}", lines.join("\n    "))
    });
    let name = &service.name;
    stranded(before).is_none().then(|| {
        Diagnostic::warning(STATE_CHANGED, format!("processor `{name}` needs a migration: {reason}"))
            .label(service.declared, "this flow has changed")
            .note(effects.collect::<Vec<_>>().join("\n"))
            .help(format!("run `topology migrate {name}` before the new version starts; on a local cluster, `topology up` does that"))
    })
}

/// The location, the label and the note of a conflict.
fn explanation(service: &Service, conflict: &Conflict) -> (Location, &'static str, &'static str) {
    match conflict {
        Conflict::Repeated(repeat) => {
            let note = if repeat.is_certain {
                "The topic is read from its earliest offset, so the service refuses to start."
            } else {
                "The new path and the old one have separate offsets, so the service refuses to start."
            };
            match repeat.link {
                Some(_) => (service.declared, "this processor would write the records again", note),
                None => (stage_location(service, repeat), "this stage keeps its state", note),
            }
        }
        Conflict::TakenOver { .. } => (
            service.declared,
            "this processor writes that topic now",
            "It does not take over the state of that group, so the service refuses to start.",
        ),
        Conflict::Rerouted(_) => (
            service.declared,
            "this processor holds back the results",
            "It still feeds that topic through other processors, so the service refuses to start.",
        ),
        _ => (
            service.declared,
            "this flow has changed",
            "Their source offsets are already committed, so the service refuses to continue from them.",
        ),
    }
}

fn stage_location(service: &Service, repeat: &Repeat) -> Location {
    let mut stages = service.processor().into_iter().flat_map(|processor| &processor.flow);
    stages.find(|stage| stage.origin().as_str() == repeat.stage).map_or(service.declared, |stage| stage.declared)
}

/// Replaces a changelog in a reason by its stage, which the flow record does not have.
fn with_stage_names(reason: String, topology: &Topology, (service, processor): (&Service, &Processor)) -> String {
    topology.flow_topics(service).iter().fold(reason, |reason, topic| {
        let FlowRole::Changelog(id) = topic.role else { return reason };
        let changelog = topic.name.as_str().strip_prefix(topology.prefix()).unwrap_or_default();
        reason.replace(&format!("topic `{changelog}`"), &format!("the state of stage `{}`", processor.stage(id).name))
    })
}
