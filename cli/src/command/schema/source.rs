//! Reads a schema and its references.
//!
//! A schema comes from a file, from `git:REVISION:FILE`, or from stdin with `-`. The imports of Protobuf and Avro IDL
//! (`.avdl`) and the references of JSON Schema are looked up in the schema's directory and its parents. Avro's JSON
//! notation names no files, so it needs `--reference`.

use std::collections::BTreeSet;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use operate::internal::git;
use schema::avro::Notation;
use schema::{Document, Finding, Format, Referenced, Source, Strictness, imports};
use topology::source::{FileId, Sources};
use topology::{Diagnostic, Severity};
use worktree::Files;

use crate::args::SchemaTextArgs;
use crate::failure::Failure;

/// The maximum number of files that one schema may reference.
const MAX_REFERENCES: usize = 1_000;

#[derive(Debug)]
pub(crate) struct LoadedSchema {
    /// The files of the document in the sources. The first is the schema itself.
    pub(crate) files: Vec<FileId>,
    /// `None` if one of the diagnostics is an error.
    pub(crate) document: Option<Document>,
    pub(crate) diagnostics: Vec<Diagnostic>,
}

#[derive(Clone, Debug)]
enum Origin {
    Stdin,
    Disk(PathBuf),
    Git { revision: String, path: PathBuf },
}

impl Origin {
    fn parse(text: &str) -> Result<Self, Failure> {
        if text == "-" {
            return Ok(Self::Stdin);
        }
        let Some(rest) = text.strip_prefix("git:") else { return Ok(Self::Disk(PathBuf::from(text))) };
        let wrong = || {
            Failure::usage(format!("`{text}` does not name a file in a git revision"))
                .help("write `git:REVISION:FILE`, such as `git:main:schemas/order.avsc`")
        };
        let (revision, path) = split_revision(rest).ok_or_else(wrong)?;
        // Git would parse a revision that starts with `-` as an option.
        if revision.is_empty() || revision.starts_with('-') || path.is_empty() {
            return Err(wrong());
        }
        Ok(Self::Git { revision: revision.to_owned(), path: PathBuf::from(path) })
    }

    fn read(&self) -> Result<String, Failure> {
        let bytes = match self {
            Self::Stdin => {
                let mut bytes = Vec::new();
                let max_bytes = u64::try_from(schema::document::MAX_BYTES).unwrap_or(u64::MAX);
                let read = std::io::stdin().lock().take(max_bytes + 1).read_to_end(&mut bytes);
                read.map(|_| bytes)
                    .map_err(|error| Failure::environment("standard input could not be read").because(&error))?
            }
            Self::Disk(path) => crate::project::read_file(path).map_err(|error| {
                Failure::usage(format!("the schema `{}` could not be read", path.display())).because(&error)
            })?,
            Self::Git { revision, path } => git::file(Path::new("."), revision, path)?,
        };
        String::from_utf8(bytes)
            .map_err(|error| Failure::usage(format!("{} is not UTF-8 text", self.name())).because(&error.utf8_error()))
    }

    /// The path of the file; empty for stdin.
    fn path(&self) -> &Path {
        match self {
            Self::Stdin => Path::new(""),
            Self::Disk(path) | Self::Git { path, .. } => path,
        }
    }

    /// The Avro notation that the file extension implies.
    fn notation(&self) -> Notation {
        self.path().to_str().map_or(Notation::Json, Notation::of_path)
    }

    /// Another file from the same disk or revision.
    fn at(&self, path: PathBuf) -> Self {
        match self {
            Self::Git { revision, .. } => Self::Git { revision: revision.clone(), path },
            _ => Self::Disk(path),
        }
    }

    fn name(&self) -> String {
        match self {
            Self::Stdin => "<stdin>".to_owned(),
            Self::Disk(path) => path.display().to_string(),
            Self::Git { revision, path } => format!("git:{revision}:{}", path.display()),
        }
    }

    fn exists(&self) -> bool {
        match self {
            Self::Stdin => true,
            Self::Disk(path) => path.is_file(),
            Self::Git { revision, path } => git::has_file(Path::new("."), revision, path),
        }
    }
}

/// Splits `REVISION:FILE` at the first colon outside braces. A revision with a date or a search can contain a colon:
/// `main@{2026-01-31 08:00}:order.avsc`.
fn split_revision(text: &str) -> Option<(&str, &str)> {
    let mut depth = 0_u32;
    let position = text.char_indices().find_map(|(position, letter)| {
        match letter {
            '{' => depth += 1,
            '}' => depth = depth.saturating_sub(1),
            ':' if depth == 0 => return Some(position),
            _ => {}
        }
        None
    })?;
    Some((&text[..position], &text[position + 1..]))
}

pub(crate) fn read(
    place: &str,
    args: &SchemaTextArgs,
    strictness: Strictness,
    sources: &mut Sources,
) -> Result<LoadedSchema, Failure> {
    let place = Origin::parse(place)?;
    let format = format(&place, args)?;
    let text = place.read()?;
    let mut files = vec![sources.add(place.name(), text.clone())];
    // The references of a schema at a revision come from the same revision, if they existed then.
    let given = args.reference.iter().map(|(name, path)| {
        let then = Some(place.at(path.clone())).filter(Origin::exists);
        (name.clone(), then.unwrap_or_else(|| Origin::Disk(path.clone())))
    });
    let given: Vec<_> = given.collect();
    let mut finder = ReferenceFinder {
        place: &place,
        format,
        sources,
        files: &mut files,
        seen: BTreeSet::new(),
        found: Vec::new(),
        notations: Vec::new(),
    };
    for (name, place) in given {
        finder.add(&name, &place)?;
    }
    let notation = place.notation();
    finder.follow(&text, notation)?;
    let mut notations = vec![notation];
    notations.append(&mut finder.notations);
    let source = Source { format, text: text.into(), references: finder.found };
    let parsed = Document::parse_notations(&source, &notations, strictness);
    let findings = parsed.findings.into_iter().map(|finding| diagnostic(finding, &files));
    let diagnostics = findings.map(|finding| with_reference(finding, format)).collect();
    Ok(LoadedSchema { files, document: parsed.document, diagnostics })
}

fn format(place: &Origin, args: &SchemaTextArgs) -> Result<Format, Failure> {
    if let Some(format) = args.schema_type {
        return Ok(format.into());
    }
    let extension = place.path().extension().and_then(|extension| extension.to_str()).unwrap_or_default();
    match extension.to_ascii_lowercase().as_str() {
        "avsc" | "avdl" | "avpr" => Ok(Format::Avro),
        "proto" => Ok(Format::Protobuf),
        "json" => Ok(Format::Json),
        _ => Err(Failure::usage(format!("the format of `{}` cannot be inferred from its extension", place.name()))
            .help("name it with `--type avro`, `--type protobuf` or `--type json`")),
    }
}

/// Collects the references of a schema, each after its own references.
struct ReferenceFinder<'a> {
    place: &'a Origin,
    format: Format,
    sources: &'a mut Sources,
    files: &'a mut Vec<FileId>,
    seen: BTreeSet<String>,
    found: Vec<Referenced>,
    /// The notation of each reference.
    notations: Vec<Notation>,
}

impl ReferenceFinder<'_> {
    fn follow(&mut self, text: &str, notation: Notation) -> Result<(), Failure> {
        let is_idl = self.format == Format::Avro && notation == Notation::Idl;
        let imports = if is_idl { imports::of_idl(text) } else { imports::of(self.format, text) };
        for import in imports {
            if let Some(place) = self.find(&import.name) {
                self.require_same_repository(&place)?;
                self.add(&import.name, &place)?;
            }
        }
        Ok(())
    }

    /// Fails if an import is outside the schema's repository: the schema's author chose the imports, not the user.
    fn require_same_repository(&self, imported: &Origin) -> Result<(), Failure> {
        let (Origin::Disk(schema), Origin::Disk(path)) = (self.place, imported) else { return Ok(()) };
        let resolve = || Files::around(&Files::NAMED.resolve(schema)?).resolve(std::path::absolute(path)?);
        let unreadable = || Failure::usage(format!("the import `{}` could not be read", path.display()));
        resolve().map(drop).map_err(|error| unreadable().because(&error))
    }

    fn add(&mut self, name: &str, place: &Origin) -> Result<(), Failure> {
        if !self.seen.insert(name.to_owned()) {
            return Ok(());
        }
        if self.seen.len() > MAX_REFERENCES {
            return Err(Failure::usage(format!("`{}` refers to more than {MAX_REFERENCES} files", self.place.name())));
        }
        let text: Arc<str> = place.read()?.into();
        let notation = place.notation();
        self.follow(&text, notation)?;
        self.notations.push(notation);
        self.files.push(self.sources.add(place.name(), text.to_string()));
        self.found.push(Referenced { name: name.into(), subject: "".into(), version: 0, text });
        Ok(())
    }

    /// Finds a file in the schema's directory or its nearest parent. A missing file may be built in; otherwise the
    /// parser reports it.
    fn find(&self, name: &str) -> Option<Origin> {
        let path = Some(name).filter(|path| !path.is_empty() && !path.contains("://"))?;
        let folders = self.place.path().ancestors().skip(1);
        folders.map(|folder| self.place.at(folder.join(path))).find(Origin::exists)
    }
}

/// Suggests `--reference` for an unknown Avro type, which may be defined in another file.
fn with_reference(finding: Diagnostic, format: Format) -> Diagnostic {
    if finding.code != "schema::unknown-type" || format != Format::Avro {
        return finding;
    }
    let name = finding.message.split('`').nth(1).unwrap_or("NAME");
    let file = format!("name the file that defines it: `--reference {name}=FILE`");
    let help = match &finding.help {
        Some(help) => format!("{file}; {help}"),
        None => file,
    };
    Diagnostic { help: Some(help), ..finding }
}

fn diagnostic(finding: Finding, files: &[FileId]) -> Diagnostic {
    let severity = match finding.severity {
        schema::Severity::Error => Severity::Error,
        schema::Severity::Warning => Severity::Warning,
        schema::Severity::Advice => Severity::Advice,
    };
    let places = std::iter::once((finding.place, finding.label)).chain(finding.secondary);
    let label = |(place, text): (schema::Place, String)| {
        let file = *files.get(place.file)?;
        Some(topology::diagnostic::Label { location: topology::source::Location { file, span: place.span }, text })
    };
    Diagnostic {
        code: finding.code,
        severity,
        message: finding.message,
        labels: places.filter_map(label).collect(),
        note: finding.note,
        help: finding.help,
        fix: None,
    }
}
