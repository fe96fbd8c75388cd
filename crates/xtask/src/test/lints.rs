//! Creates the checks of the tier `lint`: clippy, rustdoc, the CLI without the facades of its libraries, and the
//! comparison of the Rust API with each release.

use super::job::Job;
use super::rust_api;
use super::units::Units;
use crate::shell;
use crate::workspace::{self, Package};

/// The crate that rustdoc also checks with no features enabled, as it is built in a project that uses none.
const WITHOUT_FEATURES: &str = "runtime/src/lib.rs";

/// A job for each run of clippy and of rustdoc. Any warning is a failure.
pub(super) fn jobs() -> Result<Vec<Job>, String> {
    let units = Units::plan(&shell::root(), &["--all-targets"])?;
    let packages = workspace::packages()?;
    let clippy =
        units.list.iter().map(|unit| units.check(unit, if unit.is_member { "clippy-driver" } else { "rustc" }));
    let mut jobs: Vec<Job> = clippy.collect();
    let bare = units.with_cfg(&shell::root().join("cli/src/main.rs"), "without_facade")?;
    jobs.extend(bare.list.iter().map(|unit| bare.check(unit, "rustc")));
    // These jobs include rustdoc for the libraries.
    jobs.extend(rust_api::check(&units, &packages)?);
    let directory = shell::target().join("lint-docs");
    let libraries: Vec<_> = packages.iter().filter_map(Package::public_library).collect();
    for root in packages.iter().flat_map(Package::documented).filter(|root| !libraries.contains(root)) {
        jobs.push(units.rustdoc(units.of_root(&root)?, &directory, &[]));
    }
    let mut job = units.rustdoc(units.of_root(&shell::root().join(WITHOUT_FEATURES))?, &directory, &["--cfg"]);
    job.name += " (no features)";
    jobs.push(job);
    Ok(jobs)
}
