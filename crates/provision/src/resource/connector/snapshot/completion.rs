//! Repeats a snapshot until it has delivered all rows, and records the tables that are in sync afterwards.

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::ir::{Connector, Topology};

use super::deletion::RowDeletion;
use super::model::{CaptureTopics, SnapshotFailure, TableSnapshot};
use super::notifications::SnapshotPhase;
use super::record::{SnapshotRequest, SnapshotTrigger, Suspension};
use super::request::{POLL_INTERVAL, Snapshot};
use super::sweep::{RowKey, TableLog};
use super::watch::{DELIVERY_TIMEOUT, SnapshotWatch};
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::client::poll::Polling;
use crate::resource::connector::client::ConnectClient;
use crate::resource::connector::status::ConnectorState;

const MAX_SIGNALS: u32 = 4;

/// What a snapshot on request reads.
#[derive(Debug)]
pub enum SnapshotScope {
    /// These tables.
    Tables(BTreeSet<String>),
    /// All tables, after the offsets have been deleted.
    Reset,
}

/// Takes a snapshot of a source with `tables`, and returns the result for each table.
///
/// # Errors
///
/// If it does not complete. The tables are then not in sync.
pub async fn take_snapshot(
    connection: &Connection,
    (topology, connector): (&Topology, &Connector),
    scope: SnapshotScope,
    progress: &(dyn Fn(&str) + Sync),
) -> Result<BTreeMap<String, TableSnapshot>, SnapshotFailure> {
    let Some(topics) = CaptureTopics::of(topology, connector) else { return Ok(BTreeMap::new()) };
    let cluster = Box::pin(Cluster::connect(connection)).await?;
    let source = (connector.name.as_str(), &topics, topology.connector_config(connector));
    let mut snapshot =
        Snapshot::new((&cluster, connection), source, topics.tables.keys().cloned().collect(), progress)?;
    match scope {
        SnapshotScope::Reset => Box::pin(snapshot.reset()).await?,
        SnapshotScope::Tables(tables) => {
            snapshot.tables = tables;
            snapshot.load().await?;
            snapshot.record.request = None;
        }
    }
    Box::pin(snapshot.complete()).await
}

impl Snapshot<'_> {
    pub(super) async fn complete(mut self) -> Result<BTreeMap<String, TableSnapshot>, SnapshotFailure> {
        let mut results: BTreeMap<String, TableSnapshot> = BTreeMap::new();
        let mut signals = 0;
        match self.record.suspension {
            Some(Suspension::Sweep) => self.end_suspension().await?,
            Some(Suspension::Reset) => {
                let help = "run `topology apply`".to_owned();
                return Err(SnapshotFailure { why: "a reset has not finished".to_owned(), help });
            }
            None => {}
        }
        while let Some(table) = self.tables.first() {
            let mut request = match self.record.request.clone() {
                Some(request) => request,
                None if signals == MAX_SIGNALS => {
                    let why = format!("{signals} snapshots in a row have not delivered all rows of `{table}`");
                    let remedy = "check that the database has a table of exactly this name, and the log of the worker";
                    return Err(SnapshotFailure::new(why, remedy));
                }
                None => {
                    Box::pin(self.wait_until_streaming(0)).await?;
                    if signals == 0 {
                        Box::pin(self.commit_backlog()).await?;
                    }
                    signals += 1;
                    Box::pin(self.signal()).await?
                }
            };
            let watch = Box::pin(self.watch(&mut request)).await?;
            // An interrupted sweep must not be resumed, because its last tombstones have not been checked.
            self.record.request = None;
            self.save().await?;
            match watch.notifications.phase {
                SnapshotPhase::Completed => Box::pin(self.finish(&request, watch, &mut results)).await?,
                SnapshotPhase::Awaited if signals > 0 => {
                    let why =
                        format!("the source has not answered a signal in `{}` within a minute", self.topics.signals);
                    let remedy = "check `signal.kafka.bootstrap.servers`, the login in `signal.consumer.*`, and the log \
                                  of the worker";
                    return Err(SnapshotFailure::new(why, remedy));
                }
                _ => {}
            }
        }
        Ok(results)
    }

    /// Sweeps and records the tables whose rows have all arrived. Fails afterwards if rows had to stay undecided.
    async fn finish(
        &mut self,
        request: &SnapshotRequest,
        watch: SnapshotWatch,
        results: &mut BTreeMap<String, TableSnapshot>,
    ) -> Result<(), SnapshotFailure> {
        let mut refusals = Vec::new();
        let mut polling = Polling::every(POLL_INTERVAL).timeout(DELIVERY_TIMEOUT);
        for (table, mut log) in watch.logs {
            let Some(&rows) = watch.notifications.rows.get(&table) else { continue };
            let is_whole = match request.trigger {
                SnapshotTrigger::Deployment => log.rows == rows,
                _ => log.rows >= rows || (self.may_drop_rows() && !watch.notifications.has_restarted),
            };
            if !is_whole {
                continue;
            }
            (self.progress)(&format!("looking for the deleted rows of {table}"));
            let result = results.entry(table.clone()).or_default();
            result.rows = rows;
            let mut unseen = log.unseen_rows(self.cluster).await?;
            if !unseen.is_empty() {
                let requested = &request.tables[&table];
                match Box::pin(self.deletion(&table, requested, rows.saturating_sub(log.rows))).await? {
                    RowDeletion::Allowed => result.tombstones += Box::pin(self.sweep(&mut log, unseen)).await?,
                    RowDeletion::Partial => result.kept = Some(unseen.len() as u64),
                    RowDeletion::AfterRepetition => continue,
                    RowDeletion::Refused(SnapshotFailure { why, help }) => {
                        // The stream delivers the deletions that were made while the snapshot started.
                        log.retain_unseen(self.cluster, &mut unseen).await?;
                        while !unseen.is_empty() && polling.wait().await {
                            log.retain_unseen(self.cluster, &mut unseen).await?;
                        }
                        if !unseen.is_empty() {
                            let count = unseen.len();
                            let why = format!(
                                "{table}: {rows} read, {count} only in the topic and not deleted, because {why}"
                            );
                            refusals.push(SnapshotFailure { why, help });
                            continue;
                        }
                    }
                }
            }
            if !log.has_raced {
                self.tables.remove(&table);
                self.record.completed.insert(table.clone(), request.tables[&table].identity.clone());
            }
        }
        self.save().await?;
        let joined = |one: SnapshotFailure, next: SnapshotFailure| SnapshotFailure {
            why: format!("{}; {}", one.why, next.why),
            ..one
        };
        refusals.into_iter().reduce(joined).map_or(Ok(()), Err)
    }

    /// Deletes the rows that are only in the topic, and returns their number.
    async fn sweep(&mut self, log: &mut TableLog, rows: Vec<RowKey>) -> Result<u64, SnapshotFailure> {
        self.record.suspension = Some(Suspension::Sweep);
        self.save().await?;
        let deleted = async {
            self.call(ConnectClient::pause).await?;
            self.wait_until("paused", |it| it.instances().all(|it| it.state == ConnectorState::Paused)).await?;
            Ok::<_, SnapshotFailure>(log.delete(self.cluster, rows).await?)
        };
        let deleted = Box::pin(deleted).await;
        self.end_suspension().await?;
        deleted
    }

    /// Whether its configuration may keep rows, or their header `__op`, out of the topic.
    fn may_drop_rows(&self) -> bool {
        let types = self
            .config
            .iter()
            .filter(|(key, _)| key.starts_with("transforms.") && key.split('.').nth(2) == Some("type"));
        let mut classes = types.filter_map(|(_, class)| class.written().rsplit('.').next());
        let mut headers = self.config.iter().filter(|(key, _)| key.contains(".add.headers"));
        classes.any(|class| !matches!(class, "ExtractNewRecordState" | "RegexRouter"))
            || headers.any(|(_, names)| !names.written().split(',').any(|name| name.trim() == "op"))
            || self.config.contains_key("header.converter")
            || self.setting("errors.tolerance") == "all"
    }
}
