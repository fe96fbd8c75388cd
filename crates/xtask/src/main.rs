//! Project chores, run as `cargo xtask CHORE`.
//!
//! * [`mod@test`]: the tests, by tier.
//! * [`features`]: the package with which all test builds share their dependencies.
//! * [`guard`]: the directions between crates that the architecture promises.
//! * [`macos`]: a type check for macOS.
//! * [`mod@bench`]: the figures of `docs/reference/benchmarks.md`.
//! * [`package`]: what can be installed.
//! * [`screenshots`]: the pictures of the console in the README and the manual.
//! * [`shell`]: running other programs, echoed and timed; [`supervisor`]: so that none is left behind.
//! * [`workspace`]: the packages and their targets.
#![expect(clippy::print_stderr, clippy::print_stdout, reason = "chores talk to the developer at the terminal")]
#![expect(clippy::cast_precision_loss, reason = "figures are printed with three digits")]

mod test;
mod features;
mod guard;
mod macos;
mod bench;
mod package;
mod screenshots;
mod shell;
mod supervisor;
mod workspace;

use std::process::ExitCode;

const USAGE: &str = "usage: cargo xtask CHORE

  test [TIER...]               run the tests of the tiers default, lint, interop or soak
  test quick [CRATE]           run unit and snapshot tests
  test only SUITE [FILTER...]  run single tests of any tier
  test build                   only build the tests
  test packages TIER           list the Debian packages that a tier needs and this machine lacks
  guard                        check the architecture, the dependencies and the tiers
  features                     update tests/features after a change of dependencies
  bench [NAME [JOB...]]...     run benchmarks
  package [--profile PROFILE]  build the archive and the Debian package
  macos                        type-check for macOS
  screenshots [URL]            update the screenshots of the console";

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let outcome = match words.as_slice() {
        words if std::env::var_os(test::lints::WRAPPER).is_some() => {
            test::lints::wrap(words).map(|()| ExitCode::SUCCESS)
        }
        ["supervise", words @ ..] => supervisor::run(words),
        words => chore(words).map(|()| ExitCode::SUCCESS),
    };
    outcome.unwrap_or_else(|reason| {
        eprintln!("xtask: {reason}");
        ExitCode::FAILURE
    })
}

fn chore(words: &[&str]) -> Result<(), String> {
    if words.first() == Some(&"test") {
        supervisor::stop_on_interrupt("interrupted; all processes of this run have been stopped")?;
    }
    match words {
        ["test", "quick"] => test::quick::run(None),
        ["test", "quick", name] => test::quick::run(Some(name)),
        ["test", "only", suite, filters @ ..] => test::quick::only(suite, filters),
        ["test", "build"] => test::check_tiers(),
        ["test", "packages", tier] => {
            test::tier(tier).map(|tier| println!("{}", test::programs::missing_packages(tier).join(" ")))
        }
        ["test", "quick" | "only" | "build" | "packages", ..] => Err(USAGE.to_owned()),
        ["test", tiers @ ..] => test::run(tiers),
        ["install", tier] => test::install::run(test::tier(tier)?),
        ["features"] => features::write(),
        ["macos"] => macos::check(),
        ["guard"] => guard::run(),
        ["bench", names @ ..] => bench::run(names),
        ["package"] => package::run("release"),
        ["package", "--profile", profile] => package::run(profile),
        ["screenshots"] => screenshots::run(None),
        ["screenshots", url] => screenshots::run(Some(url)),
        ["measure", words @ ..] => bench::measured_child(words),
        _ => Err(USAGE.to_owned()),
    }
}
