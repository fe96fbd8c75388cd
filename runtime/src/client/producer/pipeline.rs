//! Writes and flushes through the [`gate`](super::gate) of a client, if it has one.
//!
//! Senders pass their records to the client while the gate is open. The polling thread passes on the held ones.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::error::RDKafkaErrorCode;

use super::acks::AckBatch;
use super::client::Callbacks;
use super::delivery::Ticket;
use super::gate::{Gate, Release};
use super::partitioner::PartitionSelector;
use crate::librdkafka::{Outgoing, Receipt, Refused, Writer};

/// Enqueueing this many records can outlast `linger.ms`, so their partition is paused meanwhile to keep them in one batch.
const MANY_RECORDS: usize = 1000;
/// How long another thread gets to act on a flush.
const HANDOVER: Duration = Duration::from_millis(1);

pub(super) struct Pipeline {
    gate: Mutex<Gate>,
    /// Locked while records are between the gate and the client, where a purge would miss them.
    releasing: Mutex<()>,
}

impl Pipeline {
    /// `None` if the client sends one request at a time, chooses partitions itself, or can abort what it has written.
    pub(super) fn of(config: &ClientConfig) -> Option<Self> {
        let is_needed = PartitionSelector::applies_to(config) && config.get("transactional.id").is_none();
        is_needed.then(|| Self { gate: Mutex::new(Gate::new(config)), releasing: Mutex::default() })
    }

    pub(super) fn gate(&self) -> MutexGuard<'_, Gate> {
        self.gate.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Writer<Callbacks> {
    /// Enqueues a record, unless the queue is full.
    pub(super) fn enqueue(&self, record: &Outgoing<'_>, receipt: Receipt<Ticket>) -> Result<(), Refused<Ticket>> {
        let Callbacks { pipeline: Some(pipeline), state, .. } = self.context() else {
            return self.write(record, receipt);
        };
        let now = Instant::now();
        let mut gate = pipeline.gate();
        if record.key.is_none() && gate.take_rotation(now) {
            state.partitioner.rotate();
        }
        // Producers wait for their topics at startup, unless their records name a partition.
        let Some(partition) = state.partitioner.partition(record) else {
            return Err(Refused { code: RDKafkaErrorCode::UnknownTopic, receipt });
        };
        let record = Outgoing { topic: self.reported_index(record.topic), partition: Some(partition), ..*record };
        let Some(receipt) = gate.admit(&record, receipt, now)? else { return Ok(()) };
        drop(gate);
        self.write(&record, receipt).inspect_err(|_| {
            pipeline.gate().settle((record.topic, partition), 1, record.value.map_or(0, <[u8]>::len));
            self.wake();
        })
    }

    /// Passes on the held records whose turn has come. Only the polling thread calls it, between two events.
    pub(super) fn release_due(&self) {
        let Some(pipeline) = &self.context().pipeline else { return };
        let _releasing = pipeline.releasing.lock();
        loop {
            let Some(mut release) = pipeline.gate().next_release() else { return };
            if release.is_full || release.batch.len() >= MANY_RECORDS {
                let (topic, partition) = release.partition;
                self.while_paused(self.context().state.topic(topic), partition, || {
                    self.pass_on(pipeline, &mut release)
                });
                pipeline.gate().flushed = Instant::now();
                // Any flush wakes the broker's thread, which a resumption does not. A full batch need not linger.
                self.flush(if release.is_full { HANDOVER } else { Duration::ZERO });
            } else {
                self.pass_on(pipeline, &mut release);
            }
            pipeline.gate().finish(release.partition);
        }
    }

    fn pass_on(&self, pipeline: &Pipeline, release: &mut Release) {
        let state = &self.context().state;
        let Release { partition, batch, .. } = release;
        let failure = batch.failure;
        batch.take(batch.len(), |record, receipt| {
            let written = match failure {
                Some(code) => Err(Refused { code, receipt }),
                None => self.write(record, receipt),
            };
            if let Err(Refused { code, receipt }) = written {
                state.refuse(record.topic, code, receipt, &mut AckBatch::new(&state.ack_registry));
                pipeline.gate().settle(*partition, 1, record.value.map_or(0, <[u8]>::len));
            }
        });
    }

    /// An upper bound of the unacknowledged records, including the held ones.
    pub(super) fn queued(&self) -> usize {
        self.context().pipeline.as_ref().map_or_else(|| self.in_flight(), |pipeline| pipeline.gate().records)
    }

    /// As [`flush`](Self::flush), including the held records.
    pub(super) fn flush_all(&self, limit: Duration) -> usize {
        let Some(pipeline) = &self.context().pipeline else { return self.flush(limit) };
        let started = Instant::now();
        loop {
            self.flush(limit.saturating_sub(started.elapsed()));
            let records = pipeline.gate().records;
            if records == 0 || started.elapsed() >= limit {
                return records;
            }
            thread::sleep(HANDOVER);
        }
    }

    /// As [`purge`](Self::purge), including the held records.
    pub(super) fn purge_all(&self) {
        if let Callbacks { pipeline: Some(pipeline), state, .. } = self.context() {
            let _releasing = pipeline.releasing.lock();
            let mut purged = Vec::new();
            pipeline.gate().purge(|topic, receipt| purged.push((topic, receipt)));
            let mut ack_batch = AckBatch::new(&state.ack_registry);
            for (topic, receipt) in purged {
                state.refuse(topic, RDKafkaErrorCode::PurgeQueue, receipt, &mut ack_batch);
            }
        }
        self.purge();
    }
}
