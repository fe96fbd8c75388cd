//! Lays out nodes in layers from left to right, in the direction of the records.
//!
//! This is Sugiyama's method: break cycles, assign each node to a layer, order each layer to minimize crossings
//! (`order`), and assign heights that straighten edges (`height`). All arithmetic is in integers, so that a diagram is
//! the same on every machine. Disconnected components are stacked vertically.

mod order;
mod height;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The height that an edge occupies in a layer that it passes through.
const DUMMY_HEIGHT: i64 = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Item {
    pub(super) height: i64,
    /// The leftmost layer that the item may be in.
    pub(super) first_layer: usize,
}

/// An item, or a dummy node through which edges cross a layer.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    pub(super) layer: usize,
    /// The vertical position of its centre.
    pub(super) y: i64,
    pub(super) height: i64,
    is_passage: bool,
    /// The connected slots in the previous and in the next layer.
    pub(super) neighbours: [Vec<usize>; 2],
}

#[derive(Debug, Default)]
pub(super) struct Layout {
    /// The items in input order, followed by the dummy nodes.
    pub(super) slots: Vec<Slot>,
    /// For each edge the slots that it connects, from its first item to its last.
    pub(super) routes: Vec<Vec<usize>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Side {
    Left,
    Right,
}

/// The slots of each layer, from top to bottom.
type Rows = Vec<Vec<usize>>;

/// Lays out the items. An edge is a list of items: its source, any items that it must pass through, and its target.
pub(super) fn layout(items: &[Item], edges: &[Vec<usize>]) -> Layout {
    let ends: Vec<(usize, usize)> = edges.iter().map(|edge| (edge[0], edge[edge.len() - 1])).collect();
    let ranks = ranks(items.len(), &ends);
    let chains: Vec<Chain> =
        edges.iter().zip(ends).map(|(edge, (from, to))| Chain::new(edge, ranks[from] > ranks[to])).collect();
    let slot = |(item, layer): (&Item, usize)| Slot {
        layer,
        y: 0,
        height: item.height,
        is_passage: false,
        neighbours: Default::default(),
    };
    let mut layout = Layout { slots: items.iter().zip(layers(items, &chains)).map(slot).collect(), routes: Vec::new() };
    layout.connect(&chains);
    let mut top = 0;
    for part in layout.parts() {
        let rows = layout.rows(&part);
        let rows = order::find(&mut layout.slots, &rows);
        height::find(&mut layout.slots, &rows);
        let highest = part.iter().map(|slot| &layout.slots[*slot]).map(|slot| slot.y - slot.height / 2).min();
        let down = top - highest.unwrap_or_default();
        for slot in &part {
            let slot = &mut layout.slots[*slot];
            slot.y += down;
            top = top.max(slot.y + slot.height / 2);
        }
        top += height::GAP;
    }
    layout
}

/// The items of an edge from left to right.
#[derive(Debug)]
struct Chain {
    items: Vec<usize>,
    /// Whether the edge is reversed, because it closes a cycle.
    is_backward: bool,
}

impl Chain {
    fn new(edge: &[usize], is_backward: bool) -> Self {
        let mut items = edge.to_vec();
        if is_backward {
            items.reverse();
        }
        Self { items, is_backward }
    }

    fn steps(&self) -> impl Iterator<Item = (usize, usize)> {
        self.items.windows(2).map(|step| (step[0], step[1])).filter(|(from, to)| from != to)
    }
}

/// The topological rank of each item, ignoring the edges that close a cycle.
fn ranks(count: usize, edges: &[(usize, usize)]) -> Vec<usize> {
    let mut waits_for = vec![0; count];
    let mut followers = vec![Vec::new(); count];
    for (from, to) in edges.iter().filter(|(from, to)| from != to) {
        waits_for[*to] += 1;
        followers[*from].push(*to);
    }
    let all = waits_for.clone();
    let mut ranks = vec![None; count];
    let mut ready: VecDeque<usize> = (0..count).filter(|item| waits_for[*item] == 0).collect();
    for rank in 0..count {
        let next = ready.pop_front().or_else(|| {
            // No item is ready, so break a cycle. Prefer an item that has a ranked predecessor, and then the item with
            // the fewest unranked predecessors.
            let left = (0..count).filter(|item| ranks[*item].is_none());
            left.min_by_key(|item| (waits_for[*item] == all[*item], waits_for[*item]))
        });
        let Some(item) = next else { break };
        ranks[item] = Some(rank);
        for follower in &followers[item] {
            waits_for[*follower] -= 1;
            if waits_for[*follower] == 0 && ranks[*follower].is_none() {
                ready.push_back(*follower);
            }
        }
    }
    ranks.into_iter().map(Option::unwrap_or_default).collect()
}

/// Assigns each item to a layer after those of its predecessors. An item with at least as many outgoing as incoming
/// edges is placed as close to its successors as possible.
fn layers(items: &[Item], chains: &[Chain]) -> Vec<usize> {
    let steps: BTreeSet<(usize, usize)> = chains.iter().flat_map(Chain::steps).collect();
    let (mut before, mut behind) = (vec![0; items.len()], vec![Vec::new(); items.len()]);
    for (from, to) in &steps {
        behind[*from].push(*to);
        before[*to] += 1;
    }
    let ranks = ranks(items.len(), &steps.into_iter().collect::<Vec<_>>());
    let mut order: Vec<usize> = (0..items.len()).collect();
    order.sort_by_key(|item| ranks[*item]);
    let mut layers: Vec<usize> = items.iter().map(|item| item.first_layer).collect();
    for item in &order {
        for next in &behind[*item] {
            layers[*next] = layers[*next].max(layers[*item] + 1);
        }
    }
    for item in order.into_iter().rev() {
        let nearest = behind[item].iter().map(|next| layers[*next]).min();
        if let Some(nearest) = nearest.filter(|_| behind[item].len() >= before[item]) {
            layers[item] = nearest - 1;
        }
    }
    layers
}

impl Layout {
    /// Routes each edge. Edges with a common source or target share dummy nodes as far as possible, so that the records
    /// of a topic are drawn as one stream that splits.
    fn connect(&mut self, chains: &[Chain]) {
        let mut degrees = BTreeMap::new();
        for (from, to) in chains.iter().flat_map(Chain::steps) {
            *degrees.entry((from, Side::Right)).or_insert(0) += 1;
            *degrees.entry((to, Side::Left)).or_insert(0) += 1;
        }
        let mut passages = BTreeMap::new();
        let mut links = BTreeSet::new();
        for chain in chains {
            let mut route = vec![chain.items[0]];
            for (from, to) in chain.steps() {
                let stream = [(from, Side::Right), (to, Side::Left)].into_iter().max_by_key(|end| degrees[end]);
                for layer in self.slots[from].layer + 1..self.slots[to].layer {
                    route.push(*passages.entry((stream, layer)).or_insert_with(|| {
                        let neighbours = Default::default();
                        self.slots.push(Slot { layer, y: 0, height: DUMMY_HEIGHT, is_passage: true, neighbours });
                        self.slots.len() - 1
                    }));
                }
                route.push(to);
            }
            links.extend(route.windows(2).map(|link| (link[0], link[1])));
            if chain.is_backward {
                route.reverse();
            }
            self.routes.push(route);
        }
        for (left, right) in links {
            self.slots[left].neighbours[1].push(right);
            self.slots[right].neighbours[0].push(left);
        }
    }

    /// The connected components, largest first, each ordered so that neighbours are close together.
    fn parts(&self) -> Vec<Vec<usize>> {
        let mut seen = vec![false; self.slots.len()];
        let mut parts = Vec::new();
        for first in 0..self.slots.len() {
            let mut part = Vec::new();
            let mut open = vec![first];
            while let Some(slot) = open.pop() {
                if !std::mem::replace(&mut seen[slot], true) {
                    part.push(slot);
                    open.extend(self.slots[slot].neighbours.iter().flatten().rev());
                }
            }
            parts.push(part);
        }
        parts.retain(|part| !part.is_empty());
        parts.sort_by_key(|part| std::cmp::Reverse(part.len()));
        parts
    }

    fn rows(&self, part: &[usize]) -> Rows {
        let count = part.iter().map(|slot| self.slots[*slot].layer + 1).max().unwrap_or_default();
        let mut rows = vec![Vec::new(); count];
        for slot in part {
            rows[self.slots[*slot].layer].push(*slot);
        }
        rows
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn items(heights: &[i64]) -> Vec<Item> {
        heights.iter().map(|height| Item { height: *height, first_layer: 0 }).collect()
    }

    #[test]
    fn records_flow_to_the_right() {
        // A chain of producer, topic, processor, topic and consumer, in which the processor also writes to the first
        // topic.
        let layout = layout(&items(&[40; 5]), &[[0, 1], [1, 2], [2, 3], [3, 4], [2, 1]].map(Vec::from));
        assert_eq!(layout.slots.iter().map(|slot| slot.layer).collect::<Vec<_>>(), [0, 1, 2, 3, 4]);
        assert!(layout.slots.iter().all(|slot| slot.y == 20), "the nodes are aligned");
    }

    #[test]
    fn edges_of_one_node_share_dummy_nodes() {
        let edges = [[0, 1], [1, 2], [2, 3], [0, 3], [3, 4], [0, 4], [0, 5]].map(Vec::from);
        let layout = layout(&items(&[40; 6]), &edges);
        assert_eq!(layout.routes[3][..3], layout.routes[5][..3]);
    }

    #[test]
    fn intermediate_items_lie_between_the_ends_of_an_edge() {
        let layout = layout(&items(&[40, 40, 9, 9]), &[vec![0, 2, 1], vec![1, 3, 0]]);
        assert_eq!(layout.slots.iter().map(|slot| slot.layer).collect::<Vec<_>>(), [0, 2, 1, 1]);
        assert_eq!(layout.routes, [[0, 2, 1], [1, 3, 0]]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn nothing_overlaps_and_every_edge_connects_its_nodes(
            heights in proptest::collection::vec(10..60_i64, 1..60),
            pairs in proptest::collection::vec((any::<usize>(), any::<usize>()), 0..120),
        ) {
            let edges: Vec<Vec<usize>> =
                pairs.iter().map(|(from, to)| vec![from % heights.len(), to % heights.len()]).collect();
            let layout = layout(&items(&heights), &edges);
            for (edge, route) in edges.iter().zip(&layout.routes) {
                prop_assert_eq!((route.first(), route.last()), (edge.first(), edge.last()));
                let layers: Vec<usize> = route.iter().map(|slot| layout.slots[*slot].layer).collect();
                prop_assert!(layers.windows(2).all(|pair| pair[0].abs_diff(pair[1]) == 1));
            }
            let all: Vec<usize> = (0..layout.slots.len()).collect();
            for row in layout.rows(&all) {
                let mut row: Vec<&Slot> = row.into_iter().map(|slot| &layout.slots[slot]).collect();
                row.sort_by_key(|slot| slot.y);
                for pair in row.windows(2) {
                    prop_assert!(pair[1].y - pair[0].y >= i64::midpoint(pair[0].height, pair[1].height));
                }
            }
        }
    }
}
