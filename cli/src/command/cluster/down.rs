//! `cluster down`: stops the cluster that `cluster up` started.

use std::path::Path;
use std::time::Duration;

use super::data_dir;
use crate::args::ClusterDownArgs;
use crate::command::Scope;
use crate::exit::ExitStatus;
use crate::failure::Failure;
use crate::interrupt;

/// How long the cluster may take to shut down.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn run(args: &ClusterDownArgs, scope: &Scope) -> Result<ExitStatus, Failure> {
    let folder = data_dir::of_running(&args.folder, scope)?;
    let terminal = scope.terminal;
    match data_dir::record(&folder)? {
        Some(record) if record.supervised => {
            return Err(Failure::usage("this cluster belongs to the `topology up` of a project")
                .help("stop it with `topology down` in the project, which stops its services first"));
        }
        Some(record) => {
            interrupt::block_on(async {
                record.stop(SHUTDOWN_TIMEOUT).await;
                Ok(())
            })?;
            let data = if record.ephemeral { "its in-memory data is discarded" } else { "the data is preserved" };
            let data = if args.purge { "" } else { data };
            terminal.step("Stopped", format!("the cluster; {data}").trim_end_matches("; "));
        }
        None => terminal.info("no cluster is running"),
    }
    if args.purge {
        purge(&folder)?;
        terminal.step("Removed", &format!("{}", folder.display()));
    }
    Ok(ExitStatus::Clean)
}

fn purge(folder: &Path) -> Result<(), Failure> {
    data_dir::require_cluster_data(folder)?;
    match worktree::Files::TRUSTED.remove_tree(folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Failure::environment(format!("`{}` could not be removed", folder.display())).because(&error))
        }
        _ => Ok(()),
    }
}
