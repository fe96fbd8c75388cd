//! `history`: shows the events of an aggregate, and its state after each one.

use operate::internal::aggregates::{HistoryQuery, HistoryReport, TimelineEvent};
use serde_json::json;

use crate::args::{Format, HistoryArgs};
use crate::command::Scope;
use crate::executables::Executables;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::progress::ProgressLine;
use crate::render::record::{harmless, text};
use crate::reports::print;
use crate::session::{self, Session};
use crate::table::Table;

pub(crate) fn run(args: &HistoryArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let (session, terminal) = (Session::open_for_aggregate(scope, &args.endpoints, &args.aggregate)?, scope.terminal);
    let (project, topology) = session.checked(terminal)?;
    let service = session::aggregate(topology, &args.aggregate)?;
    let query = HistoryQuery::new(&session.context, service, &args.id, args.at, args.limit as usize)?;
    let (executables, mut progress) = (Executables::build(project, &[service], scope)?, ProgressLine::new(terminal));
    let report = query.run(&executables.program(service)?, |current| progress.update(current))?;
    if args.format == Format::Human && report.events.is_empty() {
        let until = if args.at.is_some() { " up to that point" } else { "" };
        terminal.info(&format!("`{}` has no events{until}", harmless(&args.id)));
    } else {
        print(&report, table, args.format, terminal);
    }
    if report.hidden > 0 {
        terminal.info(&format!("{} earlier events are not shown; raise `--limit` to see them", report.hidden));
    }
    report.failure.map_or(Ok(ExitStatus::Clean), Err)
}

fn table(report: &HistoryReport) -> String {
    let mut table = Table::new(&["VERSION", "TIME", "EVENT", "DATA", "STATE"]);
    for TimelineEvent { metadata, event, state } in &report.events {
        let (version, time, name) = (json!(metadata.version), json!(metadata.time), json!(metadata.name));
        table.row([&version, &time, &name, event, state].map(text).into());
    }
    table.to_string()
}
