//! Runs test binaries and checks, several at a time, and measures each test.
//!
//! Output goes to a file in `target/test-logs` and is printed only after a failure. Stable Rust reports no time per test, so it is
//! derived: the harness starts tests in the order of `--list`, each as soon as another one ends.

use std::collections::{HashMap, VecDeque};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader};
use std::process::{Command, ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use super::suite::Suite;
use crate::shell::{self, Priority};

/// How often a log is read for tests that have ended. It is the resolution of their times.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How many of the slowest tests are printed.
const SLOWEST: usize = 20;

/// The suites whose harness runs one test at a time, whatever it is told.
const SERIAL: [&str; 2] = ["tests/live", "tests/differential"];

/// Runs jobs from any thread, and collects their results.
#[derive(Default)]
pub(super) struct Runner {
    /// Environment variables of every test.
    variables: Vec<(&'static str, OsString)>,
    /// Name filters of tests that never run.
    skipped: Vec<&'static str>,
    results: Mutex<Results>,
}

#[derive(Default)]
struct Results {
    tests: Vec<(Duration, String)>,
    failures: Vec<String>,
}

impl Runner {
    pub(super) fn new(variables: Vec<(&'static str, OsString)>, skipped: Vec<&'static str>) -> Self {
        Self { variables, skipped, ..Self::default() }
    }

    /// Runs the tests of a suite that the harness arguments in `filter` select.
    pub(super) fn test(&self, suite: &Suite, filter: &[&str], priority: Priority) {
        let command = || {
            let mut command = shell::command(&suite.executable, priority);
            command.current_dir(shell::root().join(&suite.package)).envs(self.variables.iter().cloned());
            // Without it, insta runs cargo to find the snapshots.
            command.env("INSTA_WORKSPACE_ROOT", shell::root());
            command.args(filter).args(self.skipped.iter().flat_map(|tests| ["--skip", tests]));
            command
        };
        let name = if priority == Priority::Low { format!("{} (background)", suite.name()) } else { suite.name() };
        let list = match shell::output(command().arg("--list")) {
            Ok(list) => list,
            Err(reason) => return self.results().failures.push(format!("{name}: {reason}")),
        };
        let tests: Vec<&str> = list.lines().filter_map(|line| line.strip_suffix(": test")).collect();
        if tests.is_empty() {
            return;
        }
        let threads = if SERIAL.contains(&suite.name().as_str()) { 1 } else { threads() };
        let mut clock = TestClock::start(&tests, threads, Instant::now());
        let mut command = command();
        command.args(["--test-threads", &threads.to_string(), "--color", "never"]);
        self.run(&name, &mut command, |line| clock.read(line, Instant::now()));
        let times = clock.times.into_iter().map(|(time, test)| (time, format!("{} {test}", suite.name())));
        self.results().tests.extend(times);
    }

    /// Runs a command that passes if it exits with 0.
    pub(super) fn check(&self, name: &str, command: &mut Command) {
        self.run(name, command, |_| {});
    }

    /// Runs commands in order, as one step. It passes if each of them exits with 0 and prints no diagnostics.
    pub(super) fn check_silent(&self, name: &str, commands: impl Iterator<Item = Command>) {
        eprintln!("== {name}");
        let (began, mut diagnostics) = (Instant::now(), String::new());
        for mut command in commands {
            match command.output() {
                Ok(output) if output.status.success() || !output.stderr.is_empty() => {
                    diagnostics += &String::from_utf8_lossy(&output.stderr);
                }
                Ok(output) => diagnostics += &format!("{command:?} ended with {}\n", output.status),
                Err(error) => diagnostics += &format!("{command:?} could not be run: {error}\n"),
            }
        }
        shell::record(name, began.elapsed());
        if !diagnostics.is_empty() {
            eprintln!("\n{diagnostics}\n== FAILED: {name}\n");
            self.results().failures.push(format!("{name} reported warnings or errors"));
        }
    }

    /// Prints the time of each step and the slowest tests. Fails if any job has.
    pub(super) fn finish(self) -> Result<(), String> {
        let Results { mut tests, failures } = self.results.into_inner().unwrap_or_else(PoisonError::into_inner);
        eprintln!("\n== time of each step (steps overlap)");
        for (time, step) in shell::step_times() {
            eprintln!("{:7.1} s  {step}", time.as_secs_f64());
        }
        tests.sort_by(|one, other| other.cmp(one));
        eprintln!("\n== slowest of {} tests", tests.len());
        for (time, test) in tests.iter().take(SLOWEST) {
            eprintln!("{:7.1} s  {test}", time.as_secs_f64());
        }
        if failures.is_empty() { Ok(()) } else { Err(format!("failed:\n  {}", failures.join("\n  "))) }
    }

    fn run(&self, name: &str, command: &mut Command, mut on_line: impl FnMut(&str)) {
        eprintln!("== {name}");
        let (began, mut output) = (Instant::now(), String::new());
        let status = follow(name, command, |line| {
            on_line(line);
            output += line;
        });
        shell::record(name, began.elapsed());
        let failure = match status {
            Ok(status) if status.success() => return,
            Ok(status) => format!("{name} ended with {status}"),
            Err(error) => format!("{name}: {command:?} could not be run: {error}"),
        };
        eprintln!("\n{output}\n== FAILED: {failure}\n");
        self.results().failures.push(failure);
    }

    fn results(&self) -> std::sync::MutexGuard<'_, Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Runs a command to its end, and passes on each line that it writes. A pipe would stay open in a process that a test leaks.
fn follow(name: &str, command: &mut Command, mut on_line: impl FnMut(&str)) -> io::Result<ExitStatus> {
    let directory = shell::target().join("test-logs");
    fs::create_dir_all(&directory)?;
    let path = directory.join(name.replace(['/', ' '], "-").replace(['(', ')'], "") + ".log");
    let log = File::create(&path)?;
    let (mut reader, mut line) = (BufReader::new(File::open(&path)?), Vec::new());
    let mut child = command.stdin(Stdio::null()).stderr(log.try_clone()?).stdout(log).spawn()?;
    loop {
        let status = child.try_wait()?;
        while reader.read_until(b'\n', &mut line)? > 0 && line.ends_with(b"\n") {
            on_line(&String::from_utf8_lossy(&std::mem::take(&mut line)));
        }
        if let Some(status) = status {
            on_line(&String::from_utf8_lossy(&line));
            return Ok(status);
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// The number of threads that the test harness would choose.
fn threads() -> usize {
    let chosen = std::env::var("RUST_TEST_THREADS").ok().and_then(|threads| threads.parse().ok());
    chosen.unwrap_or_else(|| thread::available_parallelism().map_or(1, usize::from))
}

/// Derives how long each test takes from the lines that the harness prints when tests end.
struct TestClock<'a> {
    waiting: VecDeque<&'a str>,
    running: HashMap<&'a str, Instant>,
    times: Vec<(Duration, &'a str)>,
}

impl<'a> TestClock<'a> {
    fn start(tests: &[&'a str], threads: usize, now: Instant) -> Self {
        let (running, waiting) = tests.split_at(threads.min(tests.len()));
        let running = running.iter().map(|test| (*test, now)).collect();
        Self { waiting: waiting.iter().copied().collect(), running, times: Vec::new() }
    }

    fn read(&mut self, line: &str, now: Instant) {
        let Some(name) = line.strip_prefix("test ").and_then(|rest| rest.split(' ').next()) else { return };
        if let Some((test, began)) = self.running.remove_entry(name) {
            self.times.push((now - began, test));
            self.running.extend(self.waiting.pop_front().map(|next| (next, now)));
        } else if let Some(test) =
            self.waiting.iter().position(|test| *test == name).and_then(|at| self.waiting.remove(at))
        {
            // It has overtaken the line of the test whose thread it took.
            self.times.push((Duration::ZERO, test));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_starts_when_another_one_frees_its_thread() {
        let start = Instant::now();
        let mut clock = TestClock::start(&["a", "b", "c", "d"], 2, start);
        let lines = [(1, "test b ... ok"), (2, "test result: none"), (4, "test c   ... FAILED"), (9, "test a ... ok")];
        for (second, line) in lines.into_iter().chain([(10, "test d ... ok")]) {
            clock.read(line, start + Duration::from_secs(second));
        }
        let seconds: Vec<_> = clock.times.iter().map(|(time, test)| (*test, time.as_secs())).collect();
        assert_eq!(seconds, [("b", 1), ("c", 3), ("a", 9), ("d", 6)]);
    }
}
