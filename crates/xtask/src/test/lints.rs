//! Creates the jobs for clippy and rustdoc. Any warning is a failure.

use super::job::Job;
use super::tiers::Tier;
use super::units::Units;
use crate::shell;
use crate::workspace::{self, Package};

/// The crate that rustdoc also checks with no features enabled, as it is built in a project that uses none.
const WITHOUT_FEATURES: &str = "runtime/src/lib.rs";

pub(super) fn clippy() -> Result<Vec<Job>, String> {
    let units = Units::plan(Tier::Ci, &["--all-targets"])?;
    Ok(units
        .list
        .iter()
        .map(|unit| units.check(unit, if unit.is_member { "clippy-driver" } else { "rustc" }))
        .collect())
}

pub(super) fn rustdoc() -> Result<Vec<Job>, String> {
    let units = Units::plan(Tier::Full, &["--lib", "--bins"])?;
    let libraries = units.list.iter().filter(|unit| units.list.iter().any(|other| other.depends_on(unit)));
    let mut jobs: Vec<Job> = libraries.map(|unit| units.check(unit, "rustc")).collect();
    for root in workspace::packages()?.iter().flat_map(Package::documented) {
        jobs.push(units.rustdoc(units.of_root(&root)?, &[]));
    }
    let mut job = units.rustdoc(units.of_root(&shell::root().join(WITHOUT_FEATURES))?, &["--cfg"]);
    job.name += " (no features)";
    jobs.push(job);
    Ok(jobs)
}
