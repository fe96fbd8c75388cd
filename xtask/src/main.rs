//! Project chores, run as `cargo xtask CHORE`.
//!
//! * [`mod@test`]: everything that must hold before a change lands; CI runs the same.
//! * [`guard`]: the directions between crates that the architecture promises.
//! * [`macos`]: a type check for macOS.
//! * [`mod@bench`]: the figures of `docs/reference/benchmarks.md`.
//! * [`package`]: what can be installed.
//! * [`screenshots`]: the pictures of the console in the README and the manual.
//! * [`shell`]: running other programs, echoed and timed.
#![expect(clippy::print_stderr, clippy::print_stdout, reason = "chores talk to the developer at the terminal")]
#![expect(clippy::cast_precision_loss, reason = "figures are printed with three digits")]

mod test;
mod guard;
mod macos;
mod bench;
mod package;
mod screenshots;
mod shell;

use std::process::ExitCode;

const USAGE: &str = "usage: cargo xtask test [quick [CRATE] | long | build | lint] | guard | macos | bench [NAME...] | package [--profile PROFILE] | screenshots [URL]";

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    let outcome = match words.as_slice() {
        words if std::env::var_os(test::lints::WRAPPER).is_some() => test::lints::wrap(words),
        ["test"] => test::run(),
        ["test", "quick"] => test::quick::run(None),
        ["test", "quick", name] => test::quick::run(Some(name)),
        ["test", "long"] => test::run_long(),
        ["test", "build"] => test::build(),
        ["test", "lint"] => test::lint(),
        ["macos"] => macos::check(),
        ["guard"] => guard::run(),
        ["bench", names @ ..] => bench::run(names),
        ["package"] => package::run("release"),
        ["package", "--profile", profile] => package::run(profile),
        ["screenshots"] => screenshots::run(None),
        ["screenshots", url] => screenshots::run(Some(url)),
        ["measure", words @ ..] => bench::measured_child(words),
        _ => Err(USAGE.to_owned()),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => {
            eprintln!("xtask: {reason}");
            ExitCode::FAILURE
        }
    }
}
