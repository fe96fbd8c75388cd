//! What a part of a flow answers when somebody asks what it keeps.
//!
//! Generated code shows a [`Query`] the store of each stage, and how the stage makes what it passes on of what it keeps: an
//! average, not a sum and a count. A query is answered between two records, in the task that owns the state, and takes no more
//! than bytes from there.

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

/// A query on its way through the stages of a part.
#[derive(Debug, Default)]
pub struct Query {
    wanted: Option<QueryFilter>,
    described: Vec<Described>,
    stages: Vec<QueryableStage>,
    rows: Vec<Row>,
}

/// What somebody wants to know of a stage.
#[derive(Clone, Debug)]
pub(crate) struct QueryFilter {
    pub(crate) stage: &'static str,
    pub(crate) keys: Keys,
    /// Of windows, those that reach into the time from the first moment until before the second.
    pub(crate) time: (i64, i64),
}

/// Which keys are wanted.
#[derive(Clone, Debug)]
pub(crate) enum Keys {
    One(Vec<u8>),
    /// Those with a schema that people would write so.
    Like(Value, Arc<JsonPrinter>),
    /// The first of those that begin so, by their bytes.
    First {
        prefix: Vec<u8>,
        limit: usize,
    },
}

/// A stage that keeps something.
#[derive(Clone, Debug)]
pub(crate) struct QueryableStage {
    pub(crate) name: &'static str,
    /// How many keys it has something for; each window of a key counts.
    pub(crate) keys: usize,
    /// What its rows are; none if it only holds what is on its way.
    pub(crate) rows: Option<Rows>,
}

/// What the rows of a stage are.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rows {
    pub(crate) key: Shape,
    pub(crate) value: Shape,
    pub(crate) has_windows: bool,
}

/// What a stage has for a key, or for a window of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    pub(crate) key: Vec<u8>,
    pub(crate) window: Option<Window>,
    /// None if it is remembered that there is nothing.
    pub(crate) value: Option<Vec<u8>>,
    /// The latest time of what the value is made of.
    pub(crate) time: i64,
}

impl Query {
    pub(crate) fn new(wanted: Option<QueryFilter>) -> Self {
        Self { wanted, ..Self::default() }
    }

    /// The stages that were shown, and the rows that were wanted.
    pub(crate) fn into_answer(self) -> (Vec<QueryableStage>, Vec<Row>) {
        (self.stages, self.rows)
    }

    /// The Protobuf messages that were described.
    pub(super) fn described(&self) -> &[Described] {
        &self.described
    }

    /// Says what is in a Protobuf message that stages have: `files` is the `FileDescriptorSet` that defines it.
    pub fn describe(&mut self, message: &'static str, files: &'static [u8]) {
        self.described.push((message, files));
    }

    /// Shows a stage with its store; [`gives`](Asked::gives) says what it passes on.
    pub fn stage<'a, S: Readable>(&'a mut self, name: &'static str, store: &'a S) -> Asked<'a, S> {
        Asked { query: self, name, store }
    }

    /// Shows a stage that only holds what is on its way: it says how much that is.
    pub fn size(&mut self, name: &'static str, store: &dyn Store) {
        self.stages.push(QueryableStage { name, keys: store.len(), rows: None });
    }
}

/// A stage that is asked.
#[derive(Debug)]
pub struct Asked<'a, S> {
    query: &'a mut Query,
    name: &'static str,
    store: &'a S,
}

impl<S: Readable> Asked<'_, S> {
    /// Answers with what the stage passes on for a key: `value` makes that of what is kept.
    pub fn gives<V: Key>(self, value: impl Fn(&<S::Key as Format>::Borrowed, S::Span, &S::Kept) -> V::Value) {
        let Self { query: Query { wanted, stages, rows, .. }, name, store } = self;
        let shapes = Rows { key: Shape::of::<S::Key>(), value: Shape::of::<V>(), has_windows: S::Span::HAS_WINDOW };
        stages.push(QueryableStage { name, keys: store.len(), rows: Some(shapes) });
        let Some(wanted) = wanted.as_ref().filter(|wanted| wanted.stage == name) else { return };
        for key in wanted.keys(store) {
            let Some(own) = S::Key::read(&key) else { continue };
            store.values(&key, &mut |span, kept, time| {
                if !wanted.has(span.window()) {
                    return;
                }
                let value = kept.map(|kept| {
                    let mut bytes = Vec::new();
                    V::write(value(own.borrow(), span, kept).borrow(), &mut bytes);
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
            Self::Like(wanted, printer) => printer.is(key, wanted),
            Self::First { prefix, .. } => key.starts_with(prefix),
        }
    }
}

impl QueryFilter {
    fn has(&self, window: Option<Window>) -> bool {
        let (since, until) = self.time;
        window.is_none_or(|window| window.end.0 > since && window.start.0 < until)
    }

    /// The wanted keys that a store can have, in order.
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
