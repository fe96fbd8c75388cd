//! Lists the user's own Kubernetes resources in the exported kustomization.
//!
//! Argo CD and Flux apply every file of a directory until it has a kustomization, and may then prune what that omits.
//! So the first kustomization lists the resources that are there, and later ones keep their predecessor's entries. An
//! export thus neither deploys nor removes a resource of the user.

use std::path::Path;

use export::internal::kubernetes;
use export::{Exported, File};
use serde_json::{Value, json};
use topology::yaml;
use worktree::Files;

use crate::disk;

/// Extends the exported kustomization, which replaces `previous` in `folder`, and warns about what it omits.
pub(super) fn list(exported: &mut Exported, folder: &Path, previous: Option<&File>) {
    let Some(file) = exported.files.iter_mut().find(|file| kubernetes::is_kustomization(&file.name)) else { return };
    let entries = Files::NAMED.list(folder).unwrap_or_default();
    let names: Vec<String> = entries.iter().map(|entry| entry.name.to_string_lossy().into_owned()).collect();
    let own = names.iter().filter(|name| !is_exported(name) && !name.starts_with('.'));
    let found: Vec<String> = own.clone().filter(|name| has_resources(&folder.join(name))).cloned().collect();
    let mut listed = previous.map_or_else(|| found.clone(), resources);
    listed.retain(|name| !is_exported(name) && folder.join(name).symlink_metadata().is_ok());
    // `resources` is the last key of the file.
    file.text.extend(listed.iter().map(|name| format!("  - {}\n", json!(name))));

    // Whether a subdirectory has been applied depends on the tool, and it may be an overlay.
    let was_plain_export = previous.is_none() && names.iter().any(|name| is_exported(name));
    let directories = own.filter(|name| was_plain_export && folder.join(name).is_dir());
    for name in found.iter().filter(|name| !listed.contains(name)).chain(directories) {
        exported.warnings.push(format!(
            "`{}` does not list `{}`, so Kustomize, Argo CD and Flux ignore it\n    \
             help: add each file to deploy under `resources`; later exports keep these entries",
            file.name,
            name.escape_default()
        ));
    }
}

/// Whether an export can write a file of this name.
pub(super) fn is_exported(name: &str) -> bool {
    kubernetes::is_kustomization(name) || kubernetes::file_names().any(|exported| exported == name)
}

fn resources(kustomization: &File) -> Vec<String> {
    let documents = yaml::read(&kustomization.text).unwrap_or_default();
    let entries = documents.iter().filter_map(|document| document["resources"].as_array()).flatten();
    entries.filter_map(Value::as_str).map(str::to_owned).collect()
}

/// Whether a file has Kubernetes resources. The export does not depend on the file, so an unreadable one is no error.
fn has_resources(path: &Path) -> bool {
    const KEYS: [&str; 2] = ["apiVersion", "kind"];
    let has_extension = path.extension().is_some_and(|found| found == "yaml" || found == "yml" || found == "json");
    if !has_extension || disk::check_paths(Files::NAMED, [path]).is_err() || !path.is_file() {
        return false;
    }
    let Ok(Some(text)) = disk::read(path) else { return false };
    match yaml::read(&text) {
        Some(documents) => documents.iter().any(|document| KEYS.iter().all(|key| document[*key].is_string())),
        // Kubernetes accepts some YAML that a manifest may not contain.
        None => KEYS.iter().all(|key| text.contains(key)),
    }
}
