//! Finds the edits that must not be deployed together with the upgrade from release 0.1.0, which recorded no state
//! identities.
//!
//! On its first start, the upgraded service assumes that the existing state belongs to the current flow. It cannot know
//! the earlier order of aggregate functions, or which results a removed stage had buffered.

use super::identity::{predecessor, same_stage};
use crate::allowance;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Service, Topology};
use crate::rule::STATE_CHANGED;
use crate::source::Location;

/// The findings that apply in addition to those of [`against`](super::against()) if release 0.1.0 generated the
/// services of the earlier revision.
pub fn edits_with_upgrade(new: &Topology, old: &Topology) -> Vec<Diagnostic> {
    let (new, old) = (new.as_declared(), old.as_declared());
    let mut found = Vec::new();
    for (service, processor) in new.processors() {
        let Some((earlier, before)) = predecessor(old, processor) else { continue };
        let recorded = old.declared_identities(earlier);
        for (id, own) in new.declared_identities(service) {
            let stage = processor.stage(id);
            let order = same_stage(before, stage).and_then(|id| own.order_of(recorded.get(&id)?));
            if order.is_some_and(|order| !order.is_sorted()) {
                let edit = format!("the functions of stage `{}` are reordered", stage.name);
                let why =
                    "Release 0.1.0 has stored their values by position, so they could end up in each other's fields.";
                found.push(finding(service, &edit, stage.declared).note(why));
            }
        }
        for stage in recorded.keys().map(|id| before.stage(*id)) {
            if !same_stage(processor, stage).is_some_and(|id| processor.stage(id).operation.has_state()) {
                let edit = format!("the state store of stage `{}` is removed", stage.name);
                let why = "Release 0.1.0 has not recorded whether the stage holds back results, so the service refuses to start.";
                found.push(finding(service, &edit, service.declared).note(why));
            }
        }
    }
    found.retain(|finding| !new.damage.affects(finding));
    allowance::remove_allowed(new, found, |_| false)
}

fn finding(service: &Service, edit: &str, place: Location) -> Diagnostic {
    Diagnostic::error(STATE_CHANGED, format!("in `{}`, {edit} together with the upgrade from 0.1.0", service.name))
        .label(place, "this has changed")
        .help("deploy the upgrade with the unchanged flow first, and this edit afterwards")
}
