//! Takes a snapshot of the tables of a source on request, and finds the tables that need one.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use provision::internal::{SnapshotScope, StaleTables, TableSnapshot, forget_snapshots, stale_tables, take_snapshot};
use serde::Serialize;
use topology::internal::ir::Connector;

use super::control::missing;
use super::{ConnectorListing, NAME_TAKEN, client, find, manifest};
use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::operations::context::ClusterContext;
use crate::{FORMAT_VERSION, interrupt};

const PROGRESS_SECONDS: u64 = 5;

/// The report of `topology connectors snapshot`.
#[derive(Debug, Serialize)]
pub struct SnapshotReport {
    format_version: u32,
    /// The name of the source.
    pub connector: String,
    /// The result for each table.
    pub tables: BTreeMap<String, TableSnapshot>,
}

/// Takes a snapshot of the named tables, or else of all. It needs no ownership record, which the source of an export lacks.
pub fn snapshot(
    context: &ClusterContext,
    name: &str,
    tables: &[String],
    observer: &dyn Observer,
) -> Result<SnapshotReport, Failure> {
    let connector = find(context, name)?;
    let Some(capture) = &connector.capture else {
        return Err(Failure::usage(format!("cannot take a snapshot: connector `{name}` has no `tables`"))
            .help("declare the source with `database` and `tables`, or send Debezium's signal `execute-snapshot`"));
    };
    let declared: Vec<String> = capture.tables.iter().map(|table| table.name.to_string()).collect();
    if let Some(unknown) = tables.iter().find(|table| !declared.contains(table)) {
        return Err(Failure::usage(format!("connector `{name}` has no table `{unknown}`"))
            .help(format!("name some of its tables: {}", declared.join(", "))));
    }
    let mut statuses = provision::internal::connector_statuses(&client(&context.connection)?, manifest(context)?)?;
    if statuses.remove(connector.name.as_str()).ok_or_else(|| missing(name))?.is_none() {
        return Err(Failure::findings(format!("cannot take a snapshot with `{name}`: {NAME_TAKEN}")));
    }
    let tables = declared.into_iter().filter(|table| tables.is_empty() || tables.contains(table));
    take(context, connector, SnapshotScope::Tables(tables.collect()), observer)
}

/// The tables that are not in sync, for each listed source that exists. Warns if they cannot be determined.
pub fn not_in_sync(
    context: &ClusterContext,
    listing: &ConnectorListing,
    observer: &dyn Observer,
) -> Result<BTreeMap<String, StaleTables>, Failure> {
    let topology = manifest(context)?;
    let existing = listing.connectors.iter().filter(|summary| summary.connector.is_some());
    let names: Vec<&str> = existing.map(|summary| summary.name.as_str()).collect();
    let stale = interrupt::block_on(async { Ok(stale_tables(&context.connection, topology, &names).await) })?;
    Ok(stale.unwrap_or_else(|error| {
        observer.notify(Event::Warning(&format!("warning: cannot tell whether the tables are in sync: {error}")));
        BTreeMap::new()
    }))
}

pub(super) fn take(
    context: &ClusterContext,
    connector: &Connector,
    scope: SnapshotScope,
    observer: &dyn Observer,
) -> Result<SnapshotReport, Failure> {
    let name = connector.name.to_string();
    let source = (manifest(context)?, connector);
    let start = Instant::now();
    let shown = AtomicU64::new(0);
    let progress = |status: &str| {
        let period = start.elapsed().as_secs() / PROGRESS_SECONDS;
        if shown.swap(period, Ordering::Relaxed) != period {
            observer.notify(Event::Notice(&format!("{name}: {status}")));
        }
    };
    let taken = async { Ok(Box::pin(take_snapshot(&context.connection, source, scope, &progress)).await) };
    let taken = interrupt::block_on(taken).map_err(|it| it.help("run `topology apply` to finish the snapshot"))?;
    let tables = taken.map_err(|it| {
        Failure::environment(format!("the snapshot by connector `{name}` has not completed: {}", it.why)).help(it.help)
    })?;
    for (table, result) in tables.iter().filter(|(_, result)| result.kept.is_some()) {
        observer.notify(Event::Warning(&format!("warning: {table}: {result}")));
    }
    Ok(SnapshotReport { format_version: FORMAT_VERSION, connector: name, tables })
}

/// Records that the tables of a source, if it has any, need a snapshot because its offsets are about to change.
pub(super) fn require(context: &ClusterContext, connector: &Connector, observer: &dyn Observer) -> Result<(), Failure> {
    if connector.capture.is_some() {
        interrupt::block_on(async { Ok(forget_snapshots(&context.connection, connector.name.as_str()).await?) })?;
        observer.notify(Event::Warning("warning: its tables are not in sync until `topology apply` takes a snapshot"));
    }
    Ok(())
}
