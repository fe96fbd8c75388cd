//! An entry of `schemas` whose file has been read but not parsed.

use schema::Format;

use super::super::fields::{Field, Fields, Shortened, either, name};
use super::super::outputs::InferredSchema;
use super::super::tables::ImpliedSchema;
use super::super::topic::owner;
use super::file::{self, Files};
use super::{settings, subject};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::schema::SCHEMA;
use crate::grammar::word::PAYLOAD_WORDS;
use crate::internal::ir::{DeclaredSubject, Settings};
use crate::name::SchemaName;
use crate::source::{FileId, Spanned};
use crate::syntax::{Kind, Value};

pub(super) struct Draft<'t> {
    pub(super) key: Spanned<&'t str>,
    pub(super) name: SchemaName,
    pub(super) file: Spanned<String>,
    pub(super) source: FileId,
    pub(super) format: Format,
    /// The selected record type among the file's types.
    pub(super) record: Option<Spanned<String>>,
    /// The entries of `references`, each of which maps a name to a schema.
    pub(super) references: Vec<Field<'t>>,
    pub(super) settings: Settings,
    pub(super) subject: Option<DeclaredSubject>,
    pub(super) owner: Option<Spanned<String>>,
    pub(super) doc: Option<String>,
}

impl<'t> Draft<'t> {
    pub(super) fn new(
        (key, name): (Spanned<&'t str>, SchemaName),
        file: Spanned<String>,
        source: FileId,
        format: Format,
    ) -> Self {
        Self {
            key,
            name,
            file,
            source,
            format,
            record: None,
            references: Vec::new(),
            settings: Settings::default(),
            subject: None,
            owner: None,
            doc: None,
        }
    }
}

/// Reads the file of a table's schema, if it exists.
pub(super) fn implied<'t>(
    schema: &'t ImpliedSchema,
    files: &mut Files<'_, '_>,
    findings: &mut Findings,
) -> Option<Draft<'t>> {
    let ImpliedSchema { name, path, location } = schema;
    let source = files.imported(path, findings).unwrap_or_else(|cause| {
        let finding = Diagnostic::error("schema::unreadable-file", format!("cannot read file `{path}`"));
        findings.push(finding.label(*location, "the schema of this table").note(format!("Cause: {cause}.")));
        None
    })?;
    let key = Spanned::new(name.as_str(), *location);
    Some(Draft::new((key, name.clone()), Spanned::new(path.clone(), *location), source, Format::Json))
}

/// The schema of an inferred type.
pub(super) fn inferred<'t>(schema: &'t InferredSchema, files: &mut Files<'_, '_>) -> Draft<'t> {
    let InferredSchema { name, path, text, location } = schema;
    let source = files.project.sources.add(path.as_str(), text.as_str());
    let (key, format) = (Spanned::new(name.as_str(), *location), file::format_of(path).unwrap_or(Format::Avro));
    Draft::new((key, name.clone()), Spanned::new(path.clone(), *location), source, format)
}

/// Reads one entry and its file.
pub(super) fn read<'t>(entry: &Field<'t>, files: &mut Files<'_, '_>, findings: &mut Findings) -> Option<Draft<'t>> {
    let key = entry.key;
    let name = schema_name(key, findings);
    let fields = match entry.value.kind() {
        Kind::Scalar(_) => None,
        _ => Some(Fields::of_named(&SCHEMA, key, entry.value, findings)?),
    };
    let field = match &fields {
        None => *entry,
        Some(fields) => fields.require("file", "schemas/NAME.avsc", findings)?,
    };
    let written = field.text("the path of a schema file", findings)?;
    let path = file::path(&written, &field, files.project, findings)?;
    let source = files.named(&path, &field, findings)?;
    let declared = fields.and_then(|fields| fields.get("format")?.word::<Format>(findings));
    let format = declared.map(|format| format.value).or_else(|| file::format_of(&path)).unwrap_or(Format::Avro);
    let file = Spanned::new(path, written.location);
    let mut draft = Draft::new((Spanned::new(key.text(), key.location()), name?), file, source, format);
    if let Some(fields) = fields {
        draft.record = record(&fields, format, findings);
        draft.references = references(&fields, findings);
        draft.settings = settings::read(&fields, format, findings);
        draft.subject = subject::read(&fields, findings);
        draft.owner = fields.get("owner").and_then(|field| owner(&field, findings));
        draft.doc = fields.get("doc").and_then(|field| field.prose(findings));
    }
    Some(draft)
}

/// Reads `type`, or for Protobuf also `message`.
fn record(fields: &Fields<'_>, format: Format, findings: &mut Findings) -> Option<Spanned<String>> {
    let (field, message) = (fields.get("type"), fields.get("message"));
    let misplaced = match (&field, &message) {
        (Some(_), Some(message)) => Some((message, "`type` already selects the type", "remove it")),
        (None, Some(message)) if format == Format::Avro => {
            Some((message, "the file is Avro, which has no messages", "use `type` instead"))
        }
        (Some(field), _) | (None, Some(field)) if format == Format::Json => {
            Some((field, "the file is a JSON Schema, which defines one type", "remove it"))
        }
        _ => None,
    };
    if let Some((field, label, help)) = misplaced {
        let message = format!("`{}` of {} does not apply", field.key.text(), fields.subject);
        findings.push(
            Diagnostic::error("schema::misplaced-key", message)
                .label(field.key.location(), label)
                .note("`type` selects one of the types that an Avro or Protobuf file defines.")
                .help(help),
        );
    }
    if format == Format::Json {
        return None;
    }
    // Use a misplaced `message` anyway, because it still shows which type is meant.
    let text = field.or(message)?.text("the full name of a type", findings)?;
    Some(Spanned::new(text.value.to_owned(), text.location))
}

/// Reports a selected type that the file does not define. `names` are the types that it defines.
pub(super) fn unknown_type(draft: &Draft<'_>, what: &str, names: &[String], findings: &mut Findings) {
    let Some(wanted) = &draft.record else { return };
    let text = format!("file `{}` has no {what} `{}`", draft.file, Shortened(&wanted.value));
    let finding = Diagnostic::error("schema::unknown-message", text).label(wanted.location, format!("no such {what}"));
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let nearest = findings.nearest(&wanted.value, names.iter().copied());
    findings.push(match nearest {
        Some(nearest) => finding.help(format!("did you mean `{nearest}`?")).fix(wanted.location, nearest),
        None if names.is_empty() => finding.help(format!("declare a {what} in the file")),
        None => finding.help(format!("write {}", either(&names[..names.len().min(12)]))),
    });
}

fn references<'t>(fields: &Fields<'t>, findings: &mut Findings) -> Vec<Field<'t>> {
    let field = fields.get("references");
    field.and_then(|field| field.named_entries(findings)).unwrap_or_default()
}

fn schema_name(key: Value<'_>, findings: &mut Findings) -> Option<SchemaName> {
    let text = key.text();
    if PAYLOAD_WORDS.contains(&text) {
        findings.push(
            Diagnostic::error("name::reserved", format!("a schema cannot be named `{text}`"))
                .label(key.location(), "this name")
                .note(format!("As the key or value of a topic, `{text}` is a built-in type without a schema."))
                .help("choose another name"),
        );
        return None;
    }
    name("schema", text, key.location(), findings)
}
