//! Finds the stages whose rows cannot have a time to live.

use std::time::Duration;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Aggregate, Operation, Processor, Stage, Topology};
use crate::rule::Rule;
use crate::source::Spanned;

/// An example manifest with these stages, of which `result` is written.
macro_rules! carts {
    ($($stage:literal),*) => {
        concat!(
            "topics:\n  carts: { key: string, value: long, cleanup: compact }\n",
            "  report: { key: string, value: long, cleanup: compact }\n",
            "producers: { shop: { topics: [carts] } }\nconsumers: { board: { topics: [report] } }\n",
            "processors:\n  report:\n    flow:\n",
            $("      ", $stage, "\n",)*
            "      out: { from: result, sink: report }\n",
        )
    };
}

const OF_UPDATES: Rule = Rule {
    code: "flow::ttl-of-updates",
    severity: Severity::Error,
    summary: "A `ttl` on an aggregation whose input is updating.",
    why: "The rows of an expired group would still exist upstream, and could not be retracted from it when they \
          change. A `ttl` upstream retracts each row as it expires, and a group is deleted with its last row.",
    example: carts!(
        "carts: { table: carts }",
        "shops: { from: carts, key_by: \"&key[..2]\" }",
        "result: { from: shops, aggregate: sum(event), into: long, ttl: 7d }"
    ),
    fix: carts!(
        "carts: { table: carts, ttl: 7d }",
        "shops: { from: carts, key_by: \"&key[..2]\" }",
        "result: { from: shops, aggregate: sum(event), into: long }"
    ),
};

const CONFLICT: Rule = Rule {
    code: "flow::ttl-conflict",
    severity: Severity::Error,
    summary: "A `ttl` together with `window`, `history` or a constant `time`.",
    why: "A window is deleted when it closes, and a versioned table retains the latest row of each key for lookups at \
          any time. With a constant `time`, an update cannot renew a row.",
    example: carts!("result: { table: carts, history: 1d, ttl: 7d }"),
    fix: carts!("result: { table: carts, ttl: 7d }"),
};

pub(super) const RULES: &[Rule] = &[OF_UPDATES, CONFLICT];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        for stage in &processor.flow {
            let Some(ttl) = &stage.ttl else { continue };
            findings.extend(conflict(stage, ttl).or_else(|| of_updates(processor, stage, ttl)));
        }
    }
}

fn conflict(stage: &Stage, ttl: &Spanned<Duration>) -> Option<Diagnostic> {
    let is_constant = stage.time.as_ref().is_some_and(|time| matches!(time.parse(), Ok(syn::Expr::Lit(_))));
    let (what, why, help) = match &stage.operation {
        Operation::Aggregate(Aggregate { window: Some(_), .. }) => {
            ("a `window`", "The state of a window is deleted when the window closes.", "remove `ttl`")
        }
        Operation::Table { history: Some(_), .. } => (
            "`history`",
            "A versioned table retains the latest row of each key, however old it is.",
            "remove `ttl` or `history`",
        ),
        _ if is_constant => (
            "a constant `time`",
            "All rows would expire at the same time, whenever they were updated.",
            "remove `ttl`, or take `time` from the row",
        ),
        _ => return None,
    };
    let finding = CONFLICT.finding(format!("stage `{}` cannot have both a `ttl` and {what}", stage.name));
    Some(finding.label(ttl.location, "the time to live").note(why).help(help))
}

fn of_updates(processor: &Processor, stage: &Stage, ttl: &Spanned<Duration>) -> Option<Diagnostic> {
    let Operation::Aggregate(_) = stage.operation else { return None };
    let modes = processor.changelog_modes();
    let (input, updates) = stage.inputs.iter().find_map(|input| Some((input, modes[input.value.0].updates()?)))?;
    let (from, origin) = (&processor.stage(input.value).name, processor.stage(updates.origin));
    let upstream = match &origin.operation {
        _ if origin.ttl.is_some() => format!("remove `ttl`, because the rows of `{}` already expire", origin.name),
        Operation::Table { history: None, .. } => format!("move `ttl` to stage `{}`", origin.name),
        _ => "remove `ttl`, and let the rows of an upstream table or aggregation expire".to_owned(),
    };
    Some(
        OF_UPDATES
            .finding(format!("stage `{}` cannot have a `ttl`, because it aggregates updates", stage.name))
            .label(ttl.location, "the time to live")
            .label(input.location, format!("the rows of `{}` arrive here", origin.name))
            .note("A row that changes after its group has expired could not be retracted from that group.")
            .help(format!("{upstream}; or, to aggregate each update as a record, read a stage `to_stream: {from}`")),
    )
}
