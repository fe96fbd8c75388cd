//! Turns the compiler's command lines into jobs for clippy and rustdoc, which reuse the compiled dependencies.
//!
//! `cargo clippy` and `cargo doc` cannot reuse a build's libraries: each checks the dependencies again, and holds the
//! lock on the target directory, which tests of generated code need. So Cargo is used only to obtain the command lines.
//! It runs a build with xtask as its rustc wrapper, which prints the command line of each of the repository's crates
//! instead of compiling it. Those command lines are then run with `clippy-driver` and `rustdoc`, without Cargo.
//!
//! Cargo hashes the workspace wrapper into file names, so the artifacts of the real build are not touched. Clippy
//! writes its metadata to a separate directory, because concurrent tests run `topology build`, which can run `cargo
//! clean` for an example's crates.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::job::{Expected, Job};
use super::pool;
use super::tiers::Tier;
use crate::shell;
use crate::supervisor::{self, Priority};

/// The variable that is set when cargo runs this program as its rustc wrapper.
pub(crate) const WRAPPER: &str = "XTASK_RUSTC_WRAPPER";

/// Prefixes of the variables with which cargo describes a crate to the compiler.
const CRATE_VARIABLES: [&str; 7] =
    ["CARGO_PKG_", "CARGO_MANIFEST_", "CARGO_CRATE_", "CARGO_BIN_", "CARGO_PRIMARY_", "CARGO_TARGET_TMPDIR", "OUT_DIR"];

/// Prefixes of the options that request output for Cargo. It finds unused dependencies by comparing the warnings of all targets.
const FOR_CARGO: [&str; 4] = ["--emit=", "--error-format=", "--json=", "--force-warn=unused_crate_dependencies"];

/// The invocations of the compiler for the crates of the repository.
pub(super) struct Units {
    pub(super) list: Vec<Unit>,
    tier: Tier,
}

/// One invocation of the compiler.
pub(super) struct Unit {
    /// Whether the crate is a workspace member. The others are generated crates of an example, used by the benchmarks.
    pub(super) is_member: bool,
    arguments: Vec<String>,
    variables: BTreeMap<String, String>,
}

impl Units {
    /// Gets the command lines of the selected targets from Cargo, which also builds any missing dependencies.
    pub(super) fn plan(tier: Tier, targets: &[&str]) -> Result<Self, String> {
        let mut cargo = shell::cargo();
        cargo.args(["build", "--workspace", "--quiet"]).args(targets).env(WRAPPER, "1");
        cargo.env("RUSTC_WRAPPER", shell::this_program()).env("RUSTC_WORKSPACE_WRAPPER", shell::this_program());
        let lines = shell::step_with_output("plan checks", &mut cargo)?;
        let list = lines.lines().map(Unit::parse).collect::<Result<_, _>>()?;
        shell::recreate(&metadata_directory())?;
        Ok(Self { list, tier })
    }

    /// The unit that compiles the crate with the root file `root`, rather than that crate's tests.
    pub(super) fn of_root(&self, root: &Path) -> Result<&Unit, String> {
        let builds = |unit: &&Unit| unit.arguments.iter().any(|argument| shell::root().join(argument) == root);
        let unit = self.list.iter().filter(|unit| !unit.has("--test")).find(builds);
        unit.ok_or_else(|| format!("cargo did not plan to compile `{}`, so it would not be checked", root.display()))
    }

    /// The job that checks a unit with `rustc` or `clippy-driver`, and writes the metadata that its dependents need.
    /// Warnings are not denied, so that those are still checked.
    pub(super) fn check(&self, unit: &Unit, compiler: &str) -> Job {
        let mut command = self.command(unit, compiler, &[]);
        command.arg("--emit=metadata").arg("--out-dir").arg(metadata_directory());
        self.job("lint", unit, command)
    }

    /// The job that checks the documentation of a unit.
    pub(super) fn rustdoc(&self, unit: &Unit, omitted: &[&str]) -> Job {
        let mut command = self.command(unit, "rustdoc", &[&["-C", "-l"], omitted].concat());
        // Nothing reads the output, and JSON is written faster than HTML.
        command.args(["-Zunstable-options", "--output-format=json"]).env("RUSTC_BOOTSTRAP", "1");
        command.args(["--document-private-items", "--document-hidden-items", "--out-dir"]).arg(metadata_directory());
        // Like `cargo doc`, allow links to private items in a binary, where every item is private.
        command.args(unit.has("bin").then_some("--allow=rustdoc::private-intra-doc-links"));
        self.job("rustdoc", unit, command)
    }

    fn job(&self, task: &str, unit: &Unit, command: Command) -> Job {
        let mut job = Job::new(unit.job_name(task), self.tier, command, Expected::Silence);
        job.after.extend(self.list.iter().filter(|other| unit.depends_on(other)).map(|other| other.job_name("lint")));
        job.locks.insert(pool::IDLE.to_owned());
        job
    }

    /// A unit's command line for `program`, minus the output options and the `omitted` options with their values.
    fn command(&self, unit: &Unit, program: &str, omitted: &[&str]) -> Command {
        let linted: BTreeSet<String> = self.list.iter().filter_map(Unit::metadata_file).collect();
        let mut command = supervisor::command(Priority::Idle, program);
        command.envs(&unit.variables);
        let directory = metadata_directory();
        command.arg("-L").arg(format!("dependency={}", directory.display()));
        let mut arguments = unit.arguments.iter();
        while let Some(argument) = arguments.next() {
            if argument == "--out-dir" || omitted.contains(&argument.as_str()) {
                arguments.next();
            } else if let Some(dependency) = as_metadata(argument, &linted, &directory) {
                command.arg(dependency);
            } else if !FOR_CARGO.iter().any(|option| argument.starts_with(option)) {
                command.arg(argument);
            }
        }
        command
    }
}

fn metadata_directory() -> PathBuf {
    shell::target().join("lint-metadata")
}

/// Acts as Cargo's rustc wrapper. For a workspace member, `args` starts with the workspace wrapper, which is xtask too.
pub(crate) fn wrap(args: &[&str]) -> Result<(), String> {
    let is_member = args.first().is_some_and(|first| Path::new(first) == shell::this_program());
    let [rustc, arguments @ ..] = &args[usize::from(is_member)..] else {
        return Err(format!("{WRAPPER} is set, but no compiler is named"));
    };
    let name = std::env::var("CARGO_CRATE_NAME").unwrap_or_default();
    let package = PathBuf::from(std::env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default());
    // Without a crate name, cargo or a build script is querying the compiler.
    let is_ours = !name.is_empty() && (is_member || package.starts_with(shell::root().join("examples")));
    if is_ours && !name.starts_with("build_script_") {
        let variables =
            std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        let variables = variables.filter(|(name, _)| CRATE_VARIABLES.iter().any(|prefix| name.starts_with(prefix)));
        println!("{}", json!([is_member, arguments, variables.collect::<BTreeMap<_, _>>()]));
        return Ok(());
    }
    // Compile everything else. Our build scripts must be built for Cargo to continue, so clippy compiles them.
    let mut compiler = Command::new(if is_ours { "clippy-driver" } else { rustc });
    let status = compiler.args(arguments).args(is_ours.then_some("--deny=warnings")).status();
    let status = status.map_err(|error| format!("{compiler:?} did not start: {error}"))?;
    if status.success() { Ok(()) } else { Err(format!("the compiler failed ({status})")) }
}

impl Unit {
    fn parse(line: &str) -> Result<Self, String> {
        let (is_member, arguments, variables) =
            serde_json::from_str(line).map_err(|error| format!("cargo printed `{line}`: {error}"))?;
        Ok(Self { is_member, arguments, variables })
    }

    fn crate_name(&self) -> &str {
        &self.variables["CARGO_CRATE_NAME"]
    }

    fn job_name(&self, tool: &str) -> String {
        let root = self.arguments.iter().map(Path::new).find(|path| path.extension().is_some_and(|end| end == "rs"));
        let root = root.map(|root| root.strip_prefix(shell::root()).unwrap_or(root).display().to_string());
        format!("{tool} {}{}", root.unwrap_or_default(), if self.has("--test") { " (tests)" } else { "" })
    }

    pub(super) fn depends_on(&self, other: &Self) -> bool {
        let Some(file) = other.metadata_file() else { return false };
        self.arguments.iter().any(|argument| Path::new(argument).with_extension("rmeta").ends_with(&file))
    }

    fn has(&self, argument: &str) -> bool {
        self.arguments.iter().any(|own| own == argument)
    }

    /// The name of the file in which the compiler writes its metadata.
    fn metadata_file(&self) -> Option<String> {
        let suffix = self.arguments.iter().find_map(|argument| argument.strip_prefix("extra-filename="))?;
        Some(format!("lib{}{suffix}.rmeta", self.crate_name()))
    }
}

/// Rewrites an `--extern` value, `NAME=LIBRARY`, to point at the library's metadata. For the files in `linted`, that is
/// the metadata that their checks wrote into `directory`.
fn as_metadata(argument: &str, linted: &BTreeSet<String>, directory: &Path) -> Option<String> {
    let (name, library) = argument.split_once('=')?;
    let library = Path::new(library);
    library.extension().filter(|extension| *extension == "rlib" || *extension == "rmeta")?;
    let built = library.with_extension("rmeta");
    let file = built.file_name()?.to_str()?;
    let path = if linted.contains(file) { directory.join(file) } else { built };
    Some(format!("{name}={}", path.display()))
}
