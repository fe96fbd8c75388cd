//! `aggregates verify`: compares the stored state of every aggregate with the state that its events produce.

use operate::internal::aggregates::{self, AggregateDiff, ReplayTotals, VerifyReport};
use serde_json::json;

use crate::args::{AggregatesVerifyArgs, Format};
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::progress::ProgressLine;
use crate::render::record::{harmless, text};
use crate::reports::print;
use crate::session::{self, Session};
use crate::table::Table;

/// How many differences are printed. The JSON report has all.
const MAX_SHOWN: usize = 20;

pub(crate) fn run(args: &AggregatesVerifyArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let (session, terminal) = (Session::open_for_aggregate(scope, &args.endpoints, &args.aggregate)?, scope.terminal);
    let (project, topology) = session.checked(terminal)?;
    let service = session::aggregate(topology, &args.aggregate)?;
    let (executables, mut progress) = (Executables::build(project, &[service], scope)?, ProgressLine::new(terminal));
    let program = executables.program(service)?;
    let report = aggregates::verify(&session.context, &program, |current| progress.update(current))?;
    let (ReplayTotals { events, aggregates }, count) = (report.totals, report.differences.len());
    if args.format == Format::Human && count == 0 {
        terminal.info(&format!("the state of all {aggregates} aggregates matches their {events} events"));
    } else {
        print(&report, table, args.format, terminal);
    }
    if args.format == Format::Human && count > 0 {
        let problems = report.differences.iter().filter_map(|it| Some((&it.diff.key, it.diff.problem.as_ref()?)));
        for (id, problem) in problems.take(MAX_SHOWN) {
            terminal.info(&format!("`{}`: {}", text(id), harmless(problem)));
        }
        terminal.info(&format!("the state of {count} of {aggregates} aggregates does not match their events"));
    }
    Ok(if count == 0 { ExitStatus::Clean } else { ExitStatus::Findings })
}

fn table(VerifyReport { differences, .. }: &VerifyReport) -> String {
    let mut table = Table::new(&["ID", "EVENTS", "REPLAYED STATE", "STORED STATE", "STORED VERSION"]);
    for AggregateDiff { key, replayed, stored, .. } in differences.iter().take(MAX_SHOWN).map(|it| &it.diff) {
        let cells = [key, &json!(replayed.version), &replayed.state, &stored.state, &json!(stored.version)];
        table.row(cells.map(text).into());
    }
    let hidden = differences.len().saturating_sub(MAX_SHOWN);
    let more = if hidden > 0 { format!("... and {hidden} more; `--format json` has all\n") } else { String::new() };
    format!("{table}{more}")
}
