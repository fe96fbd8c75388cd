//! Acquires the lease on a cluster, and writes run records while it is held.
//!
//! [`runs::lease`](crate::runs::lease) decides which run gets the lease. This module requests it, waits and renews it.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use tokio::time::{Instant, sleep};

use super::Event;
use crate::cluster::{Cluster, Line, Writer, failed, is_refusal};
use crate::error::{Error, Reason};
use crate::runs::lease::{Lease, Rival, rivals};
use crate::runs::stored::{Book, Key, to_bytes};
use crate::runs::{Invocation, RunId};

const PAUSE: Duration = Duration::from_millis(100);

/// The exclusive lease on a cluster, which is held for as long as it is renewed.
pub(super) struct Hold {
    pub(super) run: RunId,
    /// Whether this run has waited for another run.
    pub(super) has_queued: bool,
    writer: Writer,
    lease: Lease,
    until: Deadline,
}

/// The lease has expired, so another run may change the cluster.
#[derive(Debug)]
pub(super) struct Lost;

/// A deadline on two clocks: the monotonic clock stops while the machine sleeps, and the wall clock can be changed.
#[derive(Clone, Copy, Debug)]
struct Deadline(Instant, SystemTime);

impl Deadline {
    fn after(time: Duration) -> Self {
        Self(Instant::now() + time, SystemTime::now() + time)
    }

    fn is_over(self) -> bool {
        Instant::now() >= self.0 || SystemTime::now() >= self.1
    }
}

/// The error for a lease that is lost before any step has started.
impl From<Lost> for Error {
    fn from(_: Lost) -> Self {
        let reason = Reason::Timeout;
        Self::Cluster { action: "store the run record", source: Box::new(reason.clone()), reason }
    }
}

impl Hold {
    /// Acquires the lease, after waiting for earlier runs. Returns it with the run log up to that moment.
    pub(super) async fn take(
        cluster: &Cluster,
        errand: &Invocation,
        tell: &(dyn Fn(Event<'_>) + Send + Sync),
    ) -> Result<(Self, Book), Error> {
        cluster.make_memory().await?;
        let timeouts = cluster.timeouts();
        let lease = Lease::new(errand.clone(), timeouts.longest_request());
        let writer = cluster.writer(timeouts.request * 2).await;
        let writer = writer.map_err(|error| failed("store the run record", error))?;
        let mut hold =
            Self { run: RunId::random(), has_queued: false, writer, until: Deadline::after(lease.lasts()), lease };
        match hold.wait(cluster, tell).await {
            Ok(book) => Ok((hold, book)),
            Err(error) => {
                // If the tombstone cannot be written, the lease expires instead.
                drop(hold.writer.write(vec![hold.forgotten()]).await);
                drop(hold.writer.close().await);
                Err(error)
            }
        }
    }

    /// Waits until no earlier lease request belongs to a run that may be alive.
    async fn wait(&mut self, cluster: &Cluster, tell: &(dyn Fn(Event<'_>) + Send + Sync)) -> Result<Book, Error> {
        let ticket = self.writer.write(vec![self.line()]).await;
        let ticket = ticket.map_err(|error| failed("store the run record", error))?;
        self.lease = self.lease.renewed(ticket);
        let unread = |error| failed("return its run history", error);
        let mut reader = cluster.reader().await.map_err(unread)?;
        let mut seen = BTreeMap::new();
        let mut renewed = Instant::now();
        let book = loop {
            let book = reader.book();
            if let Some(rivals) = rivals(&book, &self.run) {
                let known = seen.len();
                let Some(rival) = first_alive(&rivals, &self.lease.errand, &mut seen)? else { break book };
                self.has_queued = true;
                if seen.len() > known {
                    tell(Event::Queued { run: &rival.run, errand: &rival.errand });
                }
            }
            if renewed.elapsed() > self.pace() {
                renewed = Instant::now();
                self.renew().await?;
            }
            reader.read_on().await.map_err(unread)?;
        };
        reader.close().await;
        if self.until.is_over() { Err(Lost.into()) } else { Ok(book) }
    }

    /// Keeps renewing the lease while `work` runs.
    pub(super) async fn during<T>(&mut self, work: impl Future<Output = T>) -> Result<T, Lost> {
        let renewing = async {
            while self.renew().await.is_ok() {
                sleep(self.pace()).await;
            }
        };
        tokio::select! {
            done = work => Ok(done),
            () = renewing => Err(Lost),
        }
    }

    /// How often the lease is renewed.
    pub(super) fn pace(&self) -> Duration {
        self.lease.lasts() / 10
    }

    pub(super) async fn renew(&mut self) -> Result<(), Lost> {
        let until = Deadline::after(self.lease.lasts());
        self.write(vec![self.line()]).await?;
        self.until = until;
        Ok(())
    }

    /// Writes records, and retries until the lease expires.
    pub(super) async fn write(&self, lines: Vec<Line>) -> Result<(), Lost> {
        loop {
            let written = self.writer.write(lines.clone()).await;
            if self.until.is_over() || written.as_ref().is_err_and(is_refusal) {
                return Err(Lost);
            }
            if written.is_ok() {
                return Ok(());
            }
            sleep(PAUSE).await;
        }
    }

    /// Writes the final records and releases the lease.
    pub(super) async fn release(self, mut lines: Vec<Line>) -> Result<(), Lost> {
        lines.push(self.forgotten());
        self.write(lines).await?;
        drop(self.writer.close().await);
        Ok(())
    }

    fn line(&self) -> Line {
        (Key::Lease(self.run.clone()).to_bytes(), Some(to_bytes(&self.lease)))
    }

    fn forgotten(&self) -> Line {
        (Key::Lease(self.run.clone()).to_bytes(), None)
    }
}

/// The first contender that may be alive. Fails if a run of the same manifest has renewed its lease, which proves that
/// it is alive.
fn first_alive<'r>(
    rivals: &'r [Rival],
    own: &Invocation,
    seen: &mut BTreeMap<RunId, (i64, Instant)>,
) -> Result<Option<&'r Rival>, Error> {
    let mut first = None;
    for rival in rivals {
        let (offset, since) = seen.entry(rival.run.clone()).or_insert_with(|| (rival.offset, Instant::now()));
        if *offset != rival.offset && rival.errand.manifest != own.manifest {
            (*offset, *since) = (rival.offset, Instant::now());
        } else if *offset != rival.offset {
            let Rival { run, errand, lasts, .. } = rival.clone();
            return Err(Error::UnderWay { run, errand, lasts });
        }
        if since.elapsed() <= rival.lasts && first.is_none() {
            first = Some(rival);
        }
    }
    Ok(first)
}
