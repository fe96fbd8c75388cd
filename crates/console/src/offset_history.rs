//! A group's offsets over time, delta-encoded in a few bytes per point.

use std::iter;

use codec::Cursor;

/// The maximum size of an encoded delta: four varints of up to ten bytes each.
const MAX_DELTA_BYTES: usize = 40;

/// A group's offsets and lag at one time, summed over its partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Point {
    /// In milliseconds since 1970.
    pub(crate) at: u64,
    pub(crate) committed: i64,
    pub(crate) end: i64,
    /// In records, which can be fewer than the offsets between the other two.
    pub(crate) lag: u64,
}

/// A point with the growth of the time and of the end offset since its predecessor.
///
/// Both grow steadily, and the committed offset follows from the end offset and the lag. A delta therefore holds only the
/// deviations from that prediction, and the change of the lag.
#[derive(Clone, Copy, Debug)]
struct Trend {
    point: Point,
    time: i64,
    end: i64,
}

impl Trend {
    fn delta_to(self, next: Point) -> [i64; 4] {
        let Point { at, committed, end, lag } = self.point;
        let (time, lag) = (next.at.wrapping_sub(at).cast_signed(), next.lag.wrapping_sub(lag).cast_signed());
        let (committed, end) = (next.committed.wrapping_sub(committed), next.end.wrapping_sub(end));
        [time.wrapping_sub(self.time), committed.wrapping_sub(end).wrapping_add(lag), end.wrapping_sub(self.end), lag]
    }

    fn apply(self, [time, committed, end, lag]: [i64; 4]) -> Self {
        let (time, end) = (self.time.wrapping_add(time), self.end.wrapping_add(end));
        let point = Point {
            at: self.point.at.wrapping_add_signed(time),
            committed: self.point.committed.wrapping_add(committed.wrapping_add(end).wrapping_sub(lag)),
            end: self.point.end.wrapping_add(end),
            lag: self.point.lag.wrapping_add_signed(lag),
        };
        Self { point, time, end }
    }
}

/// Points in chronological order.
#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetHistory {
    /// The first and the last point.
    ends: Option<(Trend, Trend)>,
    /// The encoded difference between each point and the next.
    deltas: Vec<u8>,
}

impl OffsetHistory {
    pub(crate) fn add(&mut self, point: Point) {
        match &mut self.ends {
            None => self.ends = Some([Trend { point, time: 0, end: 0 }; 2].into()),
            Some((_, last)) => {
                if self.deltas.capacity() - self.deltas.len() < MAX_DELTA_BYTES {
                    // The buffer stops growing once it covers its time span, so doubling could waste half of it.
                    self.deltas.reserve_exact(MAX_DELTA_BYTES + self.deltas.len() / 8);
                }
                let delta = last.delta_to(point);
                for number in delta {
                    codec::encode::long(number, &mut self.deltas);
                }
                *last = last.apply(delta);
            }
        }
    }

    pub(crate) fn remove_before(&mut self, time: u64) {
        let mut deltas = Cursor::new(&self.deltas);
        while let Some((first, last)) = self.ends.filter(|(first, _)| first.point.at < time) {
            self.ends = read_delta(&mut deltas).map(|delta| (first.apply(delta), last));
        }
        self.deltas.drain(..deltas.offset());
    }

    pub(crate) fn first(&self) -> Option<Point> {
        self.ends.map(|(first, _)| first.point)
    }

    pub(crate) fn last(&self) -> Option<Point> {
        self.ends.map(|(_, last)| last.point)
    }

    pub(crate) fn points(&self) -> impl Iterator<Item = Point> + Clone {
        let mut deltas = Cursor::new(&self.deltas);
        let first = self.ends.map(|(first, _)| first);
        iter::successors(first, move |trend| Some(trend.apply(read_delta(&mut deltas)?))).map(|trend| trend.point)
    }

    #[cfg(test)]
    pub(crate) fn heap_bytes(&self) -> usize {
        self.deltas.capacity()
    }
}

fn read_delta(deltas: &mut Cursor<'_>) -> Option<[i64; 4]> {
    Some([deltas.long().ok()?, deltas.long().ok()?, deltas.long().ok()?, deltas.long().ok()?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn points_round_trip() {
        let offsets = [0, 1, -1, 63, 64, 5_000_000_000, i64::MAX, i64::MIN, 7];
        let points: Vec<Point> = (0..)
            .zip(offsets)
            .map(|(at, offset)| Point {
                at: at * 2_000,
                committed: offset,
                end: -offset.max(-9),
                lag: offset.unsigned_abs(),
            })
            .collect();
        let mut offsets = OffsetHistory::default();
        for point in &points {
            offsets.add(*point);
        }
        assert!(offsets.points().eq(points.iter().copied()));
        offsets.remove_before(5_000);
        assert!(offsets.points().eq(points[3..].iter().copied()));
        assert_eq!((offsets.first(), offsets.last()), (Some(points[3]), Some(points[8])));
        offsets.remove_before(u64::MAX);
        assert_eq!((offsets.first(), offsets.points().count()), (None, 0));
    }
}
