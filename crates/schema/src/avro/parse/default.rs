//! Validates field defaults against their types.
//!
//! Avro 1.12 lets a default match any branch of a union, and earlier versions only the first branch; both are accepted.
//! Nested unions of records could take exponential time, so results are memoized. A step limit bounds the work for a
//! large default and a union with many branches.

use std::collections::{BTreeMap, BTreeSet};

use super::{JavaRejects, Validation};
use crate::avro::model::{Field, NamedKind, Place, Schemas, Symbol, Type, TypeId};
use crate::collect::CollectMap as _;
use crate::json::{Json, JsonKind, Member, java_double};
use crate::{Finding, Span};

/// The part of a default that does not match its type, and what was expected.
#[derive(Clone)]
struct Mismatch {
    span: Span,
    found: &'static str,
    expected: String,
}

/// The maximum number of value-to-type comparisons for all defaults of a schema. Real schemas need a few hundred.
const MAX_STEPS: usize = 1_000_000;

pub(super) fn check(schemas: &Schemas, validation: Validation, findings: &mut Vec<Finding>) {
    let mut checker = Checker {
        schemas,
        string_check: StringCheck::Strict,
        cache: BTreeMap::new(),
        records: BTreeMap::new(),
        enums: BTreeMap::new(),
        steps: 0,
    };
    for (_, named) in schemas.iter() {
        if let NamedKind::Record(fields) = &named.kind {
            for field in fields {
                findings.extend(check_field(&mut checker, field, validation));
                if checker.steps > MAX_STEPS {
                    return;
                }
            }
        }
    }
}

fn check_field<'a>(checker: &mut Checker<'a>, field: &'a Field, validation: Validation) -> Option<Finding> {
    let default = field.default.as_ref()?;
    let mismatch = checker.check_default(default, &field.schema, StringCheck::Strict).err()?;
    if checker.steps > MAX_STEPS {
        return Some(validation.adjust_severity(JavaRejects::IfValidating, too_large(field)));
    }
    let java_accepts = validation.is_registry()
        && (checker.check_default(default, &field.schema, StringCheck::Any).is_ok()
            || has_numeric_string_default(field));
    let java_rejects = if java_accepts { JavaRejects::Never } else { JavaRejects::IfValidating };
    let place = Place { file: field.place.file, span: mismatch.span };
    let message = format!("default of field `{}` does not fit its type", field.name);
    let finding = Finding::error("schema::default", place, message)
        .label(format!("{} here; expected {}", mismatch.found, mismatch.expected))
        .also(field.place, "the field")
        .note("A reader uses the default when the data lacks the field, so it must be a value of the field's type.");
    let is_unreadable = !java_accepts && has_string_default_for_float(field);
    Some(if is_unreadable { finding } else { validation.adjust_severity(java_rejects, finding) })
}

/// Whether the default of a float or double is a numeric string, which Java converts.
fn has_numeric_string_default(field: &Field) -> bool {
    let text = field.default.as_ref().and_then(Json::as_str);
    has_string_default_for_float(field) && text.is_some_and(|text| java_double(text).is_some())
}

/// Whether the default of a float or double is a string. Java rejects a non-numeric one even without validation.
fn has_string_default_for_float(field: &Field) -> bool {
    let is_text = field.default.as_ref().is_some_and(|default| default.as_str().is_some());
    is_text && matches!(field.schema, Type::Float | Type::Double)
}

/// Which strings are accepted as values of an enum, a fixed or `bytes`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StringCheck {
    /// Only strings that can be encoded as the type.
    Strict,
    /// Every string, as in Java's parser.
    Any,
}

struct RecordIndex<'a> {
    by_name: BTreeMap<&'a str, usize>,
    /// The positions of the fields without a default.
    required: Vec<usize>,
}

struct Checker<'a> {
    schemas: &'a Schemas,
    string_check: StringCheck,
    /// Memoized results for parts of the current default.
    cache: BTreeMap<(Span, TypeId), Result<(), Mismatch>>,
    records: BTreeMap<TypeId, RecordIndex<'a>>,
    enums: BTreeMap<TypeId, BTreeSet<&'a str>>,
    steps: usize,
}

impl<'a> Checker<'a> {
    fn check_default(
        &mut self,
        default: &'a Json,
        schema: &'a Type,
        string_check: StringCheck,
    ) -> Result<(), Mismatch> {
        self.string_check = string_check;
        self.cache.clear();
        self.check(default, schema)
    }

    fn check(&mut self, value: &'a Json, schema: &Type) -> Result<(), Mismatch> {
        self.steps += 1;
        if self.steps > MAX_STEPS {
            return Err(mismatch(value, String::new()));
        }
        let expected = match (schema, &value.kind) {
            (Type::Null, JsonKind::Null)
            | (Type::Boolean, JsonKind::Bool(_))
            | (Type::Float | Type::Double, JsonKind::Number(_))
            | (Type::String, JsonKind::String(_)) => return Ok(()),
            (Type::Int, JsonKind::Number(text)) if text.parse::<i32>().is_ok() => return Ok(()),
            (Type::Long, JsonKind::Number(text)) if text.parse::<i64>().is_ok() => return Ok(()),
            (Type::Bytes, JsonKind::String(text)) if self.string_check == StringCheck::Any || is_bytes(text) => {
                return Ok(());
            }
            (Type::Array(item), JsonKind::Array(values)) => {
                return values.iter().try_for_each(|value| self.check(value, item));
            }
            (Type::Map(item), JsonKind::Object(members)) => {
                return members.iter().try_for_each(|member| self.check(&member.value, item));
            }
            (Type::Union(branches), _) => return self.check_union(value, branches),
            (Type::Named(id), _) => return self.check_named(value, *id),
            (Type::Logical(logical), _) => return self.check(value, &base_type(logical.base_name())),
            (other, _) => expectation(other),
        };
        Err(mismatch(value, expected))
    }

    fn check_union(&mut self, value: &'a Json, branches: &[Type]) -> Result<(), Mismatch> {
        if branches.iter().any(|branch| self.check(value, branch).is_ok()) {
            return Ok(());
        }
        let expected: Vec<_> = branches.iter().map(|branch| self.describe(branch)).collect();
        Err(mismatch(value, expected.join(" or ")))
    }

    fn check_named(&mut self, value: &'a Json, id: TypeId) -> Result<(), Mismatch> {
        if let Some(result) = self.cache.get(&(value.span, id)) {
            return result.clone();
        }
        let result = self.check_definition(value, id);
        self.cache.insert((value.span, id), result.clone());
        result
    }

    fn check_definition(&mut self, value: &'a Json, id: TypeId) -> Result<(), Mismatch> {
        let schemas = self.schemas;
        match (&schemas.get(id).kind, &value.kind) {
            (NamedKind::Record(fields), JsonKind::Object(members)) => self.check_members((value, members), id, fields),
            (NamedKind::Enum { .. } | NamedKind::Fixed { .. }, JsonKind::String(_))
                if self.string_check == StringCheck::Any =>
            {
                Ok(())
            }
            (NamedKind::Enum { symbols, .. }, JsonKind::String(text)) if self.is_symbol(id, symbols, text) => Ok(()),
            (NamedKind::Fixed { size, .. }, JsonKind::String(text))
                if is_bytes(text) && text.chars().count() == *size as usize =>
            {
                Ok(())
            }
            _ => Err(mismatch(value, self.describe(&Type::Named(id)))),
        }
    }

    /// Checks an object against a record in field order, and stops at the first missing or mismatched field.
    fn check_members(
        &mut self,
        (value, members): (&'a Json, &'a [Member]),
        id: TypeId,
        fields: &'a [Field],
    ) -> Result<(), Mismatch> {
        let record = self.records.entry(id).or_insert_with(|| RecordIndex::new(fields));
        let position = |member: &'a Member| Some((*record.by_name.get(&*member.key)?, &member.value));
        let mut present: Vec<(usize, &Json)> = members.iter().filter_map(position).collect();
        present.sort_by_key(|(position, _)| *position);
        present.dedup_by_key(|(position, _)| *position);
        let missing = first_missing(&record.required, &present);
        for (position, member) in present {
            if missing.is_some_and(|missing| missing < position) {
                break;
            }
            self.check(member, &fields[position].schema)?;
        }
        match missing {
            Some(missing) => Err(mismatch(value, format!("an object with the field `{}`", fields[missing].name))),
            None => Ok(()),
        }
    }

    fn is_symbol(&mut self, id: TypeId, symbols: &'a [Symbol], text: &str) -> bool {
        let known = self.enums.entry(id).or_insert_with(|| symbols.iter().map(|symbol| &*symbol.name).collect());
        known.contains(text)
    }

    fn describe(&self, schema: &Type) -> String {
        let Type::Named(id) = schema else { return expectation(schema) };
        let named = self.schemas.get(*id);
        match &named.kind {
            NamedKind::Record(_) => format!("an object as record `{}`", named.name),
            NamedKind::Enum { .. } => format!("a symbol of enum `{}`", named.name),
            NamedKind::Fixed { size, .. } => format!("a string of {size} characters up to `\\u00ff`"),
        }
    }
}

impl<'a> RecordIndex<'a> {
    fn new(fields: &'a [Field]) -> Self {
        let by_name = fields.iter().enumerate().map(|(position, field)| (&*field.name, position)).collect_map();
        let required = fields.iter().enumerate().filter(|(_, field)| field.default.is_none());
        Self { by_name, required: required.map(|(position, _)| position).collect() }
    }
}

/// The first required position that is not present. Both slices must be sorted.
fn first_missing(required: &[usize], present: &[(usize, &Json)]) -> Option<usize> {
    let mut present = present.iter().map(|(position, _)| *position);
    required.iter().copied().find(|required| !present.any(|position| position == *required))
}

fn too_large(field: &Field) -> Finding {
    let place = field.default.as_ref().map_or(field.place, |default| Place { span: default.span, ..field.place });
    let message =
        format!("default of field `{}` needs more than {MAX_STEPS} comparisons of values with types", field.name);
    Finding::error("schema::default", place, message)
        .label("not checked completely")
        .also(field.place, "the field")
        .note(
            "The limit applies to all defaults of a schema together; exceeding it could keep a registry busy for \
            minutes.",
        )
        .help("give a shorter default, or a union with fewer branches")
}

fn mismatch(value: &Json, expected: String) -> Mismatch {
    Mismatch { span: value.span, found: value.describe(), expected }
}

/// Whether a string encodes bytes, which Avro maps to the code points 0 to 255.
fn is_bytes(text: &str) -> bool {
    text.chars().all(|c| c <= '\u{ff}')
}

fn base_type(name: &str) -> Type {
    match name {
        "int" => Type::Int,
        "string" => Type::String,
        "bytes" => Type::Bytes,
        _ => Type::Long,
    }
}

fn expectation(schema: &Type) -> String {
    let text = match schema {
        Type::Null => "null",
        Type::Boolean => "true or false",
        Type::Int => "a 32-bit integer",
        Type::Long => "a 64-bit integer",
        Type::Float | Type::Double => "a number",
        Type::Bytes => "a string of characters up to `\\u00ff`",
        Type::String => "a string",
        Type::Array(_) => "an array",
        Type::Map(_) => "an object",
        Type::Logical(logical) => return expectation(&base_type(logical.base_name())),
        Type::Union(_) | Type::Named(_) => "another value",
    };
    text.to_owned()
}
