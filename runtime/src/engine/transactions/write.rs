//! Writes the records of pending commits into the open transaction, and decides when to commit it.

use std::collections::BTreeMap;
use std::sync::mpsc::{RecvTimeoutError, TryRecvError};
use std::time::Duration;

use rdkafka::error::RDKafkaErrorCode;

use super::commit_loop::{Aborted, CALL_TIMEOUT, CommitLoop, POLL_INTERVAL};
use super::packer::Packer;
use super::pending::{PendingCommit, Request};
use crate::client::producer::Broadcast;
use crate::client::producer::limits::Refusal;
use crate::librdkafka::Outgoing;
use crate::record::error::SendError;
use crate::service::ServiceError;

/// How long a transaction collects records.
const COMMIT_INTERVAL: Duration = Duration::from_millis(100);
/// The commit interval at low throughput, which lowers latency while the brokers have capacity for more transactions.
const SHORT_COMMIT_INTERVAL: Duration = Duration::from_millis(50);
/// A transaction with fewer records than this uses `SHORT_COMMIT_INTERVAL`.
const FEW_RECORDS: usize = 1000;
/// How long the commits of tasks with a backlog are postponed. A transaction costs the brokers a dozen requests, however small it is.
const MAX_POSTPONEMENT: Duration = Duration::from_millis(500);
/// How long a transaction may keep writing a backlog that built up during the previous commit.
const MAX_WRITE_TIME: Duration = Duration::from_secs(1);

impl CommitLoop {
    /// Writes the pending commits, and those that arrive within the commit interval. Returns how many it has written.
    pub(super) fn write_all(&mut self) -> Result<usize, Aborted> {
        let started = self.writer().now();
        self.postpone();
        let (mut end, mut records) = (started + COMMIT_INTERVAL, 0);
        // Distant brokers space the commits anyway, so collect only while they add the partitions to the transaction.
        let short_interval =
            self.round_trip.if_distant().map_or(SHORT_COMMIT_INTERVAL, |time| time.min(COMMIT_INTERVAL));
        let mut packer = Packer::default();
        for (index, pending) in self.open.iter().enumerate() {
            records += self.write(pending, &mut packer)?;
            // A transaction that has timed out is repeated in parts, because the whole would time out again.
            if self.writer().now() - started >= MAX_WRITE_TIME {
                return packer.finish(self).map(|()| index + 1);
            }
        }
        if self.open.iter().any(|pending| pending.is_awaited) || !self.probes.is_empty() {
            end = started;
        }
        while records < self.sizing.limits().records && self.writer().now() - started < MAX_WRITE_TIME {
            let next = self.requests.try_recv().or_else(|_| {
                // Stop waiting for requests if a partition is halted, because its revocation waits for this commit.
                // Check that only when the channel is empty: a scan of all pending commits costs more than writing a
                // request.
                let soon = if records < FEW_RECORDS { end.min(started + short_interval) } else { end };
                let remaining = soon.saturating_duration_since(self.writer().now());
                if remaining.is_zero() || self.open.iter().any(PendingCommit::is_halted) {
                    return Err(RecvTimeoutError::Disconnected);
                }
                self.requests.recv_timeout(self.writer().wait(POLL_INTERVAL.min(remaining)))
            });
            match next {
                // Skip a lost commit, because writing its records would abort the whole transaction.
                Ok(Request::Commit(pending)) if pending.is_lost() => {}
                Ok(Request::Probe(probe)) => {
                    self.probes.push(probe);
                    break;
                }
                Ok(Request::Commit(pending)) => {
                    if pending.is_awaited {
                        end = end.min(self.writer().now());
                    }
                    let is_last = pending.sent >= end;
                    let written = self.write(&pending, &mut packer);
                    self.take(pending);
                    records += written?;
                    if is_last {
                        break;
                    }
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        packer.finish(self).map(|()| self.open.len())
    }

    /// Collects further commits while all may be postponed. Nothing is written yet, so the brokers see no open transaction.
    fn postpone(&mut self) {
        let Some(first) = self.open.first().filter(|_| self.open.iter().all(|pending| pending.may_postpone)) else {
            return;
        };
        let end = first.sent + MAX_POSTPONEMENT;
        while self.probes.is_empty()
            && self.open.last().is_some_and(|pending| pending.may_postpone)
            && self.writer().now() < end
        {
            // Waking for each commit would cost more than most commits.
            match self.requests.try_recv() {
                Ok(request) => self.accept(request),
                Err(TryRecvError::Empty) if !self.open.iter().any(PendingCommit::is_halted) => {
                    self.pause(POLL_INTERVAL)
                }
                Err(_) => break,
            }
        }
    }

    /// Writes the last broadcast of each sender.
    pub(super) fn write_broadcasts(&self, commits: &[PendingCommit]) -> Result<(), Aborted> {
        let all = commits.iter().flat_map(|pending| &pending.broadcasts);
        let last: BTreeMap<_, &Broadcast> = all.map(|one| ((one.topic, one.sender), one)).collect();
        last.into_values().try_for_each(|broadcast| {
            let topic =
                self.producer.number(broadcast.topic).map_err(|error| Aborted::Fatal(ServiceError::Lost(error)))?;
            broadcast.records(topic, &broadcast.headers()).try_for_each(|record| self.write_one(&record))
        })
    }

    /// Waits until all written records are acknowledged or have failed.
    pub(super) fn flush(&self) -> Result<(), Aborted> {
        while self.writer().flush(CALL_TIMEOUT) > 0 {
            self.check_lost()?;
            if self.writer().is_fenced() {
                return Err(Aborted::Retryable("the producer is fenced".to_owned()));
            }
        }
        self.check_lost()
    }

    /// Writes the records of a pending commit, and returns their number.
    fn write(&self, pending: &PendingCommit, packer: &mut Packer) -> Result<usize, Aborted> {
        pending.written.each(|_, record| packer.write(record, self))?;
        Ok(pending.written.len())
    }

    /// Writes a record, waiting while the client's queue is full.
    pub(super) fn write_one(&self, record: &Outgoing<'_>) -> Result<(), Aborted> {
        self.producer.note_size(record);
        self.limit_queue();
        loop {
            match self.writer().write(record) {
                Ok(()) => return Ok(()),
                Err(RDKafkaErrorCode::QueueFull) => {
                    self.writer().flush(POLL_INTERVAL);
                }
                Err(code) => {
                    // The client refuses all records after one has failed, so flush to report that first failure.
                    if code == RDKafkaErrorCode::State {
                        self.flush()?;
                    }
                    let error = self.producer.shared.client.immediate_error(record.topic, code);
                    let is_refused =
                        matches!(error, SendError::Refused { .. }) || code == RDKafkaErrorCode::UnknownPartition;
                    return Err(if is_refused {
                        Aborted::Refused(Refusal { topic: record.topic, code })
                    } else {
                        Aborted::Retryable(error.to_string())
                    });
                }
            }
        }
    }

    /// Flushes briefly if the queue has reached the limit of its sizing. The next record is written in any case, because
    /// that reports the failure of a client whose queue will never drain.
    fn limit_queue(&self) {
        let Some(limit) = self.sizing.queue_limit() else { return };
        if self.queue_room.get() == 0 {
            let queued = self.writer().queued();
            let queued = if queued < limit { queued } else { self.writer().flush(POLL_INTERVAL) };
            self.queue_room.set(limit.saturating_sub(queued));
        }
        self.queue_room.update(|room| room.saturating_sub(1));
    }

    /// Fails if a written record has failed since the transaction began.
    fn check_lost(&self) -> Result<(), Aborted> {
        let Some((_, error)) = self.producer.shared.client.lost().take() else { return Ok(()) };
        let refusal = self.producer.shared.client.limits().take_refusal();
        Err(refusal.map_or_else(|| Aborted::Retryable(error.to_string()), Aborted::Refused))
    }
}
