//! The records of several partitions in the order of their times.
//!
//! A partition that has no record here may still have some on the cluster, so nothing is taken before each has one, or has told
//! that it ends. Records that come late all the same are as late as on one partition.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use rdkafka::error::RDKafkaErrorCode;

use super::{Closed, Records, Share, Supply};

/// How many records of each partition are taken at once.
const TAKEN: usize = 256;

/// Several partitions that are read together.
#[derive(Debug)]
pub(crate) struct Merged(Vec<Input>);

#[derive(Debug)]
struct Input {
    supply: Supply,
    /// Those that were taken from it, and which of them is next.
    records: Arc<Records>,
    next: usize,
    /// Whether the partition has told that it ends, and has had no record since.
    is_at_end: bool,
    /// Where it has told that last.
    end: Option<i64>,
    is_closed: bool,
}

impl Merged {
    #[cfg_attr(not(feature = "streams"), expect(dead_code, reason = "only processors that remember have it"))]
    pub(super) fn new(supplies: Vec<Supply>) -> Self {
        let input = |supply: Supply| {
            // Only a cluster tells where a partition ends.
            let is_at_end = !matches!(supply, Supply::Fetched(_));
            Input { supply, records: Arc::new(Records::none()), next: 0, is_at_end, end: None, is_closed: false }
        };
        Self(supplies.into_iter().map(input).collect())
    }

    pub(super) fn take(&mut self, limit: usize) -> Vec<Share> {
        let mut taken = Vec::new();
        let mut times: Vec<Option<i64>> = self.0.iter_mut().map(Input::time).collect();
        while taken.len() < limit {
            let is_waiting = self.0.iter().zip(&times).any(|(input, time)| time.is_none() && !input.is_at_end);
            let there = times.iter().enumerate().filter_map(|(number, time)| Some(((*time)?, number)));
            let Some(first @ (_, number)) = there.clone().min().filter(|_| !is_waiting) else { break };
            // Whoever is next after it: up to there, nobody else has to be looked at.
            let next = there.filter(|other| *other != first).min();
            let input = &mut self.0[number];
            while taken.len() < limit && times[number].is_some_and(|time| next.is_none_or(|next| (time, number) < next))
            {
                taken.push(Share { records: Arc::clone(&input.records), index: input.next, input: number });
                input.next += 1;
                times[number] = input.time();
            }
        }
        taken
    }

    /// Where each partition ends, if none has more.
    pub(super) fn ends(&self) -> Option<Vec<i64>> {
        self.0.iter().map(|input| input.end.filter(|_| input.is_at_end)).collect()
    }

    /// Resolves when one of the partitions without a record may have some.
    pub(super) fn filled(&mut self) -> Pin<Box<dyn Future<Output = Result<(), Closed>> + Send + '_>> {
        Box::pin(self.any_filled())
    }

    async fn any_filled(&mut self) -> Result<(), Closed> {
        let mut waiting: Vec<_> = self
            .0
            .iter_mut()
            .filter(|input| !input.is_closed && input.next >= input.records.len())
            .map(|input| {
                let is_closed = &mut input.is_closed;
                let filled = input.supply.filled();
                Box::pin(async move { *is_closed = filled.await.is_err() })
                    as Pin<Box<dyn Future<Output = ()> + Send + '_>>
            })
            .collect();
        if waiting.is_empty() {
            return Err(Closed);
        }
        poll_fn(|context| {
            let is_filled = waiting.iter_mut().any(|filled| filled.as_mut().poll(context).is_ready());
            if is_filled { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        Ok(())
    }
}

impl Input {
    /// The time of its next record, if there is one.
    fn time(&mut self) -> Option<i64> {
        loop {
            if self.next >= self.records.len() {
                self.records = Arc::new(self.supply.take(TAKEN));
                self.next = 0;
            }
            match self.records.get(self.next)? {
                Ok(raw) => {
                    self.is_at_end = !matches!(self.supply, Supply::Fetched(_));
                    return Some(raw.timestamp.unwrap_or_default());
                }
                Err(RDKafkaErrorCode::PartitionEOF) => {
                    (self.is_at_end, self.end) = (true, self.records.offset(self.next))
                }
                // Whatever it is, the worker reports it.
                Err(_) => return Some(i64::MIN),
            }
            self.next += 1;
        }
    }
}

#[cfg(all(test, feature = "streams"))]
mod tests {
    use tokio::sync::mpsc::unbounded_channel;

    use super::*;
    use crate::group::raw::Given;

    #[test]
    fn records_that_are_there_come_in_the_order_of_their_times() {
        let given = |times: &[i64]| {
            let (records, taken) = unbounded_channel();
            for time in times {
                records.send(Given { timestamp: Some(*time), ..Given::default() }).expect("it is taken");
            }
            Supply::Given(taken, None)
        };
        let mut merged = Supply::merged(vec![given(&[7, 3, 9]), given(&[]), given(&[5, 7, 8])]);
        let taken = merged.take(100);
        let times = (0..taken.len()).map(|index| {
            let time = taken.get(index).and_then(Result::ok).and_then(|raw| raw.timestamp);
            (time.expect("it has one"), taken.input(index))
        });
        // One that is late comes when its partition has come to it; of two at the same time, that of the first topic comes first.
        assert_eq!(times.collect::<Vec<_>>(), [(5, 2), (7, 0), (3, 0), (7, 2), (8, 2), (9, 0)]);
    }
}
