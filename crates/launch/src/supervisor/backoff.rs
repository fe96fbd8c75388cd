//! Restart backoff and crash loop detection. The caller passes in the time, so this module is pure.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::logs::Rotation;

/// The supervisor's intervals and thresholds. Tests shorten them.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Settings {
    /// The delay before the first restart, which doubles with each further restart. Default: 0.5 s.
    pub backoff_min: Duration,
    /// The maximum delay before a restart. Default: 30 s.
    pub backoff_max: Duration,
    /// How long a process must have been ready for its backoff to be reset. Default: 60 s.
    pub healthy_after: Duration,
    /// How many exits within `crash_loop_window` count as a crash loop. Default: 5.
    pub crash_loop_exits: usize,
    /// The window in which exits are counted. Default: 60 s.
    pub crash_loop_window: Duration,
    /// The probe interval while a process is not ready. Default: 0.1 s.
    pub probe_starting: Duration,
    /// The probe interval while a process is ready. Default: 5 s.
    pub probe_ready: Duration,
    /// How many consecutive probe failures make a ready process unready. Default: 3.
    pub unready_after: u32,
    /// How log files rotate.
    pub log_rotation: Rotation,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            backoff_min: Duration::from_millis(500),
            backoff_max: Duration::from_secs(30),
            healthy_after: Duration::from_mins(1),
            crash_loop_exits: 5,
            crash_loop_window: Duration::from_mins(1),
            probe_starting: Duration::from_millis(100),
            probe_ready: Duration::from_secs(5),
            unready_after: 3,
            log_rotation: Rotation::default(),
        }
    }
}

/// Whether to restart a process that exited on its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestartDecision {
    After(Duration),
    CrashLoop,
}

/// The recent exits of one process.
#[derive(Debug, Default)]
pub(crate) struct ExitHistory {
    recent: VecDeque<Instant>,
    consecutive: u32,
}

impl ExitHistory {
    /// Records an exit at `now`, after the process had been ready for `ready_for`. `jitter` is between 0 and 1.
    pub(crate) fn record(
        &mut self,
        now: Instant,
        ready_for: Duration,
        jitter: f64,
        settings: &Settings,
    ) -> RestartDecision {
        if ready_for >= settings.healthy_after {
            *self = Self::default();
        }
        self.recent.push_back(now);
        while self.recent.front().is_some_and(|first| now.duration_since(*first) > settings.crash_loop_window) {
            self.recent.pop_front();
        }
        if self.recent.len() >= settings.crash_loop_exits {
            return RestartDecision::CrashLoop;
        }
        let delay =
            settings.backoff_min.saturating_mul(2u32.saturating_pow(self.consecutive)).min(settings.backoff_max);
        self.consecutive += 1;
        // Add up to 20 %, so that processes that crashed together do not all restart at the same moment.
        RestartDecision::After(delay.mul_f64(1.0 + 0.2 * jitter.clamp(0.0, 1.0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn delays_double_up_to_the_maximum() {
        let settings = Settings { crash_loop_exits: 100, ..Settings::default() };
        let mut exits = ExitHistory::default();
        let now = Instant::now();
        let delays: Vec<_> = (0..8).map(|_| exits.record(now, Duration::ZERO, 0.0, &settings)).collect();
        let seconds = [0.5, 1.0, 2.0, 4.0, 8.0, 16.0, 30.0, 30.0];
        assert_eq!(delays, seconds.map(|delay| RestartDecision::After(Duration::from_secs_f64(delay))));
    }

    #[test]
    fn a_healthy_minute_resets_the_backoff() {
        let settings = Settings::default();
        let mut exits = ExitHistory::default();
        let now = Instant::now();
        for _ in 0..4 {
            exits.record(now, Duration::ZERO, 0.0, &settings);
        }
        assert_eq!(exits.record(now, 60 * SECOND, 0.0, &settings), RestartDecision::After(Duration::from_millis(500)));
    }

    #[test]
    fn five_exits_within_a_minute_are_a_crash_loop_and_five_within_an_hour_are_not() {
        let settings = Settings::default();
        let exit_every = |delay: Duration| {
            let mut exits = ExitHistory::default();
            let start = Instant::now();
            (0..5).map(|exit| exits.record(start + exit * delay, Duration::ZERO, 0.0, &settings)).last()
        };
        assert_eq!(exit_every(10 * SECOND), Some(RestartDecision::CrashLoop));
        assert_ne!(exit_every(600 * SECOND), Some(RestartDecision::CrashLoop));
    }

    #[test]
    fn jitter_only_increases_the_delay() {
        let mut exits = ExitHistory::default();
        let decision = exits.record(Instant::now(), Duration::ZERO, 1.0, &Settings::default());
        assert_eq!(decision, RestartDecision::After(Duration::from_millis(600)));
    }
}
