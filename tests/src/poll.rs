//! Waits for a condition, with a deadline that scales with the machine.
//!
//! A test states its deadlines for a fast, idle machine. When one expires, the test measures how fast it runs at that
//! moment, and extends the deadline accordingly. So a test that passes pays nothing for the measurement.

use std::hint::black_box;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

/// The pause between two probes grows with the time waited, because many probes start a process or read a whole topic.
const MIN_INTERVAL: Duration = Duration::from_millis(50);
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// An idle core of an AMD EPYC takes `REFERENCE_TIME` for this many steps, without optimisation.
const REFERENCE_STEPS: u64 = 50_000_000;
const REFERENCE_TIME: Duration = Duration::from_millis(200);
/// The largest factor, which limits the time that a failing test takes.
const MAX_SLOWDOWN: u32 = 6;

/// What a process may need to notice a signal or a timer, and to exit.
const SCHEDULING_DELAY: Duration = Duration::from_secs(2);

/// Calls `probe` until it returns a value. After the deadline, panics with the description `what` and the last error.
#[track_caller]
pub fn until<T>(what: &str, seconds: u64, mut probe: impl FnMut() -> Result<T, String>) -> T {
    let start = Instant::now();
    loop {
        match probe() {
            Ok(value) => return value,
            Err(last) if is_overdue(start, Duration::from_secs(seconds)) => {
                panic!("{what}: not after {} s; last error: {last}", start.elapsed().as_secs())
            }
            Err(_) => std::thread::sleep((start.elapsed() / 8).clamp(MIN_INTERVAL, MAX_INTERVAL)),
        }
    }
}

/// Like [`until`], but returns only when every probe has succeeded for `duration`.
#[track_caller]
pub fn until_stable(what: &str, seconds: u64, duration: Duration, mut probe: impl FnMut() -> Result<(), String>) {
    let mut since: Option<Instant> = None;
    until(what, seconds, || {
        probe().inspect_err(|_| since = None)?;
        let stable = since.get_or_insert_with(Instant::now).elapsed();
        if stable >= duration { Ok(()) } else { Err(format!("it has held for only {stable:?}")) }
    });
}

/// Asserts that the product has kept one of its own time limits. Only the delay on top of that limit scales.
#[track_caller]
pub fn assert_within(start: Instant, limit: Duration) {
    let elapsed = start.elapsed();
    assert!(elapsed < limit || elapsed < limit + SCHEDULING_DELAY * slowdown(), "{elapsed:?} exceeds {limit:?}");
}

/// Whether more time has passed than this machine needs for what a fast one does within `limit`.
pub fn is_overdue(start: Instant, limit: Duration) -> bool {
    static LAST: AtomicU32 = AtomicU32::new(1);
    if start.elapsed() < limit * LAST.load(Ordering::Relaxed) {
        return false;
    }
    let factor = slowdown();
    LAST.fetch_max(factor, Ordering::Relaxed);
    start.elapsed() >= limit * factor
}

/// How many times slower than the reference this thread computes now, because of the machine and its load.
pub fn slowdown() -> u32 {
    let start = Instant::now();
    for step in 0..REFERENCE_STEPS {
        black_box(step);
    }
    let elapsed = start.elapsed();
    (1..MAX_SLOWDOWN).find(|factor| elapsed <= REFERENCE_TIME * *factor).unwrap_or(MAX_SLOWDOWN)
}
