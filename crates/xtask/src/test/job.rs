//! Runs one process under a supervisor, and times the tests in it.
//!
//! A job is one test, a group of tests that share a process, or a check such as clippy. Its output goes to a file in
//! `target/test-logs` rather than a pipe, because a process that a test leaks would keep the pipe open.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::kafka::SharedKafka;
use super::pool;
use super::report::Timing;
use super::tiers::Tier;
use crate::{shell, supervisor};

/// How often to check whether the job has exited, and whether its log announces the next test.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long a job may run before it counts as hung. Soak jobs and jobs with idle priority have no timeout.
const TIMEOUT: Duration = Duration::from_mins(30);

#[derive(Debug)]
pub(super) struct Job {
    pub(super) name: String,
    pub(super) tier: Tier,
    /// Must come from [`supervisor::command`].
    pub(super) command: Command,
    pub(super) expected: Expected,
    /// The locks that the job holds while it runs; see [`super::pool`].
    pub(super) locks: BTreeSet<String>,
    /// The names of the jobs that must finish first.
    pub(super) after: Vec<String>,
    /// Whether it installs programs or builds a fixture. No test starts beside such a job.
    pub(super) is_setup: bool,
    pub(super) kafka: Vec<Arc<SharedKafka>>,
}

/// What a job must do to pass, besides exiting with 0.
#[derive(Debug)]
pub(super) enum Expected {
    Success,
    /// The job prints nothing. Compiler warnings fail it without being denied, so dependent crates are still checked.
    Silence,
    /// The job runs exactly these tests of a suite, in this order.
    Tests {
        suite: String,
        names: Vec<String>,
    },
}

#[derive(Debug)]
pub(super) struct Outcome {
    /// One entry for each test, or a single entry for a check.
    pub(super) timings: Vec<Timing>,
    /// Whether the process exited with 0, regardless of [`Expected`].
    pub(super) has_succeeded: bool,
    /// The job's output, if it failed.
    pub(super) failure: Option<String>,
}

/// The wall and CPU time since the start of a job.
type Elapsed = (Duration, Duration);

impl Job {
    pub(super) fn new(name: impl Into<String>, tier: Tier, command: Command, expected: Expected) -> Self {
        let (locks, after, kafka) = (BTreeSet::new(), Vec::new(), Vec::new());
        Self { name: name.into(), tier, command, expected, locks, after, is_setup: false, kafka }
    }

    pub(super) fn run(mut self) -> Outcome {
        let variables: Result<Vec<_>, String> = self.kafka.iter().map(|kafka| kafka.variable()).collect();
        let ended = variables.and_then(|variables| {
            self.command.envs(variables);
            self.execute().map_err(|error| format!("{:?} could not be run: {error}", self.command))
        });
        let (has_succeeded, mut output, boundaries) = ended.unwrap_or_else(|reason| (false, reason, Vec::new()));
        let has_passed = has_succeeded && self.expected.is_met_by(&output);
        let timings = self.timings(has_passed, &output, &boundaries);
        if has_succeeded && !has_passed && matches!(self.expected, Expected::Tests { .. }) {
            output += "\nThe process exited with 0 before all of its tests had passed.\n";
        }
        Outcome { timings, has_succeeded, failure: (!has_passed).then_some(output) }
    }

    /// Marks the tests as failed without running them, because a prerequisite job failed. That job has already printed
    /// the cause.
    pub(super) fn abandon(&self) -> Outcome {
        Outcome { timings: self.timings(false, "", &[]), has_succeeded: false, failure: None }
    }

    /// Runs the process. Returns whether it succeeded, its output, and the time at which each test ended.
    fn execute(&mut self) -> io::Result<(bool, String, Vec<Elapsed>)> {
        let path = log_directory().join(file_name(&self.name));
        let log = File::create(&path)?;
        let mut child = self.command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(log).spawn()?;
        let started = Instant::now();
        let mut boundaries = self.wait(&mut child, &path, started)?;
        let ended = child.wait_with_output()?;
        let cpu_time = String::from_utf8_lossy(&ended.stdout).trim().parse().map(Duration::from_secs_f64);
        boundaries.push((started.elapsed(), cpu_time.unwrap_or_default()));
        let mut output = String::from_utf8_lossy(&fs::read(&path)?).into_owned();
        if self.has_timed_out(started) {
            output += &format!("The job timed out after {} minutes.\n", TIMEOUT.as_secs() / 60);
        }
        Ok((ended.status.success(), output, boundaries))
    }

    /// Waits for the process to exit, and returns the boundaries between its tests. Stable Rust reports no per-test
    /// times, so a test counts as finished when the harness announces the next test.
    fn wait(&self, child: &mut Child, log: &Path, started: Instant) -> io::Result<Vec<Elapsed>> {
        let mut next = self.expected.names().iter().skip(1).map(|name| format!("test {name} ")).peekable();
        let (mut log, mut unread, mut boundaries) = (File::open(log)?, Vec::new(), Vec::new());
        loop {
            let has_ended = child.try_wait()?.is_some();
            if next.peek().is_some() && log.read_to_end(&mut unread)? > 0 {
                let text = String::from_utf8_lossy(&unread).into_owned();
                while next.next_if(|announcement| text.contains(announcement)).is_some() {
                    boundaries.push((started.elapsed(), supervisor::cpu_time_so_far(child.id())));
                }
                unread.drain(..unread.iter().rposition(|byte| *byte == b'\n').unwrap_or(0));
            }
            if has_ended {
                return Ok(boundaries);
            }
            if self.has_timed_out(started) {
                supervisor::stop(child.id());
            }
            thread::sleep(POLL_INTERVAL);
        }
    }

    fn has_timed_out(&self, started: Instant) -> bool {
        self.tier != Tier::Soak && !self.locks.contains(pool::IDLE) && started.elapsed() > TIMEOUT
    }

    fn timings(&self, has_passed: bool, output: &str, boundaries: &[Elapsed]) -> Vec<Timing> {
        let (suite, names) = match &self.expected {
            Expected::Tests { suite, names } => (suite.as_str(), names.as_slice()),
            _ => ("check", std::slice::from_ref(&self.name)),
        };
        // A harness lists its failures at the end. Without that list, no test of a failed job is known to have passed.
        let listed = output.rsplit_once("\nfailures:\n").map_or("", |(_, list)| list);
        let is_listed = |name: &String| listed.lines().any(|line| line.trim() == name);
        let has_list = names.iter().any(is_listed);
        let (mut boundaries, mut start) = (boundaries.iter(), Elapsed::default());
        let timing = |name: &String| {
            let end = boundaries.next().map_or(start, |end| (end.0, end.1.max(start.1)));
            let (wall, cpu) = (end.0.saturating_sub(start.0), end.1.saturating_sub(start.1));
            start = end;
            let has_passed = has_passed || has_list && !is_listed(name);
            Timing { tier: self.tier, suite: suite.to_owned(), name: name.clone(), has_passed, wall, cpu }
        };
        names.iter().map(timing).collect()
    }
}

impl Expected {
    fn names(&self) -> &[String] {
        if let Self::Tests { names, .. } = self { names } else { &[] }
    }

    fn is_met_by(&self, output: &str) -> bool {
        match self {
            Self::Success => true,
            Self::Silence => output.is_empty(),
            Self::Tests { names, .. } => output.contains(&format!("test result: ok. {} passed;", names.len())),
        }
    }
}

/// The directory with the output of each job, and the times of each run.
pub(super) fn log_directory() -> PathBuf {
    shell::target().join("test-logs")
}

fn file_name(job: &str) -> String {
    let name = job.chars().map(|letter| if letter.is_ascii_alphanumeric() || letter == '_' { letter } else { '-' });
    name.take(240).chain(".log".chars()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn job(names: &[&str]) -> Job {
        let expected =
            Expected::Tests { suite: "it".to_owned(), names: names.iter().map(ToString::to_string).collect() };
        Job::new("group", Tier::Core, Command::new("true"), expected)
    }

    #[test]
    fn a_test_that_the_harness_did_not_run_does_not_pass() {
        assert!(job(&["a"]).expected.is_met_by("test result: ok. 1 passed; 0 failed; 0 ignored"));
        assert!(!job(&["a"]).expected.is_met_by("test result: ok. 0 passed; 0 failed; 1 ignored"));
    }

    #[test]
    fn each_test_of_a_group_has_its_own_result_and_times() {
        let boundaries = [(2, 1), (7, 4)].map(|(wall, cpu)| (Duration::from_secs(wall), Duration::from_secs(cpu)));
        let results = |output: &str| {
            let timings = job(&["a", "b"]).timings(false, output, &boundaries);
            timings.iter().map(|test| (test.has_passed, test.wall.as_secs(), test.cpu.as_secs())).collect::<Vec<_>>()
        };
        assert_eq!(results("\nfailures:\n\n---- b\n    a\n\nfailures:\n    b\n"), [(true, 2, 1), (false, 5, 3)]);
        assert_eq!(results("killed by SIGSEGV"), [(false, 2, 1), (false, 5, 3)]);
    }
}
