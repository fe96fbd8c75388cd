//! Finds the programs of services with `command`, and sets the variables that replace generated code for them.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use rustix::fs::{Access, access};
use schema::internal::CollectMap as _;
use topology::Diagnostic;
use topology::internal::ir::{Command, Language, Service, Topology};
use topology::name::ServiceName;

use crate::failure::Failure;
use crate::internal::local::services::PackageProgram;
use crate::internal::project::{Project, Reporter};

const NOT_FOUND: &str = "service::command-not-found";

/// Reports every program that is not installed, at its location in the manifest. The programs of Python services are
/// not checked, because the build may install them.
pub fn check(project: &Project, topology: &Topology, reporter: impl Reporter) -> Result<(), Failure> {
    let missing = |service: &Service| {
        let command = service.command().filter(|command| program(&project.root, command, None).is_none())?;
        let name = command.words.value.first()?;
        let (label, help) = if name.contains('/') {
            let path = directory(&project.root, command).join(name);
            (format!("`{}` is not an executable file", path.display()), "create the file and make it executable")
        } else {
            ("not found in PATH".to_owned(), "install it, or add its directory to PATH")
        };
        let message = format!("program `{name}` of {} `{}` is not installed", service.noun(), service.name);
        Some(Diagnostic::error(NOT_FOUND, message).label(command.words.location, label).help(help))
    };
    let checked = topology.services.iter().filter(|service| service.package_language() != Some(Language::Python));
    let findings: Vec<Diagnostic> = checked.filter_map(missing).collect();
    if findings.is_empty() {
        return Ok(());
    }
    reporter.report_findings(&project.sources, &findings);
    Err(Failure::environment("not every service can be started; nothing was started or changed"))
}

/// The failure for a program that is missing after the build.
pub(super) fn not_installed(service: &ServiceName, command: &Command) -> Failure {
    let name = command.words.value.first().map_or("", String::as_str);
    Failure::environment(format!("program `{name}` of `{service}` is not installed")).help(format!(
        "install it; for a Python service, add it to the dependencies in services/{service}/pyproject.toml"
    ))
}

/// The variables with which a command finds the programs of the virtual environment, and the generated package.
pub(super) fn activation(python: &PackageProgram) -> BTreeMap<String, String> {
    let own = python.program.parent().map(|folder| folder.display().to_string());
    let folders: Vec<String> = own.into_iter().chain(std::env::var("PATH").ok()).collect();
    python.env.iter().cloned().chain([("PATH".to_owned(), folders.join(":"))]).collect_map()
}

pub(super) fn directory(root: &Path, command: &Command) -> PathBuf {
    root.join(&command.directory).components().collect()
}

/// The executable of a command. Symbolic links are not resolved, because Python finds its virtual environment by the
/// link's path. `search_path` replaces the `PATH` of this process.
pub(super) fn program(root: &Path, command: &Command, search_path: Option<&str>) -> Option<PathBuf> {
    let name = command.words.value.first()?;
    let is_executable = |path: &PathBuf| path.is_file() && access(path, Access::EXEC_OK).is_ok();
    if name.contains('/') {
        return Some(directory(root, command).join(name)).filter(is_executable);
    }
    let path = search_path.map(OsString::from).or_else(|| std::env::var_os("PATH"))?;
    std::env::split_paths(&path).filter_map(|folder| std::path::absolute(folder.join(name)).ok()).find(is_executable)
}

/// Completes a service's `variables` with its missing settings, and with `client`, which names its group and topics.
pub(super) fn complete(
    service: &Service,
    client: Vec<(String, String)>,
    variables: &mut BTreeMap<String, String>,
) -> Result<(), Failure> {
    for setting in &service.settings {
        let name = format!("TOPOLOGY_SETTING_{}", setting.name.as_str().to_uppercase());
        let value = variables.remove(&name).or_else(|| std::env::var(&name).ok()).or_else(|| setting.default.clone());
        let value = value.ok_or_else(|| {
            Failure::usage(format!("setting `{}` of `{}` has no value", setting.name, service.name))
                .help(format!("give it a default or a value in the environment's `settings`, or set `{name}`"))
        })?;
        variables.insert(name, value);
    }
    variables.extend(client);
    // Python buffers output to a pipe, which would delay its logs and lose the last ones in a crash.
    variables.insert("PYTHONUNBUFFERED".to_owned(), "1".to_owned());
    Ok(())
}
