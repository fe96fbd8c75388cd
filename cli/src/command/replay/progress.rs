//! How far a replay is, for whoever waits for it.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;
use serde_json::Value;

use crate::command::status::duration;
use crate::plural::counted;
use crate::terminal::Terminal;

/// How often it is told where no line can redraw itself.
const INTERVAL: Duration = Duration::from_secs(15);
/// How many of the last reports say how fast it goes: there is one a second.
const LOOKED_BACK: usize = 10;

/// A line that says it.
pub(super) struct Progress {
    terminal: Terminal,
    bar: ProgressBar,
    told: Instant,
    /// The verb of what is done now, and the last reports of that.
    what: &'static str,
    reports: VecDeque<(Instant, u64)>,
}

impl Progress {
    pub(super) fn new(terminal: Terminal) -> Self {
        let reports = VecDeque::from([(Instant::now(), 0)]);
        Self { terminal, bar: terminal.progress("{spinner} {msg}"), told: Instant::now(), what: "Replaying", reports }
    }

    /// Takes a report. Says whether it is one.
    pub(super) fn take(&mut self, report: &Value) -> bool {
        let members = [("read", "Replaying"), ("compared", "Comparing")];
        let read = members.iter().find_map(|(member, what)| Some((*what, report[member].as_u64()?)));
        let Some(((what, read), of)) = read.zip(report["of"].as_u64()) else { return false };
        let now = Instant::now();
        if self.what != what {
            (self.what, self.reports) = (what, VecDeque::from([(now, read)]));
        }
        self.reports.push_back((now, read));
        if self.reports.len() > LOOKED_BACK {
            self.reports.pop_front();
        }
        let (since, before) = self.reports[0];
        let text = so_far(read, of, read.saturating_sub(before), now.duration_since(since));
        if self.bar.is_hidden() && self.told.elapsed() >= INTERVAL {
            self.told = now;
            self.terminal.step(what, &text);
        }
        self.bar.set_message(format!("{what} {text}"));
        true
    }

    pub(super) fn finish(&self) {
        self.bar.finish_and_clear();
    }
}

/// `lately` records have taken `took`, and the others will take as long.
fn so_far(read: u64, of: u64, lately: u64, took: Duration) -> String {
    let took = u64::try_from(took.as_millis()).unwrap_or(u64::MAX).max(1);
    let (percent, rate) = (read.saturating_mul(100) / of.max(1), lately.saturating_mul(1000) / took);
    let text = format!("{read} of {} ({percent} %)", counted(of, "record"));
    if rate == 0 {
        return text;
    }
    let left = of.saturating_sub(read).saturating_mul(1000) / rate;
    format!("{text}, {rate} a second, about {} left", duration(left))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn says_how_much_is_done_how_fast_and_for_how_long_it_goes_on() {
        let ten = Duration::from_secs(10);
        assert_eq!(so_far(0, 0, 0, Duration::ZERO), "0 of 0 records (0 %)");
        assert_eq!(so_far(0, 1, 0, Duration::ZERO), "0 of 1 record (0 %)");
        assert_eq!(
            so_far(30_000_000, 40_000_000, 2_500_000, ten),
            "30000000 of 40000000 records (75 %), 250000 a second, about 40s left"
        );
    }
}
