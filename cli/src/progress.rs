//! Shows the progress of a service binary that replays records, with its rate and the estimated time left.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use operate::internal::program::Progress;

use crate::humanize::duration;
use crate::plural::counted;
use crate::terminal::Terminal;

/// How often a line is printed if stderr is not a terminal.
const INTERVAL: Duration = Duration::from_secs(15);
/// How many reports, one per second, the rate is averaged over.
const RATE_WINDOW: usize = 10;

pub(crate) struct ProgressLine {
    terminal: Terminal,
    /// `None` while no report is shown.
    bar: Option<ProgressBar>,
    printed: Instant,
    /// The current phase; `reports` has its latest reports.
    phase: &'static str,
    reports: VecDeque<(Instant, u64)>,
}

impl ProgressLine {
    pub(crate) fn new(terminal: Terminal) -> Self {
        let reports = VecDeque::from([(Instant::now(), 0)]);
        Self { terminal, bar: None, printed: Instant::now(), phase: "Replaying", reports }
    }

    /// Shows a report, or clears the line.
    pub(crate) fn update(&mut self, progress: Option<Progress>) {
        let (phase, read, of) = match progress {
            Some(Progress::Replaying { read, of }) => ("Replaying", read, of),
            Some(Progress::Comparing { compared, of }) => ("Comparing", compared, of),
            None => return self.bar.take().iter().for_each(ProgressBar::finish_and_clear),
        };
        let now = Instant::now();
        if self.phase != phase {
            (self.phase, self.reports) = (phase, VecDeque::from([(now, read)]));
        }
        self.reports.push_back((now, read));
        if self.reports.len() > RATE_WINDOW {
            self.reports.pop_front();
        }
        let (since, before) = self.reports[0];
        let text = describe(read, of, read.saturating_sub(before), now.duration_since(since));
        let bar = self.bar.get_or_insert_with(|| self.terminal.progress("{spinner} {msg}"));
        if bar.is_hidden() && self.printed.elapsed() >= INTERVAL {
            self.printed = now;
            self.terminal.step(phase, &text);
        }
        bar.set_message(format!("{phase} {text}"));
    }
}

/// Describes the progress. `took` is the time for the last `recent` records.
fn describe(read: u64, of: u64, recent: u64, took: Duration) -> String {
    let took = u64::try_from(took.as_millis()).unwrap_or(u64::MAX).max(1);
    let (percent, rate) = (read.saturating_mul(100) / of.max(1), recent.saturating_mul(1000) / took);
    let text = format!("{read} of {} ({percent} %)", counted(of, "record"));
    if rate == 0 {
        return text;
    }
    let left = of.saturating_sub(read).saturating_mul(1000) / rate;
    format!("{text}, {rate}/s, about {} left", duration(left))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_the_count_the_rate_and_the_time_left() {
        let ten = Duration::from_secs(10);
        assert_eq!(describe(0, 0, 0, Duration::ZERO), "0 of 0 records (0 %)");
        assert_eq!(describe(0, 1, 0, Duration::ZERO), "0 of 1 record (0 %)");
        assert_eq!(
            describe(30_000_000, 40_000_000, 2_500_000, ten),
            "30000000 of 40000000 records (75 %), 250000/s, about 40s left"
        );
    }
}
