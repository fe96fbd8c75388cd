//! Two clients that write transactions in turns.
//!
//! A commit is answered before every partition knows of it. Until then brokers refuse the next transaction of the same client, which
//! asks again 20 ms later. The other client can begin at once.

use std::time::Instant;

use crate::client::producer::Producer;
use crate::client::producer::transactor::{Transactor, Turn};
use crate::service::ServiceError;

pub(super) struct Writers {
    /// None while that is the producer's own client.
    first: Option<Box<dyn Transactor>>,
    second: Box<dyn Transactor>,
    turn: Turn,
    /// When they took the place of others.
    pub(super) since: Option<Instant>,
}

impl Writers {
    /// The client of a producer, and another one.
    pub(super) fn of(producer: &Producer) -> Result<Self, ServiceError> {
        let second = producer.shared.client.transactor(Turn::Second)?;
        Ok(Self { first: None, second, turn: Turn::First, since: None })
    }

    /// Two others in the place of those that were there.
    pub(super) fn successors(producer: &Producer, now: Instant) -> Result<Self, ServiceError> {
        let first = Some(producer.shared.client.transactor(Turn::First)?);
        Ok(Self { first, since: Some(now), ..Self::of(producer)? })
    }

    /// The one whose turn it is.
    pub(super) fn current<'a>(&'a self, producer: &'a Producer) -> &'a dyn Transactor {
        match (self.turn, &self.first) {
            (Turn::Second, _) => &*self.second,
            (Turn::First, Some(first)) => &**first,
            (Turn::First, None) => producer.shared.client.transactional().expect("transactions are of a cluster"),
        }
    }

    pub(super) fn next(&mut self) {
        self.turn = if self.turn == Turn::First { Turn::Second } else { Turn::First };
    }
}
