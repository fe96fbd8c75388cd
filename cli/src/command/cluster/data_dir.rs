//! Finds and validates the data directory of a cluster.
//!
//! By default each user has one cluster, found from any directory; `--data` selects another. In a project whose `up`
//! runs an embedded cluster, the commands for a running cluster use that one.

use std::path::{Path, PathBuf};

use launch::background::{self, Record};
use launch::folder::Project as StateFolder;
use launch::state::State;
use operate::internal::processes::failed;
use worktree::Files;

use crate::args::DataDirArgs;
use crate::command::Scope;
use crate::failure::Failure;
use crate::user_state;

/// The data directory of a running cluster: that of `--data`, else that of the project's running `up`, else the user's
/// default.
pub(super) fn of_running(folder: &DataDirArgs, scope: &Scope) -> Result<PathBuf, Failure> {
    match &folder.data {
        Some(path) => named(path),
        None => of_project(scope).map_or_else(of_user, Ok),
    }
}

/// The data directory for a new cluster: that of `--data`, or else the user's default.
pub(super) fn of_new(data: Option<&Path>) -> Result<PathBuf, Failure> {
    data.map_or_else(of_user, named)
}

fn of_project(scope: &Scope) -> Option<PathBuf> {
    let folder = StateFolder::new(scope.global.root()?);
    let state = State::load(&folder).ok().flatten().filter(|state| state.supervisor.is_alive())?;
    let cluster = folder.environment(&state.environment).cluster();
    background::file(&cluster).exists().then_some(cluster)
}

fn of_user() -> Result<PathBuf, Failure> {
    let state = user_state::directory().ok_or_else(|| {
        Failure::environment("this user has no home directory, where cluster data is stored by default")
            .help("choose a directory with `--data DIR`")
    })?;
    Ok(state.join("cluster"))
}

/// Resolves a directory that the user has named. Its symbolic links are checked here, because the cluster follows them.
fn named(path: &Path) -> Result<PathBuf, Failure> {
    Files::NAMED.check_tree(path).map_err(|error| unusable(path, &error))?;
    Ok(std::path::absolute(path).unwrap_or_else(|_| path.to_owned()))
}

fn unusable(folder: &Path, error: &std::io::Error) -> Failure {
    Failure::environment(format!("`{}` cannot be used as a data directory", folder.display()))
        .because(error)
        .help("choose another directory with `--data DIR`")
}

/// The record of the process that serves a data directory, if one is running.
pub(super) fn record(folder: &Path) -> Result<Option<Record>, Failure> {
    Record::running(folder).map_err(|error| failed("cannot determine whether a cluster is running", &error))
}

/// The number of brokers that the existing data is spread over; `None` if there is no data.
pub(super) fn brokers(folder: &Path) -> Result<Option<u16>, Failure> {
    let last =
        Record::last(folder).map_err(|error| failed("the cluster's data directory could not be read", &error))?;
    let count = |record: &Record| u16::try_from(record.addresses.len()).unwrap_or(u16::MAX);
    Ok(last.filter(|record| !record.ephemeral).map(|record| count(&record)))
}

pub(super) fn log(folder: &Path) -> PathBuf {
    folder.join("cluster.log")
}

/// Rejects a non-empty directory that is not a cluster's, so that unrelated files are never mixed with its data or
/// purged.
pub(super) fn require_cluster_data(folder: &Path) -> Result<(), Failure> {
    let entries = match Files::TRUSTED.list(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(unusable(folder, &error)),
    };
    let data = ["topology-cluster", "ports.json"].map(|name| folder.join(name));
    let marks = data.into_iter().chain([background::file(folder), log(folder)]);
    if entries.is_empty() || marks.into_iter().any(|mark| mark.exists()) {
        return Ok(());
    }
    Err(Failure::usage(format!("`{}` is not empty and is not a cluster's data directory", folder.display()))
        .help("choose another directory with `--data DIR`"))
}
