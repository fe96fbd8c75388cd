//! Rewrites an encoded Avro value as generated types encode it.
//!
//! Avro leaves two things open: the order of map entries, and the length of a decimal, which a default can pad.

use codec::dynamic::{Arena, Logical, Node, NodeId, Primitive};
use codec::{Cursor, Decimal, Decode as _, DecodeError, Encode as _, encode};

use super::encoded::skip;

/// Reads one value, and returns it with sorted maps and decimals of minimal length.
pub(super) fn rewrite(arena: &Arena, node: NodeId, cursor: &mut Cursor<'_>) -> Result<Vec<u8>, DecodeError> {
    let mut out = Vec::new();
    let append = |bytes: &Vec<u8>, out: &mut Vec<u8>| out.extend_from_slice(bytes);
    match arena.node(node) {
        Node::Primitive { primitive: Primitive::Bytes, logical: Some(Logical::Decimal { .. }) } => {
            Decimal::<0>::decode(cursor)?.encode(&mut out);
        }
        Node::Array(items) => encode::array(&cursor.array(|cursor| rewrite(arena, *items, cursor))?, &mut out, append),
        Node::Map(values) => encode::map(&cursor.map(|cursor| rewrite(arena, *values, cursor))?, &mut out, append),
        Node::Union(branches) => {
            let index = cursor.branch("", branches.len())?;
            encode::index(index, &mut out);
            out.extend(rewrite(arena, branches[index], cursor)?);
        }
        Node::Record { fields, .. } => {
            for field in fields {
                out.extend(rewrite(arena, field.node, cursor)?);
            }
        }
        _ => {
            let start = cursor.rest();
            skip(arena, node, cursor)?;
            out.extend_from_slice(&start[..start.len() - cursor.rest().len()]);
        }
    }
    Ok(out)
}
