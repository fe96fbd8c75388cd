//! Records the public API of the Rust libraries, and finds changes that break a release. `cargo xtask` runs it.
//!
//! The input is a directory with two files for each library: `NAME.json` from rustdoc, with private and hidden items,
//! and `NAME.features` with one Cargo feature on each line. Signatures are compared as text, so a more general one
//! counts as a change too: it can break coercions and type inference.
//!
//! * [`libraries`] reads the input, and follows references between the libraries.
//! * [`exports`] finds the public paths of each item, and chooses its name.
//! * [`notation`] writes types and signatures with those names.
//! * [`describe`] lists the properties of each item, which make up an [`api`].
//! * [`compare`] finds the breaks.
//!
//! `CONTRIBUTING.md` lists the changes that it cannot see.
#![expect(clippy::print_stderr, reason = "the program reports to the terminal")]

mod libraries;
mod exports;
mod notation;
mod describe;
mod api;
mod compare;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::ExitCode;

use api::Api;
use exports::Exports;
use libraries::Libraries;

const USAGE: &str = "usage: api-guard record INPUT RELEASE\n       api-guard check INPUT RELEASE...";

/// The subdirectory of a release that has its Rust API.
const DIRECTORY: &str = "rust";

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let outcome = match args.as_slice() {
        [task, input, release] if task == "record" => record(Path::new(input), Path::new(release)),
        [task, input, releases @ ..] if task == "check" => check(Path::new(input), releases),
        _ => Err(USAGE.to_owned()),
    };
    let Err(reason) = outcome else { return ExitCode::SUCCESS };
    eprintln!("{reason}");
    ExitCode::FAILURE
}

fn record(input: &Path, release: &Path) -> Result<(), String> {
    let libraries = Libraries::read(input)?;
    describe::api(&libraries, &Exports::find(&libraries, &Api::default())).write(&release.join(DIRECTORY))
}

/// Compares the libraries with each release that has a recorded Rust API.
fn check(input: &Path, releases: &[String]) -> Result<(), String> {
    let libraries = Libraries::read(input)?;
    let mut errors = Vec::new();
    let mut unreleased: Option<BTreeSet<String>> = None;
    for release in releases.iter().map(Path::new).filter(|release| release.join(DIRECTORY).exists()) {
        let released = Api::read(&release.join(DIRECTORY))?;
        let current = describe::api(&libraries, &Exports::find(&libraries, &released));
        let name = release.file_name().unwrap_or_default().display();
        let breaks = compare::breaks(&released, &current);
        errors.extend(breaks.iter().map(|change| format!("error: this breaks programs written for {name}: {change}")));
        let added = compare::new_exhaustive_types(&released, &current);
        unreleased = Some(unreleased.map_or_else(|| added.clone(), |others| &others & &added));
    }
    errors.extend(unreleased.ok_or("no release has a recorded Rust API")?.iter().map(|path| {
        format!("error: the new type `{path}` could never gain a member; make it `#[non_exhaustive]` or `pub(crate)`")
    }));
    if errors.is_empty() {
        return Ok(());
    }
    Err(format!("{}\nhelp: see \"Extending a released type\" in CONTRIBUTING.md", errors.join("\n")))
}
