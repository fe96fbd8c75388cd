//! Generates random values of an Avro schema.

use codec::dynamic::{Arena, JsonCodec, Logical, Node, NodeId, Primitive, Time};
use serde_json::Value;

use crate::sample::Dice;

/// The depth of records below which optional values are null and collections are empty, so that recursion ends.
const DEPTH: usize = 4;

/// A value that [`write`](super::write()) accepts.
pub(crate) fn sample(codec: &JsonCodec, dice: &mut Dice) -> Value {
    Sampler { arena: &codec.arena, dice, depth: 0 }.value(codec.root, "")
}

struct Sampler<'a> {
    arena: &'a Arena,
    dice: &'a mut Dice,
    depth: usize,
}

impl Sampler<'_> {
    /// `name` is the name of the enclosing field, which suggests plausible values.
    fn value(&mut self, id: NodeId, name: &str) -> Value {
        let arena = self.arena;
        let node = arena.node(id);
        if let Node::Primitive { logical: Some(logical), .. } | Node::Fixed { logical: Some(logical), .. } = node {
            match logical {
                Logical::Uuid => return self.dice.uuid().into(),
                Logical::Decimal { precision, scale } => return self.dice.decimal(*precision, *scale).into(),
                Logical::Time(time) => return self.time(*time).into(),
                Logical::Duration | Logical::Other(_) => {}
            }
        }
        match node {
            Node::Primitive { primitive, .. } => match primitive {
                Primitive::Null => Value::Null,
                Primitive::Boolean => self.dice.flag().into(),
                Primitive::Int | Primitive::Long => self.dice.whole(name).into(),
                Primitive::Float | Primitive::Double => self.dice.amount(name).into(),
                Primitive::Bytes => self.dice.bytes(8).into(),
                Primitive::String => self.dice.text(name).into(),
            },
            Node::Fixed { size, .. } => self.dice.bytes(*size).into(),
            Node::Enum { symbols, .. } => self.dice.one_of(symbols).clone().into(),
            Node::Array(items) => (0..self.count()).map(|_| self.value(*items, name)).collect(),
            Node::Map(values) => {
                (0..self.count()).map(|index| (format!("key-{index}"), self.value(*values, name))).collect()
            }
            Node::Union(branches) if self.depth > DEPTH && branches.iter().any(|id| arena.is_null(*id)) => Value::Null,
            Node::Union(branches) => {
                let branch = *self.dice.one_of(branches);
                arena.union_value(branches, branch, self.value(branch, name))
            }
            Node::Record { fields, .. } => {
                self.depth += 1;
                let record = fields.iter().map(|field| (&field.name, self.value(field.node, &field.name))).collect();
                self.depth -= 1;
                record
            }
            Node::Pending => Value::Null,
        }
    }

    fn count(&mut self) -> usize {
        if self.depth > DEPTH { 0 } else { self.dice.count() }
    }

    fn time(&mut self, time: Time) -> String {
        let millis = self.dice.moment();
        time.format(match time {
            Time::Date => millis / 86_400_000,
            Time::TimeMillis => millis % 86_400_000,
            Time::TimeMicros => millis % 86_400_000 * 1_000,
            Time::TimestampMillis | Time::LocalTimestampMillis => millis,
            Time::TimestampMicros | Time::LocalTimestampMicros => millis * 1_000,
            Time::TimestampNanos | Time::LocalTimestampNanos => millis * 1_000_000,
        })
    }
}
