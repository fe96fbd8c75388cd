//! Writes the generated crates of a project, for `generate` and for every command that builds services.

use codegen::{File, Options};
use topology::Topology;

use crate::disk::{self, Written};
use crate::failure::Failure;
use crate::project::Project;
use crate::renamed;
use crate::runtime_source;
use crate::terminal::Terminal;

/// Brings the project's generated files up to date.
pub(crate) fn write(project: &Project, topology: &Topology) -> Result<Written, Failure> {
    let settled = renamed::settle(&project.root, topology)?;
    disk::write(&project.root, &files(topology), settled)
}

/// Prints the files that changed.
pub(crate) fn report(written: &Written, terminal: Terminal) {
    for (from, to) in &written.moved {
        terminal.say(&format!("       moved {from} to {to}"));
    }
    for (verb, paths) in [("created", &written.created), ("updated", &written.updated), ("removed", &written.removed)] {
        for path in paths {
            terminal.say(&format!("{verb:>12} {path}"));
        }
    }
    let changed = written.created.len() + written.updated.len() + written.removed.len() + written.moved.len();
    terminal.step("Generated", &format!("{changed} files changed, {} unchanged", written.unchanged));
}

/// Every generated file, including the vendored runtime.
pub(crate) fn files(topology: &Topology) -> Vec<File> {
    codegen::generate(topology, &Options { vendored: runtime_source::files() })
}
