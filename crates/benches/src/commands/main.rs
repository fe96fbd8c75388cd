//! Measures the commands of a developer's edit cycle: `lint`, the language server, `new` and `up`.
//!
//! The arguments name the jobs of the benchmarks `lint`, `schema` and `up` that run.
#![expect(clippy::print_stdout, reason = "a benchmark prints figures")]

mod lint;
mod queries;
mod keystroke;
mod against;
mod up;
mod first_event;

use std::fs;
use std::path::Path;

fn main() {
    for job in std::env::args().skip(1) {
        match job.as_str() {
            "manifest" => lint::run(),
            "queries" => queries::run(),
            "lsp" => lint::run_lsp(),
            "against" => against::run(),
            "shop" => up::run(),
            "rust" | "python" => first_event::run(&job),
            _ => panic!("there is no job `{job}`"),
        }
    }
}

/// Writes a file of a project, and creates its directory if needed.
fn write(path: &Path, text: &str) {
    let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(path, text));
    written.unwrap_or_else(|error| panic!("cannot write {}: {error}", path.display()));
}
