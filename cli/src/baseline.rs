//! Loads the project at a git revision and compares it with the working tree, for the `--against` options.

mod moved;

use std::collections::BTreeMap;
use std::io;

use operate::internal::git::{self, Revision};
use topology::internal::compatibility::{self, Comparison, NOT_COMPARED, Promise, edits_with_upgrade};
use topology::internal::ir::{NewerVersions, Topology};
use topology::internal::load::{Loaded, ProjectFiles as _};
use topology::internal::{check_without_levels, with_levels};
use topology::source::{FileId, Sources};
use topology::{Diagnostic, POLICY_VIOLATION, Severity};

use crate::failure::Failure;
use crate::plural::counted;
use crate::project::{OnDisk, Project};

/// Compares the working tree with a revision, and adds the findings to the project's diagnostics.
pub(crate) fn add_findings(project: &mut Project, revision: &str, promise: Promise) -> Result<(), Failure> {
    let mut sources = std::mem::take(&mut project.sources);
    let found = compare(project, revision, promise, &mut sources);
    project.sources = sources;
    project.diagnostics.extend(found?.findings);
    Ok(())
}

/// Adds the findings about `package.version`. Call it before other comparisons add errors to the project.
pub(crate) fn add_package_findings(project: &mut Project, revision: &str) -> Result<(), Failure> {
    // A revision may name the runtime of an earlier `topology`.
    let harmless = [POLICY_VIOLATION, "package::runtime-version"];
    let can_generate =
        |found: &[Diagnostic]| found.iter().all(|it| it.severity < Severity::Error || harmless.contains(&it.code));
    let is_usable = project.fatal_errors().all(|it| harmless.contains(&it.code));
    let new = project.topology.as_ref().filter(|it| it.package().version.is_some() && is_usable);
    let Some(new) = new else { return Ok(()) };
    let Some((loaded, _)) = find(project, revision)? else { return Ok(()) };
    let Some(old) = loaded.topology.as_ref().filter(|it| it.package().version.is_some()) else { return Ok(()) };
    let found = if can_generate(&check_without_levels(&loaded, None)) {
        compatibility::version_findings(new, old, &codegen::compare::internal::package_changes(new, old))
    } else {
        let message = format!("revision `{revision}` has errors, so its packages are not compared");
        vec![Diagnostic::warning(NOT_COMPARED, message).help("compare with a revision that `topology lint` accepts")]
    };
    project.diagnostics.extend(with_levels(new, found));
    Ok(())
}

/// Compares a revision with the working tree. The files of the revision that findings point into are added to `sources`.
pub(crate) fn compare(
    project: &Project,
    revision: &str,
    promise: Promise,
    sources: &mut Sources,
) -> Result<Comparison, Failure> {
    let leveled = |findings: Vec<Diagnostic>| match &project.topology {
        Some(topology) => with_levels(topology, findings),
        None => findings,
    };
    let Some((old, files)) = find(project, revision)? else {
        let message = format!("the project is new since revision `{revision}`, so there is nothing to compare");
        let note =
            "The revision has no manifest at this path, and no manifest with this name or these topics has been moved.";
        let findings = project.topology.iter().map(|_| Diagnostic::advice(NOT_COMPARED, &message).note(note)).collect();
        return Ok(Comparison { findings: leveled(findings), allowed: Vec::new() });
    };
    let mut found = leveled(Vec::from_iter(not_compared(&old, revision)));
    let (Some(new_topology), Some(old_topology)) = (&project.topology, &old.topology) else {
        return Ok(Comparison { findings: found, allowed: Vec::new() });
    };
    let mut shown: BTreeMap<FileId, FileId> = BTreeMap::new();
    let mut old_file = |file: FileId| {
        *shown.entry(file).or_insert_with(|| {
            let source = old.sources.get(file);
            sources.add(format!("{revision}:{}", source.name), source.text.clone())
        })
    };
    let Comparison { findings, allowed } = compatibility::compare(new_topology, old_topology, promise, &mut old_file);
    found.extend(findings);
    accept_revert(project, (revision, &files, sources), &mut found);
    let lock = files.read(codegen::internal::lock::PATH).unwrap_or_default();
    if codegen::internal::lock::predates_identities(&String::from_utf8_lossy(&lock)) {
        found.extend(leveled(edits_with_upgrade(new_topology, old_topology)));
    }
    Ok(Comparison { findings: found, allowed })
}

/// Turns incompatibilities into warnings if every changed schema file returns to its previous content. `apply` then
/// deletes the newer version, so the registry does not refuse the change.
fn accept_revert(
    project: &Project,
    (revision, files, sources): (&str, &Revision, &Sources),
    findings: &mut [Diagnostic],
) {
    let deletes = |topology: &&Topology| topology.apply_defaults.newer_versions == NewerVersions::Delete;
    let Some(topology) = project.topology.as_ref().filter(deletes) else { return };
    let is_incompatibility = |finding: &Diagnostic| {
        finding.severity == Severity::Error && schema::compatibility::rule(finding.code).next().is_some()
    };
    if !findings.iter().any(is_incompatibility) {
        return;
    }
    let lines = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).replace('\r', "");
    let paths = topology.files.keys().map(|file| sources.get(*file).path());
    let current = paths.filter_map(|path| Some((path, lines(OnDisk(&project.root).read(path).ok()?))));
    let mut changed = current.filter(|(path, text)| files.read(path).ok().map(lines).as_ref() != Some(text)).peekable();
    let is_previous =
        |(path, text): (&str, String)| git::previous_file(&project.root, revision, path).map(lines) == Some(text);
    if changed.peek().is_some() && changed.all(is_previous) {
        for finding in findings.iter_mut().filter(|finding| is_incompatibility(finding)) {
            finding.severity = Severity::Warning;
            finding.help =
                Some("this reverts the schema; check that no unread record has the newer version".to_owned());
        }
    }
}

/// Removes the warnings and advice that a revision has too, and returns a sentence that counts them.
pub(crate) fn omit_old_findings(project: &Project, revision: &str, findings: &mut Vec<Diagnostic>) -> Option<String> {
    if findings.iter().all(|finding| finding.severity == Severity::Error) {
        return None;
    }
    let (old, _) = find(project, revision).ok()??;
    let mut known: BTreeMap<(&str, String), usize> = BTreeMap::new();
    for finding in topology::internal::check(&old) {
        *known.entry((finding.code, finding.message)).or_default() += 1;
    }
    let before = findings.len();
    findings.retain(|finding| {
        let count = known.get_mut(&(finding.code, finding.message.clone()));
        let count = count.filter(|count| **count > 0 && finding.severity < Severity::Error);
        count.map(|count| *count -= 1).is_none()
    });
    let omitted = counted(before - findings.len(), "finding");
    (findings.len() < before).then(|| format!("Not shown: {omitted} that the revision has too; `--verbose` shows all."))
}

/// Loads the project at a revision. Fails if the revision has no manifest.
pub(crate) fn load(project: &Project, revision: &str) -> Result<Loaded, Failure> {
    let (old, _) = find(project, revision)?.ok_or_else(|| {
        Failure::usage(format!("`{}` does not exist at revision `{revision}`", project.manifest.display()))
            .help("compare with a revision that has the manifest")
    })?;
    Ok(old)
}

/// Loads the project and its files at a revision, even if it has moved since. `None` if the project is new.
fn find(project: &Project, revision: &str) -> Result<Option<(Loaded, Revision)>, Failure> {
    if git::is_unborn(&project.root, revision) {
        return Ok(None);
    }
    git::check_revision(&project.root, revision)?;
    let mut files = Revision::open(&project.root, revision)?;
    let manifest = project.manifest.to_string_lossy();
    let mut old = match files.read(&manifest) {
        Ok(text) => Some(topology::internal::load::load_project(&manifest, text, &files)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => moved::find(project, revision, &mut files)?,
        Err(error) => {
            return Err(Failure::usage(format!("`{manifest}` cannot be read at revision `{revision}`"))
                .because(&error)
                .help("compare with a revision that has the manifest"));
        }
    };
    if let Some(topology) = old.as_mut().and_then(|old| old.topology.as_mut()) {
        topology::internal::rust::read_lock(topology, &files);
    }
    Ok(old.map(|old| (old, files)))
}

/// A warning that the revision has errors, so that parts of it are not compared.
fn not_compared(old: &Loaded, revision: &str) -> Option<Diagnostic> {
    const MAX_SHOWN: usize = 3;
    let errors = old.diagnostics.iter().filter(|found| found.severity == Severity::Error);
    let shown = errors.take(MAX_SHOWN).map(|found| {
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
    let message = format!("revision `{revision}` has errors, so not every schema, topic and service is compared");
    let note = format!("The errors include: {}.", shown.join("; "));
    let help = "compare with a revision that `topology lint` accepts";
    Some(Diagnostic::warning(NOT_COMPARED, message).note(note).help(help))
}
