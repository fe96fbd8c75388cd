//! Tells the CLI or the operator how far a migration has come, and waits for the CLI's savepoint.

use std::time::{Duration, Instant};

use topology_codec::internal::migration::MigrateRequest;
use topology_codec::internal::migration_status::MigrationStatus;

use crate::admin::driver::{Driver, interrupted, send_line};
use crate::admin::replay::await_confirmation;
use crate::admin::terminal::note;
use crate::service::ServiceError;

const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// The clock is read once for this many rows.
const ROWS_PER_CHECK: u64 = 4096;

/// Counts the rows of a step that reads no topic, and reports their number every second.
pub(in crate::admin) struct RowCounter<'d> {
    driver: &'d Driver<MigrateRequest>,
    status: fn(u64) -> MigrationStatus,
    rows: u64,
    reported: Instant,
}

impl<'d> RowCounter<'d> {
    pub(in crate::admin) fn new(driver: &'d Driver<MigrateRequest>, status: fn(u64) -> MigrationStatus) -> Self {
        Self { driver, status, rows: 0, reported: Instant::now() }
    }

    pub(in crate::admin) fn add(&mut self) -> Result<(), ServiceError> {
        self.rows += 1;
        if !self.rows.is_multiple_of(ROWS_PER_CHECK) || self.reported.elapsed() < REPORT_INTERVAL {
            return Ok(());
        }
        self.reported = Instant::now();
        let status = (self.status)(self.rows);
        if self.driver.terminal.is_none() {
            return send_line(serde_json::to_string(&status));
        }
        note(&status.to_string());
        Ok(())
    }
}

/// Waits until the CLI has stopped the instances.
pub(super) async fn await_cli(driver: &Driver<MigrateRequest>) -> Result<(), ServiceError> {
    let confirmation = await_confirmation(driver.service.shutdown().clone());
    send_line(serde_json::to_string(&MigrationStatus::Ready))?;
    confirmation.await.map_err(|_| interrupted())
}
