//! Acquires the lease on a cluster, and writes run records while it is held.
//!
//! `runs::lease` decides which run gets the lease. This module requests the lease, waits for it and renews it.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use tokio::time::Instant;

use super::queue::Admission;
use crate::client::cluster::Cluster;
use crate::client::cluster::errors::failed;
use crate::client::cluster::ownership_log::writer::LogWriter;
use crate::client::cluster::ownership_log::{LogEntry, is_unauthorized};
use crate::client::poll::Polling;
use crate::engine::runs::lease::{Contender, Lease, contenders};
use crate::engine::runs::log::{Key, RunLog, to_bytes};
use crate::model::error::{Error, Reason};
use crate::model::run::{Invocation, RunId};
use crate::resource::journal::Event;

const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The exclusive lease on a cluster, which is held for as long as it is renewed.
pub(super) struct LeaseGuard {
    pub(crate) run: RunId,
    /// Whether this run has waited for another run.
    pub(super) has_queued: bool,
    writer: LogWriter,
    lease: Lease,
    until: Deadline,
}

/// The lease has expired, so another run may change the cluster.
#[derive(Debug)]
pub(super) struct LeaseLost;

/// A deadline on two clocks: the monotonic clock stops while the machine sleeps, and the wall clock can be changed.
#[derive(Clone, Copy, Debug)]
struct Deadline(Instant, SystemTime);

impl Deadline {
    fn after(time: Duration) -> Self {
        Self(Instant::now() + time, SystemTime::now() + time)
    }

    fn is_expired(self) -> bool {
        Instant::now() >= self.0 || SystemTime::now() >= self.1
    }
}

/// The error for a lease that is lost before any step has started.
impl From<LeaseLost> for Error {
    fn from(_: LeaseLost) -> Self {
        let reason = Reason::Timeout;
        Self::Cluster { action: "store the run record", source: Box::new(reason.clone()), reason }
    }
}

impl LeaseGuard {
    /// Acquires the lease, after waiting for earlier runs. Returns it with the run log up to that moment.
    pub(crate) async fn take(
        cluster: &Cluster,
        invocation: &Invocation,
        admission: Admission,
        emit: &(dyn Fn(Event<'_>) + Send + Sync),
    ) -> Result<(Self, RunLog), Error> {
        cluster.ensure_ownership_log().await?;
        let timeouts = cluster.timeouts();
        let lease = Lease::new(invocation.clone(), timeouts.longest_request());
        let writer = cluster.log_writer(timeouts.request * 2).await;
        let writer = writer.map_err(|error| failed("store the run record", error))?;
        let mut lease_guard =
            Self { run: RunId::random(), has_queued: false, writer, until: Deadline::after(lease.lasts()), lease };
        match lease_guard.wait(cluster, admission, emit).await {
            Ok(run_log) => Ok((lease_guard, run_log)),
            Err(error) => {
                // If the tombstone cannot be written, the lease expires instead.
                drop(lease_guard.writer.write(vec![lease_guard.tombstone()]).await);
                drop(lease_guard.writer.close().await);
                Err(error)
            }
        }
    }

    /// Waits until no earlier lease request belongs to a run that may be alive.
    async fn wait(
        &mut self,
        cluster: &Cluster,
        admission: Admission,
        emit: &(dyn Fn(Event<'_>) + Send + Sync),
    ) -> Result<RunLog, Error> {
        let ticket = self.writer.write(vec![self.entry()]).await;
        let ticket = ticket.map_err(|error| failed("store the run record", error))?;
        self.lease = self.lease.renewed(ticket);
        let read_failed = |error| failed("return its run history", error);
        let mut reader = cluster.log_reader().await.map_err(read_failed)?;
        let mut seen = BTreeMap::new();
        let mut renewed = Instant::now();
        let run_log = loop {
            let run_log = reader.run_log();
            if let Some(contenders) = contenders(&run_log, &self.run) {
                let known = seen.len();
                let exclusive = (admission == Admission::Exclusive).then_some(&self.lease.invocation);
                let Some(contender) = first_alive(&contenders, exclusive, &mut seen)? else {
                    break run_log;
                };
                self.has_queued = true;
                if seen.len() > known {
                    emit(Event::Queued { run: &contender.run, errand: &contender.invocation });
                }
            }
            if renewed.elapsed() > self.renewal_interval() {
                renewed = Instant::now();
                self.renew().await?;
            }
            reader.poll().await.map_err(read_failed)?;
        };
        if self.until.is_expired() { Err(LeaseLost.into()) } else { Ok(run_log) }
    }

    /// Keeps renewing the lease while `work` runs.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = T>) -> Result<T, LeaseLost> {
        let renewing = async {
            let mut polling = Polling::every(self.renewal_interval());
            while self.renew().await.is_ok() {
                polling.sleep().await;
            }
        };
        tokio::select! {
            done = work => Ok(done),
            () = renewing => Err(LeaseLost),
        }
    }

    pub(super) fn renewal_interval(&self) -> Duration {
        self.lease.lasts() / 10
    }

    pub(super) async fn renew(&mut self) -> Result<(), LeaseLost> {
        let until = Deadline::after(self.lease.lasts());
        self.write(vec![self.entry()]).await?;
        self.until = until;
        Ok(())
    }

    /// Writes records, and retries until the lease expires.
    pub(crate) async fn write(&self, entries: Vec<LogEntry>) -> Result<(), LeaseLost> {
        let mut polling = Polling::every(RETRY_INTERVAL);
        loop {
            let written = self.writer.write(entries.clone()).await;
            if self.until.is_expired() || written.as_ref().is_err_and(is_unauthorized) {
                return Err(LeaseLost);
            }
            if written.is_ok() {
                return Ok(());
            }
            polling.sleep().await;
        }
    }

    /// Writes the final records and releases the lease.
    pub(super) async fn release(self, mut entries: Vec<LogEntry>) -> Result<(), LeaseLost> {
        entries.push(self.tombstone());
        self.write(entries).await?;
        drop(self.writer.close().await);
        Ok(())
    }

    fn entry(&self) -> LogEntry {
        (Key::Lease(self.run.clone()).to_bytes(), Some(to_bytes(&self.lease)))
    }

    fn tombstone(&self) -> LogEntry {
        (Key::Lease(self.run.clone()).to_bytes(), None)
    }
}

/// The first contender that may be alive. Fails if a run of the `exclusive` manifest renews its lease, and so is alive.
fn first_alive<'r>(
    contenders: &'r [Contender],
    exclusive: Option<&Invocation>,
    seen: &mut BTreeMap<RunId, (i64, Instant)>,
) -> Result<Option<&'r Contender>, Error> {
    let mut first = None;
    for contender in contenders {
        let (offset, since) = seen.entry(contender.run.clone()).or_insert_with(|| (contender.offset, Instant::now()));
        if *offset != contender.offset && exclusive.is_none_or(|own| contender.invocation.manifest != own.manifest) {
            (*offset, *since) = (contender.offset, Instant::now());
        } else if *offset != contender.offset {
            let Contender { run, invocation, lasts, .. } = contender.clone();
            return Err(Error::UnderWay { run, errand: invocation, lasts });
        }
        if since.elapsed() <= contender.lasts && first.is_none() {
            first = Some(contender);
        }
    }
    Ok(first)
}
