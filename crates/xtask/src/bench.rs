//! Runs the benchmarks of `crates/benches/README.md`, and builds only what the selected jobs need.
//!
//! * [`selection`]: the names and jobs on the command line.
//! * [`build`]: the CLI and the drivers in `benches`.
//!
//! Only the drivers measure.

mod selection;
mod build;

use std::path::Path;
use std::process::Command;

use crate::shell;
use selection::Selection;

/// Runs the benchmarks and jobs that the arguments name, or all of them by default.
pub(crate) fn run(args: &[&str]) -> Result<(), String> {
    let selections = selection::parse(args)?;
    // Report an invalid `TOPOLOGY_BIN` before the first build.
    build::given_cli()?;
    selections.iter().try_for_each(run_one)
}

fn run_one(selection: &Selection<'_>) -> Result<(), String> {
    let Selection { name, jobs } = selection;
    match *name {
        "lint" | "schema" | "up" => selection.jobs_or_all().iter().try_for_each(|&job| match job {
            "engine" => drive(name, &[job], None),
            "plan" => drive("provision", &[job], Some(&build::measured_cli()?)),
            _ => drive("commands", &[job], Some(&build::measured_cli()?)),
        }),
        "codec" => drive(name, jobs, None),
        "services" | "languages" | "streams" | "nexmark" => drive(name, jobs, Some(&build::debug_cli()?)),
        _ => drive(name, jobs, Some(&build::measured_cli()?)),
    }
}

/// Builds and runs a driver. `topology` is the CLI that the driver starts, if it needs one.
fn drive(name: &str, args: &[&str], topology: Option<&Path>) -> Result<(), String> {
    let mut driver = Command::new(build::driver(name)?);
    driver.args(args).current_dir(shell::root());
    if let Some(topology) = topology {
        driver.env(build::CLI_VARIABLE, topology);
    }
    shell::step(name, &mut driver)
}
