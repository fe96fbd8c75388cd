//! Detects whether two schemas have the same encoding.
//!
//! Record names and docs may differ, but the structure may not. A reader may have additional symbols and branches
//! after those of the writer.

use std::collections::HashSet;

use topology_codec::dynamic::{Arena, Logical, Node, NodeId, Primitive};

use super::MAX_DEPTH;

/// Whether records of `writer` can be decoded as `reader` without conversion.
pub(super) fn are_same(arena: &Arena, writer: NodeId, reader: NodeId) -> bool {
    Comparison { arena, assumed: HashSet::new() }.same(writer, reader, 0)
}

struct Comparison<'a> {
    arena: &'a Arena,
    /// The pairs already visited. Recursive types are assumed equal unless a difference is found.
    assumed: HashSet<(NodeId, NodeId)>,
}

impl Comparison<'_> {
    fn same(&mut self, writer: NodeId, reader: NodeId, depth: usize) -> bool {
        if depth > MAX_DEPTH {
            return false;
        }
        if !self.assumed.insert((writer, reader)) {
            return true;
        }
        let depth = depth + 1;
        match (self.arena.node(writer), self.arena.node(reader)) {
            (Node::Primitive { primitive: a, logical: la }, Node::Primitive { primitive: b, logical: lb }) => {
                (a == b || (*a == Primitive::Int && *b == Primitive::Long)) && fit(la.as_ref(), lb.as_ref())
            }
            (Node::Fixed { name: a, size: sa, logical: la }, Node::Fixed { name: b, size: sb, logical: lb }) => {
                a.simple() == b.simple() && sa == sb && fit(la.as_ref(), lb.as_ref())
            }
            (Node::Enum { name: a, symbols: sa, .. }, Node::Enum { name: b, symbols: sb, .. }) => {
                a.simple() == b.simple() && sb.starts_with(sa)
            }
            (Node::Array(a), Node::Array(b)) | (Node::Map(a), Node::Map(b)) => self.same(*a, *b, depth),
            (Node::Union(a), Node::Union(b)) => {
                // Avro tells several named branches apart by their names, even if they have the same fields.
                let names =
                    |branches: &[NodeId]| branches.iter().filter_map(|id| full_name(self.arena.node(*id))).collect();
                let (written, read): (Vec<&str>, Vec<&str>) = (names(a), names(b));
                (read.len() <= 1 || read.starts_with(&written))
                    && a.len() <= b.len()
                    && a.iter().zip(b).all(|(a, b)| self.same(*a, *b, depth))
            }
            (Node::Record { fields: a, .. }, Node::Record { fields: b, .. }) => {
                a.len() == b.len() && a.iter().zip(b).all(|(a, b)| a.name == b.name && self.same(a.node, b.node, depth))
            }
            _ => false,
        }
    }
}

fn full_name(node: &Node) -> Option<&str> {
    match node {
        Node::Record { name, .. } | Node::Enum { name, .. } | Node::Fixed { name, .. } => Some(&name.full),
        _ => None,
    }
}

/// Whether the logical types are compatible. A missing logical type matches any other.
pub(super) fn fit(writer: Option<&Logical>, reader: Option<&Logical>) -> bool {
    match (writer, reader) {
        (Some(Logical::Decimal { scale: writer, .. }), Some(Logical::Decimal { scale: reader, .. })) => {
            writer == reader
        }
        (Some(writer), Some(reader)) => writer == reader,
        _ => true,
    }
}
