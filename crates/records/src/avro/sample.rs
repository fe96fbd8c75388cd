//! Generates random values of an Avro schema.

use codec::dynamic::{Arena, JsonCodec, Logical, Node, NodeId, Primitive, Time};
use serde_json::Value;

use crate::sample::Rng;

/// Beyond this record depth, optional values are null and collections are empty, so that recursive schemas terminate.
const MAX_DEPTH: usize = 4;

/// Generates a value that [`write`](super::write()) accepts.
pub(crate) fn sample(codec: &JsonCodec, rng: &mut Rng) -> Value {
    Sampler { arena: &codec.arena, rng, depth: 0 }.value(codec.root, "")
}

struct Sampler<'a> {
    arena: &'a Arena,
    rng: &'a mut Rng,
    depth: usize,
}

impl Sampler<'_> {
    /// `name` is the name of the enclosing field, which suggests plausible values.
    fn value(&mut self, id: NodeId, name: &str) -> Value {
        let arena = self.arena;
        let node = arena.node(id);
        if let Node::Primitive { logical: Some(logical), .. } | Node::Fixed { logical: Some(logical), .. } = node {
            match logical {
                Logical::Uuid => return self.rng.uuid().into(),
                Logical::Decimal { precision, scale } => return self.rng.decimal(*precision, *scale).into(),
                Logical::Time(time) => return self.time(*time).into(),
                Logical::Duration | Logical::Other(_) => {}
            }
        }
        match node {
            Node::Primitive { primitive, .. } => match primitive {
                Primitive::Null => Value::Null,
                Primitive::Boolean => self.rng.flag().into(),
                Primitive::Int | Primitive::Long => self.rng.integer(name).into(),
                Primitive::Float | Primitive::Double => self.rng.amount().into(),
                Primitive::Bytes => self.rng.bytes(8).into(),
                Primitive::String => self.rng.text(name).into(),
            },
            Node::Fixed { size, .. } => self.rng.bytes(*size).into(),
            Node::Enum { symbols, .. } => self.rng.one_of(symbols).clone().into(),
            Node::Array(items) => (0..self.count()).map(|_| self.value(*items, name)).collect(),
            Node::Map(values) => {
                (0..self.count()).map(|index| (format!("key-{index}"), self.value(*values, name))).collect()
            }
            Node::Union(branches) if self.depth > MAX_DEPTH && branches.iter().any(|id| arena.is_null(*id)) => {
                Value::Null
            }
            Node::Union(branches) => {
                let branch = *self.rng.one_of(branches);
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
        if self.depth > MAX_DEPTH { 0 } else { self.rng.count() }
    }

    fn time(&mut self, time: Time) -> String {
        let millis = self.rng.timestamp();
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
