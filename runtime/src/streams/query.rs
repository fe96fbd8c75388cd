//! Interactive queries: reading the state stores of a sub-topology.
//!
//! Generated code passes a [`Query`] the store of each stage, and a function from the stored value to the stage's
//! result: an average, for example, rather than a sum and a count. The task that owns the state answers between two
//! records, and only copies bytes.

pub(crate) mod address;
pub(crate) mod dispatch;
pub(crate) mod json;
pub(crate) mod routes;

use std::borrow::Borrow as _;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::operator::window::Window;
use super::state::key::Key;
use super::state::store::{Readable, Span, Store};
use crate::schema::format::Format;
use json::{Described, JsonPrinter, Shape};

/// A query that visits the stages of a sub-topology.
#[derive(Debug, Default)]
pub struct Query {
    wanted: Option<QueryFilter>,
    described: Vec<Described>,
    stages: Vec<QueryableStage>,
    rows: Vec<Row>,
}

#[derive(Clone, Debug)]
pub(crate) struct QueryFilter {
    pub(crate) stage: &'static str,
    pub(crate) keys: Keys,
    /// Selects the windows that overlap this half-open time range.
    pub(crate) time: (i64, i64),
}

/// The keys that a query selects.
#[derive(Clone, Debug)]
pub(crate) enum Keys {
    One(Vec<u8>),
    /// For keys with a schema: the keys whose JSON form equals this value, and its [stored forms](Shape::stored_keys).
    Like(Value, Vec<Vec<u8>>, Arc<JsonPrinter>),
    /// The first keys with this prefix, in byte order.
    First {
        prefix: Vec<u8>,
        limit: usize,
    },
}

#[derive(Clone, Debug)]
pub(crate) struct QueryableStage {
    pub(crate) name: &'static str,
    /// The number of its keys; each window of a key counts separately.
    pub(crate) keys: usize,
    /// The key and value types; `None` if the stage only buffers records.
    pub(crate) rows: Option<Rows>,
}

/// The key and value types of a stage, and whether it is windowed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rows {
    pub(crate) key: Shape,
    pub(crate) value: Shape,
    pub(crate) has_windows: bool,
}

/// The result of a stage for a key, or for one window of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) key: Vec<u8>,
    pub(crate) window: Option<Window>,
    /// `None` for a stored tombstone.
    pub(crate) value: Option<Vec<u8>>,
    /// The latest event time that contributed to the value.
    pub(crate) time: i64,
}

impl Query {
    pub(crate) fn new(wanted: Option<QueryFilter>) -> Self {
        Self { wanted, ..Self::default() }
    }

    /// The visited stages, and the selected rows.
    pub(crate) fn into_results(self) -> (Vec<QueryableStage>, Vec<Row>) {
        (self.stages, self.rows)
    }

    /// The Protobuf messages that `describe` has registered.
    pub(super) fn described(&self) -> &[Described] {
        &self.described
    }

    /// Registers a Protobuf message type that a stage stores. `files` is the `FileDescriptorSet` that defines it.
    pub fn describe(&mut self, message: &'static str, files: &'static [u8]) {
        self.described.push((message, files));
    }

    /// Registers a stage and its store. Call [`gives`](Asked::gives) on the result to define its rows.
    pub fn stage<'a, S: Readable>(&'a mut self, name: &'static str, store: &'a S) -> Asked<'a, S> {
        Asked { query: self, name, store }
    }

    /// Registers a stage that only buffers records. Queries report its size, but no rows.
    pub fn size(&mut self, name: &'static str, store: &dyn Store) {
        self.stages.push(QueryableStage { name, keys: store.len(), rows: None });
    }
}

/// A stage that a query is visiting.
#[derive(Debug)]
pub struct Asked<'a, S> {
    query: &'a mut Query,
    name: &'static str,
    store: &'a S,
}

impl<S: Readable> Asked<'_, S> {
    /// Adds the selected rows of the stage. `value` computes the stage's result for a key from the stored value.
    pub fn gives<V: Key>(self, value: impl Fn(&<S::Key as Format>::Borrowed, S::Span, &S::Kept) -> V::Value) {
        self.gives_where::<V>(|_| true, value);
    }

    /// As [`gives`](Self::gives), for a stage in which only some stored values have a result.
    pub fn gives_where<V: Key>(
        self,
        has_result: fn(&S::Kept) -> bool,
        value: impl Fn(&<S::Key as Format>::Borrowed, S::Span, &S::Kept) -> V::Value,
    ) {
        let Self { query: Query { wanted, stages, rows, .. }, name, store } = self;
        let shapes = Rows { key: Shape::of::<S::Key>(), value: Shape::of::<V>(), has_windows: S::Span::HAS_WINDOW };
        stages.push(QueryableStage { name, keys: store.len(), rows: Some(shapes) });
        let Some(wanted) = wanted.as_ref().filter(|wanted| wanted.stage == name) else { return };
        for key in wanted.keys(store) {
            let Some(own) = S::Key::read(&key) else { continue };
            store.values(&key, &mut |span, stored, time| {
                if !wanted.has(span.window()) || !stored.is_none_or(has_result) {
                    return;
                }
                let value = stored.map(|stored| {
                    let mut bytes = Vec::new();
                    V::write(value(own.borrow(), span, stored).borrow(), &mut bytes);
                    bytes
                });
                rows.push(Row { key: key.clone(), window: span.window(), value, time });
            });
        }
    }
}

impl Keys {
    fn has(&self, key: &[u8]) -> bool {
        match self {
            Self::One(one) => one == key,
            Self::Like(wanted, stored, printer) => stored.iter().any(|stored| stored == key) || printer.is(key, wanted),
            Self::First { prefix, .. } => key.starts_with(prefix),
        }
    }
}

impl QueryFilter {
    fn has(&self, window: Option<Window>) -> bool {
        let (since, until) = self.time;
        window.is_none_or(|window| window.end.0 > since && window.start.0 < until)
    }

    /// The keys to look up in the store, in order. The store may lack a key that was requested by name.
    fn keys<S: Readable>(&self, store: &S) -> Vec<Vec<u8>> {
        let limit = match &self.keys {
            Keys::One(key) => return vec![key.clone()],
            Keys::Like(..) => usize::MAX,
            Keys::First { limit, .. } => *limit,
        };
        let mut first: BTreeSet<Vec<u8>> = BTreeSet::new();
        store.keys(&mut |key, span| {
            let is_later = first.len() >= limit && first.last().is_none_or(|last| last.as_slice() <= key);
            if !is_later
                && self.has(span.window())
                && self.keys.has(key)
                && first.insert(key.to_vec())
                && first.len() > limit
            {
                first.pop_last();
            }
        });
        first.into_iter().collect()
    }
}
