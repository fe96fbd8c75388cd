//! Parses a schema and its references as JSON, and builds their index.

use super::index::{File, Index, identifier};
use super::keyword::is_schema;
use super::{Draft, index, uri};
use std::sync::Arc;

use crate::document::MAX_BYTES;
use crate::json::{self, Json, JsonError, JsonKind};
use crate::span::Place;
use crate::{Finding, Severity, Source, Span, Strictness};

/// Builds the index of a schema and its references.
///
/// Returns `None` if the schema cannot be parsed. An unparsable reference is an error for a new schema; for a stored
/// schema, it is treated as absent.
pub(super) fn index(source: &Source, strictness: Strictness, findings: &mut Vec<Finding>) -> Option<Index> {
    let root = text(&source.text, 0, Severity::Error, findings);
    let severity = if strictness == Strictness::Strict { Severity::Error } else { Severity::Warning };
    let references = source.references.iter().enumerate();
    let references = references.map(|(position, reference)| text(&reference.text, position + 1, severity, findings));
    let texts: Vec<Option<Json>> = std::iter::once(root).chain(references.collect::<Vec<_>>()).collect();
    let nothing = Json { span: Span::default(), kind: JsonKind::Null };
    let mut all: Vec<Json> = texts.into_iter().map(|json| json.unwrap_or(nothing.clone())).collect();
    for (file, json) in all.iter_mut().enumerate() {
        report_duplicates(json, file, strictness, findings);
        json.keep_last_of_duplicates();
    }
    let is_broken = findings.iter().any(|finding| finding.severity == Severity::Error);
    if is_broken { None } else { Some(Index::new(named(source, all))) }
}

fn named(source: &Source, texts: Vec<Json>) -> Vec<File> {
    let root = texts.first().expect("the schema itself was parsed");
    let draft = index::declared_draft(root).unwrap_or(Draft::Draft7);
    let base = identifier(root, draft).and_then(|id| uri::join(None, id));
    let names = source.references.iter().map(|reference| names(&reference.name, base.as_deref()));
    std::iter::once(Vec::new()).chain(names).zip(texts).map(|(names, json)| File { json, names }).collect()
}

/// The names of a reference: resolved against the schema's base URI, resolved without a base, and verbatim.
fn names(name: &str, base: Option<&str>) -> Vec<String> {
    let mut names: Vec<String> = [base, None].into_iter().filter_map(|base| uri::join(base, name)).collect();
    names.push(name.to_owned());
    names.dedup();
    names
}

fn text(text: &Arc<str>, file: usize, severity: Severity, findings: &mut Vec<Finding>) -> Option<Json> {
    if text.len() > MAX_BYTES {
        findings.push(too_large(text, file, severity));
        return None;
    }
    match json::read_shared(text) {
        Ok(json) if is_schema(&json) => Some(json),
        Ok(json) => {
            findings.push(not_a_schema(&json, file, severity));
            None
        }
        Err(error) => {
            findings.push(not_json(&error, file, severity));
            None
        }
    }
}

fn too_large(text: &str, file: usize, severity: Severity) -> Finding {
    let place = Place { file, span: Span::new(0, 0) };
    let message = format!("the JSON Schema has {} bytes; the limit is {MAX_BYTES}", text.len());
    Finding::new(severity, "schema::too-large", place, message)
        .label("this schema")
        .note("A registry stores a schema in one record, and brokers reject records of this size.")
        .help("split the schema and refer to the parts")
}

fn not_a_schema(json: &Json, file: usize, severity: Severity) -> Finding {
    let place = Place { file, span: json.span };
    let message = format!("a JSON Schema must be an object or a boolean, but this is {}", json.describe());
    Finding::new(severity, "schema::not-a-schema", place, message)
        .label(format!("{} here", json.describe()))
        .note("Only objects and booleans say which values are valid.")
        .help("write an object such as `{\"type\": \"object\"}`")
}

fn not_json(error: &JsonError, file: usize, severity: Severity) -> Finding {
    let rules = "A JSON Schema is one JSON value, without comments and trailing commas.";
    error.finding(file, severity, error.to_string(), rules)
}

/// A duplicate key is an error in a new schema. In a stored schema the last value wins, as in Jackson.
fn report_duplicates(json: &Json, file: usize, strictness: Strictness, findings: &mut Vec<Finding>) {
    let severity = match (strictness, file) {
        (Strictness::Strict, 0) => Severity::Error,
        _ => Severity::Warning,
    };
    findings.extend(json.duplicate_keys().iter().map(|duplicate| duplicate.finding(file, severity)));
}
