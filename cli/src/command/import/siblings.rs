//! Finds the other files in the directories of the named `.tf` files. Terraform reads the whole directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use worktree::Files;

use crate::terminal::Terminal;

/// The files that are imported although they were not named: automatic variable files, and `.tf` files without which
/// the import could get other values or wider access than Terraform. The remaining `.tf` files are reported.
pub(super) fn implicit(named: &[PathBuf], terminal: Terminal) -> Vec<PathBuf> {
    let directories: BTreeSet<&Path> =
        named.iter().filter(|path| is_configuration(path)).filter_map(|path| path.parent()).collect();
    let named: BTreeSet<PathBuf> = named.iter().filter_map(|path| path.canonicalize().ok()).collect();
    let mut siblings = BTreeSet::new();
    for directory in directories {
        let entries = Files::NAMED.list(directory).into_iter().flatten();
        siblings.extend(entries.map(|entry| directory.join(entry.name)));
    }
    siblings.retain(|path| path.is_file() && path.canonicalize().is_ok_and(|path| !named.contains(&path)));
    let (read, others): (Vec<PathBuf>, Vec<PathBuf>) = siblings.into_iter().partition(|path| is_needed(path));
    for path in read.iter().filter(|path| is_configuration(path)) {
        terminal.report(&format!("{}: also read, because it overrides or denies something", path.display()));
    }
    for path in others.iter().filter(|path| is_configuration(path)) {
        terminal
            .report(&format!("{}: not read; it is part of the same module, so name it to import it", path.display()));
    }
    read
}

fn is_configuration(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("tf"))
}

fn is_needed(path: &Path) -> bool {
    if is_configuration(path) {
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        let denies = |text: String| text.to_ascii_lowercase().contains("\"deny\"");
        return stem == "override" || stem.ends_with("_override") || Files::NAMED.read_text(path).is_ok_and(denies);
    }
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.trim_end_matches(".json");
    name == "terraform.tfvars" || name.ends_with(".auto.tfvars")
}
