//! Two transactional clients that alternate.
//!
//! Brokers acknowledge a commit before they have written its transaction markers. Until then they refuse the same
//! client's next transaction, which the client retries 20 ms later. The other client can begin at once.

use std::time::Instant;

use crate::client::producer::Producer;
use crate::client::producer::transactor::{Transactor, WriterSlot};
use crate::service::ServiceError;

pub(super) struct Writers {
    /// The replacement of the producer's own client. `None` while that client is still in use.
    first: Option<Box<dyn Transactor>>,
    second: Box<dyn Transactor>,
    slot: WriterSlot,
    /// When these clients replaced their predecessors.
    pub(super) since: Option<Instant>,
}

impl Writers {
    /// Pairs the producer's own client with a new one.
    pub(super) fn of(producer: &Producer) -> Result<Self, ServiceError> {
        let second = producer.shared.client.transactor(WriterSlot::Second)?;
        Ok(Self { first: None, second, slot: WriterSlot::First, since: None })
    }

    /// Creates two new clients to replace the current ones.
    pub(super) fn successors(producer: &Producer, now: Instant) -> Result<Self, ServiceError> {
        let first = Some(producer.shared.client.transactor(WriterSlot::First)?);
        Ok(Self { first, since: Some(now), ..Self::of(producer)? })
    }

    /// Replaces the client for the current transaction with a new one, which is not initialized yet.
    pub(super) fn replace_current(&mut self, producer: &Producer) -> Result<(), ServiceError> {
        let new = producer.shared.client.transactor(self.slot)?;
        match self.slot {
            WriterSlot::First => self.first = Some(new),
            WriterSlot::Second => self.second = new,
        }
        Ok(())
    }

    /// The client for the current transaction.
    pub(super) fn current<'a>(&'a self, producer: &'a Producer) -> &'a dyn Transactor {
        match (self.slot, &self.first) {
            (WriterSlot::Second, _) => &*self.second,
            (WriterSlot::First, Some(first)) => &**first,
            (WriterSlot::First, None) => {
                producer.shared.client.transactional().expect("the producer supports transactions")
            }
        }
    }

    pub(super) fn next(&mut self) {
        self.slot = if self.slot == WriterSlot::First { WriterSlot::Second } else { WriterSlot::First };
    }
}
