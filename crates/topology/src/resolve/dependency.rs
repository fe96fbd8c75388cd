//! Reads a dependency on a crate, which has the keys of a `Cargo.toml`. Cargo resolves it.

use super::fields::{Field, Fields};
use super::package::notation;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::package::CRATE;
use crate::internal::ir::{CrateDependencies, CrateDependency};

/// The `dependencies` of a processor or an aggregate.
pub(super) fn of_service(fields: &Fields<'_>, findings: &mut Findings) -> CrateDependencies {
    let entries = fields.get("dependencies").and_then(|field| field.named_entries(findings)).unwrap_or_default();
    CrateDependencies::new(entries.iter().filter_map(|entry| read(entry, &["topology-runtime"], findings)).collect())
}

/// Reads one entry. `taken` are the crates that the generated crate already depends on.
pub(super) fn read(entry: &Field<'_>, taken: &[&str], findings: &mut Findings) -> Option<CrateDependency> {
    let (name, declared) = (entry.key_name().to_owned(), entry.key.location());
    if !notation::is_free_crate(&name, taken) {
        let finding = Diagnostic::error("package::notation", format!("`{name}` cannot be the name of a dependency"));
        findings.push(
            finding.label(declared, "this name").help("write the name of a crate that generated code does not use"),
        );
        return None;
    }
    let mut dependency =
        CrateDependency { name, declared, origin: Vec::new(), features: Vec::new(), has_default_features: true };
    if !entry.is_mapping() {
        let version = entry.text("a version requirement such as `2.1`, or a mapping", findings)?;
        dependency.origin.push(("version", version.value.to_owned()));
        return Some(dependency);
    }
    let fields = Fields::of_named(&CRATE, entry.key, entry.value, findings)?;
    if fields.get("path").or_else(|| fields.get("git")).is_none() {
        fields.require("version", "1", findings)?;
    }
    for key in ["package", "path", "version", "registry", "git", "rev", "tag", "branch"] {
        let value = match key {
            "registry" => notation::REGISTRY.get(&fields, key, findings),
            "git" => notation::GIT_URL.get(&fields, key, findings),
            _ => fields.get(key).and_then(|field| Some(field.text("a string", findings)?.value.to_owned())),
        };
        dependency.origin.extend(value.map(|value| (key, value)));
    }
    for feature in fields.get("features").iter().flat_map(Field::one_or_many) {
        dependency.features.extend(feature.text("the name of a feature", findings).map(|it| it.value.to_owned()));
    }
    dependency.has_default_features = fields.get("default-features").and_then(|it| it.flag(findings)).unwrap_or(true);
    Some(dependency)
}
