//! Waiting for a condition with a deadline.

use std::time::{Duration, Instant};

/// The pause between two probes grows with the time waited, because many probes start a process or read a whole topic.
const MIN_INTERVAL: Duration = Duration::from_millis(50);
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// Waits until `probe` gives a value.
///
/// # Panics
///
/// After `seconds`, with `what` and what the last look said.
#[track_caller]
pub fn until<T>(what: &str, seconds: u64, mut probe: impl FnMut() -> Result<T, String>) -> T {
    let began = Instant::now();
    let deadline = began + Duration::from_secs(seconds);
    loop {
        match probe() {
            Ok(value) => return value,
            Err(last) if Instant::now() >= deadline => panic!("{what}: not after {seconds} s; last look: {last}"),
            Err(_) => std::thread::sleep((began.elapsed() / 8).clamp(MIN_INTERVAL, MAX_INTERVAL)),
        }
    }
}
