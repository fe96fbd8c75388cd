//! Implements `topology upgrade`, which moves a manifest to the newest version without changing its meaning.

use std::collections::BTreeMap;

use crate::edit;
use crate::findings::Findings;
use crate::grammar::version::{CHANGED_DEFAULTS, ManifestVersion};
use crate::internal::editor::Project;
use crate::internal::editor::index::entry;
use crate::internal::load::ProjectFiles;
use crate::syntax::{self, Value};
use crate::yaml::Yaml;

/// A manifest at the newest version.
#[derive(Debug)]
pub struct Upgrade {
    /// The version that it had.
    pub from: u32,
    /// The version that it has now.
    pub to: u32,
    /// The new text of the root manifest.
    pub text: String,
    /// The old defaults that it now declares.
    pub kept: Vec<KeptDefault>,
}

/// An old default that an upgrade has written down.
#[derive(Debug)]
pub struct KeptDefault {
    /// Its keys, joined by dots.
    pub key: String,
    /// The default of the old version.
    pub old: &'static str,
    /// The default of the new version.
    pub new: &'static str,
}

/// Why a manifest cannot be upgraded.
#[derive(Debug, thiserror::Error)]
pub enum UpgradeError {
    /// With errors, it is not known which defaults the manifest relies on.
    #[error("the manifest has errors")]
    Errors,
    /// The YAML cannot be edited safely. These are the edits that the upgrade consists of, each as `key: value`.
    #[error("the manifest cannot be edited safely, for example because an anchor shares a value that must change")]
    NotEditable(Vec<String>),
}

/// Upgrades the root manifest of a project, and writes nothing. The text is unchanged if the version is the newest.
///
/// # Errors
///
/// See [`UpgradeError`].
pub fn upgrade(project: &Project, files: &dyn ProjectFiles) -> Result<Upgrade, UpgradeError> {
    let topology = project.loaded.topology.as_ref().filter(|_| project.loaded.is_whole());
    let topology = topology.ok_or(UpgradeError::Errors)?;
    let file = topology.name.location.file;
    let text = project.text(file);
    let tree = syntax::parse(file, text, &mut Findings::new());
    let written = |path: &[&str]| value_at(tree.root()?, path);
    let from = written(&["version"]).and_then(|value| value.text().parse().ok()).ok_or(UpgradeError::Errors)?;
    let to = ManifestVersion::NEWEST.0;
    if from == to {
        return Ok(Upgrade { from, to, text: text.to_owned(), kept: Vec::new() });
    }

    let changed = CHANGED_DEFAULTS.iter().filter(|default| default.since > ManifestVersion(from));
    let relied_on: Vec<_> = changed.filter(|it| written(it.path).is_none() && (it.affects)(topology)).collect();
    let newest = to.to_string();
    let mut edits: Vec<(&[&str], &str)> = vec![(&["version"], &newest)];
    edits.extend(relied_on.iter().map(|default| (default.path, default.old)));
    // A number or a boolean is written without quotes.
    let scalar = |text: &str| text.parse().map_or_else(|_| Yaml::text(text), Yaml::Literal);
    let edited = edits.iter().try_fold(text.to_owned(), |text, (path, value)| edit::set(&text, path, scalar(value)));
    let is_valid = |text: &String| {
        let texts = BTreeMap::from([(project.path(file).to_owned(), text.clone())]);
        project.with_files(&texts, files).is_ok_and(|edited| edited.loaded.is_whole())
    };
    let Some(text) = edited.filter(is_valid) else {
        let edits = edits.iter().map(|(path, value)| format!("{}: {value}", path.join(".")));
        return Err(UpgradeError::NotEditable(edits.collect()));
    };
    let kept = relied_on.iter().map(|it| KeptDefault { key: it.path.join("."), old: it.old, new: it.new });
    Ok(Upgrade { from, to, text, kept: kept.collect() })
}

fn value_at<'t>(root: Value<'t>, path: &[&str]) -> Option<Value<'t>> {
    path.iter().try_fold(root, |mapping, key| entry(mapping, key).map(|(_, value)| value))
}

#[cfg(test)]
mod tests {
    use super::CHANGED_DEFAULTS;

    #[test]
    fn the_manual_lists_every_changed_default() {
        let manual = include_str!("../../../docs/reference/manifest.md");
        for default in CHANGED_DEFAULTS {
            let row = format!("| `{}` | `{}` | `{}` |", default.path.join("."), default.old, default.new);
            assert!(manual.contains(&row), "{row}");
        }
    }
}
