//! Finds the Python interpreter of a project.

use std::ffi::OsString;
use std::fmt;
use std::path::{Path, PathBuf};

use codegen::internal::project::{OLDEST_PYTHON, PYTHON_VERSION_FILE, minor_python_version};
use launch::command::{Helper, Stream};
use launch::proc::identity::RunId;
use worktree::Files;

use super::{chosen_venv, variable};
use crate::disk;
use crate::failure::Failure;

/// The interpreters that are tried after that of the declared version, in this order.
const CANDIDATES: [&str; 7] =
    ["python3", "python", "python3.15", "python3.14", "python3.13", "python3.12", "python3.11"];
const PROBE: &str = "import sys, sysconfig; print(sys.version.split()[0]); print(sys.executable); \
                     print(sysconfig.get_paths()['purelib']); print(sys.base_prefix)";

/// A Python interpreter.
#[derive(Debug)]
pub(crate) struct Interpreter {
    pub(super) version: String,
    /// Its path. Symbolic links are not resolved, because Python finds its virtual environment by the link's path.
    pub(super) program: PathBuf,
    pub(super) site_packages: PathBuf,
    /// The directory of the installation, which a virtual environment shares with the interpreter that created it.
    pub(super) base: String,
}

impl fmt::Display for Interpreter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Python {} at `{}`", self.version, self.program.display())
    }
}

/// The supported minor version in the project's `.python-version`.
pub(crate) fn declared_version(root: &Path) -> Result<Option<String>, Failure> {
    disk::check_paths(Files::of(root), [PYTHON_VERSION_FILE])?;
    Ok(disk::read(&root.join(PYTHON_VERSION_FILE))?.and_then(|text| minor_python_version(&text)))
}

/// The interpreter of an existing `TOPOLOGY_VENV`, or else `TOPOLOGY_PYTHON`, or else one of the declared version, or
/// else the first on the `PATH` that is recent enough.
pub(crate) async fn find(root: &Path, run: &RunId) -> Result<Interpreter, Failure> {
    let of_venv = chosen_venv(root).map(|folder| folder.join("bin/python")).filter(|program| program.exists());
    let (candidates, help) = match (of_venv, variable("TOPOLOGY_PYTHON")) {
        (Some(program), _) => (vec![program.into()], "set TOPOLOGY_VENV to another directory, or unset it"),
        (None, Some(program)) => (vec![program], "set TOPOLOGY_PYTHON to another interpreter, or unset it"),
        (None, None) => {
            if let Some(version) = declared_version(root)?
                && let Some(python) = Box::pin(of_version(&version, run)).await
            {
                return Ok(python);
            }
            let help = "install it (Debian: python3 python3-venv), or set TOPOLOGY_PYTHON to its path";
            (CANDIDATES.map(OsString::from).to_vec(), help)
        }
    };
    let mut too_old = None;
    for program in &candidates {
        match Interpreter::at(program.clone(), run).await {
            Some(python) if python.minor_version().is_some() => return Ok(python),
            other => too_old = too_old.or(other),
        }
    }
    let problem = too_old.map_or_else(
        || format!("`{}` is not installed, or does not run", candidates[0].display()),
        |python| format!("{python} is too old"),
    );
    let message = format!("the Python services need Python {OLDEST_PYTHON} or later, but {problem}");
    Err(Failure::environment(message).help(help))
}

/// An interpreter of a minor version that is on the `PATH`, or that uv has installed.
async fn of_version(version: &str, run: &RunId) -> Option<Interpreter> {
    for program in [format!("python{version}"), "python3".to_owned(), "python".to_owned()] {
        let found = Interpreter::at(program.into(), run).await;
        if found.as_ref().and_then(Interpreter::minor_version).as_deref() == Some(version) {
            return found;
        }
    }
    let search = Helper::new("uv", run).args(["python", "find", "--system", "--no-project", version]);
    let program = output(search).await?.pop()?;
    Interpreter::at(program.into(), run).await
}

async fn output(program: Helper) -> Option<Vec<String>> {
    let mut lines = Vec::new();
    program.run(|stream, line| lines.extend(matches!(stream, Stream::Out).then(|| line.to_owned()))).await.ok()?;
    Some(lines)
}

impl Interpreter {
    pub(super) async fn at(program: OsString, run: &RunId) -> Option<Self> {
        let lines = output(Helper::new(program, run).args(["-I", "-c", PROBE])).await?;
        let [version, program, site_packages, base] = <[String; 4]>::try_from(lines).ok()?;
        Some(Self { version, program: program.into(), site_packages: site_packages.into(), base })
    }

    /// Its version without the patch; `None` if it is too old.
    pub(crate) fn minor_version(&self) -> Option<String> {
        minor_python_version(&self.version)
    }

    /// Runs it in isolated mode, in which no file of the project can shadow a module.
    pub(super) fn isolated(&self, run: &RunId) -> Helper {
        Helper::new(&self.program, run).args(["-I"])
    }

    /// The warning for an interpreter of another version than the project's images and workflow have.
    pub(super) fn mismatch(&self, declared: Option<&str>) -> Option<String> {
        let expected = declared.unwrap_or(OLDEST_PYTHON);
        let actual = self.minor_version().filter(|actual| actual != expected)?;
        let alternative = match declared {
            None => String::new(),
            Some(_) if variable("TOPOLOGY_PYTHON").or_else(|| variable("TOPOLOGY_VENV")).is_some() => {
                ", or unset TOPOLOGY_PYTHON and TOPOLOGY_VENV".to_owned()
            }
            Some(version) => format!(", or install Python {version}"),
        };
        Some(format!(
            "warning: the services are built with {self}, but their images have Python {expected}\n    \
             help: write `{actual}` to {PYTHON_VERSION_FILE}{alternative}"
        ))
    }
}
