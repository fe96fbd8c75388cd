//! Resolves the `stubs` of a test, which replace the calls of `enrich` stages.

use super::super::super::fields::{Field, Fields, list};
use super::{datum_of, place};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::test::STUB;
use crate::internal::ir::{Operation, Stage, StageId, Stub};

const EXPECTED: &str = "a list of at least one answer, such as `[{ key: KEY, value: VALUE }]`";

pub(super) fn resolve(field: &Field<'_>, flow: &[Stage], findings: &mut Findings) -> Vec<Stub> {
    let mut stubs = Vec::new();
    for entry in field.named_entries(findings).unwrap_or_default() {
        let Some((stage, items)) = enricher(&entry, flow, findings).zip(entry.items(EXPECTED, findings)) else {
            continue;
        };
        if items.iter().next().is_none() {
            entry.mismatch::<()>(EXPECTED, findings);
        }
        for item in items.iter() {
            let fields = Fields::read(&STUB, entry.subject.name, place(item), item, findings);
            stubs.extend(fields.and_then(|fields| stub(stage, &fields, findings)));
        }
    }
    stubs
}

fn stub(stage: StageId, fields: &Fields<'_>, findings: &mut Findings) -> Option<Stub> {
    let answer = match (fields.get("error"), fields.get("value")) {
        (Some(error), Some(_)) => return error.mismatch("either `value` or `error`", findings),
        (Some(error), None) => Err(error.verbatim("a reason", findings)?.value.to_owned()),
        (None, _) => Ok(datum_of(&fields.require("value", "VALUE", findings)?)?),
    };
    let key = fields.get("key").map_or(Some(None), |field| datum_of(&field).map(Some))?;
    Some(Stub { stage, key, answer })
}

/// The `enrich` stage that an entry names.
fn enricher(entry: &Field<'_>, flow: &[Stage], findings: &mut Findings) -> Option<StageId> {
    let (name, is_enricher) = (entry.key.text(), |stage: &Stage| matches!(stage.operation, Operation::Enrich(..)));
    let found = flow.iter().position(|stage| is_enricher(stage) && stage.name.as_str() == name);
    if found.is_none() {
        let names: Vec<&str> =
            flow.iter().filter(|stage| is_enricher(stage)).map(|stage| stage.name.as_str()).collect();
        let help = if names.is_empty() {
            "remove `stubs`".to_owned()
        } else {
            format!("the flow enriches in {}", list(&names))
        };
        findings.push_absence(
            Diagnostic::error("reference::unresolved", format!("the flow has no `enrich` stage `{name}`"))
                .label(entry.key.location(), "no such stage")
                .note("A stub replaces the calls of an `enrich` stage.")
                .help(help),
        );
    }
    found.map(StageId)
}
