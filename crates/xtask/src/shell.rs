//! Runs other programs, and prints the name and duration of each step.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::Instant;

/// The variables that [`set_default`] has set. `std::env::set_var` is unsafe.
static DEFAULTS: Mutex<BTreeMap<&str, &str>> = Mutex::new(BTreeMap::new());

pub(crate) fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("xtask is in `crates/`").to_owned()
}

pub(crate) fn target() -> PathBuf {
    root().join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// The path of the `xtask` executable. `current_exe` is not used, because it names a deleted file after a rebuild.
pub(crate) fn this_program() -> PathBuf {
    target().join("debug/xtask")
}

/// The `cargo` that runs this program.
pub(crate) fn cargo() -> Command {
    command(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// A command that runs in the workspace root, without the package variables that `cargo run` sets for xtask. The build
/// script of `ring` watches those variables, so a nested Cargo that inherited them would invalidate the developer's
/// build.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command.current_dir(root()).envs(DEFAULTS.lock().expect("no holder panics").iter());
    command
}

/// Sets a variable for every later [`command`], unless the user or an earlier call has set it.
pub(crate) fn set_default(name: &'static str, value: &'static str) {
    if std::env::var_os(name).is_none() {
        DEFAULTS.lock().expect("no holder panics").entry(name).or_insert(value);
    }
}

/// Runs a step to completion, and prints its name and duration to stderr.
pub(crate) fn step(name: &str, command: &mut Command) -> Result<(), String> {
    timed(name, command.stdout(Stdio::inherit())).map(drop)
}

/// Like [`step`], but captures and returns stdout.
pub(crate) fn step_with_output(name: &str, command: &mut Command) -> Result<String, String> {
    timed(name, command.stdout(Stdio::piped()))
}

fn timed(name: &str, command: &mut Command) -> Result<String, String> {
    eprintln!("\n== {name}");
    let started = Instant::now();
    let output = command.spawn().and_then(Child::wait_with_output);
    let output = output.map_err(|error| format!("{name}: {command:?} did not start: {error}"))?;
    eprintln!("== {name}: {:.1} s", started.elapsed().as_secs_f64());
    if !output.status.success() {
        return Err(format!("{name}: {command:?} failed ({})", output.status));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

pub(crate) fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("`{}` cannot be read: {error}", path.display()))
}

/// Writes a text file, creating its directory if needed. A file that already has this text is left untouched.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), String> {
    if read(path).is_ok_and(|old| old == text) {
        return Ok(());
    }
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.map_err(|error| format!("`{}` cannot be written: {error}", path.display()))
}

/// Creates an empty directory, in place of an existing one.
pub(crate) fn recreate(path: &Path) -> Result<(), String> {
    let removed = if path.exists() { fs::remove_dir_all(path) } else { Ok(()) };
    let created = removed.and_then(|()| fs::create_dir_all(path));
    created.map_err(|error| format!("`{}` cannot be created: {error}", path.display()))
}

/// Runs a command and returns its stdout. Fails with its stderr if it exits with an error.
pub(crate) fn output(command: &mut Command) -> Result<String, String> {
    let output = command.output().map_err(|error| format!("{command:?} did not start: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?}: {}\n{}", output.status, String::from_utf8_lossy(&output.stderr)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
