//! Converts findings to the protocol's diagnostics, by file.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::rc::Rc;

use serde_json::{Value, json};
use topology::{Diagnostic, Severity};

use crate::workspace::{Analysis, Locator, Workspace};

/// The diagnostics of all projects that have an open file. Files without any are omitted.
pub(crate) fn of_workspace(workspace: &mut Workspace) -> BTreeMap<PathBuf, Vec<Value>> {
    let open: Vec<PathBuf> = workspace.documents.keys().cloned().collect();
    let mut projects: Vec<Rc<Analysis>> = Vec::new();
    for (analysis, _) in open.iter().filter_map(|path| workspace.project_of(path)) {
        if !projects.iter().any(|known| Rc::ptr_eq(known, &analysis)) {
            projects.push(analysis);
        }
    }
    let mut by_path = BTreeMap::<PathBuf, Vec<Value>>::new();
    for analysis in &projects {
        let locator = workspace.locator(analysis);
        let manifest = analysis.project.loaded.sources.iter().next().map(|(file, _)| file);
        for finding in &analysis.findings {
            if let Some(file) = finding.labels.first().map(|label| label.location.file).or(manifest) {
                by_path.entry(analysis.path(file)).or_default().push(convert(finding, &locator));
            }
        }
    }
    by_path
}

pub(crate) fn convert(finding: &Diagnostic, locator: &Locator<'_>) -> Value {
    let help = finding.help.as_ref().map(|help| format!("help: {help}"));
    let lines: Vec<&str> =
        [&finding.message].into_iter().chain(&finding.note).chain(&help).map(String::as_str).collect();
    let causes = finding.labels.iter().skip(1);
    let related = causes.map(|label| json!({ "location": locator.location(label.location), "message": label.text }));
    let severity = match finding.severity {
        Severity::Error => 1,
        Severity::Warning => 2,
        Severity::Advice => 3,
    };
    json!({
        "range": finding.labels.first().map_or_default(|label| locator.range(label.location)),
        "severity": severity,
        "code": finding.code,
        "source": "topology",
        "message": lines.join("\n"),
        "relatedInformation": related.collect::<Value>(),
    })
}
