//! Stages over the rows of tables: a row that changes has to be taken out of what it was counted in, so they must know what it was.

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{Aggregate, Emit, Function, Gives, Operation, Outcome, Processor, Stage, Topology};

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
    code: "flow::not-retractable",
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

/// A manifest whose processor has these stages behind a table of prices.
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
    summary: "A `to_table` of rows that have got new keys, or of windows that are still open.",
    why: "A key can have several of these at a time, and a table has one row for it: whichever has changed last. A row that goes to \
          another key, or is deleted, leaves its last value behind.",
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
        .finding(format!("stage `{}` keeps one of the rows that a key has in `{}`", stage.name, from.name))
        .label(stage.declared, "one row for each key")
        .label(from.declared, "several rows can have the same key here")
        .note("A row that goes to another key, or is deleted, leaves its last value behind.")
        .help("put the rows of a key together with an `aggregate` first")
}

fn of_windows(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let (_, window) = processor.windows_before(stage).filter(|(_, window)| window.emit == Emit::Eager)?;
    Some(
        SEVERAL
            .finding(format!("stage `{}` keeps whichever window of a key has changed last", stage.name))
            .label(stage.declared, "one row for each key")
            .label(window.declared, "but a key has a value in each window")
            .note("A record for an earlier window takes the place of what a later one has come to.")
            .help("write `emit: final` to keep the last window that is over, or put the window into the key with a `key_by`"),
    )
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
