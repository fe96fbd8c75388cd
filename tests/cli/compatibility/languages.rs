//! Checks the generated and run-time APIs of Python and Java.
//!
//! A release has a project for each language, and the API of the package that it generated from that project. This build
//! generates the package again. `public_api.py` and `PublicApi.java` in `tests/peers` list an API so that every
//! incompatible change removes a line.

mod mutations;
mod packages;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use topology_tests::{binary, jars, project, released};

/// Consumers with the options that change generated signatures, beside those of the fixture `languages`.
const CONSUMERS: &str = "  batches: { language: LANGUAGE, topics: [samples, rows], produces: [changes], batch: 10 }
  concurrent:
    language: LANGUAGE
    topics: [clicks]
    concurrency: 4
    settings:
      { host: localhost, limit: 1, share: 0.5, strict: true, pause: { type: duration, default: 1s }, token: { type: secret } }
";

#[test]
fn the_python_package_keeps_its_released_api() {
    check("python", |folder| python_api(&folder.join("generated/python/src")));
}

#[test]
fn the_java_library_keeps_its_released_api() {
    check("java", |folder| java_api(&folder.join("generated/java/src/main/java")));
}

#[test]
fn the_packages_of_every_release_load_on_this_runtime() {
    packages::check();
}

fn check(language: &str, api: impl Fn(&Path) -> BTreeSet<String>) {
    let archive = format!("{language}.tar.gz");
    let list = format!("{language}.txt");
    let generated_api = |folder: &Path| {
        binary::run(folder, &["generate"]).expect_code(0);
        api(folder)
    };
    if released::is_recording() {
        let folder = project_of_release(language);
        released::pack(folder.path(), &archive);
        return released::record_list(&list, &generated_api(folder.path()));
    }
    for file in released::files(&list) {
        let folder = tempfile::tempdir().expect("a temporary directory");
        released::unpack(&file.with_file_name(&archive), folder.path());
        released::compare(&file, &generated_api(folder.path())).unwrap_or_else(|missing| panic!("{missing}"));
    }
}

fn project_of_release(language: &str) -> tempfile::TempDir {
    let fixture = released::source().join("tests/fixtures/languages");
    let manifest = fs::read_to_string(fixture.join("topology.yaml")).expect("the release has the fixture");
    let folder = project::manifest(&manifest.replace("runtime: { path: ../.. }", ""));
    let consumers = format!("\nconsumers:\n{}", CONSUMERS.replace("LANGUAGE", language));
    project::edit(&folder.path().join("topology.yaml"), "\nconsumers:\n", &consumers);
    project::copy(&fixture.join("schemas"), &folder.path().join("schemas"));
    folder
}

fn python_api(sources: &Path) -> BTreeSet<String> {
    output_lines(Command::new("python3").arg("tests/peers/python/public_api.py").arg(sources))
}

fn java_api(sources: &Path) -> BTreeSet<String> {
    let libraries = jars::fetch_scope("languages/java/pom.xml", "java-runtime-libraries", "test");
    let mut java = Command::new("java");
    java.args(project::JVM_OPTIONS.split(' ')).arg("-cp").arg(libraries.join("*"));
    output_lines(java.arg("tests/peers/java/PublicApi.java").arg(sources))
}

fn output_lines(command: &mut Command) -> BTreeSet<String> {
    let output = command.current_dir(binary::repository()).output().expect("the program starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
}
