//! The type that the expressions of a stage give its output, and the fields that it carries over from its input.

use std::collections::BTreeSet;

use schema::suggest::nearest;

use super::Flow;
use crate::diagnostic::Diagnostic;
use crate::expression::Expression;
use crate::internal::ir::{Aggregate, Join, Mapping, Operation, Outcome, Side, StageId};
use crate::internal::typing::{Member, Scope, Type, Typed, result_type};
use crate::resolve::outputs::{Carry, OpenStage};
use crate::rule::UNINFERRED;
use crate::source::{Location, Spanned};

/// The output of a stage.
pub(super) enum Shape {
    Whole(Type),
    Fields(Vec<Member>),
}

/// A field that a stage carries over.
pub(super) struct Carried {
    pub(super) member: Member,
    /// Its expression.
    pub(super) text: String,
}

/// A field, or the whole output, with the type of its expression.
type Part<'p> = (Option<&'p Spanned<String>>, Spanned<Type>);

impl Flow<'_> {
    /// The scope of the expressions over one input of a stage.
    fn input_scope(&self, id: StageId, position: usize) -> Scope<'_> {
        let input = self.processor.stage(id).inputs[position].value;
        let scope = self.scope.of(self.type_of(input, Side::Key), self.type_of(input, Side::Value));
        // `lint` reports a variable that is not available.
        Scope { extra_names: vec!["event_time", "window"], ..scope }
    }

    /// The fields that `carry` asks for. If the output has a schema, they have its names.
    pub(super) fn carried(&self, id: StageId, open: &OpenStage, findings: &mut Vec<Diagnostic>) -> Vec<Carried> {
        let Some(carry) = &open.carry else { return Vec::new() };
        let (stage, available) = (self.processor.stage(id), self.input_scope(id, 0).fields);
        let chosen: Vec<&Member> = match &carry.value {
            Carry::All => available.iter().collect(),
            Carry::Listed(names) => {
                let find = |name| find(name, &available, "the input").map_err(|it| findings.push(*it)).ok();
                names.iter().filter_map(find).collect()
            }
        };
        let target = self.scope.types.members(&self.type_of(id, Side::Value));
        let own = stage.operation.fields().map_or_default(|(names, _)| names);
        let is_hidden =
            |ident: &str| ["key", "other"].contains(&ident) && available.iter().all(|it| it.ident != "event");
        let mut carried: Vec<Carried> = Vec::new();
        for field in chosen {
            let name = match target.iter().find(|it| it.name == field.name || it.ident == field.ident) {
                Some(counterpart) => &counterpart.name,
                None if target.is_empty() && is_field_name(&field.name) => &field.name,
                None if target.is_empty() => field.ident.trim_start_matches("r#"),
                None if matches!(carry.value, Carry::All) => continue,
                None => {
                    let name = Spanned::new(field.name.clone(), carry.location);
                    findings.extend(find(&name, &target, "the output").err().map(|finding| *finding));
                    continue;
                }
            };
            if !own.contains(&name) && carried.iter().all(|known| known.member.name != name) {
                let text = if is_hidden(&field.ident) { format!("event.{}", field.ident) } else { field.ident.clone() };
                let member = Member { location: Some(carry.location), ..Member::new(name, field.value.clone()) };
                carried.push(Carried { member, text });
            }
        }
        carried
    }

    /// The output of a stage; `None`, with findings, if a part of it cannot be inferred.
    pub(super) fn shape(
        &self,
        id: StageId,
        open: &OpenStage,
        carried: Vec<Carried>,
        findings: &mut Vec<Diagnostic>,
    ) -> Option<Spanned<Shape>> {
        let stage = self.processor.stage(id);
        let mut members = Vec::new();
        for Carried { member, .. } in carried {
            let found = Spanned::new(member.value.clone(), member.location?);
            members.extend(self.stored(Some(&member.name), &found, findings).map(|value| Member { value, ..member }));
        }
        // The functions of an aggregation have the types of the fields that its `map` copies them to.
        let copies =
            open.has_result_stage.then(|| self.scope.types.members(&self.type_of(StageId(id.0 + 1), Side::Value)));
        let is_copied = |field: &Spanned<String>, name: &str| match &self.processor.flow[id.0 + 1].operation {
            Operation::Map { mapping: Mapping::Fields(fields), .. } => {
                field.value == name && fields.iter().any(|mapped| mapped.field == *field)
            }
            _ => false,
        };
        let mut location = stage.declared;
        for (field, mut found) in self.parts(id) {
            let written = field.map_or(open.written.as_ref(), |field| open.field_types.get(&field.value));
            let copy = copies.iter().flatten().find(|it| field.is_some_and(|field| is_copied(field, &it.name)));
            match (written, copy) {
                (Some(written), _) => found = Spanned::new(self.written(written, findings)?, written.location),
                (None, Some(copy)) if copy.value.format().is_none() || found.value == Type::Unknown => {
                    found.value = copy.value.clone();
                }
                (None, _) => {}
            }
            let Some(field) = field else {
                return Some(Spanned::new(Shape::Whole(self.stored(None, &found, findings)?), found.location));
            };
            if !is_field_name(&field.value) {
                let finding = Diagnostic::error(UNINFERRED, format!("`{}` cannot be the name of a field", field.value));
                findings.push(finding.label(field.location, "this name").help("use letters, digits and `_`"));
            }
            let value = self.stored(Some(&field.value), &found, findings);
            members.extend(
                value.map(|value| Member { location: Some(found.location), ..Member::new(&field.value, value) }),
            );
            location = field.location;
        }
        Some(Spanned::new(Shape::Fields(members), location))
    }

    fn parts(&self, id: StageId) -> Vec<Part<'_>> {
        let (stage, scope) = (self.processor.stage(id), self.input_scope(id, 0));
        match &stage.operation {
            Operation::Map { mapping, .. } | Operation::KeyBy { key: mapping, .. } => mapped(mapping, &scope),
            Operation::Join(Join { mapping, kind, .. }) => {
                mapped(mapping, &scope.joined(self.type_of(stage.inputs[1].value, Side::Value), kind.value))
            }
            Operation::FlatMap { values, .. } => {
                vec![(None, Spanned::new(infer(values, &scope).value.item(), values.location))]
            }
            Operation::Aggregate(aggregate) => self.aggregated(id, aggregate),
            _ => vec![(None, Spanned::new(Type::Unknown, stage.declared))],
        }
    }

    fn aggregated<'a>(&self, id: StageId, aggregate: &'a Aggregate) -> Vec<Part<'a>> {
        let stage = self.processor.stage(id);
        let results = aggregate.results.iter().map(|(field, outcome)| {
            let found = match outcome {
                Outcome::Shared(expression) => infer(expression, &self.input_scope(id, 0).of_group(&["window"])),
                Outcome::Function { input, argument, .. } => {
                    let location = argument.as_ref().map(|it| it.location).or(field.map(|it| it.location));
                    let found = result_type(outcome, &self.input_scope(id, *input), stage.is_cogroup());
                    Spanned::new(found, location.unwrap_or(stage.declared))
                }
            };
            (field, found)
        });
        results.collect()
    }

    /// Reads a type that the manifest gives.
    fn written(&self, written: &Spanned<String>, findings: &mut Vec<Diagnostic>) -> Option<Type> {
        let text = if written.value == "double" { "f64" } else { &written.value };
        let is_small =
            Expression { text: text.to_owned(), location: written.location, verbatim: None }.excess().is_none();
        let syntax = is_small.then(|| syn::parse_str(text).ok()).flatten();
        let found = syntax.and_then(|syntax| self.scope.types.written(&syntax, &BTreeSet::new()).stored());
        if found.is_none() {
            findings.push(
                Diagnostic::error(UNINFERRED, format!("`{text}` is not a type that a record can have"))
                    .label(written.location, "this type")
                    .help(
                        "write a Rust type such as `String`, `i64`, `f64`, `bool`, `Decimal<2>`, `TimestampMillis` or \
                         a type of a schema, which may be in an `Option` or a `Vec`",
                    ),
            );
        }
        found
    }

    /// The type in which a result is stored.
    fn stored(&self, field: Option<&str>, found: &Spanned<Type>, findings: &mut Vec<Diagnostic>) -> Option<Type> {
        let stored = found.value.stored();
        if stored.is_none() {
            findings.push(self.uninferred(field, &found.value, found.location));
        }
        stored
    }

    fn uninferred(&self, field: Option<&str>, found: &Type, location: Location) -> Diagnostic {
        let what = field.map_or_else(|| "this stage's output".to_owned(), |field| format!("field `{field}`"));
        let help = match (found.not_null(), field) {
            (Type::Quotient, _) => "round the quotient, as in `(total / count).round(2)`".to_owned(),
            (_, Some(field)) => format!("give its Rust type, as in `{field}: {{ type: String, value: EXPRESSION }}`"),
            (_, None) => "add `into`, with a schema or a Rust type such as `String`".to_owned(),
        };
        let label = match found {
            Type::Unknown => "only the compiler knows this type".to_owned(),
            _ => format!("this is {}", self.scope.types.describe(found)),
        };
        Diagnostic::error(UNINFERRED, format!("cannot infer the type of {what}"))
            .label(location, label)
            .note("Types are inferred from fields, literals, operators, everyday methods and the signatures of `functions`.")
            .help(help)
    }
}

fn infer(expression: &Expression, scope: &Scope<'_>) -> Spanned<Type> {
    let found = expression.parse().map_or(Type::Unknown, |syntax| Typed::new(&syntax, scope).whole().clone());
    Spanned::new(found, expression.location)
}

fn mapped<'m>(mapping: &'m Mapping, scope: &Scope<'_>) -> Vec<Part<'m>> {
    match mapping {
        Mapping::Expression(whole) => vec![(None, infer(whole, scope))],
        Mapping::Fields(fields) => fields.iter().map(|it| (Some(&it.field), infer(&it.expression, scope))).collect(),
    }
}

/// The field that `carry` names, by its name in the schema or in Rust.
fn find<'m>(name: &Spanned<String>, fields: &'m [Member], record: &str) -> Result<&'m Member, Box<Diagnostic>> {
    fields.iter().find(|field| field.name == name.value || field.ident == name.value).ok_or_else(|| {
        let help = match nearest(&name.value, fields.iter().map(|field| field.name.as_str())) {
            Some(near) => format!("did you mean `{near}`?"),
            None => "remove it from `carry`".to_owned(),
        };
        let finding = Diagnostic::error("flow::unknown-field", format!("{record} has no field `{}`", name.value));
        Box::new(finding.label(name.location, "it cannot be carried over").help(help))
    })
}

/// Whether Avro and Protobuf allow this name.
fn is_field_name(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
}
