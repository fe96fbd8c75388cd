//! Runs Java programs with Kafka's jars, and checks their output.

use std::io::Write;
use std::process::{Command, Output, Stdio};

use topology_tests::binary::repository;
use topology_tests::jars;
use topology_tests::kafka::distribution;

/// A `java` command with Apache Kafka on its class path.
pub(crate) fn command() -> Command {
    let distribution = distribution();
    let mut command = Command::new(&distribution.java.program);
    command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Dorg.apache.logging.log4j.level=OFF"]);
    command.args(topology_tests::kafka::class_archive_option());
    command.args(["-cp", &distribution.class_path()]).stdin(Stdio::null());
    command
}

/// A `java` command that runs the Kafka Streams application `WordCount.java`.
pub(crate) fn streams_command() -> Command {
    let mut command = Command::new(&distribution().java.program);
    command.args(["-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"]);
    command.arg(jars::folder().join("*")).arg(repository().join("tests/peers/java/WordCount.java"));
    command
}

/// Runs one of Kafka's tools until it exits.
pub(crate) fn run(class: &str, arguments: &[&str]) -> Run {
    run_with_input(class, arguments, "")
}

pub(crate) fn split(line: &str) -> Vec<&str> {
    line.split(' ').collect()
}

/// Runs one of Kafka's tools with text on its standard input.
pub(crate) fn run_with_input(class: &str, arguments: &[&str], input: &str) -> Run {
    Run::with_input(command().arg(class).args(arguments), input)
}

#[derive(Clone, Debug)]
pub(crate) struct Run {
    pub(crate) code: Option<i32>,
    /// Stdout and stderr, without the warnings of the JVM and its logging libraries.
    pub(crate) text: String,
}

impl Run {
    /// Runs a program with text on its standard input, until it exits.
    pub(crate) fn with_input(command: &mut Command, input: &str) -> Self {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut process = command.spawn().unwrap_or_else(|error| panic!("cannot start {command:?}: {error}"));
        process.stdin.take().expect("the stream is piped").write_all(input.as_bytes()).expect("the program reads");
        Self::from_output(&process.wait_with_output().expect("the program exits"))
    }

    pub(crate) fn from_output(output: &Output) -> Self {
        let text = [&output.stdout[..], &output.stderr[..]].concat();
        let text = String::from_utf8_lossy(&text);
        let noise = ["SLF4J", "log4j", "WARNING: sun.misc", "WARNING: Please", "WARNING: A "];
        let lines = text.lines().filter(|line| !noise.iter().any(|noise| line.contains(noise)));
        Self { code: output.status.code(), text: lines.map(|line| format!("{}\n", line.trim_end())).collect() }
    }

    #[track_caller]
    pub(crate) fn expect_success(self) -> Self {
        assert_eq!(self.code, Some(0), "{}", self.text);
        self
    }

    #[track_caller]
    pub(crate) fn expect_output(self, expected: &str) -> Self {
        assert!(self.text.contains(expected), "{expected:?} is missing in:\n{}", self.text);
        self
    }
}
