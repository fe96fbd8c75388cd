//! Where the records of a partition come from: the client, or whoever feeds them by hand.

mod merged;
mod once;

use std::sync::Arc;
use std::time::Instant;

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::mpsc::UnboundedReceiver;

use merged::Merged;
use once::Once;

use crate::group::raw::{Given, Raw};
use crate::native::{Batch, Fetched, PartitionQueue};

/// The records of one partition that wait to be handled.
#[derive(Debug)]
pub(crate) enum Supply {
    /// What the client has fetched. It fetches no further than its limits.
    Fetched(Once),
    /// What a test gives; the first of the next records, if it was looked at already.
    Given(UnboundedReceiver<Given>, Option<Given>),
    /// Some of the records of a partition that several handle; likewise.
    Shared(UnboundedReceiver<Share>, Option<Share>),
    /// Those of several partitions that are read together.
    #[cfg_attr(not(feature = "streams"), expect(dead_code, reason = "only processors that remember have it"))]
    Merged(Box<Merged>),
}

/// One record of those that were taken together.
#[derive(Debug)]
pub(crate) struct Share {
    pub(crate) records: Arc<Records>,
    pub(crate) index: usize,
    /// Which of the partitions it is from that are read together.
    pub(crate) input: usize,
}

/// Records that were taken together, and when.
#[derive(Debug)]
pub(crate) struct Records {
    from: From,
    pub(crate) arrived: Instant,
}

#[derive(Debug)]
enum From {
    Fetched(Batch),
    Given(Vec<Given>),
    Shared(Vec<Share>),
}

/// No further record will ever come.
#[derive(Debug)]
pub(crate) struct Closed;

impl Supply {
    pub(crate) fn fetched(queue: PartitionQueue) -> Self {
        Self::Fetched(Once::new(queue))
    }

    /// The records of several partitions in the order of their times.
    #[cfg(feature = "streams")]
    pub(crate) fn merged(mut supplies: Vec<Self>) -> Self {
        match supplies.pop() {
            Some(only) if supplies.is_empty() => only,
            last => Self::with_ends(supplies.into_iter().chain(last).collect()),
        }
    }

    /// The same, which knows the [`ends`](Self::ends) of however few.
    #[cfg(feature = "streams")]
    pub(crate) fn with_ends(supplies: Vec<Self>) -> Self {
        Self::Merged(Box::new(Merged::new(supplies)))
    }

    /// Where each partition ends, if all have told that nothing more is there.
    pub(crate) fn ends(&self) -> Option<Vec<i64>> {
        if let Self::Merged(merged) = self { merged.ends() } else { None }
    }

    /// Up to `limit` records that are there. Never waits.
    pub(crate) fn take(&mut self, limit: usize) -> Records {
        let from = match self {
            Self::Fetched(queue) => From::Fetched(queue.take(limit)),
            Self::Given(records, first) => From::Given(received(records, first, limit)),
            Self::Shared(records, first) => From::Shared(received(records, first, limit)),
            Self::Merged(merged) => From::Shared(merged.take(limit)),
        };
        Records { from, arrived: Instant::now() }
    }

    /// Resolves when there may be records again. Cancel-safe.
    pub(crate) async fn filled(&mut self) -> Result<(), Closed> {
        match self {
            Self::Fetched(queue) => queue.filled().await,
            Self::Given(_, Some(_)) | Self::Shared(_, Some(_)) => {}
            Self::Given(records, first) => *first = Some(records.recv().await.ok_or(Closed)?),
            Self::Shared(records, first) => *first = Some(records.recv().await.ok_or(Closed)?),
            Self::Merged(merged) => merged.filled().await?,
        }
        Ok(())
    }
}

fn received<T>(records: &mut UnboundedReceiver<T>, first: &mut Option<T>, limit: usize) -> Vec<T> {
    let mut received: Vec<T> = first.take().into_iter().collect();
    while received.len() < limit
        && let Ok(next) = records.try_recv()
    {
        received.push(next);
    }
    received
}

impl Records {
    pub(crate) fn none() -> Self {
        Self { from: From::Given(Vec::new()), arrived: Instant::now() }
    }

    pub(crate) fn len(&self) -> usize {
        match &self.from {
            From::Fetched(batch) => batch.len(),
            From::Given(records) => records.len(),
            From::Shared(shares) => shares.len(),
        }
    }

    /// Which of the partitions that are read together the record at `index` is from.
    pub(crate) fn input(&self, index: usize) -> usize {
        match &self.from {
            From::Shared(shares) => shares.get(index).map_or(0, |share| share.input),
            From::Fetched(_) | From::Given(_) => 0,
        }
    }

    /// The offset at which the client has something to say in the place of a record.
    fn offset(&self, index: usize) -> Option<i64> {
        if let From::Fetched(batch) = &self.from { batch.get(index).map(Fetched::offset) } else { None }
    }

    /// The record at `index`, or what the client has to say in its place.
    pub(crate) fn get(&self, index: usize) -> Option<Result<Raw<'_>, RDKafkaErrorCode>> {
        match &self.from {
            From::Fetched(batch) => {
                let fetched = batch.get(index)?;
                Some(fetched.error().map_or_else(|| Ok(Raw::fetched(fetched)), Err))
            }
            From::Given(records) => records.get(index).map(|given| Ok(Raw::given(given))),
            From::Shared(shares) => {
                let share = shares.get(index)?;
                let record = share.records.get(share.index)?;
                Some(record.map(|raw| raw.of_input(share.input)))
            }
        }
    }
}
