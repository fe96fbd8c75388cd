//! Parses each schema together with its references, as a registry does.

use std::collections::BTreeMap;
use std::sync::Arc;

use schema::avro::{Notation, Type, TypeId};
use schema::internal::CollectMap as _;
use schema::{Document, Format, Referenced, Source, Strictness, protobuf};

use super::super::fields::Shortened;
use super::avro::Avro;
use super::draft::{Draft, unknown_type};
use super::references::Texts;
use crate::diagnostic::{Diagnostic, Severity};
use crate::findings::Findings;
use crate::internal::ir::{JsonTyping, Reference, Schema, SchemaKind};
use crate::name::SchemaName;
use crate::source::{FileId, Location, Spanned};

/// A schema with its references, and their source files.
struct Linked {
    source: Source,
    files: Vec<FileId>,
}

/// The schema of an entry; `None` after an error has been reported.
pub(super) fn schema(draft: Draft<'_>, texts: &Texts, avro: &Avro, findings: &mut Findings) -> Option<Schema> {
    let record = if draft.format == Format::Avro { Some(avro.record(&draft, findings)?) } else { None };
    let linked = match record {
        Some(record) => avro_text(&draft, record, texts, avro)?,
        None => linked_text(&draft, texts, findings)?,
    };
    let notation = |file: &FileId| texts.files.get(file).map_or(Notation::Json, |file| Notation::of_path(&file.path));
    let notations: Vec<Notation> = linked.files.iter().map(notation).collect();
    let parsed = Document::parse_notations(&linked.source, &notations, Strictness::Strict);
    // Avro errors have already been reported, when all Avro files were parsed together.
    if draft.format != Format::Avro || parsed.document.is_none() {
        let places = if linked.files.is_empty() { vec![draft.source] } else { linked.files.clone() };
        for finding in parsed.findings {
            findings.push(diagnostic(finding, &places));
        }
    }
    let document = match parsed.document? {
        // Unload the parsed types to save memory. Most code reads `Topology::avro`, which has the same types.
        Document::Avro(document) => Document::Avro(document.unloaded()),
        other => other,
    };
    let kind = match &document {
        Document::Avro(_) => SchemaKind::Avro { root: record? },
        Document::Protobuf(document) => message(&draft, document, findings)?,
        Document::Json(_) => SchemaKind::Json { title: document.record_name() },
    };
    let references = draft.references.iter().filter_map(|field| {
        Some((field.key.text().to_owned(), Spanned::new(field.value.text().parse().ok()?, field.location())))
    });
    Some(Schema {
        name: draft.name,
        declared: draft.key.location,
        file: draft.file,
        source: draft.source,
        kind,
        document: Arc::new(document),
        document_files: linked.files,
        settings: draft.settings,
        doc: draft.doc,
        owner: draft.owner,
        subject: draft.subject,
        references: references.collect_map(),
        json_typing: JsonTyping::default(),
    })
}

fn avro_text(draft: &Draft<'_>, record: TypeId, texts: &Texts, avro: &Avro) -> Option<Linked> {
    if (avro.root(draft.source) == Some(record) || avro.schemas.wrapped(record).is_some())
        && let Some(closure) = avro.closure(draft.source)
    {
        let references: Option<Vec<_>> = closure.iter().map(|file| avro.referenced(*file, texts)).collect();
        if let Some(references) = references {
            let text = texts.files.get(&draft.source)?.text.clone();
            let files = std::iter::once(draft.source).chain(closure).collect();
            return Some(Linked { source: Source { format: Format::Avro, text, references }, files });
        }
    }
    // Inline the types into one schema if they cannot be references: files that use each other have no dependency
    // order, and a type that is selected from a list has no file of its own.
    let text = avro.schemas.self_contained(&Type::Named(record));
    Some(Linked { source: Source::new(Format::Avro, text), files: Vec::new() })
}

fn linked_text(draft: &Draft<'_>, texts: &Texts, findings: &mut Findings) -> Option<Linked> {
    let closure = texts.closure(draft.source)?;
    let mut names: BTreeMap<&str, &Reference> = BTreeMap::new();
    for reference in &closure {
        let first = *names.entry(&reference.name).or_insert(reference);
        if first.file != reference.file {
            findings.push(ambiguous(first, reference));
            return None;
        }
    }
    let references = closure.iter().map(|reference| {
        let text = texts.files.get(&reference.file)?.text.clone();
        Some(Referenced { name: reference.name.as_str().into(), subject: "".into(), version: 0, text })
    });
    let source = Source {
        format: draft.format,
        text: texts.files.get(&draft.source)?.text.clone(),
        references: references.collect::<Option<_>>()?,
    };
    let files = std::iter::once(draft.source).chain(closure.iter().map(|reference| reference.file)).collect();
    Some(Linked { source, files })
}

fn ambiguous(first: &Reference, second: &Reference) -> Diagnostic {
    let message = format!("`{}` resolves to two different files", Shortened(&second.name));
    Diagnostic::error("schema::ambiguous-import", message)
        .label(second.location, "it resolves to one file here")
        .label(first.location, "and to another file here")
        .note("A registry stores one schema for each name that a schema references, directly or transitively.")
        .help("write both import paths relative to the same directory")
}

/// Selects the record's message type in a Protobuf file.
fn message(draft: &Draft<'_>, document: &protobuf::Document, findings: &mut Findings) -> Option<SchemaKind> {
    let messages = messages(document);
    let found = match &draft.record {
        None => messages.into_iter().next(),
        Some(wanted) => {
            let found = messages.iter().find(|(name, _)| *name == wanted.value).cloned();
            if found.is_none() {
                let names: Vec<String> = messages.into_iter().map(|(name, _)| name).collect();
                unknown_type(draft, "message", &names, findings);
                return None;
            }
            found
        }
    };
    if found.is_none() && draft.subject.is_none() {
        findings.push(no_message(&draft.name, draft.file.location));
        return None;
    }
    let (message, indexes) = found.unwrap_or_default();
    Some(SchemaKind::Protobuf { message, indexes })
}

pub(super) fn no_message(schema: &SchemaName, file: Location) -> Diagnostic {
    Diagnostic::error("schema::no-message", format!("schema `{schema}` has no message"))
        .label(file, "this file declares no message")
        .note("A record is a Protobuf message. A file with only enums or services can only be imported.")
        .help("use a file that declares a message and imports this file")
}

/// Every message of a file with its indexes, in source order. Synthetic map entry messages are not counted, because
/// Confluent's serializers index only the messages in the source.
fn messages(document: &protobuf::Document) -> Vec<(String, Vec<u32>)> {
    let mut found = Vec::new();
    let mut work: Vec<_> = document.file().messages().zip(0..).map(|(message, at)| (message, vec![at])).collect();
    work.reverse();
    while let Some((message, indexes)) = work.pop() {
        let written = message.child_messages().filter(|inner| !inner.is_map_entry());
        let inner = written.zip(0..).map(|(inner, at)| {
            let indexes: Vec<u32> = indexes.iter().copied().chain([at]).collect();
            (inner, indexes)
        });
        let inner: Vec<_> = inner.collect();
        work.extend(inner.into_iter().rev());
        found.push((message.full_name().to_owned(), indexes));
    }
    found
}

/// Converts a finding of the `schema` crate. `files` maps its file numbers to source files.
pub(super) fn diagnostic(finding: schema::Finding, files: &[FileId]) -> Diagnostic {
    let location = |place: schema::Place| {
        let (file, span) = match files.get(place.file) {
            Some(file) => (*file, place.span),
            None => (files[0], schema::Span::default()),
        };
        Location { file, span }
    };
    let severity = match finding.severity {
        schema::Severity::Advice => Severity::Advice,
        schema::Severity::Warning => Severity::Warning,
        schema::Severity::Error => Severity::Error,
    };
    let mut diagnostic = Diagnostic::error(finding.code, finding.message).label(location(finding.place), finding.label);
    diagnostic.severity = severity;
    diagnostic.note = finding.note;
    diagnostic.help = finding.help;
    finding.secondary.into_iter().fold(diagnostic, |diagnostic, (place, text)| diagnostic.label(location(place), text))
}
