//! Where a group was at one moment after the other, in little room: each moment is kept as what it differs from the one before,
//! in a few bytes.

use std::collections::VecDeque;
use std::iter;

/// A step takes at most so many bytes.
const LONGEST_STEP: usize = 30;

/// Where a group was at one moment, on a partition or on all of them together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Point {
    /// When, in milliseconds since 1970.
    pub(crate) at: u64,
    pub(crate) committed: i64,
    pub(crate) end: i64,
}

impl Point {
    /// How many records were not handled yet.
    pub(crate) fn lag(self) -> i64 {
        (self.end - self.committed).max(0)
    }

    /// Whether a record waits. What ends a transaction takes an offset too, and nobody commits it: one offset is no lag.
    pub(crate) fn has_waiting(self) -> bool {
        self.end - self.committed > 1
    }

    fn step_to(self, next: Self) -> [i64; 3] {
        let time = next.at.wrapping_sub(self.at).cast_signed();
        [time, next.committed.wrapping_sub(self.committed), next.end.wrapping_sub(self.end)]
    }

    fn after(self, [time, committed, end]: [i64; 3]) -> Self {
        Self {
            at: self.at.wrapping_add_signed(time),
            committed: self.committed.wrapping_add(committed),
            end: self.end.wrapping_add(end),
        }
    }
}

/// Points in the order of their times.
#[derive(Clone, Debug, Default)]
pub(crate) struct Course {
    /// The first and the last one.
    ends: Option<(Point, Point)>,
    /// What leads from each point to the next.
    steps: VecDeque<u8>,
}

impl Course {
    pub(crate) fn add(&mut self, point: Point) {
        match &mut self.ends {
            None => self.ends = Some((point, point)),
            Some((_, last)) => {
                if self.steps.capacity() - self.steps.len() < LONGEST_STEP {
                    // A course stops growing once it has its span of time: doubling would leave up to half of it empty for good.
                    self.steps.reserve_exact(LONGEST_STEP + self.steps.len() / 4);
                }
                last.step_to(point).into_iter().for_each(|number| write(&mut self.steps, number));
                *last = point;
            }
        }
    }

    /// Forgets every point before this time.
    pub(crate) fn forget_before(&mut self, time: u64) {
        while let Some((first, last)) = self.ends.filter(|(first, _)| first.at < time) {
            let step = read(&mut iter::from_fn(|| self.steps.pop_front()));
            self.ends = step.map(|step| (first.after(step), last));
        }
    }

    pub(crate) fn first(&self) -> Option<Point> {
        self.ends.map(|(first, _)| first)
    }

    pub(crate) fn last(&self) -> Option<Point> {
        self.ends.map(|(_, last)| last)
    }

    pub(crate) fn points(&self) -> impl Iterator<Item = Point> + Clone {
        let mut steps = self.steps.iter().copied();
        iter::successors(self.first(), move |point| Some(point.after(read(&mut steps)?)))
    }

    /// The bytes that it takes beside itself.
    #[cfg(test)]
    pub(crate) fn room(&self) -> usize {
        self.steps.capacity()
    }
}

/// Writes seven bits in a byte, the lowest first; a number near 0 takes one byte, whether it is below or above.
fn write(steps: &mut VecDeque<u8>, number: i64) {
    let mut rest = ((number << 1) ^ (number >> 63)).cast_unsigned();
    loop {
        let [low, ..] = rest.to_le_bytes();
        rest >>= 7;
        if rest == 0 {
            return steps.push_back(low);
        }
        steps.push_back(low | 0x80);
    }
}

fn read(steps: &mut impl Iterator<Item = u8>) -> Option<[i64; 3]> {
    let mut number = || {
        let (mut number, mut shift) = (0_u64, 0);
        loop {
            let byte = steps.next()?;
            number |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some((number >> 1).cast_signed() ^ -(number & 1).cast_signed());
            }
            shift += 7;
        }
    };
    Some([number()?, number()?, number()?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_point_comes_back_as_it_was() {
        let offsets = [0, 1, -1, 63, 64, 5_000_000_000, i64::MAX, i64::MIN, 7];
        let points: Vec<Point> = (0..)
            .zip(offsets)
            .map(|(at, offset)| Point { at: at * 2_000, committed: offset, end: -offset.max(-9) })
            .collect();
        let mut course = Course::default();
        for point in &points {
            course.add(*point);
        }
        assert!(course.points().eq(points.iter().copied()));
        course.forget_before(5_000);
        assert!(course.points().eq(points[3..].iter().copied()));
        assert_eq!((course.first(), course.last()), (Some(points[3]), Some(points[8])));
        course.forget_before(u64::MAX);
        assert_eq!((course.first(), course.points().count()), (None, 0));
    }
}
