//! Holds a partition's records back while librdkafka has a batch of it, so that partitions can be written concurrently.
//!
//! With several requests in flight, librdkafka has two faults:
//!
//! * **It can lose a first batch.** A broker accepts any sequence number from a producer that it does not know. If it
//!   refuses one batch and accepts the next, librdkafka reports both as written. So a partition without a recent
//!   acknowledgement gets one record at a time. This rule does not depend on when librdkafka sends.
//! * **It busy-polls** while a partition has one batch in flight and another that is due. So records pass only while
//!   their partition's batch lingers, and later ones wait for its acknowledgement. This rule depends on timing.
//!
//! The gate decides, and `pipeline` calls the client.

mod held;

pub(super) use held::{HeldBatch, batch_share};

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use hashbrown::HashMap;
use rdkafka::error::RDKafkaErrorCode;

use super::delivery::Ticket;
use crate::client::config::{BATCH_BYTES, number};
use crate::librdkafka::{Outgoing, Receipt, Refused};

/// How long a broker is trusted to remember a producer. Kafka's `producer.id.expiration.ms` defaults to a day.
const PRODUCER_STATE_LIFETIME: Duration = Duration::from_mins(5);
/// The `linger.ms` with which records wait for acknowledgements. Less asks for the lowest latency, and more usually
/// outlasts the batch in flight.
const PACED_LINGER_MS: RangeInclusive<usize> = 2..=20;
/// With more busy partitions than this for each broker, a request is always queued, and librdkafka does not busy-poll.
const MAX_PACED_PARTITIONS: usize = 6;
/// librdkafka sends no batch behind this many records. Behind fewer, records always wait, because the outcome of a batch
/// that fails before one that succeeds is uncertain.
const BLOCKING_BATCH: usize = 5;
/// What librdkafka adds to a record's size before it compares it with `message.max.bytes`.
const RECORD_OVERHEAD: usize = 36;
/// The headers of a request and of its batch count towards `batch.size`.
const REQUEST_OVERHEAD: usize = 1000;
const STICKY_TIME: Duration = Duration::from_millis(10);
const SCAN_INTERVAL: Duration = Duration::from_millis(100);

/// The index of a topic, and a partition.
pub(super) type PartitionId = (usize, i32);

pub(super) struct Gate {
    limits: GateLimits,
    partitions: HashMap<PartitionId, GatedPartition>,
    /// The partitions whose held records may be due.
    due: Vec<PartitionId>,
    /// How many partitions have records in the client.
    busy: usize,
    /// The records at the gate or in the client, and the bytes of their values, as librdkafka counts its queue.
    pub(super) records: usize,
    bytes: usize,
    pub(super) brokers: usize,
    /// No batch from before this time lingers any more.
    pub(super) flushed: Instant,
    scanned: Instant,
    rotated: Instant,
}

struct GateLimits {
    records: usize,
    bytes: usize,
    record_bytes: usize,
    batch_bytes: usize,
    /// How long a batch certainly lingers.
    linger: Duration,
    is_paced: bool,
    timeout: Duration,
    /// librdkafka restarts the timeout, so records wait for only a tenth of it if they may pass.
    max_hold: Duration,
}

#[derive(Default)]
struct GatedPartition {
    in_client: usize,
    /// When the client got the first record of the current batch, and the size of that batch.
    opened: Option<Instant>,
    size: usize,
    acknowledged: Option<Instant>,
    held: VecDeque<HeldBatch>,
    /// Whether released records are still on their way to the client, so that no other may overtake them.
    is_releasing: bool,
}

/// Records that leave the gate. Each must be [settled](Gate::settle), and the release [finished](Gate::finish).
pub(super) struct Release {
    pub(super) partition: PartitionId,
    pub(super) batch: HeldBatch,
    /// Whether another batch is already waiting.
    pub(super) is_full: bool,
}

impl Gate {
    pub(super) fn new(config: &ClientConfig) -> Self {
        let limit = |property| number(config, property).filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        let milliseconds = |count: usize| Duration::from_millis(count as u64);
        let linger = number(config, "linger.ms").unwrap_or_default();
        let timeout = milliseconds(limit("message.timeout.ms"));
        let limits = GateLimits {
            records: limit("queue.buffering.max.messages"),
            bytes: limit("queue.buffering.max.kbytes").saturating_mul(1024),
            record_bytes: limit("message.max.bytes"),
            // Smaller batches are released together, because each release can cost `linger.ms`.
            batch_bytes: limit("batch.size").max(BATCH_BYTES as usize) - REQUEST_OVERHEAD,
            linger: milliseconds(linger.saturating_sub(1)),
            is_paced: PACED_LINGER_MS.contains(&linger),
            timeout,
            max_hold: timeout / 10,
        };
        let now = Instant::now();
        Self {
            limits,
            partitions: HashMap::new(),
            due: Vec::new(),
            busy: 0,
            records: 0,
            bytes: 0,
            brokers: 1,
            flushed: now,
            scanned: now,
            rotated: now,
        }
    }

    /// Whether it is time for records without a key to move to another partition.
    pub(super) fn take_rotation(&mut self, now: Instant) -> bool {
        let is_due = now - self.rotated >= STICKY_TIME;
        if is_due {
            self.rotated = now;
        }
        is_due
    }

    /// Holds a record, or returns its receipt if the caller is to pass it to the client. The record must have a partition.
    pub(super) fn admit(
        &mut self,
        record: &Outgoing<'_>,
        receipt: Receipt<Ticket>,
        now: Instant,
    ) -> Result<Option<Receipt<Ticket>>, Refused<Ticket>> {
        let is_paced = self.is_paced();
        let limits = &self.limits;
        let bytes = record.value.map_or(0, <[u8]>::len);
        // `bytes` allows 10 bytes for the two lengths of a header, and short headers need 2.
        if record.bytes() - 8 * record.headers.len() + RECORD_OVERHEAD > limits.record_bytes {
            return Err(Refused { code: RDKafkaErrorCode::MessageSizeTooLarge, receipt });
        }
        if self.records >= limits.records || self.bytes + bytes > limits.bytes {
            return Err(Refused { code: RDKafkaErrorCode::QueueFull, receipt });
        }
        self.records += 1;
        self.bytes += bytes;
        let size = batch_share(record);
        let partition = self.partitions.entry((record.topic, record.partition.unwrap_or(-1))).or_default();
        let joins_batch = partition.size + size <= limits.batch_bytes
            && partition.opened.is_some_and(|opened| opened > self.flushed && now - opened < limits.linger);
        let may_follow = !is_paced && partition.in_client >= BLOCKING_BATCH;
        let is_next = partition.held.is_empty() && !partition.is_releasing;
        if is_next && (partition.in_client == 0 || (partition.is_known(now) && (joins_batch || may_follow))) {
            self.busy += usize::from(partition.in_client == 0);
            partition.pass(1, size, now);
            return Ok(Some(receipt));
        }
        match partition.held.back_mut() {
            Some(last) if last.size + size <= limits.batch_bytes && now - last.since < limits.max_hold => {
                last.push(record, receipt)
            }
            _ => {
                let mut batch = HeldBatch::new(now);
                batch.push(record, receipt);
                partition.held.push_back(batch);
            }
        }
        Ok(None)
    }

    /// Notes that the partition's leader has accepted a batch, and so checks the sequence numbers of the next ones.
    pub(super) fn acknowledge(&mut self, id: PartitionId) {
        self.partitions.entry(id).or_default().acknowledged = Some(Instant::now());
    }

    /// Fails the held records of a partition. Sent one at a time, each would take a round trip to get the same error.
    pub(super) fn fail_held(&mut self, id: PartitionId, code: RDKafkaErrorCode) {
        for batch in &mut self.partitions.entry(id).or_default().held {
            batch.failure = Some(code);
        }
    }

    /// Removes records that have passed the gate, and were then written or have failed.
    pub(super) fn settle(&mut self, id: PartitionId, records: usize, bytes: usize) {
        let Some(partition) = self.partitions.get_mut(&id).filter(|partition| partition.in_client > 0) else { return };
        partition.in_client = partition.in_client.saturating_sub(records);
        self.busy -= usize::from(partition.in_client == 0);
        self.records = self.records.saturating_sub(records);
        self.bytes = self.bytes.saturating_sub(bytes);
        if !partition.held.is_empty() {
            self.due.push(id);
        }
    }

    /// The next held records whose turn has come.
    pub(super) fn next_release(&mut self) -> Option<Release> {
        let now = Instant::now();
        if now - self.scanned >= SCAN_INTERVAL {
            self.scanned = now;
            self.due.extend(self.partitions.iter().filter(|(_, one)| !one.held.is_empty()).map(|(id, _)| *id));
        }
        while let Some(id) = self.due.pop() {
            if let Some(release) = self.release(id, now) {
                return Some(release);
            }
        }
        None
    }

    pub(super) fn finish(&mut self, id: PartitionId) {
        self.partitions.entry(id).or_default().is_releasing = false;
        self.due.push(id);
    }

    /// Removes all held records.
    pub(super) fn purge(&mut self, mut purged: impl FnMut(usize, Receipt<Ticket>)) {
        for mut batch in self.partitions.values_mut().flat_map(|partition| partition.held.drain(..)) {
            self.records = self.records.saturating_sub(batch.len());
            batch.take(batch.len(), |record, receipt| {
                self.bytes = self.bytes.saturating_sub(record.value.map_or(0, <[u8]>::len));
                purged(record.topic, receipt);
            });
        }
    }

    fn release(&mut self, id: PartitionId, now: Instant) -> Option<Release> {
        let is_paced = self.is_paced();
        let partition = self.partitions.get_mut(&id)?;
        let is_known = partition.is_known(now);
        let may_follow = !is_paced && partition.in_client >= BLOCKING_BATCH;
        let first = partition.held.front_mut()?;
        let waited = now - first.since;
        if waited >= self.limits.timeout {
            first.failure = Some(RDKafkaErrorCode::MessageTimedOut);
        }
        let has_failed = first.failure.is_some();
        if !(has_failed || partition.in_client == 0 || (is_known && (may_follow || waited >= self.limits.max_hold))) {
            return None;
        }
        let batch =
            if is_known || has_failed || first.len() == 1 { partition.held.pop_front()? } else { first.split_first() };
        self.busy += usize::from(partition.in_client == 0);
        partition.pass(batch.len(), batch.size, now);
        partition.is_releasing = true;
        Some(Release { partition: id, batch, is_full: is_known && !partition.held.is_empty() })
    }

    fn is_paced(&self) -> bool {
        self.limits.is_paced && self.busy <= MAX_PACED_PARTITIONS * self.brokers
    }
}

impl GatedPartition {
    /// Whether the leader knows this producer.
    fn is_known(&self, now: Instant) -> bool {
        self.acknowledged.is_some_and(|acknowledged| now - acknowledged < PRODUCER_STATE_LIFETIME)
    }

    fn pass(&mut self, records: usize, size: usize, now: Instant) {
        if self.in_client == 0 {
            self.opened = Some(now);
            self.size = 0;
        }
        self.in_client += records;
        self.size += size;
    }
}
