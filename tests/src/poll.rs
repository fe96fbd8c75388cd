//! Waits for a condition, with a deadline.

use std::time::{Duration, Instant};

/// The pause between two probes grows with the time waited, because many probes start a process or read a whole topic.
const MIN_INTERVAL: Duration = Duration::from_millis(50);
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// Calls `probe` until it returns a value. After `seconds`, panics with the description `what` and the last error.
#[track_caller]
pub fn until<T>(what: &str, seconds: u64, mut probe: impl FnMut() -> Result<T, String>) -> T {
    let start = Instant::now();
    let deadline = start + Duration::from_secs(seconds);
    loop {
        match probe() {
            Ok(value) => return value,
            Err(last) if Instant::now() >= deadline => panic!("{what}: not after {seconds} s; last error: {last}"),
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
