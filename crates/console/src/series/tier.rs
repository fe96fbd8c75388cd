//! The points of one series at one resolution, in about four bytes each.
//!
//! The last three points can still change, so they are stored plainly. Older ones are packed: a whole number stays exact,
//! and any other value keeps more digits than a chart shows.

use std::iter;

use codec::Cursor;

use super::{Metric, Point};

/// The number of low mantissa bits that a packed fraction loses. The relative error is at most 0.05 %.
const DROPPED_BITS: u32 = 13;

/// The size of the largest packed point: two varints.
const MAX_POINT_BYTES: usize = 16;

#[derive(Debug)]
pub(super) struct Tier {
    /// The resolution, in seconds.
    step: u32,
    /// For each older point, the time since its predecessor less `step`, and its value.
    packed: Vec<u8>,
    /// The time of the predecessor of the first packed point, and the time of the last one.
    packed_times: (u32, u32),
    newest: [Point; 3],
    newest_count: u8,
    /// The number of samples in the last point.
    samples: u16,
}

impl Tier {
    pub(super) fn new(step: u32) -> Self {
        let newest = Default::default();
        Self { step, packed: Vec::new(), packed_times: (0, 0), newest, newest_count: 0, samples: 0 }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.newest_count == 0
    }

    /// The points, oldest first.
    pub(super) fn points(&self) -> impl Iterator<Item = Point> {
        let (mut bytes, mut at) = (Cursor::new(&self.packed), self.packed_times.0);
        let packed = iter::from_fn(move || unpack(&mut bytes, &mut at, self.step));
        packed.chain(self.newest.into_iter().take(self.newest_count.into()))
    }

    /// Merges a sample into the last point if both are in the same step, and otherwise starts a point.
    pub(super) fn add(&mut self, (at, value): Point, metric: Metric) {
        match self.newest[..self.newest_count.into()].last_mut() {
            Some(last) if last.0 / self.step == at / self.step && !last.1.is_nan() => {
                self.samples = self.samples.saturating_add(1);
                let mean = last.1 + (value - last.1) / f32::from(self.samples);
                *last = (at, if metric.shows_peaks() { last.1.max(value) } else { mean });
            }
            _ => self.push((at, value)),
        }
    }

    pub(super) fn push(&mut self, point: Point) {
        let [first, second, third] = self.newest;
        if self.newest_count < 3 {
            self.newest[usize::from(self.newest_count)] = point;
            self.newest_count += 1;
        } else if first.1.to_bits() == second.1.to_bits() && second.1.to_bits() == third.1.to_bits() {
            self.newest = [first, third, point];
        } else {
            self.pack(first);
            self.newest = [second, third, point];
        }
        self.samples = 1;
    }

    /// Drops the points before a time, except the last of them, from which the line enters a chart.
    pub(super) fn remove_before(&mut self, time: u32) {
        while self.points().nth(1).is_some_and(|(at, _)| at < time) {
            if self.packed.is_empty() {
                self.newest.rotate_left(1);
                self.newest_count -= 1;
            } else {
                let mut bytes = Cursor::new(&self.packed);
                unpack(&mut bytes, &mut self.packed_times.0, self.step);
                self.packed.drain(..bytes.offset());
            }
        }
    }

    #[cfg(test)]
    pub(super) fn heap_bytes(&self) -> usize {
        self.packed.capacity()
    }

    fn pack(&mut self, (at, value): Point) {
        if self.packed.is_empty() {
            self.packed_times = (at, at);
        }
        if self.packed.capacity() - self.packed.len() < MAX_POINT_BYTES {
            // A tier stops growing once it covers its span, so doubling could waste half of it.
            self.packed.reserve_exact(2 * MAX_POINT_BYTES + self.packed.len() / 8);
        }
        codec::encode::long(i64::from(at) - i64::from(self.packed_times.1) - i64::from(self.step), &mut self.packed);
        codec::encode::long(encode(value), &mut self.packed);
        self.packed_times.1 = at;
    }
}

/// Reads the point after the one at time `at`, and advances `at`.
fn unpack(bytes: &mut Cursor<'_>, at: &mut u32, step: u32) -> Option<Point> {
    *at = u32::try_from(i64::from(*at) + i64::from(step) + bytes.long().ok()?).ok()?;
    Some((*at, decode(bytes.long().ok()?)))
}

/// A whole or large value is its own code. A negative code holds the high bits of any other value.
#[expect(clippy::cast_possible_truncation, reason = "the value is rounded and in range")]
fn encode(value: f32) -> i64 {
    if (1e3..1e18).contains(&value) || ((0.0..1e3).contains(&value) && value.fract() == 0.0) {
        return value.round() as i64;
    }
    -1 - i64::from(value.to_bits().saturating_add(1 << (DROPPED_BITS - 1)) >> DROPPED_BITS)
}

#[expect(clippy::cast_precision_loss, reason = "the code was an `f32`")]
fn decode(code: i64) -> f32 {
    u32::try_from(-1 - code).map_or(code as f32, |bits| f32::from_bits(bits << DROPPED_BITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packing_keeps_times_whole_numbers_and_gaps() {
        let values = [0.0, 41_260.0, 16_777_215.0, 5e12, f32::NAN, 0.000_123_4, 999.9, 1234.5, 7.0, 1.0, 2.0, 3.0];
        let points: Vec<Point> = (0..).map(|index| 1_800_000_000 + index * index * 40).zip(values).collect();
        let mut tier = Tier::new(300);
        for point in &points {
            tier.push(*point);
        }
        for dropped in 0..points.len() {
            tier.remove_before(points[dropped].0 + 1);
            assert_eq!(tier.points().count(), points.len() - dropped);
            for ((at, value), (expected_at, expected)) in tier.points().zip(&points[dropped..]) {
                let tolerance = if expected.fract() == 0.0 { 0.0 } else { expected * 0.0005 };
                let is_close = (value - expected).abs() <= tolerance || (value.is_nan() && expected.is_nan());
                assert!(at == *expected_at && is_close, "{at} {value} for {expected}");
            }
        }
    }
}
