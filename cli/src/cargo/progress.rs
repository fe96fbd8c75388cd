//! Shows and logs the progress of a build, parsed from Cargo's progress line.
//!
//! A terminal gets a progress bar. Elsewhere, such as in CI, a line is printed periodically. Cargo's output also goes
//! to `.topology/build.log`, with the seconds since the start of the build.

use std::fs::File;
use std::io::Write as _;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use crate::terminal::Terminal;

/// The interval between progress lines if there is no progress bar.
const INTERVAL: Duration = Duration::from_secs(15);

/// The progress of a running build.
#[derive(Debug)]
pub(super) struct Progress {
    terminal: Terminal,
    began: Instant,
    last_printed: Instant,
    state: BuildProgress,
    /// Cargo's last message since its last progress line, such as that it is waiting for a lock.
    latest: Option<String>,
    bar: ProgressBar,
    log: Option<File>,
}

/// The content of Cargo's progress line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct BuildProgress {
    done: u64,
    total: u64,
    /// The crates that are being built.
    current: String,
}

impl Progress {
    pub(super) fn new(terminal: Terminal, log: Option<File>) -> Self {
        let bar = terminal.progress("{spinner} {pos} of {len} crates built in {elapsed}, now {msg}");
        let now = Instant::now();
        Self { terminal, began: now, last_printed: now, state: BuildProgress::default(), latest: None, bar, log }
    }

    /// Handles a line of Cargo's stderr. Returns the line if it is a message rather than progress.
    pub(super) fn parse_line<'a>(&mut self, line: &'a str) -> Option<&'a str> {
        if let Some(state) = BuildProgress::read(line) {
            self.bar.set_length(state.total);
            self.bar.set_position(state.done);
            self.bar.set_message(state.current.clone());
            (self.state, self.latest) = (state, None);
            return None;
        }
        // Cargo clears its progress line with this escape sequence before a message.
        let line = line.trim_start_matches("\x1b[K");
        self.log(line);
        if !line.trim().is_empty() {
            self.latest = Some(line.trim().to_owned());
            if self.state.total == 0 {
                self.bar.set_message(line.trim().to_owned());
            }
        }
        (!line.is_empty()).then_some(line)
    }

    /// Prints a progress line periodically if the bar is hidden. Call it often.
    pub(super) fn tick(&mut self) {
        if self.last_printed.elapsed() < INTERVAL {
            return;
        }
        self.last_printed = Instant::now();
        let (BuildProgress { done, total, current }, seconds) = (&self.state, self.began.elapsed().as_secs());
        let text = match (total, &self.latest) {
            (0, Some(latest)) => {
                format!("the services: no crate has started to compile after {seconds} s; cargo reports: {latest}")
            }
            (0, None) => format!("the services: no crate has started to compile after {seconds} s"),
            _ => format!("{done} of {total} crates built in {seconds} s, now {current}"),
        };
        self.log(&text);
        if self.bar.is_hidden() {
            self.terminal.step("Building", &text);
        }
    }

    pub(super) fn finish(&self) {
        self.bar.finish_and_clear();
    }

    fn log(&mut self, text: &str) {
        if let Some(log) = &mut self.log {
            // A full disk must not abort a build that may still succeed.
            drop(writeln!(log, "{:7.1} s  {text}", self.began.elapsed().as_secs_f64()));
        }
    }
}

impl BuildProgress {
    /// Parses `Building [=====>     ] 12/118: tokio, rdkafka-sys(build)`.
    fn read(line: &str) -> Option<Self> {
        let (_, rest) = line.split_once("Building [")?.1.split_once("] ")?;
        let (count, current) = rest.split_once(':').unwrap_or((rest, ""));
        let (done, total) = count.trim().split_once('/')?;
        Some(Self { done: done.parse().ok()?, total: total.parse().ok()?, current: current.trim().to_owned() })
    }
}

#[cfg(test)]
mod tests {
    use super::BuildProgress;

    #[test]
    fn parses_the_progress_line_of_cargo() {
        let state = BuildProgress::read("    Building [=====>        ] 12/118: tokio, rdkafka-sys(build)");
        let current = "tokio, rdkafka-sys(build)".to_owned();
        assert_eq!(state, Some(BuildProgress { done: 12, total: 118, current }));
        assert_eq!(BuildProgress::read("   Compiling tokio v1.54.0"), None);
    }
}
