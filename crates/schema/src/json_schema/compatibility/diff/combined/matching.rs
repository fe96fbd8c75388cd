//! Maximum-cardinality matching in a bipartite graph.

use std::collections::{BTreeMap, VecDeque};

use crate::collect::CollectMap as _;

/// A bipartite graph with its current matching.
#[derive(Debug)]
pub(super) struct Matching {
    edges: Vec<Vec<usize>>,
    left: Vec<Option<usize>>,
    right: Vec<Option<usize>>,
}

impl Matching {
    pub(super) fn new(left: usize, right: usize) -> Self {
        Self { edges: vec![Vec::new(); left], left: vec![None; left], right: vec![None; right] }
    }

    pub(super) fn connect(&mut self, left: usize, right: usize) {
        self.edges[left].push(right);
    }

    /// Matches two vertices. If no edge leads to them, the match is permanent.
    pub(super) fn fix(&mut self, left: usize, right: usize) {
        self.left[left] = Some(right);
        self.right[right] = Some(left);
    }

    pub(super) fn free_left(&self) -> Vec<usize> {
        free(&self.left)
    }

    pub(super) fn free_right(&self) -> Vec<usize> {
        free(&self.right)
    }

    /// Extends the matching to a maximum one. A matched vertex stays matched, but its partner may change.
    pub(super) fn grow(&mut self) {
        for start in self.free_left() {
            self.augment(start);
        }
    }

    pub(super) fn into_pairs(self) -> BTreeMap<usize, usize> {
        self.left.into_iter().enumerate().filter_map(|(left, right)| Some((left, right?))).collect_map()
    }

    /// Searches for an augmenting path from `start` to a free vertex on the right, and flips the matches along it.
    fn augment(&mut self, start: usize) {
        let mut came_from = BTreeMap::new();
        let mut queue = VecDeque::from([start]);
        while let Some(left) = queue.pop_front() {
            for &right in &self.edges[left] {
                if came_from.contains_key(&right) {
                    continue;
                }
                came_from.insert(right, left);
                match self.right[right] {
                    Some(next) => queue.push_back(next),
                    None => return self.swap(start, right, &came_from),
                }
            }
        }
    }

    fn swap(&mut self, start: usize, end: usize, came_from: &BTreeMap<usize, usize>) {
        let mut right = end;
        loop {
            let left = came_from[&right];
            let previous = self.left[left];
            self.fix(left, right);
            match previous {
                Some(before) if left != start => right = before,
                _ => return,
            }
        }
    }
}

fn free(side: &[Option<usize>]) -> Vec<usize> {
    (0..side.len()).filter(|index| side[*index].is_none()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_matches_are_reassigned_to_maximize_the_matching() {
        let mut matching = Matching::new(3, 3);
        for (left, right) in [(0, 0), (0, 1), (1, 0), (2, 1), (2, 2)] {
            matching.connect(left, right);
        }
        matching.grow();
        assert_eq!(matching.into_pairs(), BTreeMap::from([(0, 1), (1, 0), (2, 2)]));
    }

    #[test]
    fn a_vertex_without_a_free_partner_stays_unmatched() {
        let mut matching = Matching::new(2, 1);
        matching.connect(0, 0);
        matching.connect(1, 0);
        matching.grow();
        assert_eq!(matching.into_pairs().len(), 1);
    }
}
