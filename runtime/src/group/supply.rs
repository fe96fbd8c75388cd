//! Where the records of a partition come from: the client, or whoever feeds them by hand.

mod gaps;
mod once;
mod recent;
#[cfg(feature = "streams")]
mod stored;

use std::sync::Arc;
use std::time::Instant;

use rdkafka::error::RDKafkaErrorCode;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

pub(crate) use gaps::GapReporter;
use once::Once;
pub(crate) use once::{Assigned, PartitionClient};
#[cfg(feature = "streams")]
pub(crate) use stored::Stored;

use crate::group::raw::{Given, Raw};
use crate::native::{Batch, Fetched, PartitionQueue};
#[cfg(feature = "streams")]
use crate::stream::watermark::{batch, sequencer::Sequencer};

/// The records of one partition that wait to be handled.
#[derive(Debug)]
pub(crate) enum Supply {
    /// What the client has fetched. It fetches no further than its limits.
    Fetched(Box<Once>),
    /// What a test gives; the first of the next records, if it was looked at already.
    Given(UnboundedReceiver<Given>, Option<Given>),
    /// Some of the records of a partition that several handle; likewise.
    Shared(UnboundedReceiver<Share>, Option<Share>),
    /// A partition of a replay or a simulation.
    #[cfg(feature = "streams")]
    Stored(Stored),
    /// The inputs of a task in event-time order.
    #[cfg(feature = "streams")]
    Sequenced(Box<Sequencer>),
}

/// One record of those that were taken together.
#[derive(Debug)]
pub(crate) struct Share {
    pub(crate) records: Arc<Records>,
    pub(crate) index: usize,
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
    #[cfg(feature = "streams")]
    Sequenced(batch::Batch),
}

/// No further record will ever come.
#[derive(Debug)]
pub(crate) struct Closed;

impl Supply {
    pub(crate) fn fetched(queue: PartitionQueue, assigned: Assigned) -> Self {
        Self::Fetched(Box::new(Once::new(queue, assigned)))
    }

    /// One without records.
    pub(crate) fn closed() -> Self {
        Self::Given(unbounded_channel().1, None)
    }

    /// The inputs that [`Handle::open`](super::Handle::open) has combined, without the records that were read ahead.
    pub(crate) fn into_inputs(self) -> Vec<Self> {
        #[cfg(feature = "streams")]
        if let Self::Sequenced(sequencer) = self {
            return sequencer.into_inputs();
        }
        vec![self]
    }

    /// Reads again from `committed`, or from where it began if nothing was committed since.
    pub(crate) fn rewind(&mut self, committed: Option<i64>) {
        match self {
            Self::Fetched(queue) => queue.rewind(committed),
            #[cfg(feature = "streams")]
            Self::Stored(stored) => stored.seek(committed.unwrap_or_default()),
            // Their tasks have no transactions, and are never rolled back.
            _ => {}
        }
    }

    /// Whether all inputs and their upstream tasks are at their ends. Only a sequencer knows that.
    pub(crate) fn is_drained(&self) -> bool {
        #[cfg(feature = "streams")]
        if let Self::Sequenced(sequencer) = self {
            return sequencer.is_drained();
        }
        false
    }

    /// For each input, the offset to commit once all that was taken is processed.
    pub(crate) fn positions(&self) -> Vec<Option<i64>> {
        match self {
            Self::Fetched(queue) => vec![queue.position()],
            #[cfg(feature = "streams")]
            Self::Sequenced(sequencer) => sequencer.positions(),
            _ => Vec::new(),
        }
    }

    /// Up to `limit` records that are there. Never waits.
    pub(crate) fn take(&mut self, limit: usize) -> Records {
        let from = match self {
            Self::Fetched(queue) => From::Fetched(queue.take(limit)),
            Self::Given(records, first) => From::Given(received(records, first, limit)),
            Self::Shared(records, first) => From::Shared(received(records, first, limit)),
            #[cfg(feature = "streams")]
            Self::Stored(stored) => From::Given(stored.take(limit)),
            #[cfg(feature = "streams")]
            Self::Sequenced(sequencer) => From::Sequenced(sequencer.take(limit)),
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
            #[cfg(feature = "streams")]
            Self::Stored(stored) => stored.filled().await,
            #[cfg(feature = "streams")]
            Self::Sequenced(sequencer) => sequencer.filled().await?,
        }
        Ok(())
    }
}

/// What a sequencer needs of its inputs.
#[cfg(feature = "streams")]
impl Supply {
    /// Whether it reports its end in the place of a record.
    pub(crate) fn is_fetched(&self) -> bool {
        matches!(self, Self::Fetched(_))
    }

    /// Whether one that is not fetched is at its end when it has no record, and the end offset if that is known.
    pub(crate) fn stored_end(&self) -> Option<Option<i64>> {
        match self {
            Self::Fetched(_) => None,
            Self::Stored(stored) => stored.end().map(Some),
            _ => Some(None),
        }
    }

    /// Starts no earlier than the offset of a checkpoint. Returns false if that is for an earlier topic of the same name.
    pub(crate) fn resume(&mut self, offset: i64, id: Option<crate::native::TopicId>) -> bool {
        if let Self::Fetched(queue) = self { queue.resume(offset, id) } else { true }
    }

    /// Continues at `offset`.
    pub(crate) fn seek(&mut self, offset: i64) -> rdkafka::error::KafkaResult<()> {
        match self {
            Self::Fetched(queue) => return queue.seek(offset),
            Self::Stored(stored) => stored.seek(offset),
            // Their sequencers have an unlimited buffer.
            _ => {}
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
            #[cfg(feature = "streams")]
            From::Sequenced(batch) => batch.len(),
        }
    }

    /// Which of the partitions that are read together the record at `index` is from.
    #[cfg_attr(
        not(feature = "streams"),
        expect(unused_variables, reason = "only stateful processors have several inputs")
    )]
    pub(crate) fn input(&self, index: usize) -> usize {
        #[cfg(feature = "streams")]
        if let From::Sequenced(batch) = &self.from {
            return batch.input(index);
        }
        0
    }

    /// Whether they show that the input has moved, which a repeated marker does not.
    pub(crate) fn has_news(&self) -> bool {
        #[cfg(feature = "streams")]
        if let From::Sequenced(batch) = &self.from {
            return batch.has_news();
        }
        true
    }

    /// The offset at which the client has something to say in the place of a record.
    #[cfg_attr(not(feature = "streams"), expect(dead_code, reason = "only stateful processors track ends"))]
    pub(crate) fn offset(&self, index: usize) -> Option<i64> {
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
                share.records.get(share.index)
            }
            #[cfg(feature = "streams")]
            From::Sequenced(batch) => batch.get(index),
        }
    }
}
