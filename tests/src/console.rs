//! Runs the web console as a child process.

use std::path::Path;
use std::process::Stdio;

use crate::binary;
use crate::process::ChildGuard;

/// A running `topology console`.
#[derive(Debug)]
pub struct Console {
    /// The URL that it has printed.
    pub address: String,
    /// Its process.
    pub process: ChildGuard,
}

impl Console {
    /// Starts the console of the project in `folder` on a port of its choice, and waits until it prints its URL.
    pub fn start(folder: &Path, flags: &[&str], variables: &[(&str, &str)]) -> Self {
        let mut command = binary::command();
        command.args(["console", "--port", "0"]).args(flags).current_dir(folder).envs(variables.iter().copied());
        let mut process = ChildGuard::spawn(command.stdout(Stdio::piped()).stderr(Stdio::null()));
        Self { address: process.first_line(), process }
    }
}
