//! Reports the conflicts that a change of paths resolves as one warning.

use codec::flow_record::{Conflict, FlowRecord};

use super::{PathEdit, path_refusal};
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Service, Topology};
use crate::rule::STATE_CHANGED;

/// A conflict of a processor, and the error that reports it.
pub(in crate::internal::compatibility) struct RefusedFlow<'t> {
    pub(in crate::internal::compatibility) service: &'t Service,
    pub(in crate::internal::compatibility) group: String,
    pub(in crate::internal::compatibility) conflict: Conflict,
    pub(in crate::internal::compatibility) error: Diagnostic,
}

/// The findings for these conflicts with the `earlier` flows.
pub(in crate::internal::compatibility) fn of(
    topology: &Topology,
    earlier: &[FlowRecord],
    mut refused: Vec<RefusedFlow<'_>>,
) -> Vec<Diagnostic> {
    let is_of_path = |one: &RefusedFlow<'_>| matches!(one.conflict, Conflict::Repeated(_) | Conflict::TakenOver { .. });
    let Some(service) = refused.iter().find(|one| is_of_path(one)).map(|one| one.service) else {
        return refused.into_iter().map(|one| one.error).collect();
    };
    let mut edit = PathEdit::new(topology, earlier.to_vec());
    for RefusedFlow { group, conflict, .. } in &refused {
        match conflict {
            Conflict::Repeated(_) => edit.repeating.extend([group.clone()]),
            Conflict::TakenOver { group: old, .. } => edit.takeovers.extend([(old.clone(), group.clone())]),
            _ => {}
        }
    }
    let mut found = Vec::new();
    match edit.change() {
        Ok(change) => {
            refused.retain(|one| !is_of_path(one) && !change.names_loss(&one.conflict.to_string()));
            found.push(
                Diagnostic::warning(
                    STATE_CHANGED,
                    format!("the new path through `{}` needs a migration", service.name),
                )
                .label(service.declared, "this processor is on a path that replaces another")
                .note(format!("It continues where the old path stops:\n    {}", change.lines().join("\n    ")))
                .help("run `topology migrate` before the new versions start; `topology up` does that by itself"),
            );
        }
        Err(cause) => {
            for RefusedFlow { error, .. } in refused.iter_mut().filter(|one| is_of_path(one)) {
                error.help = error.help.take().map(|help| path_refusal(&help, &cause));
            }
        }
    }
    found.extend(refused.into_iter().map(|one| one.error));
    found
}
