//! Runs the benchmarks of `docs/reference/benchmarks.md`, and builds only what the selected jobs need.
//!
//! * [`selection`]: the names and jobs on the command line.
//! * [`build`]: the CLI and the drivers in `benches`.
//! * [`lint`], [`keystroke`], [`plan`], [`against`], [`up`] and [`first_event`]: the benchmarks that need no driver.
//! * [`measure`]: the time and memory of a whole process.

mod selection;
mod build;
mod lint;
mod keystroke;
mod plan;
mod against;
mod up;
mod first_event;
mod measure;

use std::path::Path;
use std::process::Command;

use crate::shell;
use selection::Selection;

pub(crate) use measure::child as measured_child;

/// Runs the benchmarks and jobs that the arguments name, or all of them by default.
pub(crate) fn run(args: &[&str]) -> Result<(), String> {
    let selections = selection::parse(args)?;
    // Report an invalid `TOPOLOGY_BIN` before the first build.
    build::given_cli()?;
    selections.iter().try_for_each(run_one)
}

fn run_one(selection: &Selection<'_>) -> Result<(), String> {
    match selection.name {
        "lint" => run_lint(selection),
        "schema" => run_schema(selection),
        "up" => run_up(selection),
        "codec" => drive(selection, None),
        "services" | "languages" | "streams" | "nexmark" => drive(selection, Some(&build::debug_cli()?)),
        _ => drive(selection, Some(&build::measured_cli()?)),
    }
}

fn run_up(selection: &Selection<'_>) -> Result<(), String> {
    let topology = build::measured_cli()?;
    if selection.includes("shop") {
        up::run(&topology)?;
    }
    let mut languages = ["rust", "python"].into_iter().filter(|language| selection.includes(language));
    languages.try_for_each(|language| first_event::run(&topology, language))
}

fn run_lint(selection: &Selection<'_>) -> Result<(), String> {
    let topology = build::measured_cli()?;
    if selection.includes("manifest") {
        lint::run(&topology)?;
    }
    if selection.includes("lsp") {
        lint::run_lsp(&topology)?;
    }
    if selection.includes("plan") {
        plan::run(&topology)?;
    }
    Ok(())
}

fn run_schema(selection: &Selection<'_>) -> Result<(), String> {
    if selection.includes("engine") {
        drive(selection, None)?;
    }
    if selection.includes("against") {
        against::run(&build::measured_cli()?)?;
    }
    Ok(())
}

/// Builds and runs the driver of a benchmark. `topology` is the CLI that the driver starts, if it needs one.
fn drive(selection: &Selection<'_>, topology: Option<&Path>) -> Result<(), String> {
    let mut driver = Command::new(build::driver(selection.name)?);
    driver.args(&selection.jobs).current_dir(shell::root());
    if let Some(topology) = topology {
        driver.env(build::CLI_VARIABLE, topology);
    }
    shell::step(selection.name, &mut driver)
}
