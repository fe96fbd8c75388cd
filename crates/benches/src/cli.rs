//! Locates the `topology` binary of a run, and measures its commands.
//!
//! `cargo xtask bench` decides which binary a benchmark uses, and passes it in `TOPOLOGY_BIN`. There is no default, so that a
//! driver never measures a stale build.

use std::path::Path;
use std::process::Command;

use crate::meter::{self, Cost};

/// A command that runs the binary.
///
/// # Panics
///
/// If `TOPOLOGY_BIN` is not set.
pub fn command() -> Command {
    let path =
        std::env::var_os("TOPOLOGY_BIN").expect("`cargo xtask bench` sets TOPOLOGY_BIN to the `topology` binary");
    // Some commands run in another directory.
    Command::new(std::path::absolute(path).expect("TOPOLOGY_BIN is a path"))
}

/// Runs a command of the binary in a directory, and returns the cost of the whole process. Panics if it fails.
pub fn measure(folder: &Path, args: &[&str]) -> Cost {
    meter::run(command().args(args).current_dir(folder))
}
