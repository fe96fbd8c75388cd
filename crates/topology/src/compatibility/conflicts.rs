//! Reports the [conflicts](Conflict) between the flows of two revisions, which `plan` and the services would refuse.

use codec::flow_record::{Conflict, FlowRecord, SourceSwitch};

use crate::diagnostic::Diagnostic;
use crate::ir::{FlowRole, Processor, Service, Topology};
use crate::rule::STATE_CHANGED;
use crate::source::Location;

/// At most one finding for each processor.
pub(super) fn between(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let mut flows = new.flow_records();
    let mut earlier: Vec<FlowRecord> = old.flow_records().into_values().collect();
    // Identities are compared only if a new group replaces a removed one, and are expensive to derive.
    for flow in earlier.iter_mut().filter(|flow| flows.values().all(|own| own.group != flow.group)) {
        old.add_identities(flow, None);
    }
    let others: Vec<&FlowRecord> = earlier.iter().filter(|flow| !flow.holders.is_empty()).collect();
    let finding = |(service, processor): (&Service, &Processor)| {
        let mut flow = flows.remove(&service.name)?;
        let before = earlier.iter().find(|before| before.group == flow.group);
        if before.is_none() {
            new.add_identities(&mut flow, None);
        }
        let Some(conflict) = flow.conflict(before, &others) else {
            let switch = flow.racing_source(before?)?;
            return Some(race(service, stage_location(service, &switch), &switch));
        };
        let help = format!(
            "revert the edit{}. To keep the edit, add `allow: {{ {STATE_CHANGED}: REASON }}` and run `topology apply`. Then {}",
            if matches!(conflict, Conflict::Stranded(_)) { ", or write `was` if the stage was renamed" } else { "" },
            flow.remedy(&conflict)
        );
        let reason = with_stage_names(conflict.to_string(), new, (service, processor));
        let message = format!("processor `{}` {}: {reason}", service.name, conflict.consequence());
        let (place, label, note) = explanation(service, &conflict);
        Some(Diagnostic::error(STATE_CHANGED, message).label(place, label).note(note).help(help))
    };
    new.processors().filter_map(finding).collect()
}

/// The location, the label and the note of a conflict.
fn explanation(service: &Service, conflict: &Conflict) -> (Location, &'static str, &'static str) {
    match conflict {
        Conflict::Repeated(switch) => (
            stage_location(service, switch),
            "this stage keeps its state",
            "The new source is read from its earliest offset, so the service refuses to start.",
        ),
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
        Conflict::Stranded(_) | Conflict::Outdated(_) | Conflict::LostCheckpoint => (
            service.declared,
            "this flow has changed",
            "Their source offsets are already committed, so the service refuses to continue from them.",
        ),
    }
}

/// The finding for a processor that skips the existing records of a topic that has yet to be filled.
fn race(Service { name, .. }: &Service, place: Location, switch: &SourceSwitch) -> Diagnostic {
    let SourceSwitch { stage, from, to, origin } = switch;
    let message = format!(
        "stage `{stage}` of `{name}` may process records twice: its source changes from topic `{from}` to `{to}`"
    );
    Diagnostic::warning(STATE_CHANGED, message)
        .label(place, "this stage keeps its state")
        .note(format!(
            "This edit fills `{to}` from the earliest offsets of `{origin}`, and `start: latest` skips only the records that \
             are written before `{name}` starts."
        ))
        .help(format!("deploy the processors that write `{to}` first, and this flow when they have no lag"))
}

fn stage_location(service: &Service, switch: &SourceSwitch) -> Location {
    let mut stages = service.processor().into_iter().flat_map(|processor| &processor.flow);
    stages.find(|stage| stage.origin().as_str() == switch.stage).map_or(service.declared, |stage| stage.declared)
}

/// Replaces a changelog in a reason by its stage, which the flow record does not have.
fn with_stage_names(reason: String, topology: &Topology, (service, processor): (&Service, &Processor)) -> String {
    topology.flow_topics(service).iter().fold(reason, |reason, topic| {
        let FlowRole::Changelog(id) = topic.role else { return reason };
        let changelog = topic.name.as_str().strip_prefix(topology.prefix()).unwrap_or_default();
        reason.replace(&format!("topic `{changelog}`"), &format!("the state of stage `{}`", processor.stage(id).name))
    })
}
