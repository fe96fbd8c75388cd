//! Goes on when brokers take no more transactions of this producer.
//!
//! They fence a producer when another process begins with its transactional id, and also when a transaction was open for too
//! long, as after an outage of half a minute. Nobody says which of the two it was. So the first time other clients take
//! its place: if there is a rival, that fences the rival, who does the same, and whoever is fenced again soon ends. That
//! is the process that was there first.

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::tally::Settling;
use super::writers::Writers;
use super::{Committing, TICK, Unit};
use crate::service::ServiceError;

/// Who is fenced again within this time has a rival.
const RIVALRY: Duration = Duration::from_mins(10);

impl Committing {
    /// Puts others in the place of clients one of which was fenced, and ends what they have left open. `error` is why the last
    /// step was not done; it comes back if the service has to end.
    pub(super) fn succeed(&mut self, error: ServiceError) -> Result<(), ServiceError> {
        let (writer, now) = (self.writer(), self.writer().now());
        let has_rival = self.writers.since.is_some_and(|since| now - since < RIVALRY);
        if !writer.is_fenced() || has_rival {
            return Err(error);
        }
        tracing::warn!("the brokers have ended a transaction and fenced its producer; another one takes its place");
        self.writers = Writers::successors(&self.producer, now)?;
        self.init()?;
        self.producer.shared.client.lost().take();
        self.settle_committed()
    }

    /// The last commit may have succeeded, with only its response lost. No transaction is open any more, so the group's offsets
    /// tell, provided that the transaction moved one.
    fn settle_committed(&mut self) -> Result<(), ServiceError> {
        let attempted = &self.open[..self.attempted.min(self.open.len())];
        let moves: Vec<Vec<End>> = attempted.iter().map(moves).collect();
        if moves.iter().all(Vec::is_empty) && attempted.iter().any(|unit| unit.written.len() > 0) {
            let reason = "the producer was fenced while it committed a transaction, and the group's offsets cannot tell whether \
                          that succeeded. A restart continues from what is committed";
            return Err(ServiceError::Fatal { reason: reason.to_owned() });
        }
        let partitions: Vec<_> = moves.iter().flatten().map(|(partition, _)| *partition).collect();
        let committed = loop {
            match self.group.get().and_then(|group| group.committed(&partitions)) {
                Some(committed) => break committed,
                None if partitions.is_empty() => break Vec::new(),
                None if self.ending.is_set() => {
                    self.open.clear();
                    return Ok(());
                }
                None => self.pause(TICK),
            }
        };
        // The last offset of each partition counts. It has to be the same: offsets go back when a topic is recreated.
        let written: BTreeMap<_, i64> = moves.into_iter().flatten().collect();
        let committed: BTreeMap<_, Option<i64>> = partitions.into_iter().zip(committed).collect();
        let matches = written.iter().filter(|(partition, end)| committed[*partition] == Some(**end)).count();
        if matches > 0 && matches < written.len() {
            let reason = "the producer was fenced while it committed a transaction, and another instance has processed some of \
                          its partitions since. A restart continues from what is committed";
            return Err(ServiceError::Fatal { reason: reason.to_owned() });
        }
        let mut settling = Settling::new(self.producer.shared.client.tallies());
        let done = if matches > 0 { self.attempted } else { 0 };
        self.open.drain(..done).for_each(|unit| settling.settle(unit.receipt, Ok(())));
        Ok(())
    }
}

/// A partition of a topic, and the offset behind what is handled of it.
type End = ((&'static str, i32), i64);

fn moves(unit: &Unit) -> Vec<End> {
    let moved = unit.ends.iter().filter(|handled| handled.has_moved);
    moved.map(|handled| ((handled.topic, handled.lane.partition()), handled.end)).collect()
}
