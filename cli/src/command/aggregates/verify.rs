//! `aggregates verify`: compares the stored state of every aggregate with the state that its events produce.

use serde_json::{Value, json};

use crate::args::{AggregatesVerifyArgs, Format};
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::{harmless, text};
use crate::session::{self, Session};
use crate::table::Table;

/// How many differences are printed. The JSON report has all.
const MAX_SHOWN: usize = 20;

pub(crate) fn run(args: &AggregatesVerifyArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let session = Session::open_for_aggregate(scope, &args.endpoints, &args.aggregate)?;
    let (project, topology) = session.checked(scope.terminal)?;
    let executables = Executables::build(project, scope)?;
    let program = executables.program(session::aggregate(topology, &args.aggregate)?)?;
    let (mut differences, mut sum) = (Vec::new(), Value::Null);
    program.history(&session.context.connection, &json!({ "verify": true }), |mut line| {
        if line.get("aggregates").is_some() {
            sum = line;
        } else if line.is_object() {
            line["state"] = line["kept"].clone();
            differences.push(line);
        }
    })?;
    let [events, aggregates] = [&sum["events"], &sum["aggregates"]];
    if args.format == Format::Json {
        let document = json!({
            "format_version": 1,
            "aggregate": args.aggregate,
            "events": events,
            "aggregates": aggregates,
            "differences": differences,
        });
        scope.terminal.result(&format!("{document:#}\n"));
    } else if differences.is_empty() {
        scope.terminal.say(&format!("the state of all {aggregates} aggregates matches their {events} events"));
    } else {
        scope.terminal.result(&table(&differences));
        let problems = differences.iter().filter_map(|one| Some((text(&one["key"]), one["problem"].as_str()?)));
        for (id, problem) in problems.take(MAX_SHOWN) {
            scope.terminal.say(&format!("`{id}`: {}", harmless(problem)));
        }
        let count = differences.len();
        scope.terminal.say(&format!("the state of {count} of {aggregates} aggregates does not match their events"));
    }
    Ok(if differences.is_empty() { ExitStatus::Clean } else { ExitStatus::Findings })
}

fn table(differences: &[Value]) -> String {
    let mut table = Table::new(&["ID", "EVENTS", "REPLAYED STATE", "STORED STATE", "STORED VERSION"]);
    for difference in differences.iter().take(MAX_SHOWN) {
        let (replayed, stored) = (&difference["replayed"], &difference["state"]);
        let cells =
            [&difference["key"], &replayed["version"], &replayed["state"], &stored["state"], &stored["version"]];
        table.row(cells.into_iter().map(text).collect());
    }
    let hidden = differences.len().saturating_sub(MAX_SHOWN);
    let more = if hidden > 0 { format!("... and {hidden} more; `--format json` has all\n") } else { String::new() };
    format!("{table}{more}")
}
