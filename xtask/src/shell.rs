//! Running other programs, echoed and timed.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

static STEPS: Mutex<Vec<(Duration, String)>> = Mutex::new(Vec::new());

/// The folder of the workspace.
pub(crate) fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask lies in the workspace").to_owned()
}

/// Cargo's target directory for this workspace.
pub(crate) fn target() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from)
}

/// How a program competes for the CPU.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Priority {
    Normal,
    /// It and all that it starts get what others leave.
    Low,
}

/// The `cargo` that runs this program.
pub(crate) fn cargo() -> Command {
    cargo_at(Priority::Normal)
}

/// The same with a priority.
pub(crate) fn cargo_at(priority: Priority) -> Command {
    command(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()), priority)
}

/// A program in the workspace, without the variables with which `cargo run` describes this package. The build script of `ring`
/// watches those, so a cargo that inherits them rebuilds what the developer's own has built.
pub(crate) fn command(program: impl AsRef<OsStr>, priority: Priority) -> Command {
    let mut command = Command::new(if priority == Priority::Low { "nice".as_ref() } else { program.as_ref() });
    if priority == Priority::Low {
        command.args(["-n", "19"]).arg(program);
    }
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command.current_dir(root());
    command
}

/// Runs a step to its end; its name and time go to stderr.
pub(crate) fn step(name: &str, command: &mut Command) -> Result<(), String> {
    timed(name, command.stdout(Stdio::inherit())).map(drop)
}

/// The same, and returns what it prints on stdout.
pub(crate) fn step_with_output(name: &str, command: &mut Command) -> Result<String, String> {
    timed(name, command.stdout(Stdio::piped()))
}

fn timed(name: &str, command: &mut Command) -> Result<String, String> {
    eprintln!("\n== {name}");
    let began = Instant::now();
    let output = command.spawn().and_then(Child::wait_with_output);
    let output = output.map_err(|error| format!("{name}: {command:?} did not start: {error}"))?;
    record(name, began.elapsed());
    if !output.status.success() {
        return Err(format!("{name}: {command:?} ended with {}", output.status));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Prints how long a step has taken, and remembers it for [`step_times`].
pub(crate) fn record(name: &str, time: Duration) {
    eprintln!("== {name}: {:.1} s", time.as_secs_f64());
    STEPS.lock().unwrap_or_else(PoisonError::into_inner).push((time, name.to_owned()));
}

/// Every step so far with its time, in the order in which they ended.
pub(crate) fn step_times() -> Vec<(Duration, String)> {
    STEPS.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// What a command prints on stdout.
pub(crate) fn output(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("{command:?} did not start: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
