//! Produces the rows of the outbox to Kafka, exactly once and in order.
//!
//! Two transactions alternate. A database transaction deletes the produced rows and records the next batch under a new
//! mark. A Kafka transaction then produces that batch and commits the mark. After any failure the relay restarts and
//! reads both marks: if they match, the recorded batch was produced.
//!
//! One instance is the active relay, and the others watch its heartbeats. A brief overlap is harmless: a new relay
//! fences its predecessor first in the database and then in Kafka, so the marks that it then reads cannot change.

use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use sqlx::{ConnectOptions as _, Connection, Database};
use tokio::task::block_in_place;
use tokio::time::{sleep, timeout};

use super::Shared;
use super::journal::{Batches, Journal, Unwritten};
use super::row::{Ids, Row, ids};
use super::storage::{MAX_ROWS, NO_IDS, Next, Noted, Relayer, Storage};
use crate::client::config;
use crate::record::error::Chain;
use crate::service::Service;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::signal::StopSignal;

const DATABASE_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before the relay restarts, and between attempts to take over.
const RESTART_DELAY: Duration = Duration::from_millis(500);
/// The minimum and maximum poll interval for an empty outbox. An insert resets the interval to the minimum.
const POLL_BACKOFF: [Duration; 2] = [Duration::from_millis(5), Duration::from_millis(100)];
/// The heartbeat interval, and how long without a heartbeat until another instance takes over.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(2);
const HEARTBEAT_TIMEOUT: Duration = Duration::from_secs(15);
/// The minimum and maximum backoff before a rejected row is retried.
const RETRY_BACKOFF: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(30)];

/// The maximum number of rows in a transaction of single-record batches, which keeps the transaction short.
const MAX_UNBATCHED_ROWS: i64 = 100;

const TAKEN_OVER: &str = "another instance has taken over the outbox relay";

type RelayOptions<D> = <<D as Database>::Connection as Connection>::Options;

pub(super) struct Relay<D: Storage> {
    service: Arc<Service>,
    shared: Arc<Shared>,
    options: RelayOptions<D>,
    /// Set when this process will insert no more rows.
    finishing: StopSignal,
    ids: Ids,
    me: Relayer,
}

/// Why the relay must restart.
type Reason = String;

impl<D: Storage> Relay<D> {
    pub(super) fn new(
        service: &Arc<Service>,
        shared: &Arc<Shared>,
        options: RelayOptions<D>,
        finishing: StopSignal,
    ) -> Self {
        let instance = format!("{}-{}", config::host_name(), service.settings().instance());
        Self {
            service: Arc::clone(service),
            shared: Arc::clone(shared),
            options,
            finishing,
            ids: Ids::default(),
            me: Relayer { instance, ..Relayer::default() },
        }
    }

    /// Runs until inserts have finished and the outbox is empty.
    pub(super) async fn run(mut self) {
        if let Err(error) = self.service.look_up(self.shared.encoder.topics()).await {
            return self.service.shutdown().fail(error);
        }
        while let Err(reason) = self.relay().await {
            self.service.set_waiting(Need::Outbox, &reason);
            sleep(RESTART_DELAY).await;
        }
    }

    async fn relay(&mut self) -> Result<(), Reason> {
        let mut connection = with_timeout(self.options.connect()).await?;
        let Some(noted) = self.take_over(&mut connection).await? else { return Ok(()) };
        self.service.set_waiting_quietly(Need::Outbox, "the outbox relay is waiting for the cluster");
        let mut journal = Journal::open(&self.service, &self.shared.encoder, self.shared.name).await?;
        let is_written =
            noted.ids != NO_IDS && journal.has_committed(&noted.mark, &self.service, &self.shared.encoder)?;
        let mut written = if is_written { noted.ids } else { NO_IDS.to_owned() };
        let mut tries = Attempts::new();
        loop {
            // Opening the journal fences other relays, so `D::next` must then check that this relay is still active.
            if journal.needs_new_epoch() {
                journal = Journal::open(&self.service, &self.shared.encoder, self.shared.name).await?;
            }
            let is_finishing = self.finishing.is_set();
            let mark = journal.mark(&unique());
            let next = D::next(&mut connection, self.shared.name, &self.me, &written, &mark, tries.max_rows);
            let Next { mut rows, are_all } = with_timeout(next).await?.ok_or(TAKEN_OVER)?;
            self.service.metrics().set_outbox(rows.first().map(|row| row.time));
            if rows.is_empty() {
                NO_IDS.clone_into(&mut written);
                self.service.readiness().mark_met(Need::Outbox);
            } else {
                self.complete(&mut rows).await?;
                let outcome = block_in_place(|| journal.write(&rows, &self.shared.encoder, &mark, tries.batches));
                written = self.handle_outcome(outcome, &rows, &mut tries).await?;
            }
            let is_done = rows.is_empty() || written != NO_IDS;
            if is_finishing && are_all && is_done {
                return self.leave(&mut connection, &written).await;
            }
            if rows.is_empty() {
                self.wait_for_rows(&mut connection).await?;
            }
        }
    }

    /// Handles the outcome of a write attempt. Returns the ids of the produced rows: all or none.
    async fn handle_outcome(
        &self,
        outcome: Result<(), Unwritten>,
        rows: &[Row],
        tries: &mut Attempts,
    ) -> Result<String, Reason> {
        match outcome {
            Ok(()) => {
                *tries = Attempts::new();
                self.service.readiness().mark_met(Need::Outbox);
                return Ok(ids(rows));
            }
            Err(Unwritten::Over(reason)) => return Err(reason),
            Err(Unwritten::Some) => (tries.max_rows, tries.batches) = (MAX_UNBATCHED_ROWS, Batches::Single),
            Err(Unwritten::Refused(0, error)) => {
                let id = rows[0].id;
                let reason = format!(
                    "row {id} of `topology_outbox` cannot be produced and blocks later rows: {error}. Change the \
                     topic's configuration, or delete the row"
                );
                self.service.set_waiting(Need::Outbox, &reason);
                tries.max_rows = 1;
                sleep(tries.pauses.pause()).await;
            }
            // Produce the rows before the rejected one first.
            Err(Unwritten::Refused(index, _)) => {
                *tries = Attempts { max_rows: i64::try_from(index).unwrap_or(MAX_ROWS), ..Attempts::new() };
            }
        }
        Ok(NO_IDS.to_owned())
    }

    /// Waits to become the active relay. Returns the last recorded batch, or `None` if this instance shuts down first.
    async fn take_over(&mut self, connection: &mut D::Connection) -> Result<Option<Noted>, Reason> {
        self.service.metrics().set_outbox(None);
        let (mut seen, mut since) = (Relayer::default(), Instant::now());
        loop {
            let last = with_timeout(D::relayer(connection, self.shared.name)).await?;
            if last != seen {
                (seen, since) = (last.clone(), Instant::now());
            }
            // A restarted instance need not wait for its earlier process. But once this relay has taken over, it
            // compares its unique name, because another process may have the same instance name.
            let is_mine =
                if self.me.name.is_empty() { last.instance == self.me.instance } else { last.name == self.me.name };
            if is_mine || last.instance.is_empty() || since.elapsed() >= HEARTBEAT_TIMEOUT {
                self.me.name = unique();
                let relieved = with_timeout(D::relieve(connection, self.shared.name, &last, &self.me)).await?;
                if relieved.is_some() {
                    return Ok(relieved);
                }
            }
            self.service.readiness().mark_met(Need::Outbox);
            if self.finishing.is_set() {
                return Ok(None);
            }
            timeout(RESTART_DELAY, self.finishing.wait()).await.ok();
        }
    }

    /// Deletes the produced rows and resigns, so that another instance can take over at once.
    async fn leave(&self, connection: &mut D::Connection, written: &str) -> Result<(), Reason> {
        with_timeout(D::next(connection, self.shared.name, &self.me, written, "", 0)).await?;
        let nobody = Relayer { instance: String::new(), ..self.me.clone() };
        with_timeout(D::relieve(connection, self.shared.name, &self.me, &nobody)).await.map(drop)
    }

    /// Waits until there are rows or a heartbeat is due.
    async fn wait_for_rows(&self, connection: &mut D::Connection) -> Result<(), Reason> {
        let end = Instant::now() + HEARTBEAT_INTERVAL;
        let mut looks = Backoff::new(POLL_BACKOFF[0], POLL_BACKOFF[1]);
        while Instant::now() < end && !self.finishing.is_set() {
            tokio::select! {
                () = sleep(looks.pause()) => {}
                () = self.shared.inserted.notified() => looks = Backoff::new(POLL_BACKOFF[0], POLL_BACKOFF[1]),
                () = self.finishing.wait() => {}
            }
            if with_timeout(D::has_rows(connection, self.shared.name)).await? {
                break;
            }
        }
        Ok(())
    }

    /// Fills in the schema ids of rows that were inserted before the ids were known.
    async fn complete(&mut self, rows: &mut [Row]) -> Result<(), Reason> {
        for row in rows {
            let (id, topic) = (row.id, row.topic.clone());
            self.ids.complete(row, &self.service).await.map_err(|error| {
                format!(
                    "row {id} of `topology_outbox` is waiting for a schema id of topic `{topic}`: {}",
                    Chain(&error)
                )
            })?;
        }
        Ok(())
    }
}

/// The batch size, batching and backoff of the next attempt, which change after a rejection.
struct Attempts {
    max_rows: i64,
    batches: Batches,
    pauses: Backoff,
}

impl Attempts {
    fn new() -> Self {
        Self { max_rows: MAX_ROWS, batches: Batches::Full, pauses: Backoff::new(RETRY_BACKOFF[0], RETRY_BACKOFF[1]) }
    }
}

pub(super) async fn with_timeout<T>(step: impl Future<Output = sqlx::Result<T>>) -> Result<T, Reason> {
    match timeout(DATABASE_TIMEOUT, step).await {
        Ok(Ok(with_timeout)) => Ok(with_timeout),
        // The error's message already includes its cause.
        Ok(Err(error)) => Err(format!("cannot read the outbox: {error}")),
        Err(_) => Err(format!("the outbox database did not respond within {DATABASE_TIMEOUT:?}")),
    }
}

fn unique() -> String {
    let part = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", part(), part())
}
