//! Decides which run may change a cluster, so that two runs never do so at once.
//!
//! Kafka has no locks, but all clients see the records of a partition in the same order. A run writes a lease request
//! and reads the topic up to that record; any live run with an earlier request goes first. A run renews its lease while
//! it is alive, so a record that is unchanged for a whole lease period belongs to a dead run. Each side measures this
//! on its own clock, so clocks need not be synchronized. The holder counts from before it sends a renewal and the
//! others from after they see it, so the holder always stops before another run takes over. A lease outlasts every
//! request that its holder may have in flight.
//!
//! A run waits one lease period for a holder that does not renew, and queues behind a holder that does, in the order of
//! the requests. It fails immediately if the holder is a run of its own manifest. It does not wait for a holder whose
//! last renewal is long past, or whose process on this machine has exited.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::log::RunLog;
use super::process;
use crate::model::run::{Invocation, RunId};

/// The tolerated clock skew between machines, before a lease is judged expired by its timestamp.
const MAX_CLOCK_SKEW: Duration = Duration::from_mins(5);

/// A request to change a cluster. It grants the lease once no earlier request is alive.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lease {
    /// The offset of the original request; `None` in the original request itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ticket: Option<i64>,
    #[serde(flatten)]
    pub(crate) invocation: Invocation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    process: Option<String>,
    /// How long the lease lasts without renewal, in milliseconds.
    lasts: u64,
}

/// The offset of a record, and its timestamp in epoch milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RecordPosition {
    pub(crate) offset: i64,
    pub(crate) time: i64,
}

/// A run that requested the lease earlier.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Contender {
    pub(crate) run: RunId,
    pub(crate) invocation: Invocation,
    pub(crate) lasts: Duration,
    /// The offset of its last renewal.
    pub(crate) offset: i64,
}

impl Lease {
    pub(crate) fn new(invocation: Invocation, lasts: Duration) -> Self {
        let lasts = u64::try_from(lasts.as_millis()).unwrap_or(u64::MAX);
        Self { ticket: None, invocation, process: process::own(), lasts }
    }

    /// A renewal of this lease, whose original request is at offset `ticket`.
    pub(crate) fn renewed(&self, ticket: i64) -> Self {
        Self { ticket: Some(ticket), ..self.clone() }
    }

    pub(crate) fn lasts(&self) -> Duration {
        Duration::from_millis(self.lasts)
    }

    /// Whether the lease is still valid at `now`, assuming synchronized clocks.
    pub(super) fn is_alive(&self, position: RecordPosition, now: i64) -> bool {
        !self.is_expired(position, now, Duration::ZERO)
    }

    fn is_expired(&self, position: RecordPosition, now: i64, tolerance: Duration) -> bool {
        let age = Duration::from_millis(u64::try_from(now - position.time).unwrap_or_default());
        age > self.lasts() + tolerance || self.process.as_deref().is_some_and(process::has_exited)
    }
}

/// The earlier runs that may be alive; `None` if the log has not been read up to this run's own request.
pub(crate) fn contenders(run_log: &RunLog, own: &RunId) -> Option<Vec<Contender>> {
    let (_, RecordPosition { time: now, .. }) = run_log.leases().get(own)?;
    let alive = earlier(run_log, own).filter(|(_, lease, position)| !lease.is_expired(*position, *now, MAX_CLOCK_SKEW));
    let contender = |(run, lease, position): (&RunId, &Lease, RecordPosition)| Contender {
        run: run.clone(),
        invocation: lease.invocation.clone(),
        lasts: lease.lasts(),
        offset: position.offset,
    };
    Some(alive.map(contender).collect())
}

/// The leases that were requested before the lease of this run.
pub(crate) fn earlier<'b>(
    run_log: &'b RunLog,
    own: &RunId,
) -> impl Iterator<Item = (&'b RunId, &'b Lease, RecordPosition)> {
    let ticket = |lease: &Lease, position: RecordPosition| lease.ticket.unwrap_or(position.offset);
    let own = run_log.leases().get(own).map(|(lease, position)| ticket(lease, *position));
    let leases = run_log.leases().iter().map(|(run, (lease, position))| (run, lease, *position));
    leases.filter(move |(_, lease, position)| own.is_some_and(|own| ticket(lease, *position) < own))
}
