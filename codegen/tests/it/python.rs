//! Tests the Python package of every manifest and schema in the repository, and the run-time code that it includes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology::Topology;
use topology::ir::{Implementation, Language, ServiceKind};
use topology_codegen::File;
use topology_codegen::languages::{files_in, layout};

use crate::workspace::{expect_success, load, repository};

const CORPORA: [&str; 4] = ["codegen/tests", "crates/benches", "examples", "tests"];
/// The package that keeps its copy of the run-time code. The others import the original, so that `mypy` checks it once.
const COMPLETE: &str = "codegen_tests_projects_python";

#[test]
fn the_run_time_code_passes_ruff_and_its_tests() {
    let folder = repository().join("languages/python");
    python(&folder, &[], &["ruff", "check", "--no-cache"]);
    python(&folder, &[], &["ruff", "format", "--no-cache", "--check"]);
    python(&folder, &[], &["pytest", "--quiet", "-p", "no:cacheprovider"]);
}

#[test]
fn every_package_passes_mypy_and_ruff_and_reads_what_it_writes() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("python-packages");
    std::fs::remove_dir_all(&folder).ok();
    let topologies = corpus();
    assert!(topologies.len() > 20, "{:?}", topologies.keys());
    for (name, topology) in topologies {
        for file in package(&name, topology) {
            let path = folder.join(file.path);
            std::fs::create_dir_all(path.parent().expect("a file is in a folder")).expect("directories can be created");
            std::fs::write(path, file.text).expect("files can be written");
        }
    }
    let [runtime, own_tests, tests] =
        ["languages/python/src", "languages/python/tests", "codegen/tests/projects/python"]
            .map(|path| repository().join(path).display().to_string());
    let path = [runtime.as_str(), layout::PYTHON_SOURCES];
    python(&folder, &[], &["ruff", "check", "--no-cache", "generated", "stubs", &tests]);
    let sources = [runtime.as_str(), &own_tests, &tests, layout::PYTHON_SOURCES, "stubs"];
    python(&folder, &[], &[&["mypy", "--strict", "--cache-dir=/dev/null"][..], &sources].concat());
    python(&folder, &path, &["pytest", "--quiet", "-p", "no:cacheprovider", &tests]);
}

/// Every manifest without errors, and one for each schema file that none of them uses, by a name for its package.
fn corpus() -> BTreeMap<String, Topology> {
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

fn walk(folder: &Path, files: &mut Vec<PathBuf>) {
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

/// The package of a topology whose producers and consumers are all in Python.
fn package(name: &str, mut topology: Topology) -> Vec<File> {
    topology.name.value = name.replace('_', "-").parse().expect("it is a name");
    for service in topology.services.iter_mut().filter(|service| !matches!(service.kind, ServiceKind::Processor(_))) {
        service.implementation = Implementation::Package(Language::Python);
    }
    let mut files = files_in(&topology, Language::Python);
    for file in &mut files {
        if let Some(service) = file.path.strip_prefix("services/").and_then(|path| path.strip_suffix("/main.py")) {
            file.path = format!("stubs/{name}_{}.py", service.replace(['-', '.'], "_"));
        } else if let Some((_, module)) = file.path.split_once("/runtime/").filter(|_| name != COMPLETE) {
            let module = format!("topology_runtime.{}", module.trim_end_matches(".py").replace('/', "."));
            file.text = format!("from {} import *  # noqa: F403\n", module.trim_end_matches(".__init__"));
        }
    }
    files
}

/// Runs a module, with these directories on its path.
#[track_caller]
fn python(folder: &Path, path: &[&str], arguments: &[&str]) {
    let python = std::env::var_os("TOPOLOGY_TEST_PYTHON")
        .expect("TOPOLOGY_TEST_PYTHON names a Python with mypy, ruff and pytest; `cargo xtask test interop` sets it");
    let mut command = Command::new(python);
    command.arg("-m").args(arguments).current_dir(folder).env("PYTHONPATH", path.join(":"));
    expect_success(&command.output().expect("Python starts"));
}
