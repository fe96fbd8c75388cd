//! Checks stages that read tables, which must be able to retract the previous value of a row.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Aggregate, Emit, Function, Gives, Operation, Outcome, Processor, Stage, Topology};
use crate::rule::Rule;

/// An example manifest that aggregates a table of stores by country.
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
    code: "flow::not-retractable",
    severity: Severity::Error,
    summary: "An aggregate function over a table that does not support retraction.",
    why: "When a row is updated or deleted, its old value must be retracted from the result. A function such as `last` \
          cannot do that, because rows have no order. A `fold` supports retraction if it has a `remove` expression.",
    example: stores!("table", "aggregate: last(event)"),
    fix: stores!("table", "aggregate: sum(event)"),
};

const WINDOW: Rule = Rule {
    code: "flow::window-of-rows",
    severity: Severity::Error,
    summary: "A windowed aggregation over a table.",
    why: "A row is valid until it is replaced, so it has no single timestamp that assigns it to a window.",
    example: stores!("table", "window: { tumbling: 1h }, aggregate: sum(event)"),
    fix: stores!("source", "window: { tumbling: 1h }, aggregate: sum(event)"),
};

/// An example manifest with these stages downstream of a table of prices.
macro_rules! prices {
    ($($stage:literal),*) => {
        concat!(
            "topics: { prices: { key: string, value: long, cleanup: compact } }\n",
            "producers: { office: { topics: [prices] } }\n",
            "processors:\n  compare:\n    flow:\n      prices: { table: prices }\n",
            $("      ", $stage, "\n",)*
        )
    };
}

const SEVERAL: Rule = Rule {
    code: "flow::table-of-several",
    severity: Severity::Warning,
    summary: "A `to_table` over a re-keyed table, or over windows that are still open.",
    why: "A key can have several rows or windows at once, but the table stores only the one that changed last. A row \
          that moves to another key or is deleted leaves a stale value.",
    example: prices!("by-price: { from: prices, key_by: event }", "last: { to_table: by-price }"),
    fix: prices!(
        "by-price: { from: prices, key_by: event }",
        "all: { from: by-price, aggregate: count(), into: long }",
        "last: { to_table: all }"
    ),
};

pub(super) const RULES: &[Rule] = &[FUNCTION, WINDOW, SEVERAL];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        let gives = processor.gives();
        for stage in &processor.flow {
            let Some(input) = stage.inputs.first() else { continue };
            let (from, read) = (processor.stage(input.value), gives[input.value.0]);
            findings.extend(match &stage.operation {
                Operation::Aggregate(aggregate) if read != Gives::Records && !stage.is_cogroup() => {
                    window(stage, aggregate, from).or_else(|| function(stage, aggregate, from))
                }
                Operation::Table { .. } if read == Gives::Groups => Some(of_groups(stage, from)),
                Operation::Table { .. } => of_windows(processor, stage),
                _ => None,
            });
        }
    }
}

fn of_groups(stage: &Stage, from: &Stage) -> Diagnostic {
    SEVERAL
        .finding(format!("stage `{}` stores only one of the rows that share a key in `{}`", stage.name, from.name))
        .label(stage.declared, "one row for each key")
        .label(from.declared, "several rows can have the same key here")
        .note("A row that moves to another key or is deleted leaves a stale value.")
        .help("aggregate the rows of each key with an `aggregate` first")
}

fn of_windows(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let (_, window) = processor.windows_before(stage).filter(|(_, window)| window.emit == Emit::Eager)?;
    Some(
        SEVERAL
            .finding(format!("stage `{}` stores only the most recently updated window of each key", stage.name))
            .label(stage.declared, "one row for each key")
            .label(window.declared, "but a key has a value in each window")
            .note("An out-of-order record for an earlier window overwrites the result of a later window.")
            .help("write `emit: final` to store the last closed window, or add the window to the key with a `key_by`"),
    )
}

fn window(stage: &Stage, aggregate: &Aggregate, from: &Stage) -> Option<Diagnostic> {
    let window = aggregate.window.as_ref()?;
    Some(
        WINDOW
            .finding(format!("stage `{}` applies a window to a table", stage.name))
            .label(window.declared, "the window")
            .label(from.declared, "this is a table, not a stream")
            .note("A row is valid until it is replaced, so it does not belong to one window.")
            .help("read the topic with `source` to count each record at its timestamp, or remove `window`"),
    )
}

fn function(stage: &Stage, aggregate: &Aggregate, from: &Stage) -> Option<Diagnostic> {
    let unretractable = aggregate.results.iter().find_map(|(field, outcome)| match outcome {
        Outcome::Function { function, argument, .. }
            if !outcome.can_forget() && !function.retracts_with_all_values() =>
        {
            Some((field, *function, argument))
        }
        _ => None,
    });
    let (field, function, argument) = unretractable?;
    let place = argument.as_ref().map(|argument| argument.location).or(field.map(|field| field.location));
    let retractable =
        Function::ALL.into_iter().filter(|(_, function)| function.can_forget() || function.retracts_with_all_values());
    let names: Vec<String> = retractable.map(|(name, _)| format!("`{name}`")).collect();
    let finding = FUNCTION
        .finding(format!("`{}` of stage `{}` does not support retraction", function.name(), stage.name))
        .label(place.unwrap_or(stage.declared), "this aggregates a table")
        .label(from.declared, "its rows are updated and deleted")
        .note("When a row is updated or deleted, its old value must be retracted from the result.");
    Some(if function == Function::Fold {
        finding.help(
            "add `remove = ...` to retract a row from the current result `before`, such as `remove = before - amount`",
        )
    } else {
        finding.help(format!(
            "use one of {}, or compute the result from a `collect` in a downstream `map`",
            names.join(", ")
        ))
    })
}
