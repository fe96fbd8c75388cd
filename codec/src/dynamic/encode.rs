//! Encodes JSON in Avro's binary encoding.
//!
//! A missing field gets its default. An unknown field is rejected, so that a misspelt name does not select the default.

use serde_json::{Map, Value};

use super::scalar::Notation;
use super::{Arena, Dialect, Field, JsonCodec, Mismatch, Node, NodeId, Problem, Segment, simple};
use crate::encode;

impl JsonCodec {
    /// Encodes one value.
    pub fn encode<'a>(&'a self, value: &'a Value) -> Result<Vec<u8>, Mismatch<'a>> {
        let mut encoder = Encoder::new(&self.arena, self.dialect);
        encoder.value(self.root, value).map(|()| encoder.out)
    }
}

impl Arena {
    /// Encodes the default of a field. The error message is written to follow the words "the default".
    pub fn encode_default<'a>(&'a self, field: &'a Field) -> Result<Vec<u8>, Mismatch<'a>> {
        let mut encoder = Encoder::new(self, Dialect::Strict);
        encoder.default(field).map(|()| encoder.out)
    }
}

type Outcome<'a> = Result<(), Mismatch<'a>>;

struct Encoder<'a> {
    arena: &'a Arena,
    dialect: Dialect,
    /// The fields whose defaults enclose the current value.
    defaults: Vec<&'a Field>,
    out: Vec<u8>,
}

impl<'a> Encoder<'a> {
    fn new(arena: &'a Arena, dialect: Dialect) -> Self {
        Self { arena, dialect, defaults: Vec::new(), out: Vec::new() }
    }

    fn notation(&self) -> Notation {
        Notation { dialect: self.dialect, is_default: !self.defaults.is_empty() }
    }

    fn value(&mut self, id: NodeId, value: &'a Value) -> Outcome<'a> {
        match (self.arena.node(id), value) {
            (Node::Array(items), Value::Array(values)) => self
                .block(values.iter().enumerate(), |this, (index, item)| {
                    this.value(*items, item).map_err(|error| error.within(Segment::Item(index)))
                }),
            (Node::Map(values), Value::Object(entries)) => self.block(entries.iter(), |this, (key, value)| {
                encode::string(key, &mut this.out);
                this.value(*values, value).map_err(|error| error.within(Segment::Field(key)))
            }),
            (Node::Record { fields, .. }, Value::Object(given)) => self.record(fields, given),
            (Node::Union(branches), _) => self.union(branches, value).unwrap_or_else(|| {
                let names = branches.iter().map(|branch| self.arena.node(*branch).name()).collect();
                Err(Problem::Branch { names, found: value }.into())
            }),
            (expected, found) => {
                let outcome = self.notation().encode(expected, found, &mut self.out);
                outcome.map_err(|cause| Problem::Value { expected, found, cause }.into())
            }
        }
    }

    /// Encodes an array or a map as one block.
    fn block<T>(
        &mut self,
        mut items: impl ExactSizeIterator<Item = T>,
        item: impl Fn(&mut Self, T) -> Outcome<'a>,
    ) -> Outcome<'a> {
        if items.len() > 0 {
            encode::index(items.len(), &mut self.out);
        }
        items.try_for_each(|next| item(self, next))?;
        encode::index(0, &mut self.out);
        Ok(())
    }

    fn record(&mut self, fields: &'a [Field], given: &'a Map<String, Value>) -> Outcome<'a> {
        if !self.notation().is_strict_default()
            && let Some(name) = given.keys().find(|name| fields.iter().all(|field| field.name != **name))
        {
            return Err(Problem::UnknownField { name, fields }.into());
        }
        fields.iter().try_for_each(|field| match given.get(&field.name) {
            Some(value) => self.value(field.node, value).map_err(|error| error.within(Segment::Field(&field.name))),
            None => self.default(field),
        })
    }

    fn default(&mut self, field: &'a Field) -> Outcome<'a> {
        // A default that refers to itself would recurse forever.
        let is_cyclic = self.defaults.iter().any(|outer| std::ptr::eq(*outer, field));
        let default = field.default.as_ref().filter(|_| !is_cyclic).ok_or(Problem::MissingField(&field.name))?;
        self.defaults.push(field);
        let outcome = self.value(field.node, default);
        self.defaults.pop();
        outcome.map_err(|error| Mismatch { is_default: true, ..error.within(Segment::Field(&field.name)) })
    }

    /// Selects a branch and encodes the value with it; `None` if there is no such branch.
    fn union(&mut self, branches: &[NodeId], value: &'a Value) -> Option<Outcome<'a>> {
        let (arena, is_lenient) = (self.arena, self.dialect.is_lenient());
        if self.notation().is_strict_default() {
            return self.first_match(branches, value).filter(Result::is_ok);
        }
        if !is_lenient && (value.is_null() || arena.is_optional(branches)) {
            let index = branches.iter().position(|branch| arena.is_null(*branch) == value.is_null())?;
            return Some(self.branch(branches, index, value));
        }
        let is_named = |branch: &NodeId, name: &str| {
            let full = arena.node(*branch).name();
            full == name || (!is_lenient && simple(full) == name)
        };
        if let Some((name, inner)) = value.as_object().filter(|object| object.len() == 1).and_then(|o| o.iter().next())
            && let Some(index) = branches.iter().position(|branch| is_named(branch, name))
        {
            return Some(self.branch(branches, index, inner).map_err(|error| error.within(Segment::Branch(name))));
        }
        if is_lenient { self.first_match(branches, value) } else { None }
    }

    /// Encodes the value with the first branch that accepts it. If none does, returns the error of the non-null branch
    /// for an optional type, and `None` for any other union.
    fn first_match(&mut self, branches: &[NodeId], value: &'a Value) -> Option<Outcome<'a>> {
        let start = self.out.len();
        let mut failure = None;
        for (index, branch) in branches.iter().enumerate() {
            match self.branch(branches, index, value) {
                Ok(()) => return Some(Ok(())),
                Err(error) if !self.arena.is_null(*branch) => failure = Some(Err(error)),
                Err(_) => {}
            }
            self.out.truncate(start);
        }
        failure.filter(|_| self.arena.is_optional(branches))
    }

    fn branch(&mut self, branches: &[NodeId], index: usize, value: &'a Value) -> Outcome<'a> {
        encode::index(index, &mut self.out);
        self.value(branches[index], value)
    }
}
