//! The output of one stage: its `into`, the types of single fields, and `carry`.

use std::cell::Cell;
use std::collections::BTreeSet;

use super::super::fields::{Field, Fields};
use super::super::outputs::{Carry, OpenStage, PlannedType, StageKey};
use super::{Scope, mapping, results};
use crate::expression::Expression;
use crate::findings::Findings;
use crate::grammar::stage::TYPED_FIELD;
use crate::internal::ir::{FieldMapping, Operation, Payload};
use crate::source::{Location, Spanned};

/// The names in `into` that are types although they begin with a lower-case letter, unless a schema has that name.
const SCALARS: [&str; 6] = ["double", "bool", "f32", "f64", "i32", "i64"];

/// The processor that has a stage.
#[derive(Clone, Copy)]
pub(super) struct Owner<'o> {
    pub(super) name: &'o str,
    pub(super) functions: Option<&'o BTreeSet<String>>,
}

/// Reads the output of a stage, in either pass.
pub(super) struct Output<'o, 't> {
    pub(super) scope: &'o Scope<'o, 't>,
    pub(super) owner: Owner<'o>,
    key: StageKey,
    /// Whether the type is a placeholder, which accepts any field.
    pub(super) is_open: Cell<bool>,
    /// The `map` that an aggregation needs for its results.
    pub(super) result: Cell<Option<Operation>>,
}

impl<'o, 't> Output<'o, 't> {
    pub(super) fn new(scope: &'o Scope<'o, 't>, owner: Owner<'o>, stage: &str) -> Self {
        let key = (owner.name.to_owned(), stage.to_owned());
        Self { scope, owner, key, is_open: Cell::new(false), result: Cell::new(None) }
    }

    /// The output of the stage that computes with the results of this aggregation.
    pub(super) fn of_result_stage(&self) -> Self {
        self.record(|open| open.has_result_stage = true);
        Self::new(self.scope, self.owner, &results::stage_name(&self.key.1))
    }

    pub(super) fn is_untyped(&self, declared: Location) -> bool {
        self.scope.outputs.plan.as_ref().is_some_and(|plan| plan.untyped.contains(&declared))
    }

    fn record(&self, edit: impl FnOnce(&mut OpenStage)) {
        edit(self.scope.outputs.open.borrow_mut().entry(self.key.clone()).or_default());
    }

    /// Reads `into`: a schema, a primitive type, or the type that is inferred without them.
    pub(super) fn payload(&self, fields: &Fields<'t>, findings: &mut Findings) -> Option<Spanned<Payload>> {
        let contracts = self.scope.contracts;
        let Some(field) = fields.get("into") else { return self.inferred(fields.place) };
        let text = field.value.text();
        if (SCALARS.contains(&text) || text.starts_with(char::is_uppercase)) && contracts.declared.place(text).is_none()
        {
            self.record(|open| open.written = Some(Spanned::new(text.to_owned(), field.location())));
            return self.inferred(field.location());
        }
        let payload = mapping::payload(&field, contracts, findings)?;
        let missing = self.scope.outputs.missing.borrow();
        self.is_open.set(
            matches!(payload.value, Payload::Schema(id) if missing.contains(&contracts.schemas[id.index()].file.value)),
        );
        Some(payload)
    }

    /// The type that inference has planned, or a placeholder.
    pub(super) fn inferred(&self, location: Location) -> Option<Spanned<Payload>> {
        self.record(|open| open.lacks_type = true);
        let payload = match self.scope.outputs.plan.as_ref().and_then(|plan| plan.types.get(&self.key)) {
            Some(PlannedType::Primitive(payload)) => *payload,
            Some(PlannedType::Schema(name)) => Payload::Schema(*self.scope.contracts.by_name.get(name)?),
            None => {
                self.is_open.set(true);
                Payload::Bytes
            }
        };
        Some(Spanned::new(payload, location))
    }

    /// The entry of a field's expression, which `{ type: ..., value: ... }` may enclose.
    pub(super) fn value_of(&self, entry: &Field<'t>, findings: &mut Findings) -> Option<Field<'t>> {
        // Any other mapping is more likely a block that needs quotes, which the error of an expression explains.
        let keys = entry.is_mapping().then(|| entry.named_entries(&mut Findings::new())).flatten().unwrap_or_default();
        if !keys.iter().any(|key| ["type", "value"].contains(&key.key_name())) {
            return Some(*entry);
        }
        let fields = Fields::of_named(&TYPED_FIELD, entry.key, entry.value, findings)?;
        if let Some(written) = fields.get("type").and_then(|field| field.text("a Rust type", findings)) {
            let written = Spanned::new(written.value.to_owned(), written.location);
            self.record(|open| drop(open.field_types.insert(entry.key_name().to_owned(), written)));
        }
        fields.require("value", "EXPRESSION", findings)
    }

    /// The mappings of the fields that `carry` asks for.
    pub(super) fn carried(&self, field: &Field<'t>, findings: &mut Findings) -> Vec<FieldMapping> {
        let location = field.location();
        let carry = if field.value.text() == "all" {
            Carry::All
        } else {
            let names = field.one_or_many().into_iter().filter_map(|name| name.text("`all`, or field names", findings));
            Carry::Listed(names.map(|name| Spanned::new(name.value.to_owned(), name.location)).collect())
        };
        self.record(|open| open.carry = Some(Spanned::new(carry, location)));
        let carried = self.scope.outputs.plan.as_ref().and_then(|plan| plan.carried.get(&self.key));
        let mapping = |(name, text): &(String, String)| FieldMapping {
            field: Spanned::new(name.clone(), location),
            expression: Expression { text: text.clone(), location, verbatim: None },
        };
        carried.into_iter().flatten().map(mapping).collect()
    }

    /// The field that a single expression sets, if the type is a wrapper that expressions do not see.
    pub(super) fn wrapped_field(&self, into: Payload, location: Location) -> Option<Spanned<String>> {
        let Payload::Schema(schema) = into else { return None };
        let schema = Some(&self.scope.contracts.schemas[schema.index()]).filter(|schema| schema.is_built_in())?;
        self.scope.contracts.avro.wrapped(schema.avro_root()?)?;
        Some(Spanned::new("value".to_owned(), location))
    }
}
