//! Tests of the test runner's command line: invalid arguments, a missing program, and Ctrl-C.
#![cfg(test)]

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// A script that starts a daemon in a new session, as tests do, and prints its process id.
const DAEMON: &str = "(setsid sleep 1000 >/dev/null 2>&1 & echo $! >&2)";

fn xtask(args: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_xtask"));
    command.args(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn error_output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    String::from_utf8(output.stderr).unwrap()
}

fn is_running(pid: &str) -> bool {
    kill(Pid::from_raw(pid.trim().parse().unwrap()), None).is_ok()
}

#[test]
fn an_unknown_tier_crate_or_suite_is_refused_with_the_known_ones() {
    for (args, expected) in [
        (&["test", "nightly"][..], ["no test tier `nightly`", "full"]),
        (&["test", "full", "conectors"], ["no subject `conectors`", "connectors"]),
        (&["test", "quick", "runtme"], ["no crate `runtme`", "runtime/auth"]),
        (&["test", "only", "tests/service"], ["no suite `tests/service`", "tests/services"]),
    ] {
        let message = error_output(&mut xtask(args));
        assert!(expected.iter().all(|text| message.contains(text)), "{message}");
    }
}

#[test]
fn a_recorded_release_is_never_overwritten() {
    assert!(error_output(&mut xtask(&["record", "0.1.0"])).contains("release 0.1.0 is already recorded"));
    assert!(error_output(&mut xtask(&["record", "../0.1.0"])).contains("is not the name of a release"));
}

#[test]
fn a_missing_program_is_named_before_anything_is_built() {
    let directory = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink("/bin/sh", directory.path().join("sh")).unwrap();
    let message = error_output(xtask(&["test", "full"]).env("PATH", directory.path()).env("CARGO", "/nonexistent"));
    assert!(
        message.contains("apt-get install") && message.contains(" make ") && message.contains(" kcat "),
        "{message}"
    );
}

#[test]
#[cfg(target_os = "linux")]
fn leaked_processes_are_killed() {
    let output = xtask(&["supervise", "sh", "-c", DAEMON]).output().unwrap();
    assert!(output.status.success());
    assert!(!is_running(&String::from_utf8(output.stderr).unwrap()));
}

#[test]
#[cfg(target_os = "linux")]
fn ctrl_c_stops_every_process_of_a_run() {
    let directory = tempfile::tempdir().unwrap();
    let cargo = directory.path().join("cargo");
    write_script(&cargo, &format!("[ $1 = metadata ] && exec '{}' \"$@\"\n{DAEMON}; sleep 1000", env!("CARGO")));
    let mut run = xtask(&["test", "build"]).env("CARGO", cargo).spawn().unwrap();
    let mut stderr = BufReader::new(run.stderr.take().unwrap());
    let daemon = stderr.by_ref().lines().map(Result::unwrap).find(|line| line.parse::<u32>().is_ok()).unwrap();
    assert!(is_running(&daemon));
    kill(Pid::from_raw(run.id().cast_signed()), Signal::SIGINT).unwrap();
    assert_eq!(run.wait().unwrap().code(), Some(130));
    assert!(!is_running(&daemon));
    let mut message = String::new();
    stderr.read_to_string(&mut message).unwrap();
    assert_eq!(message, "\nxtask: interrupted; all processes of this run have been stopped\n");
}

fn write_script(path: &Path, text: &str) {
    fs::write(path, format!("#!/bin/sh\n{text}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}
