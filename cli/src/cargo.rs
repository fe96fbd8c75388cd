//! Builds the services with Cargo, and maps rustc's errors to their locations in the manifest.

mod dependency_cache;
mod first_lock;
mod librdkafka;
mod progress;
mod target;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use codegen::internal::crates::service_crates;
use launch::command::{Helper, Stream};
use launch::proc::identity::RunId;
use operate::internal::local::running;
use serde_json::Value;
use topology::internal::ir::Topology;
use worktree::Files;

use self::dependency_cache::{DependencyCache, ThirdPartyCrates};
use self::first_lock::FirstLock;
use self::progress::Progress;
use self::target::Target;
use crate::disk;
use crate::failure::Failure;
use crate::humanize::seconds;
use crate::plural::counted;
use crate::project::Project;
use crate::terminal::Terminal;

/// The files of the workspace that cargo reads or writes, besides the packages and the target directory.
const CARGO_FILES: [&str; 6] =
    ["Cargo.toml", "Cargo.lock", ".cargo/config.toml", ".cargo/config", "rust-toolchain.toml", "rust-toolchain"];

/// The Cargo profile of a build.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Profile {
    /// Compiles quickly. The default of `up`.
    Dev,
    Release,
}

impl Profile {
    /// The profile that `--release` selects.
    pub(crate) fn from_release(release: bool) -> Self {
        if release { Self::Release } else { Self::Dev }
    }

    /// The subdirectory of the target directory that has the profile's executables.
    fn folder(self) -> &'static str {
        match self {
            Self::Dev => "debug",
            Self::Release => "release",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct BuildOutput {
    /// The executables of the workspace, by name: those of the services, and any that the user has added.
    pub(crate) executables: BTreeMap<String, PathBuf>,
}

/// Builds the Rust services of the project. Dropping the future kills Cargo and its child processes.
pub(crate) async fn build(
    project: &Project,
    topology: &Topology,
    profile: Profile,
    run: &RunId,
    terminal: Terminal,
) -> Result<BuildOutput, Failure> {
    let began = Instant::now();
    let mut collected = CargoOutput::default();
    let services = service_crates(topology.as_declared());
    if !codegen::internal::is_rust_project(topology) {
        if crate::toolchain::languages(topology.as_declared()).is_empty() {
            terminal.step("Skipped", "the build, because `topology` builds none of the services");
        }
        return Ok(BuildOutput::default());
    }
    if services.is_empty() && !has_packages(&project.root) {
        terminal.step("Skipped", "the build, because the manifest has no services");
        return Ok(BuildOutput::default());
    }
    // Cargo follows any symbolic link, so the links are checked first.
    disk::check_paths(Files::of(&project.root), CARGO_FILES)?;
    running::check_links(project)?;
    terminal.step("Building", "the services");
    let target = target::prepare(&services, profile, || cargo(&project.root, run)).await?;
    if target.as_ref().is_some_and(|target| target.was_cleaned) {
        terminal.step("Building", "from scratch: another checkout used the same target directory");
    }
    let mut command = command(&project.root, profile, run, terminal);
    let is_own_workspace = |target: &&Target| project.root.canonicalize().is_ok_and(|it| it == target.workspace_root);
    let _lock = target.as_ref().filter(is_own_workspace).and_then(|_| FirstLock::write(&project.root));
    let mut cache = None;
    if let Some(target) = &target {
        command = in_target(command, target, terminal);
        cache = DependencyCache::for_first_build(&target.directory, profile, cargo(&project.root, run)).await;
    }
    if let Some(cache) = &cache {
        note_cache_failure(cache.restore(), "reused", cache, terminal);
    }
    let progress = RefCell::new(Progress::new(terminal, log(project)));
    let building = command.run(|stream, line| match stream {
        Stream::Out => collected.parse_line(line),
        Stream::Error => collected.stderr.extend(progress.borrow_mut().parse_line(line).map(str::to_owned)),
    });
    let ticks = async {
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            progress.borrow_mut().tick();
        }
    };
    let outcome = tokio::select! {
        outcome = building => outcome,
        () = ticks => unreachable!("the loop never ends"),
    };
    progress.borrow().finish();
    let outcome = outcome.map_err(|error| {
        Failure::environment("cargo, which builds the services, did not start")
            .because(&error)
            .help("install Rust, or set CARGO to its path")
    })?;
    if outcome.status.success() {
        if let Some(cache) = &cache {
            note_cache_failure(cache.save(&collected.third_party), "saved", cache, terminal);
        }
        terminal.step("Built", &format!("{} in {}", counted(services.len(), "service"), seconds(began.elapsed())));
        return Ok(BuildOutput { executables: collected.executables });
    }
    Err(collected.explain(project, topology, terminal, &outcome.in_words()))
}

/// Adds the variables that a build in this directory needs.
fn in_target(mut command: Helper, target: &Target, terminal: Terminal) -> Helper {
    for (name, value) in librdkafka::environment(&target.directory) {
        command = command.env(name, value);
    }
    if target.is_relocated {
        let (name, value) = target::RELOCATION;
        terminal.info(&format!(
            "note: librdkafka does not compile in a path with a space, so intermediate files go to cargo's home \
             directory; before you run cargo yourself, run `export {name}='{value}'`"
        ));
        command = command.env(name, value);
    }
    command
}

fn note_cache_failure(outcome: io::Result<()>, verb: &str, cache: &DependencyCache, terminal: Terminal) {
    if let Err(error) = outcome {
        let directory = cache.directory().display();
        terminal.info(&format!("note: the compiled dependencies in `{directory}` cannot be {verb}: {error}"));
    }
}

/// Whether `services/` has any packages. Cargo rejects the workspace if it has none.
fn has_packages(root: &Path) -> bool {
    Files::of(root).list("services").is_ok_and(|packages| !packages.is_empty())
}

/// The failure for directories under `services/` that the workspace includes although they are not Rust packages.
fn non_packages(root: &Path) -> Option<Failure> {
    let workspace = Files::of(root).read_text("Cargo.toml").ok().filter(|text| text.contains("services/*"))?;
    let excluded = codegen::internal::project::rename::excluded(&workspace);
    let entries = Files::of(root).list("services").ok()?;
    let mut folders: Vec<String> = entries.iter().map(|entry| format!("services/{}", entry.name.display())).collect();
    folders.retain(|folder| root.join(folder).is_dir() && !root.join(folder).join("Cargo.toml").exists());
    folders.retain(|folder| !excluded.contains(folder));
    folders.sort();
    if folders.is_empty() {
        return None;
    }
    let message =
        format!("cargo expects a Rust package in every directory of services/, but {} has none", folders.join(", "));
    folders.extend(excluded);
    Some(Failure::findings(message).help(format!("set `exclude = {folders:?}` under [workspace] in Cargo.toml")))
}

/// Opens the log file for Cargo's output. The build continues without one.
fn log(project: &Project) -> Option<File> {
    let folder = running::folder(project);
    folder.create().ok()?;
    folder.files().open_with(folder.build_log(), File::options().write(true).create(true).truncate(true)).ok()
}

/// The `cargo` command, or that of `$CARGO`, in the project directory.
fn cargo(root: &Path, run: &RunId) -> Helper {
    let program = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    Helper::new(program, run).current_dir(root)
}

fn command(root: &Path, profile: Profile, run: &RunId, terminal: Terminal) -> Helper {
    let messages = if terminal.color { "json-diagnostic-rendered-ansi" } else { "json" };
    let arguments = ["build", "--workspace", "--bins", "--keep-going", "--message-format", messages];
    let release = (profile == Profile::Release).then_some("--release");
    let helper = cargo(root, run).args(arguments).args(release);
    // By default, Cargo prints its progress only to a terminal.
    helper.env("CARGO_TERM_PROGRESS_WHEN", "always").env("CARGO_TERM_PROGRESS_WIDTH", "160")
}

#[derive(Debug, Default)]
struct CargoOutput {
    executables: BTreeMap<String, PathBuf>,
    third_party: ThirdPartyCrates,
    /// The compiler's messages, as JSON.
    compiler: Vec<Value>,
    /// Cargo's own lines on stderr.
    stderr: Vec<String>,
}

impl CargoOutput {
    /// Parses one line of Cargo's stdout.
    fn parse_line(&mut self, line: &str) {
        let Ok(message) = serde_json::from_str::<Value>(line) else { return };
        self.third_party.note(&message);
        match message["reason"].as_str() {
            Some("compiler-artifact") => {
                if let (Some(name), Some(path)) = (message["target"]["name"].as_str(), message["executable"].as_str()) {
                    self.executables.insert(name.to_owned(), path.into());
                }
            }
            Some("compiler-message") => self.compiler.push(message),
            _ => {}
        }
    }

    /// Prints why the build failed. Errors in expressions are shown at their location in the manifest, and other errors
    /// as rustc rendered them.
    fn explain(&self, project: &Project, topology: &Topology, terminal: Terminal, exit_description: &str) -> Failure {
        let read = |path: &str| Files::of(&project.root).read_text(path).ok();
        let located = codegen::internal::locate::compiler_diagnostics(topology, &self.compiler, &read);
        terminal.findings(&project.sources, &located.diagnostics);
        for rendered in &located.others {
            terminal.report(rendered);
        }
        if located.diagnostics.is_empty() && located.others.is_empty() {
            let last = self.stderr.len().saturating_sub(30);
            terminal.report(&self.stderr[last..].join("\n"));
        }
        if let Some(finding) = codegen::internal::locate::unresolved_dependency(topology, &self.stderr)
            .filter(|_| self.compiler.is_empty())
        {
            terminal.findings(&project.sources, &[finding]);
            return Failure::findings("a dependency in the manifest does not resolve");
        }
        if let Some(failure) = non_packages(&project.root).filter(|_| self.compiler.is_empty()) {
            return failure;
        }
        if located.diagnostics.is_empty() {
            Failure::findings(format!("the services could not be built: cargo {exit_description}"))
                .help("fix the errors above, then run the same command again")
        } else {
            Failure::findings("expressions in the manifest do not compile")
                .help("fix the expressions shown above, then run the same command again")
        }
    }
}
