//! Aggregates over the rows of a table: a row that changes has to be taken out of what it was counted in.

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{Aggregate, Function, Gives, Operation, Outcome, Stage, Topology};

/// A manifest that puts together what is in the stores of a country.
macro_rules! stores {
    ($stock:literal, $aggregate:literal) => {
        concat!(
            "topics:\n",
            "  stock: { key: string, value: long, cleanup: compact }\n",
            "  countries: { key: string, value: long, cleanup: compact }\n",
            "producers: { stores: { topics: [stock] } }\n",
            "processors:\n",
            "  add-up:\n",
            "    flow:\n",
            "      stock: { ",
            $stock,
            ": stock }\n",
            "      by-country: { from: stock, key_by: \"&key[..2]\" }\n",
            "      countries: { from: by-country, into: long, ",
            $aggregate,
            " }\n",
            "      out: { from: countries, sink: countries }\n",
            "consumers: { buyers: { topics: [countries] } }\n",
        )
    };
}

const FUNCTION: Rule = Rule {
    code: "flow::function-of-rows",
    severity: Severity::Error,
    summary: "A function over the rows of a table that cannot be rid of one.",
    why: "When a row changes, its old value counts no more. What was the smallest before the smallest one went, only a list of all \
          values knows. A `fold` can do without a row if its `remove` says how.",
    example: stores!("table", "aggregate: min(event)"),
    fix: stores!("table", "aggregate: sum(event)"),
};

const WINDOW: Rule = Rule {
    code: "flow::window-of-rows",
    severity: Severity::Error,
    summary: "Windows over the rows of a table.",
    why: "A row is there until another one takes its place, and not at one time.",
    example: stores!("table", "window: { tumbling: 1h }, aggregate: sum(event)"),
    fix: stores!("source", "window: { tumbling: 1h }, aggregate: sum(event)"),
};

pub(super) const RULES: &[Rule] = &[FUNCTION, WINDOW];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        let gives = processor.gives();
        for stage in &processor.flow {
            let (Operation::Aggregate(aggregate), Some(from)) = (&stage.operation, stage.inputs.first()) else {
                continue;
            };
            if gives[from.value.0] != Gives::Records && !stage.is_cogroup() {
                let from = processor.stage(from.value);
                findings.extend(window(stage, aggregate, from).or_else(|| function(stage, aggregate, from)));
            }
        }
    }
}

fn window(stage: &Stage, aggregate: &Aggregate, from: &Stage) -> Option<Diagnostic> {
    let window = aggregate.window.as_ref()?;
    Some(
        WINDOW
            .finding(format!("stage `{}` has windows over the rows of a table", stage.name))
            .label(window.declared, "over which time")
            .label(from.declared, "rows of a table, not records of a stream")
            .note("A row is there until another one takes its place.")
            .help("read the topic with `source` if each record counts at its time, or remove `window`"),
    )
}

fn function(stage: &Stage, aggregate: &Aggregate, from: &Stage) -> Option<Diagnostic> {
    let lasting = aggregate.results.iter().find_map(|(field, outcome)| match outcome {
        Outcome::Function { function, argument, .. } if !outcome.can_forget() => Some((field, *function, argument)),
        _ => None,
    });
    let (field, function, argument) = lasting?;
    let place = argument.as_ref().map(|argument| argument.location).or(field.map(|field| field.location));
    let forgetting = Function::ALL.into_iter().filter(|(_, function)| function.can_forget());
    let names: Vec<String> = forgetting.map(|(name, _)| format!("`{name}`")).collect();
    let finding = FUNCTION
        .finding(format!("`{}` of stage `{}` cannot be rid of a row", function.name(), stage.name))
        .label(place.unwrap_or(stage.declared), "over the rows of a table")
        .label(from.declared, "they change and go away")
        .note("When a row changes, its old value counts no more.");
    Some(if function == Function::Fold {
        finding.help("add `remove = ...`: what `before`, the result so far, is without a row, such as `remove = before - amount`")
    } else {
        finding.help(format!("use one of {}; `collect` and a `map` behind it can do the others", names.join(", ")))
    })
}
