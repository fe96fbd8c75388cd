//! Tracks the age of a group's unconsumed records on one partition.
//!
//! Records are not read. A record's arrival time is that of the first poll that saw its offset.

use crate::offset_history::Point;

/// The limit of arrivals per partition. Beyond it, adjacent arrivals are merged, which slightly understates ages.
const MAX_ARRIVALS: usize = 32;

/// The age of a group's oldest unconsumed record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Age {
    pub(crate) milliseconds: u64,
    /// Whether the record arrived before tracking began, so that the age is a lower bound.
    pub(crate) is_lower_bound: bool,
}

/// The arrival times of a partition's unconsumed records, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backlog {
    arrivals: Vec<Arrival>,
    /// Whether the first arrival's records existed before tracking began.
    is_lower_bound: bool,
}

/// Records that the poll at time `at` saw the end offset `end`.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    at: u64,
    end: i64,
}

impl Backlog {
    /// Updates the arrivals from the offsets of the previous poll and of the current one.
    pub(crate) fn add(&mut self, before: Option<Point>, now: Point) {
        if before.is_none_or(|before| now.committed < before.committed || now.end < before.end) {
            // The arrival times are unknown: this is the first poll, the group was rewound, or the topic was recreated.
            *self = Self { arrivals: Vec::new(), is_lower_bound: now.has_unconsumed() };
        }
        let handled = self.arrivals.partition_point(|arrival| !Point { end: arrival.end, ..now }.has_unconsumed());
        self.arrivals.drain(..handled);
        self.is_lower_bound &= handled == 0;
        if !now.has_unconsumed() {
            self.arrivals.shrink_to_fit();
        } else if self.arrivals.last().is_none_or(|last| last.end < now.end) {
            self.merge_if_full();
            self.arrivals.push(Arrival { at: now.at, end: now.end });
        }
    }

    /// The age of the oldest unconsumed record at the time `at`; `None` if there is no lag.
    pub(crate) fn age(&self, at: u64) -> Option<Age> {
        let first = self.arrivals.first()?;
        Some(Age { milliseconds: at.saturating_sub(first.at), is_lower_bound: self.is_lower_bound })
    }

    /// At the limit, drops the arrival whose neighbours are closest in time. The first arrival stays, because it
    /// determines the age.
    fn merge_if_full(&mut self) {
        if self.arrivals.len() < MAX_ARRIVALS {
            return;
        }
        let gaps = self.arrivals.windows(3).map(|three| three[2].at.saturating_sub(three[0].at));
        if let Some((_, index)) = gaps.zip(1..).min() {
            self.arrivals.remove(index);
        }
    }
}
