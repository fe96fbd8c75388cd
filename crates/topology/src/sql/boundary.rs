//! What a query knows about the flow around it: the stages that it reads, and what its readers require.

use std::collections::BTreeMap;
use std::time::Duration;

use super::expr::{Expr, Variable};
use super::kind::{Storage, fields};
use crate::internal::ir::Payload;
use crate::internal::typing::{ProcessorScope, Type, Types};

/// The surroundings of one query.
#[derive(Debug)]
pub(crate) struct Environment<'e> {
    pub(crate) scope: &'e ProcessorScope<'e>,
    /// The stages that it reads, by their names.
    pub(crate) inputs: BTreeMap<String, Input>,
    pub(crate) target: Target,
    pub(crate) options: &'e Options,
}

/// The keys beside `sql`.
#[derive(Debug, Default)]
pub(crate) struct Options {
    pub(crate) stage: String,
    pub(crate) was: Option<String>,
    pub(crate) grace: Option<Duration>,
    pub(crate) is_final: bool,
    pub(crate) ttl: Option<Duration>,
}

/// The output of a stage.
#[derive(Clone, Debug)]
pub(crate) struct Input {
    pub(crate) key: KeyType,
    pub(crate) value: Type,
    pub(crate) mode: Mode,
    /// The `history` of a versioned table.
    pub(crate) history: Option<Duration>,
    /// The paths of the fields that hold the event time, with their Rust names.
    pub(crate) times: Vec<Vec<String>>,
    /// The fields that equal a part of the key, each with the position of that part.
    pub(crate) key_fields: Vec<(String, usize)>,
}

/// What the readers of a query require.
#[derive(Clone, Debug, Default)]
pub(crate) struct Target {
    pub(crate) key: Option<KeyType>,
    pub(crate) value: Option<(Type, Payload)>,
    /// Whether the schema file of the key, or of the value, is yet to be drafted.
    pub(crate) drafts_key: bool,
    pub(crate) drafts_value: bool,
    /// Whether all readers hold one row for each key, as a compacted topic does.
    pub(crate) stores_rows: bool,
}

/// The type of the keys of records.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct KeyType {
    pub(crate) value: Type,
    /// `None` if the type is inferred.
    pub(crate) payload: Option<Payload>,
    /// Whether all records have the key [`KeyType::CONSTANT`].
    pub(crate) is_constant: bool,
}

/// How the records of a relation relate to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Each is a new row.
    Stream,
    /// Each replaces or deletes the row of its key in a table.
    Table,
    /// The same for an aggregation, whose deletions also pass a `key_by`.
    Groups {
        /// Whether a row is ever deleted.
        deletes: bool,
    },
    /// Several rows that change can have one record key.
    Rows {
        /// Whether the key of the relation identifies a row nevertheless.
        is_unique: bool,
    },
    /// Updates of windows, or of rows that cannot be retracted.
    Updates,
    /// A global table, which emits nothing.
    Global,
}

impl Mode {
    /// Whether a join can look up the row of a key, and follow its changes.
    pub(super) fn is_table(self) -> bool {
        matches!(self, Self::Table | Self::Groups { .. })
    }
}

impl KeyType {
    /// The key of a result that has one row.
    pub(super) const CONSTANT: &str = "all";

    /// The type of a key that needs no schema; `None` if there is none for such values.
    pub(super) fn primitive(value: &Type) -> Option<Self> {
        let payload = match value {
            Type::String => Payload::String,
            Type::Bytes => Payload::Bytes,
            Type::I32 => Payload::Int,
            Type::I64 => Payload::Long,
            _ => return None,
        };
        Some(Self { value: value.clone(), payload: Some(payload), is_constant: false })
    }

    pub(super) fn text() -> Self {
        Self { value: Type::String, payload: Some(Payload::String), is_constant: false }
    }

    pub(super) fn is_record(&self, types: &Types<'_>) -> bool {
        !types.members(&self.value).is_empty()
    }

    /// The values that a key consists of, with their names: its fields, or else the key itself.
    pub(super) fn parts(&self, types: &Types<'_>) -> Vec<(String, Expr)> {
        if self.is_constant || self.value == Type::Unit {
            return Vec::new();
        }
        if !self.is_record(types) {
            return vec![("key".to_owned(), Expr::variable(Variable::Key, Storage::of(types, self.value.clone())))];
        }
        fields(types, &self.value).iter().map(|it| (it.name.clone(), Expr::record(Variable::Key).member(it))).collect()
    }

    /// Whether a stage can take keys of one type for the other.
    pub(super) fn is_like(&self, other: &Self, types: &Types<'_>) -> bool {
        let described =
            |key: &Self| types.members(&key.value).into_iter().map(|it| (it.name, it.value)).collect::<Vec<_>>();
        match (self.payload, other.payload) {
            (Some(own), Some(theirs)) => {
                types.topology.is_same_key(own, theirs) || (self.value == other.value && self.value != Type::Unknown)
            }
            (None, None) => self.is_record(types) && described(self) == described(other),
            _ => false,
        }
    }
}
