//! Resolves expressions, and the mapping and output type of a `map`.

use indexmap::{IndexMap, IndexSet};
use schema::Format;
use schema::avro::NamedKind;

use super::super::contract::Contracts;
use super::super::fields::{Field, Fields, list};
use super::output::Output;
use crate::case::snake_case;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::findings::Findings;
use crate::internal::ir::{FieldMapping, Mapping, Operation, Payload, Schema};
use crate::internal::rust::record::{self, RecordField};
use crate::source::{Location, Spanned};
use crate::syntax::Kind;

const PRIMITIVES: [(&str, Payload); 4] =
    [("string", Payload::String), ("bytes", Payload::Bytes), ("int", Payload::Int), ("long", Payload::Long)];

/// The output record of a stage.
struct Target<'c> {
    schema: &'c Schema,
    /// Where the record is declared.
    place: Location,
    /// Its fields; `None` if its values have no named fields.
    fields: Option<IndexMap<String, RecordField>>,
}

/// Reads `map`, `carry` and `into` of a stage.
pub(super) fn resolve<'t>(
    fields: &Fields<'t>,
    operation: &Field<'t>,
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<(Mapping, Spanned<Payload>)> {
    resolve_with(fields, operation, output, findings, expression)
}

/// As [`resolve`], with another way to read each expression.
pub(super) fn resolve_with<'t>(
    fields: &Fields<'t>,
    operation: &Field<'t>,
    output: &Output<'_, 't>,
    findings: &mut Findings,
    mut read: impl FnMut(&Field<'t>, &mut Findings) -> Option<Expression>,
) -> Option<(Mapping, Spanned<Payload>)> {
    const EXPECTED: &str = "an expression, or a mapping of fields to expressions";
    let (into, carry) = (output.payload(fields, findings), fields.get("carry"));
    let mapping = match operation.value.kind() {
        Kind::Scalar(_) if carry.is_some() => {
            return operation.mismatch("a mapping of fields to expressions, because the stage has `carry`", findings);
        }
        Kind::Scalar(_) => {
            let expression = read(operation, findings)?;
            match output.wrapped_field(into.as_ref()?.value, operation.location()) {
                Some(field) => Mapping::Fields(vec![FieldMapping { field, expression }]),
                None => Mapping::Expression(expression),
            }
        }
        Kind::Mapping(_) => {
            let carried = carry.map_or_default(|carry| output.carried(&carry, findings));
            let own = by_field(operation, (into.as_ref()?, &carried), output, findings, read)?;
            let own = own.into_iter().map(|(field, expression)| FieldMapping { field, expression });
            Mapping::Fields(carried.into_iter().chain(own).collect())
        }
        _ => return operation.mismatch(EXPECTED, findings),
    };
    Some((mapping, into?))
}

/// The headers that a sink adds.
pub(super) fn headers(field: &Field<'_>, findings: &mut Findings) -> Vec<FieldMapping> {
    let entries = field.named_entries(findings).unwrap_or_default();
    let header = |entry: &Field<'_>| {
        let field = Spanned::new(entry.key.text().to_owned(), entry.key.location());
        Some(FieldMapping { field, expression: expression(entry, findings)? })
    };
    entries.iter().filter_map(header).collect()
}

/// Reads `state`, the type that a `process` stores for each key: a primitive or any schema.
pub(super) fn state<'t>(
    fields: &Fields<'t>,
    contracts: &Contracts<'t>,
    findings: &mut Findings,
) -> Option<Spanned<Payload>> {
    let field = fields.require("state", "SCHEMA", findings)?;
    let name = field.value.text();
    if matches!(name, "disk" | "memory") && contracts.declared.place(name).is_none() {
        let finding = Diagnostic::error("reference::unresolved", format!("schema `{name}` is not declared"));
        let finding = field
            .point(finding, "no such schema")
            .note("`state` is the type of the state of a `process`. `store` on the processor selects memory or disk.");
        findings.push_absence(finding.help("write the name of a schema, or `string`, `bytes`, `int` or `long`"));
        return None;
    }
    payload(&field, contracts, findings)
}

/// Reads a schema name or a primitive type.
pub(super) fn payload<'t>(
    field: &Field<'t>,
    contracts: &Contracts<'t>,
    findings: &mut Findings,
) -> Option<Spanned<Payload>> {
    if let Some((_, payload)) = PRIMITIVES.iter().find(|(word, _)| *word == field.value.text()) {
        return Some(Spanned::new(*payload, field.location()));
    }
    let text = field.text("the name of a schema", findings)?;
    let schema = contracts.declared.find_or(text.value, field, &PRIMITIVES.map(|(word, _)| word), findings)?;
    let schema = contracts.with_root(schema, field, findings)?;
    Some(Spanned::new(Payload::Schema(schema), text.location))
}

/// Reads `key_by` as a `map` whose `into` defaults to `string`, unless it is a mapping of fields.
pub(super) fn key<'t>(
    fields: &Fields<'t>,
    operation: &Field<'t>,
    output: &Output<'_, 't>,
    findings: &mut Findings,
) -> Option<(Mapping, Spanned<Payload>)> {
    if fields.get("into").is_some() || matches!(operation.value.kind(), Kind::Mapping(_)) {
        return resolve(fields, operation, output, findings);
    }
    Some((Mapping::Expression(expression(operation, findings)?), Spanned::new(Payload::String, operation.location())))
}

/// Gives a `key_by: key` without `into` the key type of its input instead of `string`, if that type has no string form
/// (bytes or a schema).
///
/// `key` and `value` are the types of the input stage. The rule does not apply if the value has a field named `key`.
pub(super) fn keep_key_type(operation: &mut Operation, (key, value): (Payload, Payload), contracts: &Contracts<'_>) {
    let Operation::KeyBy { key: Mapping::Expression(expression), into } = operation else { return };
    // If `into` was omitted, its location is that of the expression.
    let is_default = into.location == expression.location;
    if !is_default
        || expression.text != "key"
        || !matches!(key, Payload::Bytes | Payload::Schema(_) | Payload::OneOf(_))
    {
        return;
    }
    let fields = match value {
        Payload::Schema(schema) => record::fields(&contracts.schemas[schema.index()], &contracts.avro),
        _ => None,
    };
    if fields.iter().flatten().all(|field| snake_case(&field.name) != "key") {
        into.value = key;
    }
}

/// Reads the entry for each field of a stage's output record, besides those that it carries.
pub(super) fn by_field<'t, T>(
    operation: &Field<'t>,
    (into, carried): (&Spanned<Payload>, &[FieldMapping]),
    output: &Output<'_, 't>,
    findings: &mut Findings,
    mut read: impl FnMut(&Field<'t>, &mut Findings) -> Option<T>,
) -> Option<Vec<(Spanned<String>, T)>> {
    let (entries, contracts) = (operation.named_entries(findings)?, output.scope.contracts);
    let mut read = |entry: &Field<'t>, findings: &mut Findings| read(&output.value_of(entry, findings)?, findings);
    if output.is_open.get() {
        let name = |entry: &Field<'t>| Spanned::new(entry.key.text().to_owned(), entry.key.location());
        return entries.iter().map(|entry| Some((name(entry), read(entry, findings)?))).collect();
    }
    let Payload::Schema(schema) = into.value else {
        let message = format!(
            "`{}` of {} maps fields, but its output type has no fields",
            operation.key_name(),
            operation.subject
        );
        findings.push(
            Diagnostic::error("flow::no-fields", message)
                .label(into.location, "a primitive type")
                .help("write one expression for the whole value, or name a schema"),
        );
        return None;
    };
    let target = Target::new(&contracts.schemas[schema.index()], contracts);
    target.check_fields(into.location, findings)?;
    target.check_one_ofs(&entries, findings);
    let mut known = |entry: &Field<'t>, findings: &mut Findings| {
        let field = target.field(entry, findings)?;
        read(entry, findings).map(|value| (field, value))
    };
    let found = entries.iter().filter_map(|entry| known(entry, findings)).collect();
    target.check_missing(operation, (&entries, carried), findings);
    Some(found)
}

/// Reads a Rust expression. `lint` checks its syntax.
pub(super) fn expression(field: &Field<'_>, findings: &mut Findings) -> Option<Expression> {
    const EXPECTED: &str = "a Rust expression";
    let Kind::Scalar(scalar) = field.value.kind() else {
        return field.mismatch(EXPECTED, findings);
    };
    let text = scalar.text.trim_end();
    if text.is_empty() {
        return field.mismatch(EXPECTED, findings);
    }
    Some(Expression { text: text.to_owned(), location: field.location(), verbatim: scalar.verbatim.clone() })
}

impl<'c> Target<'c> {
    fn new(schema: &'c Schema, contracts: &'c Contracts<'c>) -> Self {
        let place = match schema.avro_root() {
            Some(root) => contracts.location(contracts.avro.get(root).place, schema),
            None => schema.declared,
        };
        let fields = record::fields(schema, &contracts.avro).map(|fields| {
            let with_location = |mut field: RecordField| {
                field.location = field.location.or_else(|| declared(schema, contracts, &field.name));
                (field.name.clone(), field)
            };
            fields.into_iter().map(with_location).collect()
        });
        Self { schema, place, fields }
    }

    /// Reports a field-by-field map into a type without fields.
    fn check_fields(&self, named: Location, findings: &mut Findings) -> Option<()> {
        if self.fields.is_some() {
            return Some(());
        }
        let message = format!("values of schema `{}` have no named fields", self.schema.name);
        findings.push(
            Diagnostic::error("flow::no-fields", message)
                .label(named, "this schema")
                .label(self.schema.declared, "declared here")
                .note(if self.schema.format() == Format::Avro {
                    "An Avro enum or fixed has no fields."
                } else {
                    "A JSON Schema has named fields only if its root is an object with `properties` and without \
                     branches."
                })
                .help("write one expression for the whole value"),
        );
        None
    }

    fn get(&self, name: &str) -> Option<&RecordField> {
        self.fields.as_ref()?.get(name)
    }

    /// The record field that an entry sets. Reports an unknown field.
    fn field(&self, entry: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
        let name = entry.key.text();
        if self.get(name).is_none() {
            let nearest = self.nearest(name, findings);
            findings.push(self.unknown_field(entry, nearest));
            return None;
        }
        Some(Spanned::new(name.to_owned(), entry.key.location()))
    }

    fn nearest(&self, name: &str, findings: &mut Findings) -> Option<&RecordField> {
        let nearest = findings.nearest(name, self.fields.as_ref()?.keys().map(String::as_str))?;
        self.get(nearest)
    }

    fn unknown_field(&self, entry: &Field<'_>, nearest: Option<&RecordField>) -> Diagnostic {
        let message = format!("schema `{}` has no field `{}`", self.schema.name, entry.key.text());
        let finding = Diagnostic::error("flow::unknown-field", message).label(entry.key.location(), "no such field");
        match nearest {
            Some(field) => finding
                .label(field.location.unwrap_or(self.place), "this field has a similar name")
                .help(format!("did you mean `{}`?", field.name))
                .fix(entry.key.location(), &*field.name),
            None => finding.label(self.place, "the record").help("remove it, or add the field to the schema"),
        }
    }

    /// Reports two mapped fields of the same `oneof`.
    fn check_one_ofs(&self, entries: &[Field<'_>], findings: &mut Findings) {
        let mut made: IndexMap<&str, &Field<'_>> = IndexMap::new();
        for entry in entries {
            let Some(one_of) = self.get(entry.key.text()).and_then(|field| field.one_of.as_deref()) else { continue };
            let Some(first) = made.insert(one_of, entry) else { continue };
            let (first_name, second_name) = (first.key.text(), entry.key.text());
            let message = format!("map sets both `{first_name}` and `{second_name}` of oneof `{one_of}`");
            findings.push(
                Diagnostic::error("flow::two-of-oneof", message)
                    .label(entry.key.location(), "this field")
                    .label(first.key.location(), "the other field")
                    .note(
                        "A message holds at most one field of a `oneof`, so setting the second would clear the first.",
                    )
                    .help(format!("map only one of the fields, or map `{one_of}` to an expression that selects one")),
            );
        }
    }

    /// Reports required fields that have no expression, except those that a misspelt key probably refers to.
    fn check_missing(
        &self,
        operation: &Field<'_>,
        (entries, carried): (&[Field<'_>], &[FieldMapping]),
        findings: &mut Findings,
    ) {
        let mut mapped: IndexSet<&str> = carried.iter().map(|mapping| mapping.field.value.as_str()).collect();
        for entry in entries {
            let name = entry.key.text();
            let meant = if self.get(name).is_some() { None } else { self.nearest(name, findings) };
            mapped.insert(meant.map_or(name, |field| &field.name));
        }
        let fields = self.fields.iter().flat_map(IndexMap::values);
        let missing: Vec<_> = fields.filter(|field| field.is_required && !mapped.contains(&*field.name)).collect();
        let Some(first) = missing.first() else { return };
        let names: Vec<_> = missing.iter().map(|field| &*field.name).collect();
        let omission = format!("`{}` of {} omits {}", operation.key_name(), operation.subject, list(&names));
        let message = format!("{omission} of schema `{}`", self.schema.name);
        let why = match self.schema.format() {
            Format::Avro if first.has_default => {
                "The field's default has no Rust representation, so the map must set the field."
            }
            Format::Avro => "A field can be omitted only if the schema gives it a default, which the record then gets.",
            Format::Protobuf | Format::Json => "The schema requires this field; only optional fields can be omitted.",
        };
        findings.push_absence(
            Diagnostic::error("flow::missing-field", message)
                .label(operation.key.location(), "this mapping")
                .label(first.location.unwrap_or(self.place), "declared here")
                .note(why)
                .help(format!("add `{}: EXPRESSION`", first.name)),
        );
    }
}

/// Where an Avro file declares a field of its root.
fn declared(schema: &Schema, contracts: &Contracts<'_>, name: &str) -> Option<Location> {
    let NamedKind::Record(fields) = &contracts.avro.get(schema.avro_root()?).kind else { return None };
    let field = fields.iter().find(|field| &*field.name == name)?;
    Some(contracts.location(field.place, schema))
}
