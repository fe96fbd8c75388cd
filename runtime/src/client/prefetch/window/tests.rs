//! Runs the window against a model of one broker with an endless backlog, 40 ms away.

use super::*;

const BUDGET: usize = 64 << 20;
const TICK: Duration = Duration::from_millis(5);
const TICKS_PER_FETCH: u32 = 8;
const PARTITION_FETCH_BYTES: usize = 2 << 20;

#[derive(Clone, Copy, Debug)]
struct Workload {
    partitions: usize,
    /// The first partitions are never read.
    blocked: usize,
    record_bytes: usize,
    compression: usize,
}

impl Workload {
    fn batch_records(self) -> usize {
        (16_384 / (self.record_bytes + QUEUED_OVERHEAD)).max(1)
    }

    /// The peak memory, and the memory of the records that are read in the last of 20 seconds.
    fn run(self) -> (usize, usize) {
        let start = Instant::now();
        let mut window = Window::new(start);
        let resources = Resources { budget: BUDGET, latency: TICK * TICKS_PER_FETCH, cores: 2 };
        let empty = QueueReading { record_bytes: Some(self.record_bytes), ..QueueReading::default() };
        let mut queues = vec![(empty, QueueHistory::default()); self.partitions];
        let mut limits = Limits::INITIAL;
        let mut in_flight: Vec<(usize, usize)> = Vec::new();
        let mut outcome = (0, 0);
        for tick in 0..4000 {
            for (partition, (queue, _)) in queues.iter_mut().enumerate() {
                queue.taken = if partition < self.blocked { 0 } else { std::mem::take(&mut queue.held) };
            }
            if tick % TICKS_PER_FETCH == 0 {
                for (partition, records) in in_flight {
                    queues[partition].0.held += records;
                }
                let rotated = (0..self.partitions).map(|index| (index + tick as usize / 8) % self.partitions);
                in_flight = self.fetch(rotated.filter(|index| queues[*index].0.held < limits.queued_records), limits);
            }
            for (queue, history) in &mut queues {
                history.update(*queue, &window);
            }
            let usage = Usage::of(queues.iter().map(|(_, history)| history));
            limits = window.adjust(&usage, resources, start + TICK * tick);
            outcome.0 = usage.bytes.max(outcome.0);
            outcome.1 += if tick >= 3800 { usage.activity.taken_with(QUEUED_OVERHEAD) } else { 0 };
        }
        outcome
    }

    /// The records of each partition in a response.
    fn fetch(self, partitions: impl Iterator<Item = usize>, limits: Limits) -> Vec<(usize, usize)> {
        let batch_bytes = self.batch_records() * (self.record_bytes + 10) / self.compression;
        let mut left = limits.response_bytes.max(batch_bytes);
        let records = |partition| {
            let batches = left.min(PARTITION_FETCH_BYTES) / batch_bytes;
            left -= batches * batch_bytes;
            (partition, batches * self.batch_records())
        };
        partitions.map(records).collect()
    }
}

#[test]
fn memory_is_bounded_and_blocked_partitions_starve_no_other() {
    for (record_bytes, compression) in [(10, 4), (100, 1), (4000, 50), (1_000_000, 1)] {
        for (partitions, blocked, least_read) in
            [(3, 0, 100 << 20), (6, 3, 50 << 20), (200, 0, 100 << 20), (200, 199, 1 << 20), (200, 200, 0)]
        {
            let workload = Workload { partitions, blocked, record_bytes, compression };
            let (peak, read) = workload.run();
            let batches = blocked * workload.batch_records() * (record_bytes + QUEUED_OVERHEAD);
            assert!(peak <= BUDGET * 5 / 4 + batches && read >= least_read, "{workload:?}: peak {peak}, read {read}");
        }
    }
}

/// Reads a backlog from the first of 300 partitions, with 2 MB in each of 200 responses. The second is blocked, and gets
/// `trickle` records from each. Returns how often each of the two is fetched.
fn fetches_beside_a_backlog(trickle: usize) -> [usize; 2] {
    let start = Instant::now();
    let mut window = Window::new(start);
    let resources = Resources { budget: BUDGET, latency: TICK * TICKS_PER_FETCH, cores: 2 };
    let mut queues = vec![QueueHistory::default(); 300];
    let mut fetches = [0, 0];
    for response in 0..200 {
        queues[0].update(QueueReading { held: 2000, taken: 2000, record_bytes: Some(1000) }, &window);
        queues[1].update(QueueReading { held: fetches[1] * trickle, ..QueueReading::default() }, &window);
        let limits = window.adjust(&Usage::of(queues.iter()), resources, start + resources.latency * response);
        for (count, queue) in fetches.iter_mut().zip(&queues) {
            *count += usize::from(queue.reading.held < limits.queued_records);
        }
    }
    fetches
}

#[test]
fn a_blocked_partition_retains_no_more_responses_than_fit_into_the_budget() {
    let [_, blocked] = fetches_beside_a_backlog(1);
    assert!(blocked * 2_000_000 <= BUDGET, "{blocked}");
}

#[test]
fn a_backlog_leaves_some_fetches_to_the_other_partitions() {
    let [backlog, _] = fetches_beside_a_backlog(0);
    assert!((160..190).contains(&backlog), "{backlog}");
}
