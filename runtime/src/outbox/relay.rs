//! Writes what waits in the table to Kafka: each row once, in order.
//!
//! One step follows the other: the rows that are written are deleted and the next ones noted, in one transaction of the database;
//! then these are written together with the mark of the note, in one of Kafka. Whatever breaks, the relay begins anew and
//! asks both sides: if Kafka's last mark is the noted one, the noted rows are written.
//!
//! Of several instances one relays, and the others watch its signs of life. That two do for a moment harms nothing. Who takes
//! the place does so in the database first, where the other changes nothing from then on, and then in Kafka, where the
//! other writes nothing from then on. What it reads afterwards is final.

use std::hash::{BuildHasher as _, Hasher as _, RandomState};
use std::sync::Arc;
use std::time::{Duration, Instant};

use sqlx::{ConnectOptions as _, Connection, Database};
use tokio::task::block_in_place;
use tokio::time::{sleep, timeout};

use super::Shared;
use super::journal::{Batches, Journal, Unwritten};
use super::row::{Ids, Row, ids};
use super::storage::{MOST_ROWS, NO_IDS, Next, Noted, Relayer, Storage};
use crate::client::config;
use crate::record::error::Chain;
use crate::service::Service;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::signal::StopSignal;

/// How long the database may take for a step.
const ANSWER: Duration = Duration::from_secs(10);
/// The pause before everything is begun anew.
const ANEW: Duration = Duration::from_millis(500);
/// How often the table is looked at while nothing comes: soon after an insert, seldom later.
const LOOKS: [Duration; 2] = [Duration::from_millis(5), Duration::from_millis(100)];
/// How often a relay gives a sign of life, and after what silence another one takes its place.
const BEAT: Duration = Duration::from_secs(2);
const SILENCE: Duration = Duration::from_secs(15);
/// The pauses before a row is tried again that its topic does not take.
const RETRIES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(30)];

/// How many rows are written one by one in a transaction, which must not take long.
const FEW_ROWS: i64 = 100;

/// What a relay is told that has lost its place.
const RELIEVED: &str = "another instance writes what is in the outbox";

type RelayOptions<D> = <<D as Database>::Connection as Connection>::Options;

/// The relay of one process.
pub(super) struct Relay<D: Storage> {
    service: Arc<Service>,
    shared: Arc<Shared>,
    options: RelayOptions<D>,
    /// Set when nothing more is inserted here.
    finishing: StopSignal,
    ids: Ids,
    me: Relayer,
}

/// Why a relay has to begin anew.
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

    /// Relays until nothing is inserted any more and nothing waits.
    pub(super) async fn run(mut self) {
        if let Err(error) = self.service.look_up(self.shared.encoder.topics()).await {
            return self.service.ending().fail(error);
        }
        while let Err(reason) = self.relay().await {
            self.service.waits(Need::Outbox, &reason);
            sleep(ANEW).await;
        }
    }

    async fn relay(&mut self) -> Result<(), Reason> {
        let mut connection = answer(self.options.connect()).await?;
        let Some(noted) = self.take_place(&mut connection).await? else { return Ok(()) };
        self.service.waits_quietly(Need::Outbox, "the outbox waits for the cluster");
        let journal = Journal::open(&self.service, &self.shared.encoder, self.shared.name).await?;
        let is_written =
            noted.ids != NO_IDS && journal.has_committed(&noted.mark, &self.service, &self.shared.encoder)?;
        let mut written = if is_written { noted.ids } else { NO_IDS.to_owned() };
        let mut tries = Attempts::new();
        loop {
            let is_finishing = self.finishing.is_set();
            let mark = journal.mark(&unique());
            let next = D::next(&mut connection, self.shared.name, &self.me, &written, &mark, tries.most);
            let Next { mut rows, are_all } = answer(next).await?.ok_or(RELIEVED)?;
            self.service.metrics().set_outbox(rows.first().map(|row| row.time));
            if rows.is_empty() {
                NO_IDS.clone_into(&mut written);
                self.service.readiness().met(Need::Outbox);
            } else {
                self.complete(&mut rows).await?;
                let outcome = block_in_place(|| journal.write(&rows, &self.shared.encoder, &mark, tries.batches));
                written = self.judge(outcome, &rows, &mut tries).await?;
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

    /// What follows from a try to write rows. Gives the ids of those that are written: all or none.
    async fn judge(
        &self,
        outcome: Result<(), Unwritten>,
        rows: &[Row],
        tries: &mut Attempts,
    ) -> Result<String, Reason> {
        match outcome {
            Ok(()) => {
                *tries = Attempts::new();
                self.service.readiness().met(Need::Outbox);
                return Ok(ids(rows));
            }
            Err(Unwritten::Over(reason)) => return Err(reason),
            Err(Unwritten::Some) => (tries.most, tries.batches) = (FEW_ROWS, Batches::Single),
            Err(Unwritten::Refused(0, error)) => {
                let id = rows[0].id;
                let reason = format!(
                    "row {id} of `topology_outbox` cannot be written, and those behind it wait: {error}. Change what the topic \
                     takes, or delete the row"
                );
                self.service.waits(Need::Outbox, &reason);
                tries.most = 1;
                sleep(tries.pauses.pause()).await;
            }
            // Those before it are written first.
            Err(Unwritten::Refused(place, _)) => {
                *tries = Attempts { most: i64::try_from(place).unwrap_or(MOST_ROWS), ..Attempts::new() };
            }
        }
        Ok(NO_IDS.to_owned())
    }

    /// Waits until nobody else relays. Gives what was noted last; nothing if this instance is to end before.
    async fn take_place(&mut self, connection: &mut D::Connection) -> Result<Option<Noted>, Reason> {
        self.service.metrics().set_outbox(None);
        let (mut seen, mut since) = (Relayer::default(), Instant::now());
        loop {
            let last = answer(D::relayer(connection, self.shared.name)).await?;
            if last != seen {
                (seen, since) = (last.clone(), Instant::now());
            }
            // A process that takes the place of an earlier one need not wait. Later the place may be that of a namesake.
            let is_mine =
                if self.me.name.is_empty() { last.instance == self.me.instance } else { last.name == self.me.name };
            if is_mine || last.instance.is_empty() || since.elapsed() >= SILENCE {
                self.me.name = unique();
                let relieved = answer(D::relieve(connection, self.shared.name, &last, &self.me)).await?;
                if relieved.is_some() {
                    return Ok(relieved);
                }
            }
            self.service.readiness().met(Need::Outbox);
            if self.finishing.is_set() {
                return Ok(None);
            }
            timeout(ANEW, self.finishing.wait()).await.ok();
        }
    }

    /// Deletes what is written, and lets another instance go on at once.
    async fn leave(&self, connection: &mut D::Connection, written: &str) -> Result<(), Reason> {
        answer(D::next(connection, self.shared.name, &self.me, written, "", 0)).await?;
        let nobody = Relayer { instance: String::new(), ..self.me.clone() };
        answer(D::relieve(connection, self.shared.name, &self.me, &nobody)).await.map(drop)
    }

    /// Waits until there are rows, or until it is time for a sign of life.
    async fn wait_for_rows(&self, connection: &mut D::Connection) -> Result<(), Reason> {
        let end = Instant::now() + BEAT;
        let mut looks = Backoff::new(LOOKS[0], LOOKS[1]);
        while Instant::now() < end && !self.finishing.is_set() {
            tokio::select! {
                () = sleep(looks.pause()) => {}
                () = self.shared.inserted.notified() => looks = Backoff::new(LOOKS[0], LOOKS[1]),
                () = self.finishing.wait() => {}
            }
            if answer(D::has_rows(connection, self.shared.name)).await? {
                break;
            }
        }
        Ok(())
    }

    /// Writes the ids of schemas into rows that were inserted without.
    async fn complete(&mut self, rows: &mut [Row]) -> Result<(), Reason> {
        for row in rows {
            let (id, topic) = (row.id, row.topic.clone());
            self.ids.complete(row, &self.service).await.map_err(|error| {
                format!(
                    "row {id} of `topology_outbox` waits for the id of a schema of topic `{topic}`: {}",
                    Chain(&error)
                )
            })?;
        }
        Ok(())
    }
}

/// How the next rows are written, after some were refused.
struct Attempts {
    most: i64,
    batches: Batches,
    pauses: Backoff,
}

impl Attempts {
    fn new() -> Self {
        Self { most: MOST_ROWS, batches: Batches::Full, pauses: Backoff::new(RETRIES[0], RETRIES[1]) }
    }
}

/// What the database answers, or why it does not.
pub(super) async fn answer<T>(step: impl Future<Output = sqlx::Result<T>>) -> Result<T, Reason> {
    match timeout(ANSWER, step).await {
        Ok(Ok(answer)) => Ok(answer),
        // What caused it is in its text.
        Ok(Err(error)) => Err(format!("the outbox cannot be read: {error}")),
        Err(_) => Err(format!("the database of the outbox has not answered for {ANSWER:?}")),
    }
}

/// A name that nothing else has.
fn unique() -> String {
    let part = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", part(), part())
}
