//! `new`: creates a project that `up` can run without changes.

use std::path::Path;

use codegen::internal::project::{Starter, new_project_in};
use launch::proc::identity::RunId;

use crate::args::{NewArgs, NewLanguage};
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::terminal::Terminal;
use crate::toolchain::python::interpreter;
use crate::{interrupt, scaffold};

/// The version that a new project declares on a machine without Python.
const NEWEST_PYTHON: &str = "3.15";

pub(crate) fn run(args: &NewArgs, terminal: Terminal) -> Result<ExitStatus, Failure> {
    let folder = &args.folder;
    let name = scaffold::name_for(folder)?;
    let starter = match args.language {
        NewLanguage::Rust => Starter::Rust,
        NewLanguage::Python => Starter::Python(installed_python(folder)?),
        NewLanguage::Java => Starter::Java,
        NewLanguage::None => Starter::External,
    };
    scaffold::write(folder, &new_project_in(&name, &starter), terminal)?;
    let rest = if matches!(starter, Starter::External) { " --detach --wait\n    sh tests/smoke.sh" } else { "" };
    terminal.info(&format!("\nNext:\n    cd {}\n    topology up{rest}", folder.display()));
    Ok(ExitStatus::Clean)
}

/// The minor version of the Python that `up` will find. If there is none, `up` reports that.
fn installed_python(folder: &Path) -> Result<String, Failure> {
    let run = RunId::new().map_err(|error| Failure::environment("Python could not be started").because(&error))?;
    let found = interrupt::block_on(async { Ok::<_, Failure>(Box::pin(interpreter::find(folder, &run)).await.ok()) })?;
    Ok(found.and_then(|python| python.minor_version()).unwrap_or_else(|| NEWEST_PYTHON.to_owned()))
}
