//! Builds the project in `crates/benches/languages`, and provides the command of each program.
//!
//! Each language has one source file with all workloads and both sides, which replaces the stub of each service.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use topology_bench::node::KEEP_COMPILER_THREADS;
use topology_bench::{cli, remote};
use topology_tests::binary::{repository, target};
use topology_tests::project;

use crate::WORKLOADS;

#[derive(Clone, Copy)]
pub(crate) enum Language {
    Python,
    Java,
}

#[derive(Clone, Copy)]
pub(crate) enum Side {
    HandWritten,
    Generated,
}

impl Side {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::HandWritten => "hand-written",
            Self::Generated => "generated",
        }
    }
}

impl Language {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Python => "python",
            Self::Java => "java",
        }
    }

    /// The measured records of a run. Half as many warm it up, and a JVM needs two million to compile its hot code.
    pub(crate) fn records(self) -> u32 {
        match self {
            // With its defaults, librdkafka would prefetch a shorter run during the warm-up.
            Self::Python if remote::is_enabled() => 400_000,
            Self::Python => 60_000,
            Self::Java => 4_000_000,
        }
    }
}

/// The built project, whose topics and schemas exist.
pub(crate) struct Project {
    folder: PathBuf,
    variables: [(&'static str, String); 3],
}

impl Project {
    pub(crate) fn build(servers: &str, registry: &str) -> Self {
        let folder = Path::new(&target()).join("bench-languages");
        let variables = [
            ("TOPOLOGY_BOOTSTRAP_SERVERS", servers.to_owned()),
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.to_owned()),
            ("TOPOLOGY_LOG", "warn".to_owned()),
        ];
        drop(fs::remove_dir_all(&folder));
        project::copy(&repository().join("crates/benches/languages"), &folder);
        let project = Self { folder, variables };
        project.run(&["generate"]);
        for workload in WORKLOADS {
            let services = project.folder.join("services");
            for file in ["main.py", "requirements.txt"] {
                let copy = services.join(format!("python-{workload}/{file}"));
                fs::copy(project.folder.join(file), copy).expect("the project is writable");
            }
            let source = fs::read_to_string(project.folder.join("Main.java")).expect("the source is in the repository");
            let source = source.replace("package bench.javaproduce;", &format!("package bench.java{workload};"));
            let java = services.join(format!("java-{workload}/src/main/java/bench/java{workload}/Main.java"));
            fs::write(java, source).expect("the project is writable");
        }
        project.run(&["build"]);
        project.run(&["apply", "--yes"]);
        project
    }

    /// The command of a run. A consumer starts at the beginning of the backlog.
    pub(crate) fn command(&self, language: Language, workload: &str, side: Side) -> Command {
        let service = format!("{}-{workload}", language.name());
        if workload != "produce" {
            self.run(&["offsets", "reset", &service, "--to", "earliest"]);
        }
        let mut command;
        match language {
            Language::Python => {
                command = Command::new(project::virtual_environment().join("bin/python"));
                command.arg(format!("services/{service}/main.py")).env("PYTHONPATH", "generated/python/src");
            }
            Language::Java => {
                command = Command::new("java");
                command.args(["-Xmx256m", KEEP_COMPILER_THREADS, "-jar"]);
                command.arg(format!("services/{service}/target/service.jar"));
            }
        }
        command.args([side.name(), workload]).current_dir(&self.folder).envs(self.variables.clone());
        let [(servers_variable, servers), (registry_variable, registry), _] = &self.variables;
        command.env(servers_variable, remote::kafka(servers)).env(registry_variable, remote::http(registry));
        command.env("CLIENT_DEFAULTS", remote::is_enabled().to_string());
        command.env_remove("TOPOLOGY_BIN");
        command
    }

    fn run(&self, arguments: &[&str]) {
        let mut command = cli::command();
        command.args(arguments).current_dir(&self.folder).envs(self.variables.clone());
        command.env("TOPOLOGY_VENV", project::virtual_environment()).env("MAVEN_OPTS", project::JVM_OPTIONS);
        let output = command.output().expect("the binary starts");
        assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    }
}
