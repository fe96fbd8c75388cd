//! Computes a client's fetch limits from the memory that its queues use.
//!
//! The window is the memory that keeps the tasks busy during a fetch. Queues are refilled up to half of it, and the
//! other half is for the responses. The memory that a response takes depends on its compression and on the number of
//! brokers, so its size is found as in congestion control: it grows while the window has room, and shrinks when the
//! window overflows.

#[cfg(test)]
mod tests;

use std::time::{Duration, Instant};

use crate::librdkafka::QueueReading;

/// The bytes that a record takes besides its content: in librdkafka's queue, and roughly in a response.
pub(crate) const QUEUED_OVERHEAD: usize = 300;
const WIRE_OVERHEAD: usize = 32;
/// The record size of a client from which nothing has been taken.
const ASSUMED_RECORD_BYTES: usize = 4096;
/// The window for each core and millisecond of latency: about what a core can process.
const BYTES_PER_MILLISECOND: usize = 512 << 10;
/// The time to decode a response and to schedule the threads involved.
const CLIENT_LATENCY: Duration = Duration::from_millis(4);
/// The smallest window for each partition, if the budget allows it.
const BYTES_PER_PARTITION: usize = 512 << 10;
const INITIAL_RESPONSE_BYTES: usize = 64 << 10;
const MIN_RESPONSE_BYTES: usize = 512;
/// Responses grow until this percentage of the window is used. If the tasks stall, one more is already requested.
const TARGET_LOAD: usize = 64;
const MAX_GROWTH: usize = 8;
/// The first partition of a fetch can take the whole response, and the client rotates by one partition for each fetch.
/// So with many partitions, one in this many periods fetches only empty queues, which lets the others have their turn.
const PERIODS_PER_TURN: usize = 8;
const MIN_WAIT_MS: usize = 2;

#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// A broker returns one record batch even if it is larger.
    pub(super) response_bytes: usize,
    /// A partition is fetched while its queue has fewer records.
    pub(super) queued_records: usize,
    /// How long a fetch of idle partitions may delay that of a queue which has drained meanwhile.
    pub(super) wait_ms: usize,
}

impl Limits {
    pub(super) const INITIAL: Self =
        Self { response_bytes: INITIAL_RESPONSE_BYTES, queued_records: 1, wait_ms: usize::MAX };
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Resources {
    pub(super) budget: usize,
    pub(super) latency: Duration,
    pub(super) cores: usize,
}

/// The memory of a client's queues.
#[derive(Debug, Default)]
pub(super) struct Usage {
    pub(super) bytes: usize,
    /// The responses that waiting records keep alive.
    retained_bytes: usize,
    partitions: usize,
    /// The memory of one of the largest records; `None` until a record is taken.
    largest_record: Option<usize>,
    activity: Activity,
}

/// The latest state of one queue.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct QueueHistory {
    reading: QueueReading,
    has_grown: bool,
    /// An uncompressed record keeps its whole response alive, including the processed records of other partitions.
    retained_bytes: usize,
}

/// What has happened in some time.
#[derive(Clone, Copy, Debug, Default)]
struct Activity {
    taken_records: usize,
    taken_bytes: usize,
    /// The most memory in one queue that was filled or read, and so is not blocked.
    largest_queue: usize,
    /// The most partitions that had records at once.
    busy_partitions: usize,
    /// The highest use of the window, in percent.
    peak_load: usize,
}

#[derive(Debug)]
pub(super) struct Window {
    /// The response size while at most half of the window is used.
    response_bytes: usize,
    wait_ms: usize,
    /// A period is long enough for a new response size to take effect.
    period_start: Instant,
    periods: usize,
    bytes_at_start: usize,
    /// The load that the last increase should cause. It fades gradually, because a slow broker's response shows it late.
    expected_load: usize,
    current: Activity,
    previous: Activity,
}

impl QueueHistory {
    pub(super) fn update(&mut self, reading: QueueReading, window: &Window) {
        let before = std::mem::replace(&mut self.reading, reading).held;
        self.has_grown = reading.held > before;
        if reading.taken > 0 || !self.has_grown {
            let remaining = before.saturating_sub(reading.taken).min(reading.held);
            self.retained_bytes = self.retained_bytes * remaining / before.max(1);
        } else {
            let response = window.current.and(window.previous).taken_bytes.min(window.response_bytes);
            // Records that are a large part of their response already count for much of it.
            let own = (reading.held - before) * (reading.record_bytes.unwrap_or(0) + QUEUED_OVERHEAD);
            self.retained_bytes += response.saturating_sub(own * 4);
        }
    }
}

impl Usage {
    pub(super) fn of<'q>(queues: impl ExactSizeIterator<Item = &'q QueueHistory> + Clone) -> Self {
        let partitions = queues.len();
        let largest = queues.clone().filter_map(|queue| queue.reading.record_bytes).max();
        let retained_bytes = queues.clone().map(|queue| queue.retained_bytes).sum();
        let mut activity = Activity::default();
        let mut bytes = 0;
        for QueueHistory { reading, has_grown, .. } in
            queues.filter(|queue| queue.reading.held + queue.reading.taken > 0)
        {
            let size = reading.record_bytes.or(largest).unwrap_or(ASSUMED_RECORD_BYTES);
            let held = reading.held * (size + QUEUED_OVERHEAD);
            bytes += held;
            activity.busy_partitions += 1;
            activity.taken_records += reading.taken;
            activity.taken_bytes += reading.taken * size;
            if reading.taken > 0 || *has_grown {
                activity.largest_queue = activity.largest_queue.max(held);
            }
        }
        Self { bytes, retained_bytes, partitions, largest_record: largest.map(|size| size + QUEUED_OVERHEAD), activity }
    }
}

impl Activity {
    fn and(self, other: Self) -> Self {
        Self {
            taken_records: self.taken_records + other.taken_records,
            taken_bytes: self.taken_bytes + other.taken_bytes,
            largest_queue: self.largest_queue.max(other.largest_queue),
            busy_partitions: self.busy_partitions.max(other.busy_partitions),
            peak_load: self.peak_load.max(other.peak_load),
        }
    }

    fn taken_with(self, overhead: usize) -> usize {
        self.taken_bytes + self.taken_records * overhead
    }
}

impl Window {
    pub(super) fn new(now: Instant) -> Self {
        let Limits { response_bytes, wait_ms, .. } = Limits::INITIAL;
        Self {
            response_bytes,
            wait_ms,
            period_start: now,
            periods: 0,
            bytes_at_start: 0,
            expected_load: 0,
            current: Activity::default(),
            previous: Activity::default(),
        }
    }

    pub(super) fn adjust(&mut self, usage: &Usage, resources: Resources, now: Instant) -> Limits {
        let latency = resources.latency + CLIENT_LATENCY;
        let partitions = usage.partitions.max(1);
        let needed = milliseconds(latency).saturating_mul(BYTES_PER_MILLISECOND * resources.cores);
        let window = needed.max(partitions * BYTES_PER_PARTITION).min(resources.budget).max(1);
        if usage.activity.taken_records > self.current.and(self.previous).taken_records * 8 {
            // A period that ends within the first response of a backlog would underestimate its memory.
            self.period_start = now;
        }
        self.current = self.current.and(usage.activity);
        let recent = self.current.and(self.previous);
        // If blocked partitions fill the window, each of the others may still use an equal share of it.
        let in_shares = if recent.taken_records > 0 { recent.largest_queue * partitions } else { usize::MAX };
        let load = usage.bytes.min(in_shares) * 100 / window;
        self.current.peak_load = self.current.peak_load.max(load);
        if now >= self.period_start + latency * 2 {
            self.end_period(window, usage.bytes, now);
        }
        let queued_records = match recent.taken_with(QUEUED_OVERHEAD).checked_div(recent.taken_records) {
            _ if self.periods == 0 && partitions > 2 * PERIODS_PER_TURN => 0,
            // Only empty queues are fetched, so blocked partitions take no more memory, and no part of a response.
            _ if usage.bytes + usage.retained_bytes >= resources.budget => 0,
            Some(record) if usage.bytes < window => window / 2 / recent.busy_partitions.max(1) / record,
            _ => usage.largest_record.map_or(0, |record| window / 2 / partitions / record),
        };
        // A response of this size fits into the rest of the budget even if it is highly compressed.
        let smallest = (resources.budget.saturating_sub(usage.bytes) / 1024).max(MIN_RESPONSE_BYTES);
        self.response_bytes = self.response_bytes.max(smallest);
        let response_bytes = (self.response_bytes * (100 - load.clamp(50, 100)) / 50).max(smallest);
        Limits { response_bytes, queued_records: queued_records.max(1), wait_ms: self.wait_ms }
    }

    fn end_period(&mut self, window: usize, bytes: usize, now: Instant) {
        let period = std::mem::take(&mut self.current);
        let elapsed = now - std::mem::replace(&mut self.period_start, now);
        let wire = period.taken_with(WIRE_OVERHEAD);
        let memory = period.taken_with(QUEUED_OVERHEAD);
        let size = self.response_bytes;
        let is_accumulating = bytes > std::mem::replace(&mut self.bytes_at_start, bytes) + memory / 2;
        self.expected_load = self.expected_load * 3 / 4;
        self.response_bytes = if period.peak_load > 100 {
            size * 100 / period.peak_load.min(400)
        } else if is_accumulating {
            // The tasks are slower than the network.
            size
        } else if wire > size / 2 {
            let load = period.peak_load.max(self.expected_load);
            self.expected_load = TARGET_LOAD.min(load * MAX_GROWTH);
            let fits_uncompressed = window / 2 * (wire * 100 / memory) / 100;
            (size * TARGET_LOAD / load.clamp(TARGET_LOAD / MAX_GROWTH, TARGET_LOAD)).min(fits_uncompressed)
        } else {
            // A size that is not in use could be too large for the next backlog.
            size - size.saturating_sub(INITIAL_RESPONSE_BYTES) / 8
        };
        // The time in which the tasks process 1 MiB. It rises gradually, because a long wait itself lowers their rate.
        let wait_ms = milliseconds(elapsed).saturating_mul(1 << 20) / memory.max(1);
        self.wait_ms = wait_ms.min(self.wait_ms.saturating_mul(2)).max(MIN_WAIT_MS);
        self.previous = period;
        self.periods = (self.periods + 1) % PERIODS_PER_TURN;
        tracing::trace!(target: "prefetch", window, self.response_bytes, self.wait_ms, ?elapsed, ?period);
    }
}

fn milliseconds(time: Duration) -> usize {
    usize::try_from(time.as_millis()).unwrap_or(usize::MAX)
}
