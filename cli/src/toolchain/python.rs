//! Sets up the virtual environment that all Python services of a project share.
//!
//! The generated package is not installed but put on the import path, so a change of the manifest needs no reinstall.
//! pip runs in every build, because only pip knows which other files a requirements file reads.

use std::ffi::OsString;
use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

use codegen::languages::layout;
use launch::command::{Helper, Stream};
use launch::proc::identity::RunId;
use operate::internal::local::services::PackageProgram;
use topology::name::ServiceName;
use worktree::Files;

use super::{Build, numbers};
use crate::disk;
use crate::failure::Failure;

const MINIMUM: &str = "3.11";
/// The interpreters that are tried, in this order.
const CANDIDATES: [&str; 6] = ["python3", "python", "python3.14", "python3.13", "python3.12", "python3.11"];
/// The default virtual environment. It cannot be in `.topology`, where no link may lead out of the repository.
const VENV: &str = "target/venv";
/// The file in the default virtual environment that names the interpreter that created it. It is written last.
const CREATED_BY: &str = "topology-interpreter";
const PROBE: &str = "import sys, sysconfig; print(sys.version.split()[0]); print(sys.executable); \
                     print(sysconfig.get_paths()['purelib']); print(sys.base_prefix)";

/// A Python interpreter.
#[derive(Debug)]
pub(super) struct Interpreter {
    version: String,
    /// Its path. Symbolic links are not resolved, because Python finds its virtual environment by the link's path.
    program: PathBuf,
    site_packages: PathBuf,
    /// The directory of the installation, which a virtual environment shares with the interpreter that created it.
    base: String,
}

impl fmt::Display for Interpreter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Python {} at `{}`", self.version, self.program.display())
    }
}

/// Installs the dependencies, checks the syntax of the services, and returns the interpreter that runs them.
pub(super) async fn build(build: Build<'_>) -> Result<Interpreter, Failure> {
    let python = environment(build).await?;
    let folders: Vec<String> = build.services.iter().map(|service| layout::service_folder(&service.name)).collect();
    let own = folders.iter().map(|folder| format!("{folder}/{}", layout::SERVICE_REQUIREMENTS));
    let files = [layout::PYTHON_REQUIREMENTS.to_owned()].into_iter();
    let files = files.chain(own.filter(|path| build.root.join(path).is_file()));
    let pip = python.module("pip", build.run).args(["install", "--quiet", "--disable-pip-version-check", "--no-input"]);
    let not_installed = |_: &[String]| {
        Failure::environment("pip could not install the dependencies of the Python services").help(
            "check the connection to the package index, and that the `requirements.txt` files of all services agree with \
             each other and with generated/python/requirements.txt",
        )
    };
    build.execute(pip.args(files.map(|path| format!("--requirement={path}"))), not_installed).await?;
    let compile = python.module("compileall", build.run).args(["-q", "-x", r"/\.", layout::PYTHON_SOURCES]);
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
    build.execute(with.module("venv", build.run).args([folder]), |_| failure()).await?;
    Interpreter::at(folder.join("bin/python").into(), build.run).await.ok_or_else(failure)
}

fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// The directory of `TOPOLOGY_VENV`.
fn chosen_venv(root: &Path) -> Option<PathBuf> {
    variable("TOPOLOGY_VENV").map(|folder| root.join(folder))
}

/// The interpreter of an existing `TOPOLOGY_VENV`, or else `TOPOLOGY_PYTHON`, or else the first on the `PATH` that is
/// recent enough.
pub(super) async fn find(root: &Path, run: &RunId) -> Result<Interpreter, Failure> {
    let of_venv = chosen_venv(root).map(|folder| folder.join("bin/python")).filter(|program| program.exists());
    let (candidates, help) = match (of_venv, variable("TOPOLOGY_PYTHON")) {
        (Some(program), _) => (vec![program.into()], "set TOPOLOGY_VENV to another directory, or unset it"),
        (None, Some(program)) => (vec![program], "set TOPOLOGY_PYTHON to another interpreter, or unset it"),
        (None, None) => (
            CANDIDATES.map(OsString::from).to_vec(),
            "install it (Debian: python3 python3-venv), or set TOPOLOGY_PYTHON to its path",
        ),
    };
    let mut too_old = None;
    for program in &candidates {
        match Interpreter::at(program.clone(), run).await {
            Some(python) if numbers(&python.version) >= numbers(MINIMUM) => return Ok(python),
            other => too_old = too_old.or(other),
        }
    }
    let problem = too_old.map_or_else(
        || format!("`{}` is not installed, or does not run", candidates[0].display()),
        |python| format!("{python} is too old"),
    );
    Err(Failure::environment(format!("the Python services need Python {MINIMUM} or later, but {problem}")).help(help))
}

impl Interpreter {
    async fn at(program: OsString, run: &RunId) -> Option<Self> {
        let mut lines = Vec::new();
        let probe = Helper::new(program, run).args(["-I", "-c", PROBE]);
        probe.run(|stream, line| lines.extend(matches!(stream, Stream::Out).then(|| line.to_owned()))).await.ok()?;
        let [version, program, site_packages, base] = <[String; 4]>::try_from(lines).ok()?;
        Some(Self { version, program: program.into(), site_packages: site_packages.into(), base })
    }

    /// Runs a module in isolated mode, in which no file of the project can shadow it.
    fn module(&self, name: &str, run: &RunId) -> Helper {
        Helper::new(&self.program, run).args(["-I", "-m", name])
    }

    /// How to start a service. The digest covers its directory, the generated package and the installed distributions.
    pub(super) fn program(&self, root: &Path, service: &ServiceName) -> Result<PackageProgram, Failure> {
        let folder = layout::service_folder(service);
        let mut hasher = DefaultHasher::new();
        for path in [disk::files(root, &folder)?, disk::files(root, layout::PYTHON_SOURCES)?].concat() {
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
