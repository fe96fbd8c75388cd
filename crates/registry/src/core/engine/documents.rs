//! Parses schemas, and caches the parsed documents.

use std::sync::Arc;

use md5::{Digest as _, Md5};
use schema::identity::Identity;
use schema::{Document, Finding, Format, Severity, Source, Strictness};

use super::Engine;
use super::references::{ResolvedReference, resolve_all};
use crate::core::content::{Content, Reference};
use crate::core::error::ApiError;
use crate::core::names::Context;
use crate::core::state::{State, Visibility};

/// A hash of everything that a parsed document depends on, including all transitively referenced schemas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct CacheKey([u8; 16]);

/// Estimates the memory of a parsed document.
#[derive(Clone, Debug)]
pub(super) struct Weigher;

impl quick_cache::Weighter<CacheKey, Arc<Document>> for Weigher {
    fn weight(&self, _: &CacheKey, document: &Arc<Document>) -> u64 {
        let source = document.source();
        let texts = source.text.len() + source.references.iter().map(|reference| reference.text.len()).sum::<usize>();
        // A syntax tree takes several times the size of its text.
        1024 + 6 * u64::try_from(texts).unwrap_or(u64::MAX / 8)
    }
}

/// A schema text, with the context in which its references are resolved.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Unparsed<'a> {
    pub(crate) context: &'a Context,
    pub(crate) format: Format,
    pub(crate) text: &'a str,
    pub(crate) references: &'a [Reference],
}

impl Engine {
    /// Parses a stored schema. Parsing is lenient, and references may point to soft-deleted versions. Fails if the
    /// schema type is unsupported, or if even lenient parsing fails.
    pub(crate) fn parse_stored(
        &self,
        state: &State,
        context: &Context,
        content: &Content,
    ) -> Result<Arc<Document>, ApiError> {
        let resolved = resolve_all(state, context, content.references(), Visibility::All)?;
        let format = content.schema_type().format()?;
        let key = key(format, Strictness::Lenient, content.identity(), &resolved);
        self.documents.get_or_insert_with(&key, || parse(format, content.text(), &resolved, Strictness::Lenient))
    }

    /// Parses a schema that a client sent. An error lists the problems in the schema.
    pub(crate) fn parse_submitted(
        &self,
        state: &State,
        unparsed: Unparsed<'_>,
        strictness: Strictness,
    ) -> Result<Arc<Document>, ApiError> {
        let Unparsed { context, format, text, references } = unparsed;
        let resolved = resolve_all(state, context, references, reference_visibility(strictness))?;
        if strictness == Strictness::Strict {
            resolved.iter().try_for_each(|reference| reference.ensure_format(format))?;
        }
        let key = key(format, strictness, Identity::of(text, [], None, None), &resolved);
        self.documents.get_or_insert_with(&key, || parse(format, text.into(), &resolved, strictness))
    }
}

/// The versions that a schema may reference.
pub(super) fn reference_visibility(strictness: Strictness) -> Visibility {
    match strictness {
        Strictness::Strict => Visibility::Live,
        Strictness::Lenient => Visibility::All,
    }
}

fn key(format: Format, strictness: Strictness, identity: Identity, resolved: &[ResolvedReference]) -> CacheKey {
    let mut hash = Md5::new();
    hash.update([format as u8, u8::from(strictness == Strictness::Strict)]);
    hash.update(identity.0);
    for reference in resolved {
        hash.update(reference.name.as_bytes());
        hash.update([0]);
        hash.update(reference.identity().0);
    }
    CacheKey(hash.finalize().into())
}

fn parse(
    format: Format,
    text: Arc<str>,
    resolved: &[ResolvedReference],
    strictness: Strictness,
) -> Result<Arc<Document>, ApiError> {
    let references = resolved.iter().map(ResolvedReference::text).collect();
    let source = Source { format, text, references };
    let parsed = Document::parse(&source, strictness);
    let errors: Vec<_> =
        parsed.findings.iter().filter(|finding| finding.severity == Severity::Error).take(20).collect();
    match parsed.document {
        Some(document) => Ok(Arc::new(document)),
        None => Err(ApiError::InvalidSchema(invalid(&source, &errors))),
    }
}

/// Builds the error message: Confluent's prefix, followed by each error with its location.
fn invalid(source: &Source, errors: &[&Finding]) -> String {
    let sentences: Vec<_> = errors.iter().map(|finding| describe_finding(source, finding)).collect();
    let format = source.format.as_str();
    format!("Invalid schema of type {format}, details: {}", sentences.join("; "))
}

/// Formats an error on one line, with its location and help text.
fn describe_finding(source: &Source, finding: &Finding) -> String {
    let reference = finding.place.file.checked_sub(1).and_then(|position| source.references.get(position));
    let (text, location) = match reference {
        Some(reference) => (&reference.text, format!("reference '{}', ", reference.name)),
        None => (&source.text, String::new()),
    };
    let offset = (finding.place.span.start as usize).min(text.len());
    let before = text.get(..offset).unwrap_or(text);
    let line = before.matches('\n').count() + 1;
    let column = before.rsplit('\n').next().unwrap_or_default().chars().count() + 1;
    let help = finding.help.as_ref().map_or_default(|help| format!(" ({help})"));
    format!("{location}line {line}, column {column}: {}{help}", finding.message)
}
