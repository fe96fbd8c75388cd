//! Collects every manifest and every schema of the repository, for the tests of the other languages.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};

use topology::Topology;

use crate::workspace::{load, repository};

const CORPORA: [&str; 4] = ["codegen/tests", "crates/benches", "examples", "tests"];

/// Every manifest without errors, and one for each schema file that none of them uses, by a name for its package.
pub(crate) fn corpus() -> BTreeMap<String, Topology> {
    let mut files = Vec::new();
    for folder in CORPORA {
        walk(&repository().join(folder), &mut files);
    }
    let (mut topologies, mut used) = (BTreeMap::new(), BTreeSet::new());
    for manifest in files.iter().filter(|path| path.ends_with("topology.yaml")) {
        let (loaded, folder) = (load(manifest), manifest.parent().expect("a manifest is in a folder"));
        if let Some(topology) = loaded.topology.as_ref().filter(|_| loaded.is_whole()) {
            used.extend(topology.files.values().filter_map(|file| folder.join(&file.path).canonicalize().ok()));
            topologies.insert(name_of(folder), topology.with_environment(None).into_owned());
        }
    }
    let mut unused: BTreeMap<&Path, Vec<&str>> = BTreeMap::new();
    for path in files.iter().filter(|path| is_schema(path) && !used.contains(*path)) {
        let name = path.file_name().and_then(|name| name.to_str()).expect("the name is UTF-8");
        unused.entry(path.parent().expect("a file is in a folder")).or_default().push(name);
    }
    for (folder, names) in unused {
        // Versions of one schema cannot be in one manifest, and schemas that refer to each other must be.
        if let Some(topology) = manifest_of(folder, &names) {
            topologies.insert(format!("{}_files", name_of(folder)), topology);
        } else {
            for name in names {
                let topology = manifest_of(folder, &[name]).unwrap_or_else(|| panic!("{name} has errors"));
                topologies.insert(name_of(&folder.join(name)), topology);
            }
        }
    }
    topologies
}

fn is_schema(path: &Path) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str()).unwrap_or_default();
    matches!(extension, "avsc" | "avdl" | "proto")
        || (extension == "json" && path.starts_with(repository().join("codegen/tests")))
}

/// Adds the files below a directory, except those that tools write.
pub(crate) fn walk(folder: &Path, files: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).expect("the folder is in the repository") {
        let path = entry.expect("a folder that opens can be listed").path();
        if path.is_file() {
            files.push(path);
        } else if !["target", "generated", "node_modules", ".topology"].iter().any(|name| path.ends_with(name)) {
            walk(&path, files);
        }
    }
    files.sort();
}

fn name_of(path: &Path) -> String {
    let relative = path.strip_prefix(repository()).expect("the path is in the repository").display().to_string();
    relative.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

/// A manifest with a topic for each file.
fn manifest_of(folder: &Path, files: &[&str]) -> Option<Topology> {
    let (mut schemas, mut topics) = (String::new(), String::new());
    for (number, file) in files.iter().enumerate() {
        writeln!(schemas, "  s{number}: {file}").expect("writing to a String cannot fail");
        writeln!(topics, "  t{number}: {{ value: s{number} }}").expect("writing to a String cannot fail");
    }
    let text = format!("topology: files\nversion: 1\nschemas:\n{schemas}topics:\n{topics}");
    let loaded = topology::load("topology.yaml", text.into_bytes(), &|path| std::fs::read(folder.join(path)));
    loaded.topology.clone().filter(|_| loaded.is_whole())
}
