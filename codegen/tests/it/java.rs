//! Tests the Java library of every manifest and schema in the repository, and the run-time code that it includes.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology::Topology;
use topology::ir::{Implementation, Language, ServiceKind};
use topology_codegen::File;
use topology_codegen::languages::files_in;
use topology_tests::jars;

use crate::corpora::corpus;
use crate::workspace::{expect_success, load, repository};

/// These programs are too short to gain from the optimizing compiler.
const JVM: [&str; 2] = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
const PROTO_FILES: &str = "generated/java/src/main/protobuf/";

#[test]
fn the_library_includes_every_run_time_source() {
    let loaded = load(&repository().join("codegen/tests/projects/formats/topology.yaml"));
    let files = library("formats", loaded.topology.expect("the manifest has no errors"));
    let copied = files.iter().filter_map(|file| file.path.strip_prefix("generated/java/"));
    let copied: BTreeSet<PathBuf> =
        copied.filter(|path| path.contains("/topology/runtime/")).map(|path| original().join(path)).collect();
    assert_eq!(copied, sources(&original().join("src/main")).into_iter().collect());
}

#[test]
fn the_runtime_has_the_version_of_the_generator() {
    let source = std::fs::read_to_string(original().join("src/main/java/topology/runtime/Versions.java"));
    let constant = concat!("String RUNTIME = \"", env!("CARGO_PKG_VERSION"), "\";");
    assert!(source.expect("it is in the repository").contains(constant), "Versions.java needs `{constant}`");
}

#[test]
fn every_library_passes_javac_and_the_junit_tests() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("java-libraries");
    std::fs::remove_dir_all(&folder).ok();
    let jars = jars::fetch_scope("languages/java/pom.xml", "java-runtime-libraries", "test");
    let topologies = corpus();
    assert!(topologies.len() > 20, "{:?}", topologies.keys());
    // Many projects are copies of another. Their types would only be compiled again.
    let mut distinct: BTreeMap<Vec<String>, (String, Topology)> = BTreeMap::new();
    for (name, topology) in topologies {
        let texts = library("same", topology.clone()).into_iter().map(|file| file.text).collect();
        distinct.entry(texts).or_insert((name, topology));
    }
    for (name, topology) in distinct.into_values() {
        let (files, project) = (library(&name, topology), folder.join(&name));
        for file in files.iter().filter(|file| !file.path.contains("/topology/runtime/")) {
            let path = project.join(&file.path);
            std::fs::create_dir_all(path.parent().expect("a file is in a folder")).expect("directories can be created");
            std::fs::write(path, &file.text).expect("files can be written");
        }
        protoc(&jars, &project, &files);
    }
    let roots = [original().join("src"), repository().join("codegen/tests/programs"), folder.clone()];
    let list: String =
        roots.iter().flat_map(|root| sources(root)).map(|path| format!("'{}'\n", path.display())).collect();
    std::fs::write(folder.join("sources"), list).expect("files can be written");
    let spring = jars::fetch_scope("languages/java/spring/pom.xml", "java-spring-libraries", "test");
    let libraries = format!("{}/*:{}/*", jars.display(), spring.display());
    let class_path = format!("classes:{libraries}");
    let mut javac = Command::new("javac");
    javac.args(JVM.map(|option| format!("-J{option}"))).args([
        "-Xlint:all",
        "-Werror",
        "-proc:none",
        "-encoding",
        "UTF-8",
    ]);
    run(javac.args(["-d", "classes", "-cp", &libraries, "@sources"]).current_dir(&folder));
    let mut junit = Command::new("java");
    junit.arg(format!("-Dprojects={}", repository().join("codegen/tests/projects").display()));
    junit.args(JVM).args(["-cp", &class_path, "org.junit.platform.console.ConsoleLauncher", "execute"]);
    run(junit.args(["--scan-classpath", "--fail-if-no-tests", "--disable-ansi-colors"]).current_dir(&folder));
}

/// The project of the run-time code.
fn original() -> PathBuf {
    repository().join("languages/java")
}

/// The library and the stubs of a topology whose producers and consumers are all in Java.
fn library(name: &str, mut topology: Topology) -> Vec<File> {
    topology.name.value = name.replace('_', "-").parse().expect("it is a name");
    for service in topology.services.iter_mut().filter(|service| !matches!(service.kind, ServiceKind::Processor(_))) {
        service.implementation = Implementation::Package(Language::Java);
    }
    files_in(&topology, Language::Java)
}

/// Generates the Protobuf classes of a project, as its POM does.
fn protoc(jars: &Path, project: &Path, files: &[File]) {
    let names: Vec<&str> = files.iter().filter_map(|file| file.path.strip_prefix(PROTO_FILES)).collect();
    if names.is_empty() {
        return;
    }
    let find = |prefix: &str| {
        let mut entries = std::fs::read_dir(jars).expect("Maven has created it").flatten();
        entries.find(|entry| entry.file_name().to_string_lossy().starts_with(prefix)).expect("the POM has it").path()
    };
    let (program, includes) = (find("protoc-"), jars.join("includes"));
    if !includes.exists() {
        std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).expect("the file is ours");
        std::fs::create_dir(&includes).expect("directories can be created");
        run(Command::new("jar").arg("xf").arg(find("protobuf-java-")).arg("google").current_dir(&includes));
    }
    let mut protoc = Command::new(program);
    run(protoc.args(["--java_out=.", "-I", PROTO_FILES, "-I"]).arg(includes).args(names).current_dir(project));
}

/// The Java files below a directory.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("the folder exists").flatten().map(|entry| entry.path());
    let files = entries.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|extension| extension == "java")).collect()
}

#[track_caller]
fn run(command: &mut Command) {
    expect_success(&command.output().expect("the program starts"));
}
