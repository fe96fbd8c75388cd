//! Checks a new schema for compatibility with earlier versions, and builds the error messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use schema::compatibility::{Direction, Failure, Older, Report, verdict};
use schema::contract::Metadata;
use schema::{Document, Format};

use super::compatibility_cache::Comparison;
use super::{Candidate, Engine};
use crate::core::config::Config;
use crate::core::error::ApiError;
use crate::core::names::Subject;
use crate::core::state::{Entry, State};

/// The maximum length of the earlier schema's text in a message.
const MAX_QUOTED_SCHEMA_CHARS: usize = 10 * 1024;

/// The maximum number of differences in an explanation.
const MAX_EXPLAINED_DIFFERENCES: usize = 10;

/// Why a schema is incompatible.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Incompatibility {
    /// Confluent's messages, which cover only the newest incompatible version.
    pub(crate) messages: Vec<String>,
    /// This registry's own explanation, which covers all incompatible versions.
    pub(crate) explanation: String,
}

impl Incompatibility {
    /// The error that rejects the registration.
    pub(crate) fn to_error(&self, subject: &Subject) -> ApiError {
        let Self { messages, explanation } = self;
        ApiError::Incompatible(format!(
            "Schema being registered is incompatible with an earlier schema for subject \"{subject}\", \
             details: [{}]{}{explanation}",
            messages.join(", "),
            if explanation.is_empty() { "" } else { ". " },
        ))
    }
}

impl Engine {
    /// Checks `candidate` against the `earlier` versions, which are sorted oldest first. Returns `None` if it is
    /// compatible. Fails if an earlier version cannot be parsed.
    pub(crate) fn incompatibility(
        &self,
        state: &State,
        subject: &Subject,
        candidate: &Candidate,
        earlier: &[&Entry],
        config: &Config,
    ) -> Result<Option<Incompatibility>, ApiError> {
        let earlier = in_same_group(candidate, earlier, config);
        let mut messages = reserved_field_violations(candidate, earlier.last().copied(), config);
        let level = config.level();
        let considered = if level.is_transitive() { earlier.len() } else { earlier.len().min(1) };
        let considered = if level.directions().is_empty() { 0 } else { considered };
        let earlier = &earlier[earlier.len() - considered..];
        let documents =
            earlier.iter().map(|entry| self.parse_version(state, subject, entry)).collect::<Result<Vec<_>, _>>()?;
        let comparison = Comparison::new(&candidate.document, &documents, level, config.policy());
        if messages.is_empty() && self.compatibility_cache.contains(&comparison) {
            return Ok(None);
        }
        let older = earlier.iter().zip(&documents);
        let older: Vec<_> = older.map(|(entry, document)| Older { version: entry.version.get(), document }).collect();
        let report = verdict(&candidate.document, &older, level, config.policy());
        if report.failures.is_empty() && !older.is_empty() {
            self.compatibility_cache.insert(comparison);
        }
        if let Some(newest) = report.failures.first() {
            messages.extend(confluent_messages(&report, newest.version));
            let failing_entry = earlier.iter().find(|entry| entry.version.get() == newest.version);
            messages.push(format!("{{oldSchemaVersion: {}}}", newest.version));
            let text: String = failing_entry
                .map_or_default(|entry| entry.content.text().chars().take(MAX_QUOTED_SCHEMA_CHARS).collect());
            messages.push(format!("{{oldSchema: '{text}'}}"));
        }
        if messages.is_empty() {
            return Ok(None);
        }
        let validated = config.validate_fields == Some(true);
        messages.push(format!("{{validateFields: '{validated}', compatibility: '{level}'}}"));
        Ok(Some(Incompatibility { messages, explanation: explanation(&report) }))
    }

    fn parse_version(&self, state: &State, subject: &Subject, entry: &Entry) -> Result<Arc<Document>, ApiError> {
        self.parse_stored(state, &subject.context(), &entry.content).map_err(|error| {
            ApiError::InvalidSchema(format!(
                "Invalid schema, details: version {} of subject \"{subject}\" in the log cannot be parsed, so \
                 compatibility cannot be checked: {error}",
                entry.version
            ))
        })
    }
}

/// The earlier versions that have the same value as the candidate in the metadata property named by
/// `compatibilityGroup`.
fn in_same_group<'a>(candidate: &Candidate, earlier: &[&'a Entry], config: &Config) -> Vec<&'a Entry> {
    let Some(group) = config.compatibility_group.as_deref().filter(|group| !group.is_empty()) else {
        return earlier.to_vec();
    };
    let own = candidate.content.metadata().and_then(|metadata| metadata.property(group));
    let value =
        |entry: &Entry| entry.content.metadata().and_then(|metadata| metadata.property(group)).map(str::to_owned);
    earlier.iter().copied().filter(|entry| value(entry).as_deref() == own).collect()
}

/// The messages that Confluent's registry returns for one incompatible version.
fn confluent_messages(report: &Report, version: u32) -> Vec<String> {
    let failures = report.failures.iter().filter(|failure| failure.version == version);
    let messages = failures.flat_map(|failure| {
        let other_type =
            failure.differences.is_empty().then(|| "Incompatible because of different schema type".to_owned());
        other_type.into_iter().chain(failure.differences.iter().map(|difference| difference.message.clone()))
    });
    let mut seen = BTreeSet::new();
    messages.filter(|message| seen.insert(message.clone())).collect()
}

/// Describes each difference, the reader that it breaks, and a suggested fix.
fn explanation(report: &Report) -> String {
    let sentences = report.failures.iter().flat_map(describe_failure);
    let sentences: Vec<_> = sentences.collect();
    let more = sentences.len().saturating_sub(MAX_EXPLAINED_DIFFERENCES);
    let mut text = sentences.into_iter().take(MAX_EXPLAINED_DIFFERENCES).collect::<Vec<_>>().join("; ");
    if more > 0 {
        text += &format!("; and {more} more");
    }
    text
}

fn describe_failure(failure: &Failure) -> Vec<String> {
    let version = failure.version;
    let problem = match failure.direction {
        Direction::Backward => format!("the new schema cannot read data of version {version}"),
        Direction::Forward => format!("version {version} cannot read data of the new schema"),
    };
    if failure.differences.is_empty() {
        return vec![format!("{problem}: they are not of the same type")];
    }
    let describe = |difference: &schema::compatibility::Difference| {
        let suggestion = difference.suggestion(failure.direction).trim_end_matches('.');
        format!("{problem}: {} ({suggestion})", difference.what)
    };
    failure.differences.iter().map(describe).collect()
}

/// Applies Confluent's `validateFields` rule, for all formats: reserved field names must stay reserved and unused.
fn reserved_field_violations(candidate: &Candidate, previous: Option<&Entry>, config: &Config) -> Vec<String> {
    if config.validate_fields != Some(true) {
        return Vec::new();
    }
    let names = |metadata: Option<&Metadata>| -> BTreeSet<String> {
        metadata.into_iter().flat_map(Metadata::reserved).map(str::to_owned).collect()
    };
    let own = names(candidate.content.metadata());
    let earlier = names(previous.and_then(|entry| entry.content.metadata()));
    let removed = earlier.difference(&own).map(|name| {
        format!(
            "{{errorType:'RESERVED_FIELD_REMOVED', description:'The new schema has reserved field {name} removed \
             from its metadata which is present in the old schema's metadata.'}}"
        )
    });
    let fields = top_level_fields(&candidate.document);
    let used = own.intersection(&fields).map(|name| {
        format!(
            "{{errorType:'FIELD_CONFLICTS_WITH_RESERVED_FIELD', description:'The new schema has field that conflicts \
             with the reserved field {name}.'}}"
        )
    });
    removed.chain(used).collect()
}

fn top_level_fields(document: &Document) -> BTreeSet<String> {
    if let Document::Protobuf(document) = document {
        let message = document.file().messages().next();
        return message.map_or_default(|message| message.fields().map(|field| field.name().to_owned()).collect());
    }
    let root: serde_json::Value = serde_json::from_str(&document.canonical()).unwrap_or_default();
    match document.format() {
        Format::Avro => {
            let fields = root.get("fields").and_then(serde_json::Value::as_array).into_iter().flatten();
            fields.filter_map(|field| field.get("name")?.as_str()).map(str::to_owned).collect()
        }
        Format::Json | Format::Protobuf => {
            let properties = root.get("properties").and_then(serde_json::Value::as_object);
            properties.into_iter().flat_map(serde_json::Map::keys).cloned().collect()
        }
    }
}
