//! When a consumer with `batch` and `batch_wait` passes a batch to its handler.

use std::time::{Duration, Instant};

use topology_tests::poll;

use super::subject::Subject;
use super::system::{System, numbered, wait_ready};
use crate::admin;

/// The settings of `batcher`.
const SIZE: usize = 50;
const WAIT: Duration = Duration::from_secs(3);

pub(super) fn batches_wait_until_they_are_full_or_due(subject: Subject) {
    let cluster = admin::cluster();
    let system = System::on(&cluster, subject, "batcher");
    let batcher = system.start(&[]);
    wait_ready(&batcher);

    // Later records join a batch, and do not prolong its wait.
    let start = Instant::now();
    let mut written = 0;
    poll::until("the first batch is due", 60, || {
        system.write_jobs(0, &["slow"]);
        written += 1;
        if admin::end_offset(&system, "results", 0) > 0 { Ok(()) } else { Err(batcher.output()) }
    });
    assert!(start.elapsed() >= WAIT, "the first batch came after {:?}", start.elapsed());
    // The rest is due without a further record.
    system.wait_committed(&batcher, 0, written);
    let slow = system.results();
    assert!((2..SIZE).contains(&slow[0].split(',').count()), "{slow:?}");

    // If full batches waited, these would take two minutes. The shutdown passes on the incomplete last one.
    let jobs = numbered("fast", 40 * SIZE + 3);
    system.write_jobs(1, &jobs);
    poll::until("the full batches are handled", 60, || {
        if system.results().len() >= slow.len() + 40 { Ok(()) } else { Err(batcher.output()) }
    });
    let log = batcher.stop();
    let expected: Vec<String> = jobs.chunks(SIZE).map(|batch| batch.join(",")).collect();
    assert_eq!(system.results()[slow.len()..], expected[..], "{log}");
    assert_eq!(usize::try_from(system.committed("jobs", 1).0), Ok(jobs.len()), "{log}");
}
