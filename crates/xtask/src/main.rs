//! Development tasks, run as `cargo xtask TASK`.
//!
//! * [`mod@test`]: runs the tests by tier, and records releases for them.
//! * [`features`]: generates the package that lets all test builds share their dependencies.
//! * [`guard`]: checks the rules of the architecture.
//! * [`macos`]: type-checks for macOS.
//! * [`mod@bench`]: runs the benchmarks of `crates/benches/README.md`.
//! * [`package`]: builds the wheel, the release archive and the Debian package.
//! * [`screenshots`]: updates the screenshots of the console in the README and the manual.
//! * [`shell`]: runs and times other programs. [`supervisor`] also kills the processes that they leak.
//! * [`workspace`]: lists the packages and their targets.
#![expect(clippy::print_stderr, clippy::print_stdout, reason = "tasks report to the terminal")]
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

use test::tiers::Tier;

const USAGE: &str = "usage: cargo xtask TASK

  test [TIER [SUBJECT...]]     run the tests of the tier core, ci, full or soak; default: core
  test TIER --part K/N         run the Kth of N parts of a tier
  test quick [CRATE]           run unit and snapshot tests
  test only SUITE [FILTER...]  run single tests of any tier
  test build                   only build the tests
  test packages TIER           list the Debian packages that a tier needs and this machine lacks
  guard                        check the architecture, the dependencies and the tiers
  record NAME [COMMIT]         record the interfaces and stored data of a release; default: HEAD
  features                     update tests/features after a change of dependencies
  bench [NAME [JOB...]]...     run benchmarks
  package [--profile PROFILE]  build the wheel, the archive and the Debian package
  macos                        type-check for macOS
  screenshots [URL]            update the screenshots of the console";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let outcome = match args.as_slice() {
        args if std::env::var_os(test::units::WRAPPER).is_some() => test::units::wrap(args).map(|()| ExitCode::SUCCESS),
        ["supervise", args @ ..] => supervisor::run(args),
        args => run_task(args).map(|()| ExitCode::SUCCESS),
    };
    outcome.unwrap_or_else(|reason| {
        eprintln!("xtask: {reason}");
        ExitCode::FAILURE
    })
}

fn run_task(args: &[&str]) -> Result<(), String> {
    if matches!(args, ["test" | "record", ..]) {
        supervisor::stop_on_interrupt("interrupted; all processes of this run have been stopped")?;
    }
    match args {
        ["test", "quick"] => test::quick::run(None),
        ["test", "quick", name] => test::quick::run(Some(name)),
        ["test", "only", suite, filters @ ..] => test::quick::only(suite, filters),
        ["test", "build"] => test::check_tiers(),
        ["test", "packages", tier] => {
            Tier::parse(tier).map(|tier| println!("{}", test::programs::missing_packages(tier.into()).join(" ")))
        }
        ["test", "quick" | "only" | "build" | "packages" | "--help" | "-h", ..] => Err(USAGE.to_owned()),
        ["test"] => test::run(Tier::Core, &[], test::Part::WHOLE),
        ["test", tier, "--part", part] => test::run(Tier::parse(tier)?, &[], part.parse()?),
        ["test", tier, subjects @ ..] => test::run(Tier::parse(tier)?, subjects, test::Part::WHOLE),
        ["install", name] => test::install::run(name),
        ["record", name] => test::record::run(name, "HEAD"),
        ["record", name, commit] => test::record::run(name, commit),
        ["features"] => features::write(),
        ["macos"] => macos::check(),
        ["guard"] => guard::run(),
        ["bench", names @ ..] => bench::run(names),
        ["package"] => package::run("release"),
        ["package", "--profile", profile] => package::run(profile),
        ["screenshots"] => screenshots::run(None),
        ["screenshots", url] => screenshots::run(Some(url)),
        _ => Err(USAGE.to_owned()),
    }
}
