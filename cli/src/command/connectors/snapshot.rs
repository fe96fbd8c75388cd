//! `connectors snapshot`, and the tables that `connectors status` shows as not in sync.

use std::collections::BTreeMap;

use operate::internal::snapshot::{SnapshotReport, snapshot};
use provision::internal::StaleTables;

use crate::args::ConnectorsSnapshotArgs;
use crate::command::Scope;
use crate::failure::Failure;
use crate::reports;
use crate::session::Session;
use crate::table::Table;

pub(super) fn run(args: &ConnectorsSnapshotArgs, scope: &Scope) -> Result<(), Failure> {
    let session = Session::open(scope, &args.connector.endpoints)?;
    let report = snapshot(&session.context, &args.connector.name, &args.tables, &scope.terminal)?;
    reports::print(&report, text, args.connector.format, scope.terminal);
    Ok(())
}

/// Lists the tables that are not in sync, if there are any.
pub(super) fn stale_text(sources: &BTreeMap<String, StaleTables>) -> String {
    if sources.values().all(BTreeMap::is_empty) {
        return String::new();
    }
    let mut table = Table::new(&["CONNECTOR", "TABLE", "REASON"]);
    for (source, tables) in sources {
        for (name, why) in tables {
            table.row(vec![source.clone(), name.clone(), why.clone()]);
        }
    }
    format!("\nThese tables are not in sync; `topology apply` takes their snapshot:\n{table}")
}

fn text(report: &SnapshotReport) -> String {
    let mut table = Table::new(&["TABLE", "ROWS", "TOMBSTONES"]);
    for (name, result) in &report.tables {
        table.row(vec![name.clone(), result.rows.to_string(), result.tombstones.to_string()]);
    }
    table.to_string()
}
