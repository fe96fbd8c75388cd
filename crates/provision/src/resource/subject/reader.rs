//! Stores the schema with which a manifest reads an external topic, and checks a new version against it.
//!
//! A reader's schema need not be registered: it can have only the fields that the reader uses. So its text is stored.

use std::collections::{BTreeMap, BTreeSet};

use schema::compatibility::{self, Difference, Failure, Level, Older, Policy};
use schema::internal::CollectMap as _;
use schema::{Document, Format, Referenced, Source, Strictness};
use serde::{Deserialize, Serialize};

use super::contracts;
use crate::resource::state::Desired;

/// The maximum size of the schemas of one topic. They share a record, and brokers accept 1 MB by default.
const MAX_BYTES: usize = 300_000;

/// The Protobuf rule for a message that the reader lacks. It matters only if whole records have that type.
const UNKNOWN_MESSAGE: &str = "MESSAGE_REMOVED";

/// A reader's copy of a schema.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ReaderSchema {
    format: Format,
    schema: String,
    /// The name and the text of each direct and transitive reference, in dependency order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    references: Vec<(String, String)>,
}

/// The reader's schema by subject; `None` if the manifest only writes the subject.
pub(crate) type ReaderSchemas = BTreeMap<String, Option<ReaderSchema>>;

/// What a new version means for a reader.
pub(crate) enum ReaderImpact {
    Unaffected,
    Broken(String),
    Uncertain(String),
}

impl ReaderSchema {
    /// The schemas of the subjects of an external topic, as far as they fit into a record.
    pub(crate) fn all(desired: &Desired, subjects: &BTreeSet<String>) -> ReaderSchemas {
        let mut room = MAX_BYTES;
        let reader = |name: &String| {
            let subject = desired.external.subjects.get(name.as_str())?;
            if !subject.is_read {
                return Some((name.clone(), None));
            }
            let Source { format, text, references } = contracts::source(desired, &subject.schema)?;
            room = room.checked_sub(text.len() + references.iter().map(|to| to.text.len()).sum::<usize>())?;
            let references = references.iter().map(|to| (to.name.to_string(), to.text.to_string())).collect();
            Some((name.clone(), Some(Self { format, schema: text.to_string(), references })))
        };
        subjects.iter().filter_map(reader).collect_map()
    }

    /// Checks whether this schema reads the records of `writer`.
    pub(crate) fn impact(&self, writer: Option<&Document>, policy: Policy) -> ReaderImpact {
        let Some((writer, reader)) = writer.zip(self.document()) else {
            return ReaderImpact::Uncertain("one of the schemas cannot be parsed".to_owned());
        };
        let report = compatibility::check(writer, &[Older { version: 0, document: &reader }], Level::Forward, policy);
        if report.failures.iter().any(|failure| failure.differences.is_empty()) {
            return ReaderImpact::Broken("the formats differ".to_owned());
        }
        let (mut doubtful, breaking): (Vec<_>, Vec<_>) =
            differences(&report.failures).partition(|it| it.rule.name == UNKNOWN_MESSAGE);
        doubtful.extend(differences(&report.warnings));
        let describe = |found: &[&Difference]| {
            found.iter().map(|it| format!("{} (at {})", it.what, it.path)).collect::<Vec<_>>().join("; ")
        };
        if !breaking.is_empty() {
            ReaderImpact::Broken(describe(&breaking))
        } else if doubtful.is_empty() {
            ReaderImpact::Unaffected
        } else {
            ReaderImpact::Uncertain(describe(&doubtful))
        }
    }

    fn document(&self) -> Option<Document> {
        let references = self.references.iter().map(|(name, text)| Referenced {
            name: name.as_str().into(),
            subject: name.as_str().into(),
            version: 0,
            text: text.as_str().into(),
        });
        let source =
            Source { format: self.format, text: self.schema.as_str().into(), references: references.collect() };
        Document::parse(&source, Strictness::Lenient).document
    }
}

fn differences(failures: &[Failure]) -> impl Iterator<Item = &Difference> {
    failures.iter().flat_map(|failure| &failure.differences)
}
