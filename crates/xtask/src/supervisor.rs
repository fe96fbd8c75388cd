//! Runs a program, kills any descendants that outlive it, and measures their total CPU time.
//!
//! Tests start servers in separate process groups and sessions, which survive both Ctrl-C and the end of the test. On
//! Linux, a subreaper inherits such processes when their parents exit, so it can find and kill all of them. On other
//! systems, the supervisor waits only for the program itself, and Ctrl-C reaches only its process group.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::process::{Command, ExitCode};
use std::time::Duration;
use std::{fs, io, thread};

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::signal::{Signal, kill};
use nix::sys::time::TimeValLike as _;
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use crate::shell;

/// The exit code of a program that Ctrl-C has stopped.
const INTERRUPTED: i32 = 130;

/// The unit of the CPU times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

/// The scheduling priority of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    /// For tests that run Cargo. They run one after another, and would otherwise remain when all others have ended.
    High,
    Normal,
    /// Only the CPU time that other jobs leave unused. For jobs without a deadline.
    Idle,
}

/// A command that runs `program` under a supervisor. The program's stdout and stderr both go to the supervisor's
/// stderr, and the supervisor prints the CPU seconds on stdout.
pub(crate) fn command(priority: Priority, program: impl AsRef<OsStr>) -> Command {
    let niceness = match priority {
        Priority::High => "0",
        Priority::Normal => "5",
        Priority::Idle => "19",
    };
    let mut command = shell::command(shell::this_program());
    command.args(["supervise", "nice", "-n", niceness]).arg(program);
    command
}

/// The entry point of the supervisor process that [`command`] starts.
pub(crate) fn run(args: &[&str]) -> Result<ExitCode, String> {
    let [program, arguments @ ..] = args else { return Err("no program to supervise".to_owned()) };
    stop_on_interrupt("the job was stopped")?;
    #[cfg(target_os = "linux")]
    nix::sys::prctl::set_pdeathsig(Signal::SIGTERM).map_err(|error| format!("watching the parent: {error}"))?;
    let child = Command::new(program).args(arguments).stdout(io::stderr()).spawn();
    let child = pid(child.map_err(|error| format!("`{program}` did not start: {error}"))?.id());
    // Orphans are reaped as they exit, because tests check that a stopped process is gone.
    let has_passed = loop {
        match waitpid(None, None) {
            Ok(WaitStatus::Exited(pid, code)) if pid == child => break code == 0,
            Ok(WaitStatus::Signaled(pid, signal, _)) if pid == child => {
                eprintln!("the process was killed by {signal}");
                break false;
            }
            Err(nix::Error::ECHILD) => break false,
            _ => {}
        }
    };
    kill_descendants();
    println!("{}", cpu_time_of_children().as_secs_f64());
    Ok(if has_passed { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Makes Ctrl-C, SIGTERM and SIGHUP kill all descendants of this process, print `message` and exit.
pub(crate) fn stop_on_interrupt(message: &'static str) -> Result<(), String> {
    #[cfg(target_os = "linux")]
    nix::sys::prctl::set_child_subreaper(true).map_err(|error| format!("becoming a subreaper: {error}"))?;
    let mut signals = Signals::new([SIGINT, SIGTERM, SIGHUP]).map_err(|error| format!("handling signals: {error}"))?;
    thread::spawn(move || {
        signals.forever().next();
        // Holding stderr blocks the other threads before they announce a new job or report a killed job as failed.
        let mut stderr = io::stderr().lock();
        kill_descendants();
        drop(io::Write::write_all(&mut stderr, format!("\nxtask: {message}\n").as_bytes()));
        #[expect(clippy::exit, reason = "the other threads wait for processes that no longer exist")]
        std::process::exit(INTERRUPTED)
    });
    Ok(())
}

/// Sends SIGTERM to a supervisor, which then kills its descendants.
pub(crate) fn stop(supervisor: u32) {
    kill(pid(supervisor), Signal::SIGTERM).unwrap_or_default();
}

/// The total CPU time of all descendants that have been reaped.
pub(crate) fn cpu_time_of_children() -> Duration {
    let microseconds = getrusage(UsageWho::RUSAGE_CHILDREN)
        .map_or(0, |usage| (usage.user_time() + usage.system_time()).num_microseconds());
    Duration::from_micros(microseconds.unsigned_abs())
}

/// The CPU time that a running supervisor and all of its processes have used so far.
pub(crate) fn cpu_time_so_far(supervisor: u32) -> Duration {
    tree(supervisor).values().map(|process| process.cpu_time).sum()
}

/// Kills all descendants. Repeats until none is left, because a process can fork before it is killed.
fn kill_descendants() {
    let own = std::process::id();
    // `reap` is checked first to avoid scanning `/proc` in the common case that no process has leaked.
    while reap() {
        let descendants: Vec<u32> = tree(own).into_keys().filter(|id| *id != own).collect();
        if descendants.is_empty() {
            return;
        }
        for id in descendants {
            kill(pid(id), Signal::SIGKILL).unwrap_or_default();
        }
        thread::sleep(TICK);
    }
}

/// Reaps the children that have exited. Returns whether any children are still running.
fn reap() -> bool {
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::StillAlive) => return true,
            Err(nix::Error::ECHILD) => return false,
            _ => {}
        }
    }
}

struct Process {
    parent: u32,
    /// Includes the CPU time of reaped children.
    cpu_time: Duration,
}

impl Process {
    fn read(id: u32) -> Option<Self> {
        let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        // Skip the command name, which may contain spaces and parentheses. `fields[0]` is field 3 of `proc(5)`.
        let fields: Vec<&str> = stat.rsplit(')').next()?.split_whitespace().collect();
        let ticks: u32 = fields.get(11..15)?.iter().filter_map(|ticks| ticks.parse::<u32>().ok()).sum();
        Some(Self { parent: fields.get(1)?.parse().ok()?, cpu_time: TICK * ticks })
    }
}

/// A process and its descendants, by id.
fn tree(root: u32) -> BTreeMap<u32, Process> {
    let ids = fs::read_dir("/proc").into_iter().flatten().flatten();
    let ids = ids.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let mut others: BTreeMap<u32, Process> = ids.filter_map(|id| Some((id, Process::read(id)?))).collect();
    let mut tree: BTreeMap<u32, Process> = others.remove_entry(&root).into_iter().collect();
    loop {
        let children: Vec<_> = others.extract_if(.., |_, process| tree.contains_key(&process.parent)).collect();
        if children.is_empty() {
            return tree;
        }
        tree.extend(children);
    }
}

fn pid(id: u32) -> Pid {
    Pid::from_raw(id.cast_signed())
}
