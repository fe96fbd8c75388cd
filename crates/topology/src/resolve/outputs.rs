//! The output types that a manifest leaves open, and what [`inference`](super::inference) has planned for them.
//!
//! The type of a stage can depend on every schema and on the whole flow. So a first pass gives each such stage, and each
//! missing schema file, a placeholder, and records it here. The second pass reads the inferred types like schema files.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::diagnostic::Diagnostic;
use crate::internal::ir::{Payload, SchemaDraft};
use crate::name::SchemaName;
use crate::source::{Location, Spanned};
use crate::sql;

/// The names of a processor and of one of its stages. Locations would not do, because YAML aliases share them.
pub(super) type StageKey = (String, String);

/// The state of one pass.
#[derive(Debug, Default)]
pub(super) struct Outputs {
    /// `None` in the first pass.
    pub(super) plan: Option<Plan>,
    pub(super) open: RefCell<BTreeMap<StageKey, OpenStage>>,
    /// The paths of the schema files that do not exist.
    pub(super) missing: RefCell<BTreeSet<String>>,
    /// The queries, which all passes share.
    pub(super) queries: Rc<RefCell<BTreeMap<StageKey, OpenQuery>>>,
}

/// A stage that has `sql`.
#[derive(Debug)]
pub(super) struct OpenQuery {
    pub(super) syntax: sql::Query,
    pub(super) options: sql::Options,
    /// `None` until the types around it are known.
    pub(super) lowered: Option<Result<sql::Lowered, sql::Error>>,
}

/// What a stage says about an output that is not complete without inference.
#[derive(Debug, Default)]
pub(super) struct OpenStage {
    /// Whether no schema or primitive type is named in `into`.
    pub(super) lacks_type: bool,
    /// The Rust type in `into`.
    pub(super) written: Option<Spanned<String>>,
    /// The Rust types of fields, by their names.
    pub(super) field_types: BTreeMap<String, Spanned<String>>,
    pub(super) carry: Option<Spanned<Carry>>,
    /// Whether it is an aggregation from whose results the next stage computes.
    pub(super) has_result_stage: bool,
}

/// The fields that `carry` asks for.
#[derive(Debug)]
pub(super) enum Carry {
    All,
    Listed(Vec<Spanned<String>>),
}

/// The result of inference.
#[derive(Debug, Default)]
pub(super) struct Plan {
    /// The types of the stages that lack one.
    pub(super) types: BTreeMap<StageKey, PlannedType>,
    /// The names of the fields that each stage carries, with their expressions.
    pub(super) carried: BTreeMap<StageKey, Vec<(String, String)>>,
    pub(super) schemas: Vec<InferredSchema>,
    /// The stages whose type could not be inferred.
    pub(super) untyped: BTreeSet<Location>,
    pub(super) drafts: Vec<SchemaDraft>,
    pub(super) findings: Vec<Diagnostic>,
    /// Whether a query has been lowered, so that the first pass must be repeated with its stages.
    pub(super) has_new_stages: bool,
}

/// An output type. Schemas are named, because their ids differ between the passes.
#[derive(Clone, Debug)]
pub(super) enum PlannedType {
    Primitive(Payload),
    Schema(SchemaName),
}

/// A schema that exists only in memory.
#[derive(Debug)]
pub(super) struct InferredSchema {
    pub(super) name: SchemaName,
    /// A path that no file of a project can have. Its extension gives the format.
    pub(super) path: String,
    pub(super) text: String,
    /// The expression from which it was inferred.
    pub(super) location: Location,
}

impl Outputs {
    /// The state of the pass that follows this one.
    pub(super) fn next(&self, plan: Plan) -> Self {
        Self { plan: Some(plan).filter(|plan| !plan.has_new_stages), queries: self.queries.clone(), ..Self::default() }
    }

    /// Whether a stage stands for a query that has not been lowered.
    pub(super) fn is_open_query(&self, stage: &StageKey) -> bool {
        self.queries.borrow().get(stage).is_some_and(|query| query.lowered.is_none())
    }

    /// Whether the first pass has met something that needs a second one.
    pub(super) fn has_placeholders(&self) -> bool {
        let has_queries = !self.queries.borrow().is_empty();
        self.plan.is_none() && (has_queries || !self.open.borrow().is_empty() || !self.missing.borrow().is_empty())
    }
}
