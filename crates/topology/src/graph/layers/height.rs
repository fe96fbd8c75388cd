//! Assigns vertical positions that preserve the order of each layer, avoid overlaps, and straighten edges.

use super::{Rows, Slot};

/// The minimum distance between two slots of a layer.
pub(super) const GAP: i64 = 22;
/// The minimum distance between two dummy nodes.
const NARROW_GAP: i64 = 8;
/// The number of passes. More passes change little.
const SWEEPS: usize = 12;
/// The weight of a bend inside a long edge, relative to a bend at its end.
const LONG_EDGE_WEIGHT: i64 = 6;

pub(super) fn find(slots: &mut [Slot], rows: &Rows) {
    for row in rows {
        let mut bottom = 0;
        for slot in row {
            let slot = &mut slots[*slot];
            slot.y = bottom + slot.height / 2;
            bottom += slot.height + GAP;
        }
    }
    for sweep in 0..SWEEPS {
        let sides = if sweep + 4 > SWEEPS { 0..2 } else { sweep % 2..sweep % 2 + 1 };
        for index in 0..rows.len() {
            let row = &rows[if sweep % 2 == 0 { index } else { rows.len() - 1 - index }];
            straighten(slots, row, sides.clone());
        }
    }
}

/// Moves each slot of a layer as close to its neighbours as it can get without overlapping another slot.
fn straighten(slots: &mut [Slot], row: &[usize], sides: std::ops::Range<usize>) {
    let mut distance = 0;
    let mut distances = Vec::new();
    // Each block is a run of touching slots: the weighted sum of the target positions of its top, its total weight, and
    // its number of slots.
    let mut blocks: Vec<(i64, i64, usize)> = Vec::new();
    for (position, index) in row.iter().enumerate() {
        let slot = &slots[*index];
        if let Some(before) = position.checked_sub(1).map(|before| &slots[row[before]]) {
            let gap = if slot.is_passage && before.is_passage { NARROW_GAP } else { GAP };
            distance += i64::midpoint(before.height, slot.height) + 1 + gap;
        }
        distances.push(distance);
        let (sum, weight) = target_position(slots, *index, sides.clone());
        blocks.push((sum - distance * weight, weight, 1));
        merge(&mut blocks);
    }
    let tops = blocks.iter().flat_map(|(sum, weight, count)| (0..*count).map(|_| sum.div_euclid(*weight)));
    let heights: Vec<i64> = tops.zip(distances).map(|(top, distance)| top + distance).collect();
    for (slot, y) in row.iter().zip(heights) {
        slots[*slot].y = y;
    }
}

/// Merges the last two runs while their target positions are out of order. The merged run has their weighted average
/// position.
fn merge(blocks: &mut Vec<(i64, i64, usize)>) {
    while let [.., (sum, weight, count), (last_sum, last_weight, last_count)] = blocks.as_mut_slice() {
        if *sum * *last_weight <= *last_sum * *weight {
            break;
        }
        *sum += *last_sum;
        *weight += *last_weight;
        *count += *last_count;
        blocks.pop();
    }
}

/// The target position of a slot, as the weighted sum of its neighbours' positions and the total weight. A slot without
/// neighbours keeps its position.
fn target_position(slots: &[Slot], index: usize, sides: std::ops::Range<usize>) -> (i64, i64) {
    let slot = &slots[index];
    let neighbours = slot.neighbours[sides].iter().flatten().map(|neighbour| &slots[*neighbour]);
    let weigh = |neighbour: &Slot| if slot.is_passage && neighbour.is_passage { LONG_EDGE_WEIGHT } else { 1 };
    let all = neighbours.map(|neighbour| (neighbour.y * weigh(neighbour), weigh(neighbour)));
    let (sum, weight) = all.fold((0, 0), |(sum, weight), (y, more)| (sum + y, weight + more));
    if weight == 0 { (slot.y, 1) } else { (sum, weight) }
}
