//! Resolves the key and value types of a topic, and their subject name strategies.

use indexmap::IndexSet;

use super::super::contract::Contracts;
use super::super::fields::{Field, Fields};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::topic::STRATEGIES;
use crate::grammar::word::{Framing, PAYLOAD_WORDS};
use crate::internal::ir::{Choice, ChoiceId, Payload, SchemaId, SubjectNameStrategy};
use crate::source::{Location, Spanned};
use crate::syntax::Kind;

pub(in crate::resolve) struct Payloads<'c, 't> {
    pub(in crate::resolve) contracts: &'c Contracts<'t>,
    /// The lists of schemas so far.
    pub(in crate::resolve) choices: &'c mut Vec<Choice>,
}

impl<'t> Payloads<'_, 't> {
    /// Reads a primitive type, a schema or a list of schemas.
    pub(in crate::resolve) fn read(&mut self, field: &Field<'t>, findings: &mut Findings) -> Option<Spanned<Payload>> {
        match field.value.kind() {
            Kind::Sequence(items) => {
                let items: Vec<_> = items.iter().map(|value| Field { value, ..*field }).collect();
                self.list(field, &items, findings)
            }
            _ => self.one(field, findings),
        }
    }

    fn one(&self, field: &Field<'t>, findings: &mut Findings) -> Option<Spanned<Payload>> {
        let text = field.text("the name of a schema", findings)?;
        let payload = match text.value {
            "none" => Payload::Nothing,
            "bytes" => Payload::Bytes,
            "string" => Payload::String,
            "int" => Payload::Int,
            "long" => Payload::Long,
            name => {
                let id = self.contracts.declared.find_or(name, field, &PAYLOAD_WORDS, findings)?;
                Payload::Schema(self.contracts.with_root(id, field, findings)?)
            }
        };
        Some(Spanned::new(payload, text.location))
    }

    fn list(&mut self, field: &Field<'t>, items: &[Field<'t>], findings: &mut Findings) -> Option<Spanned<Payload>> {
        if items.is_empty() {
            return field.mismatch("the name of a schema, or a list of such names", findings);
        }
        let mut schemas: Vec<Spanned<SchemaId>> = Vec::new();
        let mut seen = IndexSet::new();
        let mut is_whole = true;
        for item in items {
            let found = item.text("the name of a schema", findings).and_then(|text| {
                if PAYLOAD_WORDS.contains(&text.value) {
                    findings.push(plain_in_list(field, text.value, text.location));
                    return None;
                }
                Some(Spanned::new(self.alternative(text.value, item, items.len(), findings)?, text.location))
            });
            match found {
                Some(found) if seen.insert(found.value) => schemas.push(found),
                Some(found) => findings.push(duplicate_schema(field, &found, self.contracts)),
                None => is_whole = false,
            }
        }
        match schemas.as_slice() {
            _ if !is_whole => None,
            [one] => Some(Spanned::new(Payload::Schema(one.value), one.location)),
            _ => {
                self.choices.push(Choice { schemas });
                Some(Spanned::new(Payload::OneOf(ChoiceId::new(self.choices.len() - 1)), field.location()))
            }
        }
    }

    /// Resolves a name in a list of `count` schemas, which readers tell apart by the names of their roots.
    fn alternative(&self, name: &str, field: &Field<'t>, count: usize, findings: &mut Findings) -> Option<SchemaId> {
        let id = self.contracts.declared.find_or(name, field, &[], findings)?;
        let id = self.contracts.with_root(id, field, findings)?;
        let schema = &self.contracts.schemas[id.index()];
        if count == 1 || schema.avro_root().is_none_or(|root| self.contracts.avro.wrapped(root).is_none()) {
            return Some(id);
        }
        let message = format!("`{}` of {} lists `{name}`, whose root has no name", field.key_name(), field.subject);
        findings.push(
            field
                .point(Diagnostic::error("topic::not-a-record", message), "expected a record, an enum or a fixed")
                .note("Consumers tell the schemas of a list apart by the names of their roots.")
                .help("replace the list with one schema whose root is a union of all the types"),
        );
        None
    }
}

/// Reads the subject name strategies for keys and values. A single word applies only to values; a mapping can set both.
pub(super) fn strategies(
    fields: &Fields<'_>,
    declared: Location,
    findings: &mut Findings,
) -> [Spanned<SubjectNameStrategy>; 2] {
    let default = || Spanned::new(SubjectNameStrategy::Topic, declared);
    let Some(field) = fields.get("subject_name_strategy") else {
        // No client sees the subjects of values without a schema id, and several schemas need one each.
        let is_list = fields.get("value").is_some_and(|field| field.one_or_many().len() > 1);
        let is_unframed = fields.get("framing").is_some_and(|field| field.value.text() == "none");
        let of_values =
            if is_list && is_unframed { SubjectNameStrategy::TopicRecord } else { SubjectNameStrategy::Topic };
        return [default(), Spanned::new(of_values, declared)];
    };
    if let Kind::Mapping(_) = field.value.kind() {
        let Some(fields) = Fields::read(&STRATEGIES, None, field.key, field.value, findings) else {
            return [default(), default()];
        };
        let mut word = |key| fields.get(key).and_then(|field: Field<'_>| field.word(findings)).unwrap_or_else(default);
        return [word("key"), word("value")];
    }
    [default(), field.word(findings).unwrap_or_else(default)]
}

/// Where `framing: none` is written.
pub(super) fn unframed(field: &Field<'_>, findings: &mut Findings) -> Option<Location> {
    (field.word::<Framing>(findings)?.value == Framing::None).then(|| field.location())
}

/// Where `validate: true` is written.
pub(super) fn validate(field: &Field<'_>, findings: &mut Findings) -> Option<Location> {
    field.flag(findings)?.then(|| field.location())
}

fn plain_in_list(field: &Field<'_>, word: &str, location: Location) -> Diagnostic {
    let message = format!("`{}` of {} has `{word}` in a list of schemas", field.key_name(), field.subject);
    Diagnostic::error("topic::plain-in-list", message)
        .label(location, "not a schema")
        .note("Consumers distinguish record types by schema id, and a primitive value has no schema id.")
        .help("use a separate topic for the primitive type")
}

fn duplicate_schema(field: &Field<'_>, found: &Spanned<SchemaId>, contracts: &Contracts<'_>) -> Diagnostic {
    let name = &contracts.schemas[found.value.index()].name;
    let message = format!("`{}` of {} names schema `{name}` twice", field.key_name(), field.subject);
    Diagnostic::error("topic::schema-twice", message).label(found.location, "listed again here").help("remove it")
}
