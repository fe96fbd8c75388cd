//! Seeks to the first subject with a given prefix in a persistent map.
//!
//! The map's own `range` is too slow: it finds its start by scanning almost all earlier entries.

use immutable_chunkmap::map::NodeRef;

use super::{NODE_SIZE, Persistent};
use crate::core::names::Subject;

/// Iterates in order over the entries whose subject is at least `start`.
pub(super) fn from<'a, V: Clone>(
    map: &'a Persistent<Subject, V>,
    start: &str,
) -> impl Iterator<Item = (&'a Subject, &'a V)> + use<'a, V> {
    // A stack of the nodes that remain to be visited, with the smallest on top.
    let mut stack = Vec::new();
    let mut next = map.root();
    while let Some(node) = next {
        let is_before = node.pairs().last().is_none_or(|(last, _)| last.as_str() < start);
        next = if is_before { node.right() } else { node.left() };
        if !is_before {
            stack.push(node);
        }
    }
    let start = start.to_owned();
    nodes(stack).flat_map(|node| node.pairs()).skip_while(move |(subject, _)| subject.as_str() < start.as_str())
}

/// Traverses each node on the stack and its right subtree, in order.
fn nodes<V: Clone>(
    mut stack: Vec<NodeRef<'_, Subject, V, NODE_SIZE>>,
) -> impl Iterator<Item = NodeRef<'_, Subject, V, NODE_SIZE>> {
    std::iter::from_fn(move || {
        let node = stack.pop()?;
        let mut next = node.right();
        while let Some(one) = next {
            next = one.left();
            stack.push(one);
        }
        Some(node)
    })
}
