//! Waits until a source is ready for a snapshot, and until that snapshot has ended.
//!
//! A notification can overtake the rows in other partitions, which a killed worker then never writes. So the rows of a
//! snapshot are counted in their topics.

use std::collections::BTreeMap;
use std::time::Duration;

use schema::internal::CollectMap as _;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::model::SnapshotFailure;
use super::notifications::{Notifications, SnapshotPhase};
use super::record::{SnapshotRequest, SnapshotTrigger};
use super::request::{POLL_INTERVAL, SEE_LOG, START_TIMEOUT, Snapshot, fingerprint};
use super::sweep::TableLog;
use crate::client::cluster::ownership_log::now;
use crate::client::poll::Polling;
use crate::resource::connector::client::ConnectClient;

/// How long the last rows may take to arrive.
pub(super) const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a snapshot may make no progress. The tasks of a lost worker stay unassigned for half of it.
const STALL_TIMEOUT: Duration = Duration::from_mins(10);
/// How long the workers may be unreachable.
const OUTAGE_TIMEOUT: Duration = Duration::from_mins(2);

/// What a source has written since a request.
pub(super) struct SnapshotWatch {
    pub(super) notifications: Notifications,
    pub(super) logs: BTreeMap<String, TableLog>,
    /// When a notification or a row of a snapshot last arrived.
    advanced: Instant,
    /// When a worker last responded.
    responded: Instant,
    /// Since when the task has been running.
    running: Option<Instant>,
}

impl SnapshotWatch {
    fn new(from: i64, logs: BTreeMap<String, TableLog>) -> Self {
        let now = Instant::now();
        Self { notifications: Notifications::starting_at(from), logs, advanced: now, responded: now, running: None }
    }

    fn rows(&self) -> u64 {
        self.logs.values().map(|log| log.rows).sum()
    }

    /// For how long the task has been running without progress.
    fn idle(&self) -> Duration {
        self.running.map_or(Duration::ZERO, |since| since.max(self.advanced).elapsed())
    }
}

impl Snapshot<'_> {
    /// Waits until the source has committed its offsets up to now. Otherwise its backlog, or the repetition after a crash,
    /// would bring back rows from before a `TRUNCATE`. Only a restart makes a worker commit at once.
    pub(super) async fn commit_backlog(&self) -> Result<(), SnapshotFailure> {
        let ends = self.starting_now(SnapshotTrigger::Signal, None).await?;
        if ends.tables.values().flat_map(|table| &table.starts).all(|end| *end == 0) {
            return Ok(());
        }
        let began = now();
        let mut polling = Polling::backoff(Duration::from_secs(2), START_TIMEOUT).timeout(STALL_TIMEOUT);
        let mut before = self.offset().await;
        while polling.wait().await {
            (self.progress)("waiting until the source has caught up with the database");
            let notified = self.cluster.end_offset(&self.topics.notifications, 0).await?;
            self.call(ConnectClient::restart_all).await?;
            Box::pin(self.wait_until_streaming(notified + 1)).await?;
            let offset = self.offset().await;
            let millis = offset["ts_usec"]
                .as_i64()
                .map(|it| it / 1000)
                .or(offset["ts_sec"].as_i64().map(|it| it.saturating_mul(1000)));
            if millis > Some(began) || ["lsn", "file", "pos", "event"].iter().all(|key| offset[key] == before[key]) {
                return Ok(());
            }
            before = offset;
        }
        Err(SnapshotFailure::new("the source has not caught up with the database in 10 minutes", "wait until it has"))
    }

    /// Waits until the notifications reach an offset, and the task runs without taking a snapshot, whose rows would be
    /// mistaken for those of the next.
    pub(super) async fn wait_until_streaming(&self, notified: i64) -> Result<(), SnapshotFailure> {
        let mut watch = SnapshotWatch::new(0, BTreeMap::new());
        loop {
            Box::pin(self.poll(&mut watch)).await?;
            let has_notified = watch.notifications.position >= notified || watch.idle() > START_TIMEOUT;
            if has_notified && watch.running.is_some() && !watch.notifications.is_busy {
                return Ok(());
            }
            if watch.logs.is_empty() {
                watch.logs = self.logs(&self.starting_now(SnapshotTrigger::Signal, None).await?);
            }
            (self.progress)("waiting until the source streams changes");
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until a snapshot has ended, or is not going to start.
    pub(super) async fn watch(&mut self, request: &mut SnapshotRequest) -> Result<SnapshotWatch, SnapshotFailure> {
        let mut watch = SnapshotWatch::new(request.notifications_from, self.logs(request));
        let mut lacks_fingerprints = request.tables.values().any(|it| it.identity.fingerprint.is_none());
        loop {
            // The offsets are read first, because they may be those of a later snapshot.
            let has_committed = self.has_committed().await;
            Box::pin(self.poll(&mut watch)).await?;
            let phase = watch.notifications.phase;
            if phase != SnapshotPhase::Awaited && std::mem::take(&mut lacks_fingerprints) {
                let catalog = self.catalog().await;
                for (table, it) in &mut request.tables {
                    it.identity.fingerprint = it.identity.fingerprint.take().or(fingerprint(catalog.as_ref(), table));
                }
                self.record.request = Some(request.clone());
                self.save().await?;
            }
            let read = &watch.notifications.rows;
            let has_arrived =
                watch.logs.iter().all(|(table, log)| read.get(table).is_none_or(|rows| log.rows >= *rows));
            let is_over = match phase {
                SnapshotPhase::Skipped if request.trigger != SnapshotTrigger::Signal => true,
                SnapshotPhase::Awaited | SnapshotPhase::Skipped => watch.idle() > START_TIMEOUT,
                SnapshotPhase::Running => false,
                SnapshotPhase::Completed => has_committed && (has_arrived || watch.idle() > DELIVERY_TIMEOUT),
                SnapshotPhase::Interrupted => true,
            };
            if is_over {
                return Ok(watch);
            }
            let is_uncommitted = phase == SnapshotPhase::Completed && !has_committed;
            let rest = if is_uncommitted { ", waiting until the worker commits its offsets" } else { "" };
            (self.progress)(&format!("{} rows so far{rest}", watch.rows()));
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Reads what is new. Fails if the source cannot make progress.
    async fn poll(&self, watch: &mut SnapshotWatch) -> Result<(), SnapshotFailure> {
        let before = (watch.notifications.position, watch.rows());
        for log in watch.logs.values_mut() {
            log.catch_up(self.cluster).await?;
        }
        watch.notifications.catch_up(self.cluster, &self.topics.notifications).await?;
        if before != (watch.notifications.position, watch.rows()) {
            watch.advanced = Instant::now();
        } else if watch.advanced.elapsed() > STALL_TIMEOUT {
            return Err(SnapshotFailure::new("the snapshot has made no progress for 10 minutes", SEE_LOG));
        }
        let since = watch.running.take();
        let status = match self.call(ConnectClient::status).await {
            Ok(Some(status)) => status,
            _ if watch.responded.elapsed() < OUTAGE_TIMEOUT => return Ok(()),
            Ok(None) => return Err(SnapshotFailure::new("the source has been deleted", SEE_LOG)),
            Err(error) => return Err(error.into()),
        };
        watch.responded = Instant::now();
        watch.running = status.is_running().then(|| since.unwrap_or(watch.responded));
        if status.is_suspended() {
            let remedy = format!("run `topology connectors resume {}`", self.name);
            return Err(SnapshotFailure::new(format!("the source is {}", status.connector.state), &remedy));
        }
        status.failure().map_or(Ok(()), |failure| Err(SnapshotFailure::new(failure, "correct the cause")))
    }

    /// Whether a restart would continue the stream. Before that it starts over, and omits the deletions in between.
    async fn has_committed(&self) -> bool {
        let offset = self.offset().await;
        offset.as_object().is_some_and(|offset| !offset.is_empty())
            && (offset["snapshot"] != "INITIAL" || offset["snapshot_completed"] == true)
    }

    /// Its committed offset; null if it has none, or no worker responds.
    async fn offset(&self) -> Value {
        let mut offsets = self.call(ConnectClient::offsets).await.unwrap_or_default().into_iter();
        offsets.find(|it| it.partition["server"] == self.setting("topic.prefix")).map_or_default(|it| it.offset)
    }

    fn logs(&self, request: &SnapshotRequest) -> BTreeMap<String, TableLog> {
        let logs = request.tables.iter();
        logs.map(|(table, it)| (table.clone(), TableLog::new(&self.topics.tables[table], &it.starts))).collect_map()
    }
}
