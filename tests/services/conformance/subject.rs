//! Builds the programs under test. Only this module knows their languages.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fmt, fs};

use topology_tests::{binary, project};

use super::system::System;
use crate::{admin, executables};

/// The variable with the command of a subject in another language.
const OTHER: &str = "TOPOLOGY_TEST_SUBJECT";
const JAR: &str = "services/worker/target/service.jar";

#[derive(Clone, Copy)]
pub(super) struct Subject {
    pub(super) language: Language,
    pub(super) form: Form,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    Rust,
    Python,
    Java,
    Other,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// Each service is a process.
    Standalone,
    /// An application hosts a consumer and the producer.
    Embedded,
}

impl Form {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Standalone => "standalone",
            Self::Embedded => "embedded",
        }
    }
}

impl Subject {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        let other = env::var_os(OTHER).map(|_| Language::Other);
        let languages = [Language::Rust, Language::Python, Language::Java].into_iter().chain(other);
        languages.flat_map(|language| [Form::Standalone, Form::Embedded].map(|form| Self { language, form }))
    }

    /// Whether one port reports on both services of the process. In Rust, a producer has no probes until it has connected.
    pub(super) fn shares_probes(self) -> bool {
        self.form == Form::Embedded && self.language != Language::Rust
    }

    /// Whether a stuck handler also delays the commit of the earlier records that were fetched together with its own.
    pub(super) fn commits_in_bulk(self) -> bool {
        self.language == Language::Rust
    }

    /// The variables with which a record times out after 4 s.
    pub(super) fn short_delivery_timeout(self) -> &'static [(&'static str, &'static str)] {
        if self.language == Language::Java {
            &[("TOPOLOGY_KAFKA_DELIVERY_TIMEOUT_MS", "4000"), ("TOPOLOGY_KAFKA_REQUEST_TIMEOUT_MS", "3000")]
        } else {
            &[("TOPOLOGY_KAFKA_MESSAGE_TIMEOUT_MS", "4000")]
        }
    }

    /// The shell command that starts the program. The first call of a test run builds it.
    pub(super) fn command(self) -> String {
        match self.language {
            Language::Rust => format!("'{}/worker'", project::once("conformance-rust", build_rust).display()),
            Language::Python => {
                let folder = project::once("conformance-python", || generate("python"));
                let python = env::var("TOPOLOGY_TEST_PYTHON").expect("`cargo xtask test` sets it");
                format!(
                    "env PYTHONPATH='{0}/generated/python/src' '{python}' '{0}/python/subject.py'",
                    folder.display()
                )
            }
            Language::Java => {
                let folder = project::once("conformance-java", build_java);
                java_command(&folder, &format!("-XX:SharedArchiveFile='{}/classes.jsa'", folder.display()))
            }
            Language::Other => env::var(OTHER).expect("the command is UTF-8"),
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let language = format!("{:?}", self.language).to_lowercase();
        write!(f, "{language}_{}", self.form.name())
    }
}

pub(super) fn fixture() -> PathBuf {
    binary::repository().join("tests/fixtures/conformance")
}

fn generate(language: &str) -> PathBuf {
    let folder = project::fixture("conformance", &format!("conformance-{language}"));
    let file = folder.join("topology.yaml");
    let manifest = read(&file).replace("language: rust", &format!("language: {language}"));
    fs::write(file, manifest + "runtime: { path: ../.. }\n").expect("the project is writable");
    executables::run(&folder, &["generate"]).expect_code(0);
    folder
}

fn build_rust() -> PathBuf {
    let folder = generate("rust");
    let dependencies = format!("[dependencies]\n{}", read(&folder.join("rust/dependencies.toml")));
    project::edit(&folder.join("services/worker/Cargo.toml"), "[dependencies]\n", &dependencies);
    fs::copy(folder.join("rust/main.rs"), folder.join("services/worker/src/main.rs")).expect("the stub is writable");
    executables::build(folder, &["worker"])
}

fn build_java() -> PathBuf {
    let folder = generate("java");
    let stub = folder.join("services/worker/src/main/java/contract/worker/Main.java");
    fs::copy(folder.join("java/Main.java"), stub).expect("the stub is writable");
    executables::run(&folder, &["build"]).expect_code(0);
    archive_classes(&folder);
    folder
}

/// Creates a class data sharing archive from one run, which saves a third of the CPU time of every later start.
fn archive_classes(folder: &Path) {
    let cluster = admin::cluster();
    let command = java_command(folder, &format!("-XX:DumpLoadedClassList='{}/classes.txt'", folder.display()));
    let subject = Subject { language: Language::Java, form: Form::Standalone };
    let system = System::with_command(&cluster, subject, "worker", command);
    system.write_jobs(0, &["first"]);
    let worker = system.start(&[]);
    worker.wait_ready();
    system.wait_committed(&worker, 0, 1);
    worker.stop();

    let mut java = Command::new("java");
    java.args(project::JVM_OPTIONS.split(' ')).arg("-cp").arg(folder.join(JAR)).current_dir(folder);
    java.args(["-Xshare:dump", "-XX:SharedClassListFile=classes.txt", "-XX:SharedArchiveFile=classes.jsa"]);
    let output = java.output().expect("java starts");
    assert!(output.status.success(), "{output:?}");
}

fn java_command(folder: &Path, option: &str) -> String {
    format!("java {} {option} -jar '{}'", project::JVM_OPTIONS, folder.join(JAR).display())
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).expect("the fixture has the file")
}
