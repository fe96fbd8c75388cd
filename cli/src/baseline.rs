//! Loads the project at a git revision and compares it with the working tree, for the `--against` options.

use std::collections::BTreeMap;

use topology::compatibility::{NOT_COMPARED, Promise, against, edits_with_upgrade};
use topology::load::ProjectFiles as _;
use topology::source::FileId;
use topology::{Diagnostic, Loaded, Severity};

use crate::failure::Failure;
use crate::git::{self, Revision};
use crate::project::Project;

/// Adds the compatibility findings between a revision and the working tree, unless the project has errors.
pub(crate) fn add_findings(project: &mut Project, revision: &str, promise: Promise) -> Result<(), Failure> {
    let old = load(project, revision)?;
    if project.has_errors() {
        return Ok(());
    }
    project.diagnostics.extend(not_compared(&old, revision));
    let (Some(new_topology), Some(old_topology)) = (&project.topology, &old.topology) else { return Ok(()) };
    let mut shown: BTreeMap<FileId, FileId> = BTreeMap::new();
    let mut old_file = |file: FileId| {
        *shown.entry(file).or_insert_with(|| {
            let source = old.sources.get(file);
            project.sources.add(format!("{revision}:{}", source.name), source.text.clone())
        })
    };
    let found = against(new_topology, old_topology, promise, &mut old_file);
    project.diagnostics.extend(found);
    let lock = Revision::open(&project.root, revision)?.read(codegen::lock::PATH).unwrap_or_default();
    if codegen::lock::predates_identities(&String::from_utf8_lossy(&lock)) {
        project.diagnostics.extend(edits_with_upgrade(new_topology, old_topology));
    }
    Ok(())
}

/// The project as it was at a revision.
pub(crate) fn load(project: &Project, revision: &str) -> Result<Loaded, Failure> {
    git::check_revision(&project.root, revision)?;
    let files = Revision::open(&project.root, revision)?;
    let manifest = project.manifest.to_string_lossy().into_owned();
    let text = files.read(&manifest).map_err(|error| {
        Failure::usage(format!("`{manifest}` cannot be read at revision `{revision}`"))
            .because(&error)
            .help("compare with a revision that has the manifest")
    })?;
    Ok(topology::load_project(&manifest, text, &files))
}

/// A warning that the revision has errors, so that some of its schemas are not compared.
fn not_compared(old: &Loaded, revision: &str) -> Option<Diagnostic> {
    const SHOWN: usize = 3;
    let errors = old.diagnostics.iter().filter(|found| found.severity == Severity::Error);
    let shown = errors.take(SHOWN).map(|found| {
        let place = found.labels.first().map(|label| {
            let line = old.sources.line_column(label.location).line;
            format!(" ({}:{line})", old.sources.get(label.location.file).name)
        });
        format!("{}{}", found.message, place.unwrap_or_default())
    });
    let shown: Vec<String> = shown.collect();
    if shown.is_empty() {
        return None;
    }
    let message = format!("the project has errors at revision `{revision}`, so not every schema is compared");
    let note = format!("The errors include: {}.", shown.join("; "));
    let help = "compare with a revision that `topology lint` accepts";
    Some(Diagnostic::warning(NOT_COMPARED, message).note(note).help(help))
}
