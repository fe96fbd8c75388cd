//! Resolves `runtime`.

use std::sync::Arc;

use super::notation::{GIT_REVISION, GIT_URL, REGISTRY, VERSION};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::package::RUNTIME;
use crate::internal::ir::{GitRevision, RuntimeDependency, RuntimeSource};
use crate::resolve::fields::{Field, Fields};
use crate::secret::has_password;
use crate::syntax::Kind;

/// The pairs of keys that name different sources.
const CONFLICTS: [(&str, &str); 5] =
    [("path", "version"), ("path", "registry"), ("path", "git"), ("path", "rev"), ("git", "registry")];

/// Reads the `runtime` of the root manifest.
pub(in crate::resolve) fn resolve(
    root: &Fields<'_>,
    findings: &mut Findings,
) -> (RuntimeSource, Option<Arc<RuntimeDependency>>) {
    let Some(fields) = root.get("runtime").and_then(|field| mapping(&field, findings)) else {
        return (RuntimeSource::Vendored, None);
    };
    let Some(field) = fields.get("path") else {
        return (RuntimeSource::Vendored, dependency(&fields, findings).map(Arc::new));
    };
    let path = field.text("the path of a directory", findings);
    (path.map_or(RuntimeSource::Vendored, |path| RuntimeSource::Path(path.value.to_owned())), None)
}

/// The keys of `runtime`; `None` for `vendored`, and after an error.
fn mapping<'t>(field: &Field<'t>, findings: &mut Findings) -> Option<Fields<'t>> {
    let fields = match field.value.kind() {
        Kind::Scalar(scalar) if scalar.text == "vendored" => return None,
        Kind::Mapping(_) => Fields::read(&RUNTIME, None, field.key, field.value, findings)?,
        _ => return field.mismatch("`vendored` or a mapping with `path`, `version` or `git`", findings),
    };
    let conflict = CONFLICTS.iter().find_map(|(first, second)| fields.get(first).zip(fields.get(second)));
    let Some((first, second)) = conflict else { return Some(fields) };
    let message = format!("`{}` of `runtime` cannot be used with `{}`", second.key_name(), first.key_name());
    findings.push(
        Diagnostic::error("package::runtime-sources", message)
            .label(second.key.location(), "this key")
            .label(first.key.location(), "the runtime comes from here")
            .help("remove one of the two"),
    );
    None
}

fn dependency(fields: &Fields<'_>, findings: &mut Findings) -> Option<RuntimeDependency> {
    let version = VERSION.get(fields, "version", findings);
    let registry = REGISTRY.get(fields, "registry", findings);
    let declared = Some(fields.get("version").map_or(fields.place, |field| field.location()));
    if fields.get("git").or(fields.get("rev")).is_some() {
        return Some(RuntimeDependency { declared, version, registry, git: Some(revision(fields, findings)?) });
    }
    fields.require("version", env!("CARGO_PKG_VERSION"), findings)?;
    let is_whole = version.is_some() && registry.is_some() == fields.get("registry").is_some();
    is_whole.then_some(RuntimeDependency { declared, version, registry, git: None })
}

fn revision(fields: &Fields<'_>, findings: &mut Findings) -> Option<GitRevision> {
    let rev = fields.require("rev", "COMMIT", findings).and_then(|field| GIT_REVISION.read(&field, findings));
    let field = fields.require("git", "URL", findings)?;
    if has_password(field.value.text()) {
        let finding = Diagnostic::error("package::notation", "`git` of `runtime` contains a password")
            .note("The URL is copied into the generated packages.")
            .help("remove the login from the URL, and use a Git credential helper or SSH");
        findings.push(field.point(finding, "this URL"));
        return None;
    }
    Some(GitRevision { url: GIT_URL.read(&field, findings)?.value, rev: rev?.value })
}
