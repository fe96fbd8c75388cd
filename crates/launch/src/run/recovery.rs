//! Finds and stops the processes of a supervisor that was killed, or whose `.topology` directory was deleted while it
//! ran.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use rustix::process::Signal;

use crate::folder::Project;
use crate::proc::group::{signal_group, signal_process};
use crate::proc::identity::{Identity, PROCESS_VARIABLE, PROJECT_VARIABLE, RUN_VARIABLE, boot_id};
use crate::proc::{all_pids, command_line, environment_variable, is_of_this_user};
use crate::socket;
use crate::spec::Kind;
use crate::state::{self, State};
use crate::{Error, Progress};

/// A process that outlived its supervisor and has now been stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Orphan {
    /// The supervised process's name, or the command line of a helper.
    pub name: String,
    /// Its process id.
    pub pid: u32,
    /// Whether the process needed SIGKILL, because it did not exit after SIGTERM.
    pub killed: bool,
}

/// A live process of an earlier run.
struct LiveOrphan {
    name: String,
    kind: Kind,
    identity: Identity,
    target: SignalTarget,
}

/// Which processes receive a signal.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SignalTarget {
    /// The process group, if the process leads one. A supervisor starts every process in its own group.
    Group,
    /// Only the process. A shell may have put other processes into its group, such as the reader of a pipe.
    Process,
}

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Stops the orphans in shutdown order (services, registry, brokers, ZooKeeper), and then deletes the old state file.
pub(super) async fn stop_orphans(project: &Project, progress: Progress<'_>) -> Result<Vec<Orphan>, Error> {
    let old = match State::load(project) {
        Ok(old) => old,
        // A state file from another version of this tool is unusable, but must not block the project forever.
        Err(Error::Corrupt { path, .. }) => {
            progress(&format!("`{}` cannot be read and will be replaced", path.display()));
            None
        }
        Err(error) => return Err(error),
    };
    // Stop supervisors first, because they would restart their processes.
    let mut stopped = stop_supervisors(project, progress).await?;
    let left = match &old {
        Some(old) if old.boot == boot_id()? => find(old)?,
        Some(_) => Vec::new(),
        None => find_strays(project)?,
    };
    let mut by_kind: BTreeMap<Kind, Vec<LiveOrphan>> = BTreeMap::new();
    for found in left {
        by_kind.entry(found.kind).or_default().push(found);
    }
    for (kind, orphans) in by_kind.into_iter().rev() {
        for orphan in &orphans {
            progress(&format!(
                "stopping `{}` (pid {}), left behind by a supervisor that was killed",
                orphan.name, orphan.identity.pid
            ));
        }
        stopped.extend(terminate(orphans, kind.grace()).await);
    }
    // The recorded path is not trusted: the state file can come from a checkout.
    if old.is_some_and(|old| old.socket.is_some()) {
        state::remove(&socket::path(project))?;
    }
    state::remove(&project.state_file())?;
    Ok(stopped)
}

/// Whether a supervised process of the project, or a supervisor whose directory was deleted, is still running.
pub(super) fn has_strays(project: &Project) -> Result<bool, Error> {
    Ok(!supervisors_without_folder(project).is_empty() || !find_strays(project)?.is_empty())
}

/// Stops the supervisors whose directory, and therefore lock file, was deleted. Each shuts down its processes in order.
async fn stop_supervisors(project: &Project, progress: Progress<'_>) -> Result<Vec<Orphan>, Error> {
    let supervisors = supervisors_without_folder(project);
    if supervisors.is_empty() {
        return Ok(Vec::new());
    }
    for supervisor in &supervisors {
        let pid = supervisor.identity.pid;
        progress(&format!("stopping the supervisor (pid {pid}), whose `.topology` was deleted while it ran"));
    }
    // In the worst case, each process in turn uses its whole grace period.
    let processes = u32::try_from(find_strays(project)?.len()).unwrap_or(u32::MAX);
    Ok(terminate(supervisors, Kind::Service.grace().saturating_mul(processes.saturating_add(1))).await)
}

/// Finds the supervisors that still hold the project's deleted lock file open.
fn supervisors_without_folder(project: &Project) -> Vec<LiveOrphan> {
    let lock = project.canonical_root().join("lock");
    let found = |pid: u32| {
        let is_match = is_other_process_of_this_user(pid);
        let identity = Identity::of(pid).filter(|identity| is_match && identity.is_alive())?;
        Some(LiveOrphan { name: "supervisor".to_owned(), kind: Kind::Service, identity, target: SignalTarget::Process })
    };
    host::current().holders_of_deleted(&lock).into_iter().filter_map(found).collect()
}

/// Finds the project's supervised processes by their environment variables, without a state file.
fn find_strays(project: &Project) -> Result<Vec<LiveOrphan>, Error> {
    let folder = project.canonical_root();
    let found = |pid: u32| {
        // Read the identity first. If the id is reused after that, the identity is no longer alive and gets no signal.
        let identity = Identity::of(pid).filter(|identity| identity.is_alive())?;
        let is_match = is_other_process_of_this_user(pid)
            && environment_variable(pid, PROJECT_VARIABLE).is_some_and(|value| *value == *folder.to_string_lossy())
            && environment_variable(pid, RUN_VARIABLE).is_some();
        let name = environment_variable(pid, PROCESS_VARIABLE).filter(|_| is_match)?;
        Some(LiveOrphan { name, kind: Kind::Service, identity, target: SignalTarget::Group })
    };
    Ok(all_pids()?.into_iter().filter_map(found).collect())
}

fn is_other_process_of_this_user(pid: u32) -> bool {
    pid != std::process::id() && is_of_this_user(pid)
}

fn find(old: &State) -> Result<Vec<LiveOrphan>, Error> {
    let mut found: BTreeMap<u32, LiveOrphan> = BTreeMap::new();
    for record in old.processes.values() {
        if let Some(identity) = record.identity.filter(|identity| identity.is_alive()) {
            found.insert(
                identity.pid,
                LiveOrphan { name: record.name.clone(), kind: record.kind, identity, target: SignalTarget::Group },
            );
        }
    }
    for pid in all_pids()? {
        if pid == std::process::id() || found.contains_key(&pid) {
            continue;
        }
        if environment_variable(pid, RUN_VARIABLE).as_deref() != Some(old.run.as_str()) {
            continue;
        }
        let Some(identity) = Identity::of(pid).filter(|identity| identity.is_alive()) else { continue };
        let name = environment_variable(pid, PROCESS_VARIABLE);
        let kind = name.as_ref().and_then(|name| old.processes.get(name)).map_or(Kind::Service, |record| record.kind);
        let name = name.or_else(|| command_line(pid)).unwrap_or_else(|| "unknown".to_owned());
        found.insert(pid, LiveOrphan { name, kind, identity, target: SignalTarget::Group });
    }
    Ok(found.into_values().collect())
}

async fn terminate(orphans: Vec<LiveOrphan>, grace: Duration) -> Vec<Orphan> {
    for orphan in &orphans {
        signal(orphan, Signal::TERM);
    }
    let deadline = Instant::now() + grace;
    while orphans.iter().any(|orphan| orphan.identity.is_alive()) && Instant::now() < deadline {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let mut stopped = Vec::new();
    for orphan in orphans {
        let killed = orphan.identity.is_alive();
        signal(&orphan, Signal::KILL);
        stopped.push(Orphan { name: orphan.name, pid: orphan.identity.pid, killed });
    }
    stopped
}

/// Signals the orphan's process group if the orphan leads it, and otherwise only the orphan: the group may have
/// unrelated members.
fn signal(orphan: &LiveOrphan, signal: Signal) {
    let pid = orphan.identity.pid;
    if !orphan.identity.is_alive() {
        return;
    }
    if orphan.target == SignalTarget::Group && host::current().process(pid).is_some_and(|process| process.group == pid)
    {
        signal_group(pid, signal);
    } else {
        signal_process(pid, signal);
    }
}
