//! Decides how much output may wait for its commit.
//!
//! Each transaction costs several round trips, however small it is. So a backlog is written to distant brokers in larger
//! transactions, which take more memory. That stops when the brokers are slow, because it would only delay the commits.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use auth::kafka::ClientConfig;

use crate::client::config::{TRANSACTION_QUEUED_RECORDS, is_overridden};
use crate::service::{Service, memory_limit};

const QUEUE_PROPERTY: &str = "queue.buffering.max.messages";
/// Transactions do not grow if the user has sized the queue, or has set a timeout, which is then never raised.
const FIXING_PROPERTIES: [&str; 3] = [QUEUE_PROPERTY, "transaction.timeout.ms", "message.timeout.ms"];
/// Nor do they grow in a container with less memory.
const MIN_MEMORY: usize = 1 << 30;
/// A transaction that takes longer is limited by a quota or by the bandwidth, and not by round trips.
const SLOW: Duration = Duration::from_secs(2);
/// How many transactions keep the normal size after a large one was slow.
const COOLDOWN: usize = 100;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Limits {
    /// Tasks wait for their commits once pending output takes this many bytes.
    pub(super) pending_bytes: usize,
    /// A batch is closed once its output takes this many bytes. Each task can exceed `pending_bytes` by one batch.
    pub(super) batch_bytes: usize,
    /// The approximate maximum number of records in a transaction.
    pub(super) records: usize,
}

impl Limits {
    const NORMAL: Self = Self { pending_bytes: 20 << 20, batch_bytes: 2560 << 10, records: 100_000 };
    const WITH_BUDGET: Self = Self { pending_bytes: 8 << 20, batch_bytes: 1 << 20, ..Self::NORMAL };
    const LARGE: Self = Self { pending_bytes: 60 << 20, records: 500_000, ..Self::NORMAL };
}

/// The capacity of the client's queue in large transactions.
const LARGE_QUEUE: usize = 100_000;

/// Selects the limits of a service's transactions. With the default, they never grow.
#[derive(Debug, Default)]
pub(crate) struct Sizing {
    may_grow: bool,
    has_grown: AtomicBool,
    cooldown: AtomicUsize,
    has_budget: AtomicBool,
}

impl Sizing {
    pub(crate) fn of(service: &Service) -> Self {
        let is_fixed = FIXING_PROPERTIES.iter().any(|property| is_overridden(service, property));
        let has_memory = memory_limit::bytes().is_none_or(|bytes| bytes >= MIN_MEMORY);
        Self { may_grow: !is_fixed && has_memory, ..Self::default() }
    }

    /// Gives a transactional client the largest queue that it may need, because a queue cannot be resized.
    pub(crate) fn configure(&self, mut config: ClientConfig) -> ClientConfig {
        if self.may_grow {
            config.set(QUEUE_PROPERTY, LARGE_QUEUE.to_string());
        }
        config
    }

    pub(super) fn limits(&self) -> Limits {
        if self.has_budget() {
            Limits::WITH_BUDGET
        } else if self.has_grown.load(Ordering::Relaxed) {
            Limits::LARGE
        } else {
            Limits::NORMAL
        }
    }

    /// How many records the client's queue should hold, if that is less than its capacity.
    pub(super) fn queue_limit(&self) -> Option<usize> {
        (self.may_grow && self.limits() != Limits::LARGE).then_some(TRANSACTION_QUEUED_RECORDS)
    }

    pub(super) fn has_budget(&self) -> bool {
        self.has_budget.load(Ordering::Relaxed)
    }

    pub(super) fn note_budget(&self) {
        self.has_budget.store(true, Ordering::Relaxed);
    }

    /// Notes a transaction, and how many records it has committed. `distance` is the round-trip time, if the brokers are distant.
    pub(super) fn note_transaction(&self, records: usize, time: Duration, distance: Option<Duration>) {
        let before = self.limits();
        if distance.is_none() || time > SLOW {
            if self.has_grown.swap(false, Ordering::Relaxed) {
                self.cooldown.store(COOLDOWN, Ordering::Relaxed);
            }
        } else if self.cooldown.load(Ordering::Relaxed) > 0 {
            self.cooldown.fetch_sub(1, Ordering::Relaxed);
        } else if records >= TRANSACTION_QUEUED_RECORDS {
            self.has_grown.store(self.may_grow, Ordering::Relaxed);
        }
        if self.limits() != before {
            let megabytes = self.limits().pending_bytes >> 20;
            tracing::debug!(target: "transactions", "up to {megabytes} MiB of output may now wait for its commit");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUICK: Duration = Duration::from_millis(400);
    const DISTANT: Option<Duration> = Some(Duration::from_millis(40));

    #[test]
    fn transactions_are_large_only_while_distant_brokers_take_a_backlog_quickly() {
        let sizing = Sizing { may_grow: true, ..Sizing::default() };
        let normal = (Limits::NORMAL, Some(TRANSACTION_QUEUED_RECORDS));
        let large = (Limits::LARGE, None);
        let after = |records, time, distance| {
            sizing.note_transaction(records, time, distance);
            (sizing.limits(), sizing.queue_limit())
        };
        assert_eq!(after(100_000, QUICK, None), normal);
        assert_eq!(after(10, QUICK, DISTANT), normal);
        assert_eq!(after(100_000, QUICK, DISTANT), large);
        assert_eq!(after(10, QUICK, DISTANT), large);
        assert_eq!(after(100_000, SLOW * 2, DISTANT), normal);
        for _ in 0..COOLDOWN {
            assert_eq!(after(100_000, QUICK, DISTANT), normal);
        }
        assert_eq!(after(100_000, QUICK, DISTANT), large);
        sizing.note_budget();
        assert_eq!(after(100_000, QUICK, DISTANT), (Limits::WITH_BUDGET, normal.1));
    }

    #[test]
    fn fixed_limits_leave_the_queue_to_the_client() {
        let sizing = Sizing::default();
        sizing.note_transaction(100_000, QUICK, DISTANT);
        assert_eq!((sizing.limits(), sizing.queue_limit()), (Limits::NORMAL, None));
    }
}
