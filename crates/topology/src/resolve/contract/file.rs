//! Validates the paths of schema files, and reads each file once.

use std::io;

use indexmap::IndexMap;
use schema::Format;
use schema::avro::Notation;

use super::super::fields::{Field, Shortened};
use super::super::outputs::Outputs;
use super::Project;
use crate::diagnostic::Diagnostic;
use crate::encoding;
use crate::findings::Findings;
use crate::limit;
use crate::source::{FileId, Spanned};

/// The files that have been read, by path.
pub(super) struct Files<'f, 'p> {
    pub(super) project: &'f mut Project<'p>,
    /// The file at each path; `None` if an error has been reported for it.
    known: IndexMap<String, Option<FileId>>,
    outputs: &'f Outputs,
}

impl<'f, 'p> Files<'f, 'p> {
    pub(super) fn new(project: &'f mut Project<'p>, outputs: &'f Outputs) -> Self {
        Self { project, known: IndexMap::new(), outputs }
    }

    pub(super) fn text(&self, file: FileId) -> &str {
        &self.project.sources.get(file).text
    }

    /// Reads a file that the manifest names.
    pub(super) fn named(&mut self, path: &str, field: &Field<'_>, findings: &mut Findings) -> Option<FileId> {
        if let Some(known) = self.known.get(path) {
            return *known;
        }
        let mut drafts = self.outputs.plan.iter().flat_map(|plan| &plan.drafts);
        if drafts.any(|draft| draft.path == path) {
            let finding =
                Diagnostic::error("schema::file-not-found", format!("file `{}` does not exist", Shortened(path)));
            let help = "run `topology schema draft` to derive it from the flow that writes it, or correct the path";
            findings.push(field.point(finding, "no such file").help(help));
            return None;
        }
        let read = read_named(self.project, path, field, findings).or_else(|| self.placeholder(path));
        // A failure is not cached, so that each entry that names a broken file gets a finding. Duplicates are merged.
        if read.is_some() {
            self.known.insert(path.to_owned(), read);
        }
        read
    }

    /// An empty record in place of a file that does not exist, so that inference sees the flow that would write it.
    fn placeholder(&mut self, path: &str) -> Option<FileId> {
        let is_missing = self.project.files.read(path).is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        let format = format_of(path).filter(|_| is_missing && self.outputs.plan.is_none())?;
        let name = format!("Missing{}", self.known.len());
        let text = match format {
            Format::Avro if Notation::of_path(path) == Notation::Idl => return None,
            Format::Avro => format!(r#"{{"type": "record", "name": "{name}", "fields": []}}"#),
            Format::Protobuf => format!(r#"syntax = "proto3"; message {name} {{}}"#),
            Format::Json => format!(r#"{{"title": "{name}", "type": "object"}}"#),
        };
        self.outputs.missing.borrow_mut().insert(path.to_owned());
        Some(self.project.sources.add_relative(path, text))
    }

    /// Reads an imported file; `Ok(None)` if it does not exist, or if it is broken and has been reported.
    ///
    /// # Errors
    ///
    /// The operating system's message, if the file exists but cannot be read.
    pub(super) fn imported(&mut self, path: &str, findings: &mut Findings) -> Result<Option<FileId>, String> {
        if let Some(known) = self.known.get(path) {
            return Ok(*known);
        }
        let bytes = match self.project.files.read(path) {
            Ok(bytes) if bytes.len() > limit::FILE_BYTES => {
                return Err(format!("it is larger than {} MiB", limit::FILE_BYTES >> 20));
            }
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error.to_string()),
        };
        let (text, fault) = encoding::decode(bytes);
        let source = self.project.sources.add_relative(path, text);
        if let Some(fault) = &fault {
            findings.push(fault.finding(source));
        }
        let read = fault.is_none().then_some(source);
        self.known.insert(path.to_owned(), read);
        Ok(read)
    }
}

/// Reads a file that the manifest names.
pub(in crate::resolve) fn read_named(
    project: &mut Project<'_>,
    path: &str,
    field: &Field<'_>,
    findings: &mut Findings,
) -> Option<FileId> {
    let shown = Shortened(path);
    let bytes = match project.files.read(path) {
        Ok(bytes) if bytes.len() > limit::FILE_BYTES => {
            let message = format!("file `{shown}` is larger than {} MiB", limit::FILE_BYTES >> 20);
            findings.push(field.point(Diagnostic::error("schema::too-large", message), "this file"));
            return None;
        }
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            let finding = Diagnostic::error("schema::file-not-found", format!("file `{shown}` does not exist"));
            let finding = field.point(finding, "no such file");
            let pull =
                if format_of(path).is_some() { ". `topology schema pull` fetches an external schema" } else { "" };
            findings.push(
                finding.help(format!("create it, or correct the path; it is relative to the file that names it{pull}")),
            );
            return None;
        }
        Err(error) => {
            let finding = Diagnostic::error("schema::unreadable-file", format!("cannot read file `{shown}`"));
            findings.push(field.point(finding, "this file").note(format!("Cause: {error}.")));
            return None;
        }
    };
    let (text, fault) = encoding::decode(bytes);
    let source = project.sources.add_relative(path, text);
    if let Some(fault) = fault {
        findings.push(fault.finding(source).label(field.location(), "the file is named here"));
        return None;
    }
    Some(source)
}

/// Converts a path relative to the declaring file to a path relative to the manifest. It must stay in the project.
pub(in crate::resolve) fn path(
    file: &Spanned<&str>,
    field: &Field<'_>,
    project: &Project<'_>,
    findings: &mut Findings,
) -> Option<String> {
    let path = joined(project.sources.get(file.location.file).directory(), file.value);
    if path.is_none() {
        let message = format!("file `{}` is not a path inside the project", Shortened(file.value));
        findings.push(
            field
                .point(Diagnostic::error("schema::outside-project", message), "this path")
                .note(
                    "A manifest must describe the same system on every machine, so its files must be in or below its \
                     directory.",
                )
                .help("copy the file into the project and write its relative path, with `/`"),
        );
    }
    path
}

/// Resolves a path against a directory of the project; `None` if the path is absolute, leaves the project or names no
/// file.
pub(crate) fn joined(directory: &str, path: &str) -> Option<String> {
    if directory.is_empty() || path.starts_with('/') { inside(path) } else { inside(&format!("{directory}/{path}")) }
}

/// Removes `.` and `..` from a path; `None` if the path leaves the project or names no file.
pub(super) fn inside(path: &str) -> Option<String> {
    let mut parts = Vec::new();
    let mut leaves = path.starts_with('/') || path.contains(['\\', ':']);
    for part in path.split('/') {
        match part {
            "" | "." => {}
            ".." => leaves |= parts.pop().is_none(),
            part => parts.push(part),
        }
    }
    (!leaves && !parts.is_empty()).then(|| parts.join("/"))
}

/// The format that a file extension implies.
pub(crate) fn format_of(path: &str) -> Option<Format> {
    let name = path.rsplit('/').next().unwrap_or(path);
    match name.rsplit_once('.').map(|(_, extension)| extension.to_ascii_lowercase()).as_deref() {
        Some("avsc" | "avdl") => Some(Format::Avro),
        Some("proto") => Some(Format::Protobuf),
        Some("json") => Some(Format::Json),
        _ => None,
    }
}
