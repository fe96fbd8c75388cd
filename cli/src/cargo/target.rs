//! Sees to it that cargo's target directory can take a build of the services.
//!
//! librdkafka, which all services link, cannot be compiled below a folder with a space in its name.
//!
//! Two checkouts of one project can share a target directory, by `CARGO_TARGET_DIR` or cargo's configuration. Cargo
//! knows their packages by the same names and goes by the time of the last change, so it takes what it built from one
//! for the other's: services would run with the schemas and the code of another checkout. The same
//! holds for a shared `build.build-dir`.

use std::path::{Path, PathBuf};

use codegen::crates::ServiceCrates;
use launch::command::{Helper, Stream};
use serde_json::Value;
use worktree::Files;

use super::Profile;
use crate::disk;
use crate::failure::Failure;

/// The vendored packages. Cargo rebuilds them when their source differs; see [`crate::runtime_source`].
const SHARED: [&str; 3] = ["topology-client-auth", "topology-codec", "topology-runtime"];

/// Cargo's target directory, ready for a build.
#[derive(Debug)]
pub(super) struct Target {
    pub(super) directory: PathBuf,
    /// Whether the artifacts of another checkout were removed.
    pub(super) was_cleaned: bool,
}

/// Removes what was built of the project's packages if the last build was another checkout's.
///
/// `cargo` gives cargo in the project's folder.
/// What keeps cargo from telling of the project keeps the build from succeeding too, and it says why.
///
/// # Errors
///
/// When nothing can be built there.
pub(super) async fn prepare(
    services: &[ServiceCrates],
    profile: Profile,
    cargo: impl Fn() -> Helper,
) -> Result<Option<Target>, Failure> {
    let Some(workspace) = Workspace::find(cargo()).await else { return Ok(None) };
    if workspace.target.to_string_lossy().contains(char::is_whitespace) {
        return Err(no_place(&workspace.target));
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
    Ok(Some(Target { directory: workspace.target, was_cleaned: is_foreign }))
}

fn no_place(target: &Path) -> Failure {
    let place = target.display();
    Failure::findings(format!(
        "the services cannot be built in `{place}`: librdkafka does not compile in a path that contains a space"
    ))
    .help("move the project, or set CARGO_TARGET_DIR to a path without spaces")
}

/// What cargo says of a project.
#[derive(Debug)]
struct Workspace {
    root: PathBuf,
    target: PathBuf,
    /// The directory of intermediate artifacts, if it is not the target directory.
    build: Option<PathBuf>,
    /// Those that differ between checkouts.
    packages: Vec<String>,
}

impl Workspace {
    async fn find(cargo: Helper) -> Option<Self> {
        let mut said = String::new();
        let asked = cargo.args(["metadata", "--no-deps", "--format-version", "1"]).run(|stream, line| {
            if stream == Stream::Out {
                line.clone_into(&mut said);
            }
        });
        asked.await.ok()?;
        let metadata: Value = serde_json::from_str(&said).ok()?;
        let folder = |name: &str| metadata[name].as_str().map(PathBuf::from);
        let names = metadata["packages"].as_array()?.iter().filter_map(|package| package["name"].as_str());
        let packages = names.filter(|name| !SHARED.contains(name)).map(str::to_owned).collect();
        let target = folder("target_directory")?;
        let build = folder("build_directory").filter(|build| *build != target);
        Some(Self { root: folder("workspace_root")?, target, build, packages })
    }

    /// The file that names the checkout that last built a package in a separate build directory. The dependency files do
    /// not tell: they are in the target directory, which each checkout may have for itself.
    fn owner_file(&self, package: &str, profile: Profile) -> Option<PathBuf> {
        Some(self.build.as_ref()?.join("topology-owners").join(profile.folder()).join(package))
    }

    fn owns(&self, package: &str, profile: Profile) -> bool {
        let is_own = |file: PathBuf| Files::NAMED.read_text(file).is_ok_and(|owner| Path::new(&owner) == self.root);
        self.owner_file(package, profile).is_none_or(is_own)
    }

    /// If the file cannot be written, the next build cleans the package again.
    fn claim(&self, package: &str, profile: Profile) {
        let Some(file) = self.owner_file(package, profile) else { return };
        drop(disk::replace(&file, &self.root.to_string_lossy()));
    }

    /// Whether the executable's dependency file, which every build rewrites, lists another checkout's sources.
    fn is_foreign(&self, service: &ServiceCrates, executables: &Path) -> bool {
        let list = executables.join(format!("{}.d", service.binary));
        let Ok(list) = Files::NAMED.read_text(list) else { return false };
        // Make's way of writing a space.
        let own = self.root.join(&service.binary_folder).to_string_lossy().replace(' ', "\\ ");
        let sources = list.split_once(": ").map_or("", |(_, sources)| sources);
        // Relative paths, which cargo can be set to write, do not say whose they are.
        sources.starts_with('/') && !sources.contains(&format!("{own}/"))
    }
}
