//! Prepares Cargo's target directory for a build of the services.
//!
//! librdkafka, which all services link, does not compile in a path that contains a space. The intermediate artifacts
//! of such a project therefore go to Cargo's home directory. The executables stay in the target directory.
//!
//! Two checkouts of a project can share a target directory, through `CARGO_TARGET_DIR` or Cargo's configuration. Their
//! packages have the same names, and Cargo compares only modification times, so it would reuse the artifacts of one
//! checkout for the other: services would run with the wrong schemas and code. The same applies to a shared
//! `build.build-dir`.

use std::path::{Path, PathBuf};

use codegen::internal::crates::ServiceCrates;
use launch::command::{Helper, Stream};
use serde_json::Value;
use worktree::Files;

use super::Profile;
use crate::disk;
use crate::failure::Failure;

/// The vendored packages. Cargo rebuilds them when their source differs; see [`crate::runtime_source`].
const SHARED: [&str; 3] = ["topology-client-auth", "topology-codec", "topology-runtime"];

/// The variable and the value that move a project's intermediate artifacts. Cargo expands the placeholders.
pub(super) const RELOCATION: (&str, &str) = ("CARGO_BUILD_BUILD_DIR", "{cargo-cache-home}/build/{workspace-path-hash}");

/// Cargo's target directory, ready for a build.
#[derive(Debug)]
pub(super) struct Target {
    /// The directory of intermediate artifacts. Its path contains no space.
    pub(super) directory: PathBuf,
    /// The root of Cargo's workspace, which may enclose the project.
    pub(super) workspace_root: PathBuf,
    /// Whether the build needs [`RELOCATION`].
    pub(super) is_relocated: bool,
    /// Whether the artifacts of another checkout were removed.
    pub(super) was_cleaned: bool,
}

/// Runs `cargo clean` for the project's packages if another checkout built them last.
///
/// `cargo` returns the command to run in the project directory. Returns `None` if `cargo metadata` fails: the build
/// then fails too, and reports the reason.
///
/// # Errors
///
/// If the target directory is unusable.
pub(super) async fn prepare(
    services: &[ServiceCrates],
    profile: Profile,
    cargo: impl Fn() -> Helper,
) -> Result<Option<Target>, Failure> {
    let Some(configured) = Workspace::find(cargo()).await else { return Ok(None) };
    let is_relocated = configured.build.is_none() && has_space(&configured.target);
    let cargo = || if is_relocated { cargo().env(RELOCATION.0, RELOCATION.1) } else { cargo() };
    let workspace = if is_relocated { Workspace::find(cargo()).await.unwrap_or(configured) } else { configured };
    let directory = workspace.build.as_ref().unwrap_or(&workspace.target).clone();
    if has_space(&directory) {
        return Err(path_has_space(&directory));
    }
    let folder = workspace.target.join(profile.folder());
    disk::check_paths(Files::NAMED, [&folder].into_iter().chain(&workspace.build))
        .map_err(|failure| failure.help("to build in another directory, set CARGO_TARGET_DIR to its real path"))?;
    let is_foreign = services.iter().any(|service| workspace.is_foreign(service, &folder));
    let stale: Vec<&String> =
        workspace.packages.iter().filter(|package| is_foreign || !workspace.owns(package, profile)).collect();
    if !stale.is_empty() {
        let packages = stale.iter().flat_map(|package| ["--package", package.as_str()]);
        let release = (profile == Profile::Release).then_some("--release");
        let cleaned = cargo().args(["clean"]).args(release).args(packages).run(|_, _| {}).await;
        if cleaned.is_ok_and(|outcome| outcome.status.success()) {
            for package in stale {
                workspace.claim(package, profile);
            }
        }
    }
    Ok(Some(Target { directory, workspace_root: workspace.root, is_relocated, was_cleaned: is_foreign }))
}

fn has_space(path: &Path) -> bool {
    path.to_string_lossy().contains(char::is_whitespace)
}

fn path_has_space(target: &Path) -> Failure {
    let place = target.display();
    Failure::findings(format!(
        "the services cannot be built in `{place}`: librdkafka does not compile in a path that contains a space"
    ))
    .help("set CARGO_BUILD_BUILD_DIR to a path without spaces")
}

/// The result of `cargo metadata`.
#[derive(Debug)]
struct Workspace {
    root: PathBuf,
    target: PathBuf,
    /// The directory of intermediate artifacts, if it is not the target directory.
    build: Option<PathBuf>,
    /// The packages that can differ between checkouts.
    packages: Vec<String>,
}

impl Workspace {
    async fn find(cargo: Helper) -> Option<Self> {
        let mut stdout = String::new();
        let request = cargo.args(["metadata", "--no-deps", "--format-version", "1"]).run(|stream, line| {
            if stream == Stream::Out {
                line.clone_into(&mut stdout);
            }
        });
        request.await.ok()?;
        let metadata: Value = serde_json::from_str(&stdout).ok()?;
        let folder = |name: &str| metadata[name].as_str().map(PathBuf::from);
        let names = metadata["packages"].as_array()?.iter().filter_map(|package| package["name"].as_str());
        let packages = names.filter(|name| !SHARED.contains(name)).map(str::to_owned).collect();
        let target = folder("target_directory")?;
        let build = folder("build_directory").filter(|build| *build != target);
        Some(Self { root: folder("workspace_root")?, target, build, packages })
    }

    /// The file that names the checkout that last built a package in a separate build directory. The dependency files
    /// cannot show this, because they are in the target directory, which need not be shared. One checkout's target
    /// directory can also be the build directory of another.
    fn owner_file(&self, package: &str, profile: Profile) -> PathBuf {
        self.build.as_ref().unwrap_or(&self.target).join("topology-owners").join(profile.folder()).join(package)
    }

    fn owns(&self, package: &str, profile: Profile) -> bool {
        let owner = Files::NAMED.read_text(self.owner_file(package, profile));
        owner.map_or(self.build.is_none(), |owner| Path::new(&owner) == self.root)
    }

    /// If the file cannot be written, the next build cleans the package again.
    fn claim(&self, package: &str, profile: Profile) {
        drop(disk::replace(&self.owner_file(package, profile), &self.root.to_string_lossy()));
    }

    /// Whether the executable's dependency file, which every build rewrites, lists another checkout's sources.
    fn is_foreign(&self, service: &ServiceCrates, executables: &Path) -> bool {
        let list = executables.join(format!("{}.d", service.binary));
        let Ok(list) = Files::NAMED.read_text(list) else { return false };
        // Make escapes a space with a backslash.
        let own = self.root.join(&service.binary_folder).to_string_lossy().replace(' ', "\\ ");
        let sources = list.split_once(": ").map_or("", |(_, sources)| sources);
        // Cargo can be configured to write relative paths, which do not identify a checkout.
        sources.starts_with('/') && !sources.contains(&format!("{own}/"))
    }
}
