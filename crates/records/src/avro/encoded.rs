//! Validates and navigates encoded Avro values without allocating, for filters.
//!
//! It accepts the same bytes and yields the same values as the codec's conversion to JSON.

use codec::dynamic::{Arena, JsonCodec, Logical, Node, NodeId, Primitive};
use codec::{Cursor, Decimal, Decode as _, DecodeError, Duration};

use crate::datum::{Container, Datum};
use crate::detect;

/// An encoded value.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Encoded<'a> {
    arena: &'a Arena,
    node: NodeId,
    /// The input from the start of the value. It extends to the end, because length checks depend on what remains.
    bytes: &'a [u8],
    /// Whether the value is a root of `bytes`, which has no length.
    is_raw: bool,
}

impl<'a> Encoded<'a> {
    pub(crate) fn new(codec: &'a JsonCodec, bytes: &'a [u8]) -> Self {
        Self { arena: &codec.arena, node: codec.root, bytes, is_raw: codec.arena.is_bytes(codec.root) }
    }

    /// Whether the bytes are exactly one value of the schema.
    pub(crate) fn is_valid(self) -> bool {
        let mut cursor = Cursor::new(self.bytes);
        self.is_raw || skip(self.arena, self.node, &mut cursor).and_then(|()| cursor.finish()).is_ok()
    }

    /// The view of a valid value.
    pub(crate) fn datum(self) -> Datum<'a> {
        self.read(&mut Cursor::new(self.bytes)).unwrap_or(Datum::Null)
    }

    /// Whether `test` accepts a field, an entry, an item, or the branch of a union.
    pub(crate) fn any(self, test: &mut dyn FnMut(&str, Self) -> bool) -> bool {
        let (mut cursor, mut is_found) = (Cursor::new(self.bytes), false);
        match self.arena.node(self.node) {
            Node::Record { fields, .. } => {
                let mut previous = None;
                fields.iter().any(|field| {
                    previous.replace(field.node).is_none_or(|node| skip(self.arena, node, &mut cursor).is_ok())
                        && test(&field.name, self.at(field.node, &cursor))
                })
            }
            collection @ (Node::Array(node) | Node::Map(node)) => {
                let read = cursor.array(|cursor| {
                    let name = if matches!(collection, Node::Map(_)) { cursor.str()? } else { "" };
                    is_found = is_found || test(name, self.at(*node, cursor));
                    skip(self.arena, *node, cursor)
                });
                read.is_ok() && is_found
            }
            Node::Union(branches) => select(branches, &mut cursor)
                .is_ok_and(|branch| test(self.arena.node(*branch).name(), self.at(*branch, &cursor))),
            _ => false,
        }
    }

    /// The member with this name. If a map repeats a key, the last entry counts.
    pub(crate) fn field(self, name: &str) -> Option<Self> {
        let (is_map, mut found) = (matches!(self.arena.node(self.node), Node::Map(_)), None);
        self.any(&mut |member, value| {
            if member == name {
                found = Some(value);
            }
            found.is_some() && !is_map
        });
        found
    }

    fn at(self, node: NodeId, cursor: &Cursor<'a>) -> Self {
        Self { node, bytes: cursor.rest(), ..self }
    }

    fn read(self, cursor: &mut Cursor<'a>) -> Result<Datum<'a>, DecodeError> {
        Ok(match self.arena.node(self.node) {
            Node::Primitive { logical, .. } if self.is_raw => binary(logical.as_ref(), self.bytes),
            Node::Primitive { primitive: base, logical } => primitive(*base, logical.as_ref(), cursor)?,
            Node::Fixed { size, logical, .. } => binary(logical.as_ref(), self.bytes.get(..*size).unwrap_or_default()),
            Node::Enum { symbols, .. } => Datum::Text(select(symbols, cursor)?.into()),
            Node::Array(_) => Datum::List(Container::Avro(self)),
            Node::Map(_) | Node::Record { .. } => Datum::Object(Container::Avro(self)),
            Node::Union(branches) => {
                let branch = *select(branches, cursor)?;
                if self.arena.is_null(branch) || is_optional(self.arena, branches) {
                    self.at(branch, cursor).datum()
                } else {
                    Datum::Object(Container::Avro(self))
                }
            }
            Node::Pending => Datum::Null,
        })
    }
}

/// Whether a union consists of `null` and one other type, so that its JSON does not name the branch.
pub(crate) fn is_optional(arena: &Arena, branches: &[NodeId]) -> bool {
    branches.len() == 2 && branches.iter().any(|branch| arena.is_null(*branch))
}

pub(super) fn skip(arena: &Arena, node: NodeId, cursor: &mut Cursor<'_>) -> Result<(), DecodeError> {
    match arena.node(node) {
        Node::Primitive { primitive, .. } => match primitive {
            Primitive::Null => Ok(()),
            Primitive::Boolean => cursor.boolean().map(drop),
            Primitive::Int => cursor.int().map(drop),
            Primitive::Long => cursor.long().map(drop),
            Primitive::Float => cursor.float().map(drop),
            Primitive::Double => cursor.double().map(drop),
            Primitive::Bytes => cursor.byte_slice().map(drop),
            Primitive::String => cursor.str().map(drop),
        },
        Node::Fixed { size, .. } => cursor.nested(|cursor| (0..*size).try_for_each(|_| cursor.fixed::<1>().map(drop))),
        Node::Enum { symbols, .. } => cursor.nested(|cursor| select(symbols, cursor).map(drop)),
        Node::Array(items) => cursor.array(|cursor| skip(arena, *items, cursor)).map(drop),
        Node::Map(values) => cursor.array(|cursor| cursor.str().and_then(|_| skip(arena, *values, cursor))).map(drop),
        Node::Union(branches) => skip(arena, *select(branches, cursor)?, cursor),
        Node::Record { fields, .. } => {
            cursor.nested(|cursor| fields.iter().try_for_each(|field| skip(arena, field.node, cursor)))
        }
        Node::Pending => Ok(()),
    }
}

/// Reads the index of an enum symbol or a union branch.
fn select<'t, T>(choices: &'t [T], cursor: &mut Cursor<'_>) -> Result<&'t T, DecodeError> {
    Ok(&choices[cursor.branch("", choices.len())?])
}

fn primitive<'a>(
    base: Primitive,
    logical: Option<&Logical>,
    cursor: &mut Cursor<'a>,
) -> Result<Datum<'a>, DecodeError> {
    Ok(match (base, logical) {
        (Primitive::Null, _) => Datum::Null,
        (Primitive::Boolean, _) => Datum::Boolean(cursor.boolean()?),
        (Primitive::Int | Primitive::Long, Some(Logical::Time(time))) => Datum::Time(*time, cursor.long()?),
        (Primitive::Int | Primitive::Long, _) => Datum::Integer(cursor.long()?),
        // A float has the value that is displayed: as a double, 0.1 would be 0.10000000149011612.
        (Primitive::Float, _) => Datum::Double(cursor.float()?.to_string().parse().unwrap_or(f64::NAN)),
        (Primitive::Double, _) => Datum::Double(cursor.double()?),
        (Primitive::Bytes, _) => binary(logical, cursor.byte_slice()?),
        (Primitive::String, _) => Datum::Text(cursor.str()?.into()),
    })
}

fn binary<'a>(logical: Option<&Logical>, bytes: &'a [u8]) -> Datum<'a> {
    let text = |text: String| Datum::Text(text.into());
    let datum = match logical {
        Some(Logical::Uuid) => detect::uuid(bytes).map(text),
        Some(Logical::Duration) => Duration::decode(&mut Cursor::new(bytes)).ok().map(|span| text(span.to_string())),
        Some(Logical::Decimal { scale, .. }) if *scale < u16::MAX.into() => {
            Decimal::<0>::from_be_bytes(bytes).map(|number| decimal(number.unscaled(), *scale as usize))
        }
        _ => None,
    };
    datum.unwrap_or(Datum::Bytes(bytes))
}

fn decimal(unscaled: i128, scale: usize) -> Datum<'static> {
    let mut text = format!("{unscaled:0width$}", width = scale + 1 + usize::from(unscaled < 0));
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    Datum::Decimal(text)
}
