//! Since when the records of one partition have waited for a group.
//!
//! Records are not read for that: it is when a look saw their offsets first.

use crate::course::Point;

/// So many arrivals are remembered. Beyond that, neighbours become one, and the records of the earlier seem a little younger.
const MOST: usize = 32;

/// How old the oldest record is that waits for a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Age {
    pub(crate) milliseconds: u64,
    /// Whether it is older than what is remembered.
    pub(crate) is_at_least: bool,
}

/// When the records came that wait on a partition, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Backlog {
    arrivals: Vec<Arrival>,
    /// Whether the first ones were there before anybody looked.
    is_at_least: bool,
}

/// The records before `end` were there at a time.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    at: u64,
    end: i64,
}

impl Backlog {
    /// Takes where the group is now, and where it was at the look before.
    pub(crate) fn add(&mut self, before: Option<Point>, now: Point) {
        if before.is_none_or(|before| now.committed < before.committed || now.end < before.end) {
            // Nobody saw these records come: the look is the first, the group went back, or the topic is another one.
            *self = Self { arrivals: Vec::new(), is_at_least: now.has_waiting() };
        }
        let handled = self.arrivals.partition_point(|arrival| !Point { end: arrival.end, ..now }.has_waiting());
        self.arrivals.drain(..handled);
        self.is_at_least &= handled == 0;
        if !now.has_waiting() {
            self.arrivals.shrink_to_fit();
        } else if self.arrivals.last().is_none_or(|last| last.end < now.end) {
            self.make_room();
            self.arrivals.push(Arrival { at: now.at, end: now.end });
        }
    }

    /// For how long the first record has waited at this time; none where none waits.
    pub(crate) fn age(&self, at: u64) -> Option<Age> {
        let first = self.arrivals.first()?;
        Some(Age { milliseconds: at.saturating_sub(first.at), is_at_least: self.is_at_least })
    }

    /// Forgets the arrival whose neighbours are nearest to each other; never the first, which is the one that is told.
    fn make_room(&mut self) {
        if self.arrivals.len() < MOST {
            return;
        }
        let gaps = self.arrivals.windows(3).map(|three| three[2].at.saturating_sub(three[0].at));
        if let Some((_, index)) = gaps.zip(1..).min() {
            self.arrivals.remove(index);
        }
    }
}
