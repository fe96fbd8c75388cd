//! Orders each layer to minimize edge crossings.
//!
//! Alternating sweeps sort each layer by the positions of the neighbours, and swap adjacent slots where that removes
//! crossings. The best order found is used. In this module, the `y` of a slot is its index in its layer.

use super::{Rows, Slot};

/// The number of passes. More passes change little.
const SWEEPS: usize = 16;

pub(super) fn find(slots: &mut [Slot], rows: &Rows) -> Rows {
    let mut rows = rows.clone();
    for row in &rows {
        number(slots, row);
    }
    let mut best = (crossings(slots, &rows), rows.clone());
    for sweep in 0..SWEEPS {
        if best.0 == 0 {
            break;
        }
        let count = rows.len();
        for index in 0..count {
            let row = &mut rows[if sweep % 2 == 0 { index } else { count - 1 - index }];
            row.sort_by_cached_key(|slot| barycenter(slots, *slot, sweep % 2));
            number(slots, row);
        }
        swap_adjacent(slots, &mut rows);
        let crossings = crossings(slots, &rows);
        if crossings < best.0 {
            best = (crossings, rows.clone());
        }
    }
    best.1
}

fn number(slots: &mut [Slot], row: &[usize]) {
    for (position, slot) in (0..).zip(row) {
        slots[*slot].y = position;
    }
}

/// The mean position of a slot's neighbours on one side, in thousandths; its own position if it has none.
fn barycenter(slots: &[Slot], slot: usize, side: usize) -> i64 {
    let neighbours = &slots[slot].neighbours[side];
    let sum: i64 = neighbours.iter().map(|neighbour| slots[*neighbour].y * 1000).sum();
    let count = i64::try_from(neighbours.len()).unwrap_or(i64::MAX);
    if count == 0 { slots[slot].y * 1000 } else { sum / count }
}

/// Swaps adjacent slots of a layer if that reduces crossings.
fn swap_adjacent(slots: &mut [Slot], rows: &mut Rows) {
    for row in rows {
        for position in 1..row.len() {
            let (upper, lower) = (row[position - 1], row[position]);
            if gain(slots, upper, lower) > 0 {
                row.swap(position - 1, position);
                (slots[upper].y, slots[lower].y) = (slots[lower].y, slots[upper].y);
            }
        }
    }
}

/// The number of crossings that swapping two adjacent slots removes.
fn gain(slots: &[Slot], upper: usize, lower: usize) -> i64 {
    let mut gain = 0;
    for (uppers, lowers) in slots[upper].neighbours.iter().zip(&slots[lower].neighbours) {
        for above in uppers {
            gain += lowers.iter().map(|below| (slots[*above].y - slots[*below].y).signum()).sum::<i64>();
        }
    }
    gain
}

/// The number of edge crossings between all layers.
fn crossings(slots: &[Slot], rows: &Rows) -> usize {
    let mut count = 0;
    for pair in rows.windows(2) {
        // A Fenwick tree that counts the edge ends at each position so far.
        let mut ends = vec![0; pair[1].len() + 1];
        let mut all = 0;
        for slot in &pair[0] {
            let mut heights: Vec<usize> = slots[*slot].neighbours[1]
                .iter()
                .map(|neighbour| usize::try_from(slots[*neighbour].y).unwrap_or_default() + 1)
                .collect();
            heights.sort_unstable();
            for height in &heights {
                let mut at = *height;
                count += all;
                while at > 0 {
                    count -= ends[at];
                    at &= at - 1;
                }
            }
            for height in heights {
                let mut at = height;
                all += 1;
                while at < ends.len() {
                    ends[at] += 1;
                    at += at.isolate_lowest_one();
                }
            }
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two layers with edges between them.
    fn slots(counts: [usize; 2], edges: &[(usize, usize)]) -> (Vec<Slot>, Rows) {
        let slot = |layer| Slot { layer, y: 0, height: 40, is_passage: false, neighbours: Default::default() };
        let mut slots: Vec<Slot> = (0..counts[0]).map(|_| slot(0)).chain((0..counts[1]).map(|_| slot(1))).collect();
        for (from, to) in edges {
            slots[*from].neighbours[1].push(counts[0] + to);
            slots[counts[0] + to].neighbours[0].push(*from);
        }
        (slots, vec![(0..counts[0]).collect(), (counts[0]..counts[0] + counts[1]).collect()])
    }

    fn count(slots: &mut [Slot], rows: &Rows) -> usize {
        for row in rows {
            number(slots, row);
        }
        crossings(slots, rows)
    }

    #[test]
    fn crossings_are_counted_and_removed() {
        let edges = [(0, 2), (1, 1), (2, 0), (0, 1)];
        let (mut slots, rows) = slots([3, 3], &edges);
        assert_eq!(count(&mut slots, &rows), 4);
        let rows = find(&mut slots, &rows);
        assert_eq!(count(&mut slots, &rows), 0);
    }
}
