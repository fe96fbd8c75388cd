//! Installs a Python package and its runtime with the oldest and the newest libraries that they accept, and tests both.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology::ir::{Language, RuntimeDependency};
use topology_codegen::languages::files_in;

use crate::corpora::corpus;
use crate::python::COMPLETE;
use crate::workspace::{expect_success, repository};

#[derive(Clone, Copy)]
enum Libraries {
    Oldest,
    Newest,
}

#[test]
fn the_oldest_and_the_newest_installation_work() {
    test_with(&[("3.11", Libraries::Oldest), ("3.15", Libraries::Newest)]);
}

/// Runs the tests once for each version of Python and its libraries.
fn test_with(installations: &[(&str, Libraries)]) {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let package = write_package(folder.path());
    let pyproject = fs::read_to_string(package.join("pyproject.toml")).expect("the file is generated");
    let bounds = pyproject.split('"').filter_map(|text| text.split_once(",<"));
    let oldest: Vec<String> = bounds.map(|(lower, _)| lower.replace(">=", "==")).collect();
    assert_eq!(oldest.len(), 2, "{pyproject}");
    let runtime = repository().join("languages/python");
    let api_tests = repository().join("codegen/tests/projects/python/test_api.py");
    let venv = folder.path().join("venv");
    for (version, libraries) in installations {
        let pins = match libraries {
            Libraries::Oldest => oldest.as_slice(),
            Libraries::Newest => &[],
        };
        run(Command::new(interpreter(version)).args(["-m", "venv", "--clear"]).arg(&venv));
        let install = ["install", "--no-compile", "--only-binary=:all:", "pytest", "fastavro", "grpcio-tools"];
        run(Command::new(venv.join("bin/pip")).args(install).args([&runtime, &package]).args(pins));
        for tests in [&runtime, &api_tests] {
            run(Command::new(venv.join("bin/pytest")).args(["-p", "no:cacheprovider"]).arg(tests));
        }
    }
}

fn write_package(folder: &Path) -> PathBuf {
    let dependency = RuntimeDependency::released(env!("CARGO_PKG_VERSION"), None);
    let mut topology = corpus()[COMPLETE].with_runtime_dependency(dependency);
    topology.name.value = COMPLETE.replace('_', "-").parse().expect("it is a name");
    for file in files_in(&topology, Language::Python) {
        let path = folder.join(file.path);
        fs::create_dir_all(path.parent().expect("a file is in a folder")).expect("directories can be created");
        fs::write(path, file.text).expect("files can be written");
    }
    folder.join("generated/python")
}

/// The Python of this version on the `PATH`, or else that of conda-forge.
fn interpreter(version: &str) -> PathBuf {
    let name = format!("python{version}");
    if Command::new(&name).args(["-c", "import ensurepip"]).output().is_ok_and(|output| output.status.success()) {
        return name.into();
    }
    let prefix = crate::shared_target().join("tools").join(name);
    let python = prefix.join("bin/python");
    if !python.exists() {
        let create = ["create", "-q", "-y", "-c", "conda-forge", "-p"];
        run(Command::new("micromamba").args(create).arg(prefix).arg(format!("python={version}")));
    }
    python
}

#[track_caller]
fn run(command: &mut Command) {
    expect_success(&command.output().expect("the program starts"));
}

#[cfg(test)]
mod others {
    use super::*;

    #[test]
    fn the_libraries_work_on_every_other_supported_python() {
        // The oldest `confluent-kafka` has no wheel for a Python after 3.13.
        test_with(&["3.12", "3.13"].map(|version| (version, Libraries::Oldest)));
        test_with(&["3.11", "3.12", "3.13", "3.14"].map(|version| (version, Libraries::Newest)));
    }
}
