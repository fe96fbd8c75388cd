//! Tests the Python package of every manifest and schema in the repository, and the run-time code that it includes.

use std::path::Path;
use std::process::Command;

use topology::Topology;
use topology::ir::{Implementation, Language, RuntimeDependency, ServiceKind};
use topology_codegen::File;
use topology_codegen::languages::{files_in, layout};

use crate::corpora::corpus;
use crate::workspace::{expect_success, repository};

/// The package that keeps its copy of the run-time code. The others depend on it, so that `mypy` checks it once.
pub(crate) const COMPLETE: &str = "codegen_tests_projects_python";

#[test]
fn the_run_time_code_passes_ruff_and_its_tests() {
    let folder = repository().join("languages/python");
    python(&folder, &[], &["ruff", "check", "--no-cache", "."]);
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
    let sources = [runtime.as_str(), &own_tests, &tests, layout::PYTHON_SOURCES, "generated/python/tools", "stubs"];
    python(&folder, &[], &[&["mypy", "--strict", "--cache-dir=/dev/null"][..], &sources].concat());
    python(&folder, &path, &["pytest", "--quiet", "-p", "no:cacheprovider", &tests]);
}

/// The package of a topology whose producers and consumers are all in Python.
fn package(name: &str, mut topology: Topology) -> Vec<File> {
    topology.name.value = name.replace('_', "-").parse().expect("it is a name");
    for service in topology.services.iter_mut().filter(|service| !matches!(service.kind, ServiceKind::Processor(_))) {
        service.implementation = Implementation::Package(Language::Python);
    }
    if name != COMPLETE {
        topology = topology.with_runtime_dependency(RuntimeDependency::released(env!("CARGO_PKG_VERSION"), None));
    }
    let mut files = files_in(&topology, Language::Python);
    // The packages share one directory, so the settings of a single project do not apply.
    files.retain(|file| file.path != "pyproject.toml");
    for file in &mut files {
        if let Some(service) = file.path.strip_prefix("services/").and_then(|path| path.strip_suffix("_service.py")) {
            file.path = format!("stubs/{name}_{}.py", service.replace(['-', '.', '/'], "_"));
        }
    }
    files
}

/// Runs a module, with these directories on its path.
#[track_caller]
fn python(folder: &Path, path: &[&str], arguments: &[&str]) {
    let python = std::env::var_os("TOPOLOGY_TEST_PYTHON")
        .expect("TOPOLOGY_TEST_PYTHON names a Python with mypy, ruff and pytest; `cargo xtask test` sets it");
    let mut command = Command::new(python);
    command.arg("-m").args(arguments).current_dir(folder).env("PYTHONPATH", path.join(":"));
    expect_success(&command.output().expect("Python starts"));
}
