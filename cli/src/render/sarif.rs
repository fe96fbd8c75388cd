//! Renders findings as SARIF 2.1.0, which code-scanning services read.
//!
//! GitHub rejects a document in which a result has no location, and resolves each URI against the root of the
//! repository.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use operate::internal::git;
use schema::Span;
use serde_json::{Value, json};
use topology::explain::Rule;
use topology::source::{FileId, Location, Sources};
use topology::{Diagnostic, Severity};

use super::github::in_workspace;

/// The paths of the sources that are files, unlike the schemas of a revision or a registry.
type Paths = BTreeMap<FileId, String>;

pub(crate) fn render(sources: &Sources, diagnostics: &[Diagnostic], rules: &[&'static Rule]) -> Value {
    let used: Vec<&&Rule> = rules.iter().filter(|rule| diagnostics.iter().any(|d| d.code == rule.code)).collect();
    let labelled = diagnostics.iter().flat_map(|diagnostic| &diagnostic.labels).map(|label| label.location.file);
    let files: BTreeSet<FileId> = labelled.chain(sources.iter().map(|(file, _)| file).take(1)).collect();
    let paths: Paths = files.into_iter().filter_map(|file| Some((file, path(&sources.get(file).name)?))).collect();
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{
            "tool": { "driver": {
                "name": "topology",
                "semanticVersion": env!("CARGO_PKG_VERSION"),
                "rules": used.iter().map(|rule| describe(rule)).collect::<Vec<_>>(),
            } },
            "columnKind": "unicodeCodePoints",
            "results": diagnostics.iter().map(|diagnostic| result(sources, &paths, diagnostic)).collect::<Vec<_>>(),
        }],
    })
}

fn describe(rule: &Rule) -> Value {
    json!({
        "id": topology::alias::stable_code(rule.code),
        "name": rule.code,
        "shortDescription": { "text": rule.summary },
        "fullDescription": { "text": rule.why },
    })
}

/// The path of a file in its checkout, or else as it was given; `None` if there is no such file.
fn path(name: &str) -> Option<String> {
    let file = Path::new(name).canonicalize().ok()?;
    let in_repository = || Some(file.strip_prefix(git::working_tree(&file)?).ok()?.to_str()?.to_owned());
    Some(in_workspace(name).or_else(in_repository).unwrap_or_else(|| name.to_owned()))
}

/// A finding without a location in a file is placed at the start of the first file, which for a project is the manifest.
fn result(sources: &Sources, paths: &Paths, diagnostic: &Diagnostic) -> Value {
    let mut labels = diagnostic.labels.iter().filter(|label| paths.contains_key(&label.location.file));
    let start = || {
        let file = paths.keys().copied().chain(sources.iter().map(|(file, _)| file)).next()?;
        Some(Location { file, span: Span::default() })
    };
    let first = labels.next().map(|label| label.location).or_else(start);
    json!({
        "ruleId": topology::alias::stable_code(diagnostic.code),
        "level": level(diagnostic.severity),
        "message": { "text": message(diagnostic) },
        "locations": first.iter().map(|location| place(sources, paths, *location, None)).collect::<Vec<_>>(),
        "relatedLocations":
            labels.map(|label| place(sources, paths, label.location, Some(&label.text))).collect::<Vec<_>>(),
    })
}

fn message(diagnostic: &Diagnostic) -> String {
    let parts = [Some(diagnostic.message.clone()), diagnostic.note.clone(), diagnostic.help.clone()];
    parts.into_iter().flatten().collect::<Vec<_>>().join("\n")
}

fn level(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
        Severity::Advice => "note",
    }
}

fn place(sources: &Sources, paths: &Paths, location: Location, text: Option<&str>) -> Value {
    let path = paths.get(&location.file).unwrap_or(&sources.get(location.file).name);
    let (start, end) = (sources.line_column(location), sources.end_line_column(location));
    let mut value = json!({
        "physicalLocation": {
            "artifactLocation": { "uri": lsp::uri::encoded(path) },
            "region": {
                "startLine": start.line,
                "startColumn": start.column,
                "endLine": end.line,
                "endColumn": end.column,
            },
        },
    });
    if let Some(text) = text {
        value["message"] = json!({ "text": text });
    }
    value
}
