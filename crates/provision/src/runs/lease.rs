//! Decides which run may change a cluster, so that two runs never do so at once.
//!
//! Kafka has no locks, but all clients see the records of a partition in the same order. A run writes a lease request
//! and reads the topic up to that record; any live run with an earlier request goes first. A run renews its lease while
//! it is alive, so a record that is unchanged for a whole lease period belongs to a dead run. Each side measures this
//! on its own clock, so clocks need not be synchronized. The holder counts from before it sends a renewal and the
//! others from after they see it, so the holder always stops before another run takes over. A lease outlasts every
//! request that its holder may have in flight.
//!
//! A run waits one lease period for a holder that does not renew, and queues behind one that does, in the order of
//! the requests. It fails immediately if that is a run of its own manifest. It does not wait for a holder that has long
//! been silent, or whose process on this machine has exited.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::stored::Book;
use super::{Invocation, RunId, process};

/// The tolerated clock skew between machines, before a lease is judged expired by its timestamp.
const SKEW: Duration = Duration::from_mins(5);

/// A request to change a cluster. It grants the lease once no earlier request is alive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lease {
    /// The offset of the original request; `None` in the original request itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ticket: Option<i64>,
    #[serde(flatten)]
    pub(crate) errand: Invocation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    process: Option<String>,
    /// How long the lease lasts without renewal, in milliseconds.
    lasts: u64,
}

/// The offset of a record, and its timestamp in epoch milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) offset: i64,
    pub(crate) time: i64,
}

/// A run that requested the lease earlier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rival {
    pub(crate) run: RunId,
    pub(crate) errand: Invocation,
    pub(crate) lasts: Duration,
    /// The offset of its last renewal.
    pub(crate) offset: i64,
}

impl Lease {
    pub(crate) fn new(errand: Invocation, lasts: Duration) -> Self {
        let lasts = u64::try_from(lasts.as_millis()).unwrap_or(u64::MAX);
        Self { ticket: None, errand, process: process::own(), lasts }
    }

    /// A renewal of this lease, whose original request is at offset `ticket`.
    pub(crate) fn renewed(&self, ticket: i64) -> Self {
        Self { ticket: Some(ticket), ..self.clone() }
    }

    pub(crate) fn lasts(&self) -> Duration {
        Duration::from_millis(self.lasts)
    }

    /// Whether the lease is still valid at `now`, assuming synchronized clocks.
    pub(super) fn is_alive(&self, place: Place, now: i64) -> bool {
        !self.is_over(place, now, Duration::ZERO)
    }

    fn is_over(&self, place: Place, now: i64, tolerance: Duration) -> bool {
        let silence = Duration::from_millis(u64::try_from(now - place.time).unwrap_or_default());
        silence > self.lasts() + tolerance || self.process.as_deref().is_some_and(process::is_gone)
    }
}

/// The earlier runs that may be alive; `None` if the log has not been read up to this run's own request.
pub(crate) fn rivals(book: &Book, own: &RunId) -> Option<Vec<Rival>> {
    let (_, Place { time: now, .. }) = book.leases().get(own)?;
    let alive = earlier(book, own).filter(|(_, lease, place)| !lease.is_over(*place, *now, SKEW));
    let rival = |(run, lease, place): (&RunId, &Lease, Place)| Rival {
        run: run.clone(),
        errand: lease.errand.clone(),
        lasts: lease.lasts(),
        offset: place.offset,
    };
    Some(alive.map(rival).collect())
}

/// The leases that were requested before the lease of this run.
pub(crate) fn earlier<'b>(book: &'b Book, own: &RunId) -> impl Iterator<Item = (&'b RunId, &'b Lease, Place)> {
    let ticket = |lease: &Lease, place: Place| lease.ticket.unwrap_or(place.offset);
    let own = book.leases().get(own).map(|(lease, place)| ticket(lease, *place));
    let leases = book.leases().iter().map(|(run, (lease, place))| (run, lease, *place));
    leases.filter(move |(_, lease, place)| own.is_some_and(|own| ticket(lease, *place) < own))
}
