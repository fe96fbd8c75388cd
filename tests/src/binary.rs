//! Locates and runs the `topology` binary under test.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The exit code and the output of one run.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The exit code.
    pub code: i32,
    /// The standard output.
    pub stdout: String,
    /// The standard error.
    pub stderr: String,
}

/// The root directory of the repository.
pub fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the crate is in the repository").to_owned()
}

/// The path of the binary: `TOPOLOGY_BIN`, or else the build in the test's target directory, which must exist.
pub fn path() -> PathBuf {
    if let Some(path) = std::env::var_os("TOPOLOGY_BIN") {
        return path.into();
    }
    let test = std::env::current_exe().expect("a test knows its own path");
    let units =
        test.ancestors().find(|path| path.ends_with("build")).expect("the test binary is in target/debug/build");
    let path = units.with_file_name("topology");
    assert!(path.exists(), "{} is not built: run `cargo build` first", path.display());
    path
}

/// The target directory for services. It is the workspace's own, so that librdkafka is compiled only once.
pub fn target() -> String {
    let target = std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| repository().join("target"), PathBuf::from);
    target.to_string_lossy().into_owned()
}

/// Creates a directory to use as `PATH`, with links to all programs of the current `PATH` except Java and Maven.
pub fn path_without_java() -> tempfile::TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let path = std::env::var_os("PATH").unwrap_or_default();
    let programs = std::env::split_paths(&path).filter_map(|folder| std::fs::read_dir(folder).ok()).flatten().flatten();
    for program in programs {
        let name = program.file_name();
        let is_java = ["java", "jshell", "mvn"].iter().any(|word| name.to_string_lossy().starts_with(word));
        let link = folder.path().join(&name);
        // As in a `PATH` lookup, the first program with a given name wins.
        if !is_java && link.symlink_metadata().is_err() {
            std::os::unix::fs::symlink(program.path(), link).expect("the temporary directory is writable");
        }
    }
    folder
}

/// A command for the binary, without the `TOPOLOGY_*` variables of the caller's shell.
pub fn command() -> Command {
    let mut command = Command::new(path());
    for (name, _) in std::env::vars_os() {
        if name.to_string_lossy().starts_with("TOPOLOGY_") {
            command.env_remove(name);
        }
    }
    // Services that the binary starts inherit this variable.
    command.env("TOPOLOGY_MAX_PRODUCER_DELAY", "2s");
    // Most tests do not need a console, and starting one takes time.
    command.env("NO_COLOR", "1").env("COLUMNS", "100").env("TOPOLOGY_NO_CONSOLE", "1").stdin(Stdio::null());
    command
}

/// Runs the binary in `folder` and waits until it exits. Panics if a signal kills it.
pub fn run(folder: &Path, arguments: &[&str]) -> Outcome {
    run_with(folder, arguments, &[])
}

/// Like [`run`], with additional environment variables.
pub fn run_with(folder: &Path, arguments: &[&str], environment: &[(&str, &str)]) -> Outcome {
    let mut command = command();
    command.args(arguments).current_dir(folder).envs(environment.iter().copied());
    let output = command.output().expect("the binary starts");
    Outcome {
        code: output.status.code().unwrap_or_else(|| panic!("{arguments:?} was killed: {}", output.status)),
        stdout: String::from_utf8_lossy(&output.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
    }
}

impl Outcome {
    /// Formats the exit code and the output for a snapshot.
    pub fn transcript(&self) -> String {
        format!("exit code: {}\n--- stdout\n{}--- stderr\n{}", self.code, self.stdout, self.stderr)
    }

    /// Asserts the exit code, and shows the whole output if it differs.
    #[track_caller]
    pub fn expect_code(self, code: i32) -> Self {
        assert_eq!(self.code, code, "{}", self.transcript());
        self
    }

    /// Parses the standard output as JSON.
    #[track_caller]
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}\n{}", self.transcript()))
    }
}

/// Asserts that an output contains each of the `expected` texts.
#[track_caller]
pub fn assert_contains(output: &str, expected: &[&str]) {
    for text in expected {
        assert!(output.contains(text), "{text:?} is missing in:\n{output}");
    }
}
