//! `query`: reads the state stores of a running processor (interactive queries).
//!
//! Any instance answers for all of them, so one address is enough.

use operate::instance::{StateQuery, StateReport, StoreSummary};
use operate::internal::local::running;
use operate::internal::processes;
use serde_json::Value;
use topology::internal::ir::Processor;

use crate::args::{Format, QueryArgs};
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::render::record::{harmless, text};
use crate::table::Table;
use crate::{reports, session};

pub(crate) fn run(args: &QueryArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let address = match &args.at {
        Some(address) => address.clone(),
        None => supervised(&args.processor, scope)?,
    };
    let [stage, key, prefix] = [&args.stage, &args.key, &args.prefix].map(Option::as_deref);
    let query = StateQuery { stage, key, prefix, limit: args.limit, since: args.since, until: args.until };
    let report = StateReport::fetch(&address, &args.processor, query)?;
    let text = |report: &StateReport| match stage {
        None => stores(&args.processor, &report.stores()),
        Some(stage) => rows(stage, key, report.rows()),
    };
    reports::print(&report, text, args.format, scope.terminal);
    if args.format == Format::Human && report.is_truncated() {
        scope.terminal.info("there are more keys: raise `--limit`, or narrow the query with `--prefix`");
    }
    Ok(ExitStatus::Clean)
}

/// The address of an instance that `up` runs, preferably a ready one.
fn supervised(name: &str, scope: &Scope) -> Result<String, Failure> {
    let project = scope.global.project()?;
    running::check_environment(&project, scope.global.env.as_deref())?;
    if let Some(topology) = &project.topology
        && !session::processor(topology.as_declared(), name)?.processor().is_some_and(Processor::has_state)
    {
        return Err(Failure::usage(format!("`{name}` is stateless, so it has no state to query"))
            .help("only stateful stages, such as aggregations, tables and joins, can be queried"));
    }
    let state = running::state(&project)?.ok_or_else(|| {
        Failure::environment("no local environment is running")
            .help("start it with `topology up`, or pass `--at` to query an instance elsewhere")
    })?;
    let help = if state.processes.values().any(|process| process.service.as_deref() == Some(name)) {
        format!("start it with `topology start {name}`")
    } else {
        "run `topology up` to build and start the services that are new in the manifest".to_owned()
    };
    let address = processes::addresses(&state, name).into_iter().next();
    address.ok_or_else(|| Failure::environment(format!("`{name}` is not running")).help(help))
}

fn stores(processor: &str, stores: &[StoreSummary<'_>]) -> String {
    if stores.is_empty() {
        return format!("{processor} has no state yet\n");
    }
    let mut table = Table::new(&["STAGE", "KEYS", "INSTANCE", "PARTITIONS"]);
    for StoreSummary { stage, instance, keys, partitions } in stores {
        let partitions: Vec<String> = partitions.iter().map(i64::to_string).collect();
        table.row(vec![harmless(stage), keys.to_string(), harmless(instance), partitions.join(", ")]);
    }
    table.to_string()
}

fn rows(stage: &str, key: Option<&str>, rows: &[Value]) -> String {
    let Some(first) = rows.first() else {
        return match key {
            Some(key) => format!("{stage} has no value for key `{key}`\n"),
            None => format!("{stage} has no matching keys\n"),
        };
    };
    let has_windows = !first["window"].is_null();
    let mut table =
        Table::new(if has_windows { &["KEY", "FROM", "UNTIL", "VALUE"] } else { &["KEY", "TIME", "VALUE"] });
    for row in rows {
        let (key, value, window) = (&row["key"], &row["value"], &row["window"]);
        let cells = if has_windows {
            vec![key, &window["start"], &window["end"], value]
        } else {
            vec![key, &row["time"], value]
        };
        table.row(cells.into_iter().map(text).collect());
    }
    table.to_string()
}
