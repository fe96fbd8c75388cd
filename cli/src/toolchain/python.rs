//! Sets up the virtual environment that all Python services of a project share.
//!
//! The generated package is not installed but put on the import path, so a change of the manifest needs no reinstall.
//! `languages/python/tools/install.py` installs the dependencies. It runs in every build, because only pip and uv know
//! which other files a requirement reads.

pub(crate) mod interpreter;
mod sources;

use std::ffi::OsString;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

use codegen::internal::languages::layout;
use codegen::internal::project::{PYPROJECT, PYTHON_INSTALLER};
use operate::internal::local::services::PackageProgram;
use topology::internal::ir::Language;
use topology::name::ServiceName;
use worktree::Files;

use self::interpreter::{Interpreter, declared_version, find};
use super::{Build, Goal};
use crate::disk;
use crate::failure::Failure;

/// The default virtual environment. It cannot be in `.topology`, where no link may lead out of the repository.
const VENV: &str = "target/venv";
/// The file in the default virtual environment that names the interpreter that created it. It is written last.
const CREATED_BY: &str = "topology-interpreter";

/// Installs the dependencies, checks the syntax of the services, and returns the interpreter that runs them.
pub(super) async fn build(build: Build<'_>, goal: Goal) -> Result<Interpreter, Failure> {
    let python = environment(build).await?;
    if let Some(warning) = python.mismatch(declared_version(build.root)?.as_deref()) {
        build.terminal.report(&warning);
    }
    let folders = build.services.iter().map(|service| layout::service_folder(&service.name));
    let folders: Vec<String> = folders.filter(|folder| build.root.join(folder).is_dir()).collect();
    // The user chooses the tools of an environment that the user owns.
    let has_tools = matches!(goal, Goal::Develop(_)) && chosen_venv(build.root).is_none();
    let install = python.isolated(build.run).args([PYTHON_INSTALLER]).args(has_tools.then_some("--dev"));
    let not_installed = |_: &[String]| {
        Failure::environment("the dependencies of the Python services could not be installed").help(
            "see the error above. The package index must be reachable, and the requirements of all services must agree \
             with each other, with generated/python/requirements.txt, and with uv.lock if you have one",
        )
    };
    let output = build.execute(install.args(&folders), not_installed).await?;
    for warning in output.iter().filter(|line| line.starts_with("warning: ")) {
        build.terminal.report(warning);
    }
    let compile = python.isolated(build.run).args(["-m", "compileall", "-q", "-x", r"/\.", layout::PYTHON_SOURCES]);
    let not_compiled = |_: &[String]| {
        Failure::findings("the Python services do not compile")
            .help("fix the errors above, then run the same command again")
    };
    build.execute(compile.args(&folders), not_compiled).await?;
    Ok(python)
}

/// The interpreter of the virtual environment, which is created if necessary.
async fn environment(build: Build<'_>) -> Result<Interpreter, Failure> {
    let found = find(build.root, build.run).await?;
    if let Some(folder) = chosen_venv(build.root) {
        // The user owns this directory, so it is neither cleared nor pointed at one project.
        let exists = folder.join("bin/python").exists();
        return if exists { Ok(found) } else { create(build, &found, &folder).await };
    }
    disk::check_paths(Files::of(build.root), [VENV])?;
    let (folder, creator) = (build.root.join(VENV), format!("{} {}\n", found.version, found.base));
    let is_current = disk::read(&folder.join(CREATED_BY))?.is_some_and(|text| text == creator);
    let existing = if is_current { Interpreter::at(folder.join("bin/python").into(), build.run).await } else { None };
    let python = if let Some(python) = existing {
        python
    } else {
        if folder.exists() {
            Files::of(build.root).remove_tree(VENV).map_err(|error| disk::cannot_write(&folder, &error))?;
        }
        create(build, &found, &folder).await?
    };
    // Editors and test runners find the generated package through this file.
    let sources = format!("{}\n", build.root.join(layout::PYTHON_SOURCES).display());
    for (path, text) in [(python.site_packages.join("topology.pth"), sources), (folder.join(CREATED_BY), creator)] {
        disk::replace(&path, &text).map_err(|error| disk::cannot_write(&path, &error))?;
    }
    Ok(python)
}

async fn create(build: Build<'_>, with: &Interpreter, folder: &Path) -> Result<Interpreter, Failure> {
    build.terminal.step("Creating", &format!("the virtual environment `{}`", folder.display()));
    let failure = || {
        Failure::environment(format!("{with} could not create the virtual environment `{}`", folder.display())).help(
            "install Python's module `venv` (Debian: python3-venv), or set TOPOLOGY_PYTHON to another interpreter",
        )
    };
    // Installing pip takes seconds. Projects from before `pyproject.toml` may rely on it to add their test tools.
    let project = Files::of(build.root).read_text(PYPROJECT).unwrap_or_default();
    let has_workspace = project.contains(&layout::package_folder(Language::Python));
    let options = (has_workspace && chosen_venv(build.root).is_none()).then_some("--without-pip");
    build.execute(with.isolated(build.run).args(["-m", "venv"]).args(options).args([folder]), |_| failure()).await?;
    Interpreter::at(folder.join("bin/python").into(), build.run).await.ok_or_else(failure)
}

fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// The directory of `TOPOLOGY_VENV`.
fn chosen_venv(root: &Path) -> Option<PathBuf> {
    variable("TOPOLOGY_VENV").map(|folder| root.join(folder))
}

impl Interpreter {
    /// How to start a service. The digest covers its sources, the generated package and the installed distributions.
    pub(super) fn program(&self, root: &Path, service: &ServiceName) -> Result<PackageProgram, Failure> {
        let folder = layout::service_folder(service);
        let mut hasher = DefaultHasher::new();
        for path in [sources::of_service(root, &folder)?, disk::files(root, layout::PYTHON_SOURCES)?].concat() {
            let file = root.join(&path).metadata().ok().map(|file| (file.len(), file.modified().ok()));
            (path, file).hash(&mut hasher);
        }
        for entry in Files::NAMED.list(&self.site_packages).unwrap_or_default() {
            let path = self.site_packages.join(entry.name);
            if path.extension().is_some_and(|extension| extension == "dist-info") {
                (&path, path.metadata().and_then(|folder| folder.modified()).ok()).hash(&mut hasher);
            }
        }
        let mut import_path = root.join(layout::PYTHON_SOURCES).display().to_string();
        import_path.extend(variable("PYTHONPATH").map(|inherited| format!(":{}", inherited.display())));
        Ok(PackageProgram {
            program: self.program.clone(),
            args: vec![format!("{folder}/{}", layout::PYTHON_MAIN)],
            // Python buffers output to a pipe, which would delay its logs and lose the last ones in a crash.
            env: vec![("PYTHONPATH".to_owned(), import_path), ("PYTHONUNBUFFERED".to_owned(), "1".to_owned())],
            digest: format!("{:016x}", hasher.finish()),
        })
    }
}
