//! Measures how busy the machine is, so that the pool can start more tests while the running ones wait.

use std::fs;
use std::time::{Duration, Instant};

/// The time over which the load is averaged. A job that has just started shows its load within it.
pub(super) const PERIOD: Duration = Duration::from_millis(700);
/// The unit of `/proc/stat`.
const TICK: Duration = Duration::from_millis(10);
/// The share of the cores below which there is room for another job.
const SPARE_BELOW: f64 = 0.75;

pub(super) struct Load {
    since: Instant,
    ticks: Option<u64>,
}

impl Load {
    pub(super) fn new() -> Self {
        let ticks = fs::read_to_string("/proc/stat").ok().and_then(|text| busy_ticks(&text));
        Self { since: Instant::now(), ticks }
    }

    /// Whether a period has ended in which the cores had time to spare. Never true without `/proc`.
    pub(super) fn take_spare_period(&mut self, cores: usize) -> bool {
        let elapsed = self.since.elapsed();
        if elapsed < PERIOD {
            return false;
        }
        let before = std::mem::replace(self, Self::new()).ticks;
        let per_core = self.ticks.zip(before).map(|(now, before)| now.saturating_sub(before) / cores as u64);
        let per_core = per_core.and_then(|ticks| u32::try_from(ticks).ok());
        per_core.is_some_and(|ticks| TICK * ticks < elapsed.mul_f64(SPARE_BELOW))
    }
}

/// The time of all cores since boot, except their idle time. Waiting for a disk or for the hypervisor counts as busy.
fn busy_ticks(stat: &str) -> Option<u64> {
    const IDLE_COLUMN: usize = 3;
    let columns = stat.lines().next()?.strip_prefix("cpu ")?.split_whitespace().enumerate();
    columns.filter(|(index, _)| *index != IDLE_COLUMN).map(|(_, ticks)| ticks.parse::<u64>().ok()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_but_idle_time_is_busy() {
        assert_eq!(busy_ticks("cpu  100 20 3 9000 4 0 5 6 0 0\ncpu0 50 10 1 4500 2 0 2 3 0 0\n"), Some(138));
        assert_eq!(busy_ticks("intr 7"), None);
    }
}
