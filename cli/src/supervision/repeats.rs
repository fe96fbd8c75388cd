//! Withholds the output of a restarted process while it repeats the output of its last crash, so that a crash loop is
//! shown once.
//!
//! Lines are compared without their digits, because times, ports and process ids differ. Nothing is omitted unless the
//! process crashes again without having written anything new.

use std::collections::BTreeSet;
use std::mem::take;
use std::time::{Duration, Instant};

/// How long after its first line the output of an attempt is compared and withheld.
const MAX_DELAY: Duration = Duration::from_secs(10);
/// The maximum number of lines of an attempt that are remembered or withheld.
const MAX_LINES: usize = 500;

/// The output of one process across its restarts.
#[derive(Debug, Default)]
pub(super) struct RepeatFilter {
    /// The lines of the previous attempt. Cleared once the current attempt differs.
    previous: BTreeSet<String>,
    current: BTreeSet<String>,
    withheld: Vec<String>,
    first_line_at: Option<Instant>,
}

impl RepeatFilter {
    /// Adds a line, and returns the lines to print.
    pub(super) fn push(&mut self, line: String, now: Instant) -> Vec<String> {
        self.first_line_at.get_or_insert(now);
        let pattern = line.replace(|letter: char| letter.is_ascii_digit(), "");
        let is_repeated = self.previous.contains(&pattern) && self.withheld.len() < MAX_LINES;
        if self.current.len() < MAX_LINES {
            self.current.insert(pattern);
        }
        self.withheld.push(line);
        if is_repeated { self.overdue(now) } else { self.release() }
    }

    /// Releases the withheld lines if the attempt has run for longer than [`MAX_DELAY`].
    pub(super) fn overdue(&mut self, now: Instant) -> Vec<String> {
        if self.first_line_at.is_none_or(|first| now.duration_since(first) < MAX_DELAY) {
            return Vec::new();
        }
        self.current.clear();
        self.release()
    }

    /// Releases the withheld lines, and stops withholding for the rest of this attempt.
    pub(super) fn release(&mut self) -> Vec<String> {
        self.previous.clear();
        take(&mut self.withheld)
    }

    /// Ends the attempt with a crash. Returns whether its output was a repetition, and is omitted.
    pub(super) fn crash(&mut self) -> bool {
        let is_repeated = !self.withheld.is_empty();
        *self = Self { previous: take(&mut self.current), ..Self::default() };
        is_repeated
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_repeated_crash_is_omitted() {
        let (mut filter, now) = (RepeatFilter::default(), Instant::now());
        assert_eq!(filter.push("1 starting".to_owned(), now), ["1 starting"]);
        assert!(!filter.crash());

        assert!(filter.push("2 starting".to_owned(), now).is_empty());
        assert!(filter.crash());

        assert!(filter.push("3 starting".to_owned(), now).is_empty());
        assert_eq!(filter.push("disk full".to_owned(), now), ["3 starting", "disk full"]);
        assert!(!filter.crash());

        assert!(filter.push("4 starting".to_owned(), now).is_empty());
        assert_eq!(filter.overdue(now + MAX_DELAY), ["4 starting"]);
    }
}
