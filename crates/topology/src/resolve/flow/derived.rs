//! Inserts the stages that a `process`, a `dedupe` or an `enrich` needs upstream of itself.
//!
//! Each has its own name, and so its own internal topic. The checks of edits therefore treat it like any other stage.

use std::collections::BTreeMap;

use super::order::Drafts;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::internal::ir::{EnrichInput, Operation, Stage, StageId};
use crate::name::StageName;
use crate::source::Spanned;

/// Returns the sorted stages of a flow with the derived ones.
pub(super) fn insert(written: Vec<Stage>, drafts: &Drafts<'_>, findings: &mut Findings) -> Vec<Stage> {
    let mut flow: Vec<Stage> = Vec::with_capacity(written.len());
    // For each written stage: its new position, and whether it emits the unchanged records of a source.
    let mut placed: Vec<(StageId, bool)> = Vec::with_capacity(written.len());
    let names: BTreeMap<String, _> =
        written.iter().map(|it| (it.name.as_str().replace('-', "_"), it.declared)).collect();
    for mut stage in written {
        let reads_source = stage.inputs.first().is_some_and(|input| placed[input.value.0].1);
        stage.inputs.iter_mut().for_each(|input| input.value = placed[input.value.0].0);
        let derived = match &mut stage.operation {
            Operation::Enrich(_, input) if !reads_source => {
                *input = EnrichInput::Repartition;
                Some(("input", Operation::Repartition))
            }
            Operation::Process { .. } | Operation::Dedupe { .. } => {
                let grace = drafts.get(stage.name.as_str()).and_then(|(_, draft)| draft.as_ref()?.grace);
                grace.map(|grace| ("grace", Operation::Reorder { grace }))
            }
            _ => None,
        };
        if let Some((suffix, operation)) = derived {
            let derived = before(&stage, suffix, operation, &flow);
            let other = names.get(&format!("{}_{suffix}", stage.name.as_str().replace('-', "_")));
            if let Some(derived) = derived.filter(|_| other.is_none()) {
                stage.inputs[0].value = StageId(flow.len());
                flow.push(derived);
            } else {
                let name = &stage.name;
                let finding =
                    Diagnostic::error("name::taken", format!("stage `{name}` needs the name `{name}-{suffix}`"))
                        .label(stage.declared, "this stage is preceded by one with that name")
                        .note("That name must be unique, and no longer than any other name of a stage.")
                        .help("rename the stage");
                findings
                    .push(other.into_iter().fold(finding, |it, other| it.label(*other, "this stage has that name")));
            }
        }
        let is_source = matches!(stage.operation, Operation::Source { .. });
        placed.push((StageId(flow.len()), is_source || (reads_source && stage.operation.chooses())));
        flow.push(stage);
    }
    flow
}

/// A stage between `stage` and its input; `None` if its name would be too long.
fn before(stage: &Stage, suffix: &str, operation: Operation, flow: &[Stage]) -> Option<Stage> {
    let name = |name: &StageName| format!("{name}-{suffix}").parse::<StageName>().ok();
    let was = match &stage.was {
        Some(was) => Some(Spanned::new(name(&was.value)?, was.location)),
        None => None,
    };
    Some(Stage {
        name: name(&stage.name)?,
        was,
        operation,
        value: flow[stage.inputs[0].value.0].value,
        ..stage.clone()
    })
}
