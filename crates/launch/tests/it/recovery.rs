//! Tests of recovery after a supervisor is killed, and of the project lock.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;
use topology_launch::folder::Project;
use topology_launch::proc::identity::{Identity, PROCESS_VARIABLE, PROJECT_VARIABLE, RUN_VARIABLE};
use topology_launch::run::{Run, recover};
use topology_launch::state::{Phase, State};
use topology_launch::supervisor::{Event, Others, Settings, Supervisor, Urgency};
use topology_launch::{Error, control};

use super::fixture::{Fixture, TIMEOUT, shell, sleeper, wait_for_exit};

/// The environment variable with the project directory for [`victim`].
const VICTIM: &str = "TEST_VICTIM_FOLDER";

/// Not a real test: the supervisor that [`spawn_victim`] runs in a child process. It creates the file `ready` once its
/// processes are ready.
#[tokio::test]
async fn victim() {
    let Some(folder) = std::env::var_os(VICTIM) else { return };
    let (run, _) = Run::begin(&Project::new(Path::new(&folder)), "local", &|_| {}).await.unwrap();
    let supervisor = Supervisor::new(run, Settings::default());
    let stubborn = shell("parent", "sleep 1000 & wait");
    let changes = supervisor.reconcile(vec![sleeper("broker", &[]), stubborn], Others::Keep).await.unwrap();
    supervisor.wait_ready(&changes.started, TIMEOUT).await.unwrap();
    std::fs::write(Path::new(&folder).join("ready"), "").unwrap();
    std::future::pending::<()>().await;
}

async fn spawn_victim(folder: &Path) -> Child {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "recovery::victim"]).env(VICTIM, folder).stdout(Stdio::null()).stderr(Stdio::null());
    let child = command.spawn().unwrap();
    let ready = async {
        while !folder.join("ready").exists() {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(TIMEOUT, ready).await.unwrap();
    child
}

#[tokio::test]
async fn the_next_run_stops_the_orphans_of_a_killed_supervisor() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    let mut victim = spawn_victim(folder.path()).await;
    let old = State::load(&project).unwrap().unwrap();
    let left: Vec<Identity> = old.processes.values().map(|record| record.identity.unwrap()).collect();
    assert_eq!(left.len(), 2);

    let refused = Run::begin(&project, "local", &|_| {}).await.unwrap_err();
    assert_eq!(refused.to_string(), format!("process {} is already running this project", victim.id()));

    victim.kill().unwrap();
    victim.wait().unwrap();
    assert!(left.iter().all(|identity| identity.is_alive()), "a killed supervisor cannot stop its children");
    assert!(control::connect(&project).await.unwrap().is_none());

    let (run, orphans) = Run::begin(&project, "local", &|_| {}).await.unwrap();
    // The grandchild is found by the run id in its environment.
    let mut names: Vec<&str> = orphans.iter().map(|orphan| orphan.name.as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, ["broker", "parent", "parent"]);
    for identity in left {
        wait_for_exit(identity).await;
    }
    drop(run);
    assert!(recover(&project, &|_| {}).await.unwrap().is_empty());
}

#[tokio::test]
async fn an_unrecorded_child_is_found_by_its_run_id() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    let mut victim = spawn_victim(folder.path()).await;
    victim.kill().unwrap();
    victim.wait().unwrap();
    // Simulate a supervisor that was killed after spawning a child but before recording it.
    let mut state = State::load(&project).unwrap().unwrap();
    let unknown = state.processes.get_mut("broker").unwrap().identity.take().unwrap();
    std::fs::write(project.state_file(), serde_json::to_vec(&state).unwrap()).unwrap();
    let orphans = recover(&project, &|_| {}).await.unwrap();
    assert!(orphans.iter().any(|orphan| orphan.pid == unknown.pid && orphan.name == "broker"));
    wait_for_exit(unknown).await;
}

#[tokio::test]
async fn a_reused_process_id_is_left_alone() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    let mut victim = spawn_victim(folder.path()).await;
    victim.kill().unwrap();
    victim.wait().unwrap();
    let mut unrelated = Command::new("sleep").arg("1000").spawn().unwrap();
    let mut state = State::load(&project).unwrap().unwrap();
    let record = state.processes.get_mut("broker").unwrap();
    let unrelated_identity = Identity::of(unrelated.id()).unwrap();
    // Simulate an earlier process with the same id. The broker's real start time will not do, because both may start in
    // the same clock tick.
    record.identity = Some(Identity { pid: unrelated.id(), start_ticks: unrelated_identity.start_ticks - 1 });
    std::fs::write(project.state_file(), serde_json::to_vec(&state).unwrap()).unwrap();
    recover(&project, &|_| {}).await.unwrap();
    assert!(unrelated_identity.is_alive());
    unrelated.kill().unwrap();
    unrelated.wait().unwrap();
}

#[tokio::test]
async fn a_corrupt_state_file_does_not_block_the_project() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    project.create().unwrap();
    std::fs::write(project.state_file(), "{").unwrap();
    assert!(recover(&project, &|_| {}).await.unwrap().is_empty());
    assert!(!project.state_file().exists());
}

#[tokio::test]
async fn orphans_are_stopped_without_a_usable_state_file() {
    for lose in [|file: &Path| std::fs::remove_file(file).unwrap(), |file: &Path| std::fs::write(file, "{").unwrap()] {
        let folder = TempDir::new().unwrap();
        let project = Project::new(folder.path());
        let mut victim = spawn_victim(folder.path()).await;
        let mut unrelated = spawn_unrelated(&folder.path().join("other/.topology"));
        victim.kill().unwrap();
        victim.wait().unwrap();
        let left = processes(&project);
        lose(&project.state_file());

        let error = State::load(&project).err();
        assert!(error.is_none_or(|error| error.help().unwrap().starts_with("run `topology down`")));
        let (run, orphans) = Run::begin(&project, "local", &|_| {}).await.unwrap();
        assert_eq!(orphans.len(), 3, "{orphans:?}");
        for identity in left {
            wait_for_exit(identity).await;
        }
        assert!(unrelated.try_wait().unwrap().is_none(), "another project's processes are left alone");
        unrelated.kill().unwrap();
        unrelated.wait().unwrap();
        drop(run);
        assert!(!project.state_file().exists());
    }
}

#[tokio::test]
async fn orphans_are_stopped_after_the_state_directory_is_deleted() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    let mut victim = spawn_victim(folder.path()).await;
    let left = processes(&project);
    let supervisor = Identity::of(victim.id()).unwrap();
    std::fs::remove_dir_all(project.root()).unwrap();

    let orphans = recover(&project, &|_| {}).await.unwrap();
    assert_eq!((orphans[0].name.as_str(), orphans[0].pid), ("supervisor", victim.id()));
    assert!(!supervisor.is_alive());
    victim.wait().unwrap();
    for identity in left {
        wait_for_exit(identity).await;
    }
}

#[tokio::test]
async fn recovery_creates_no_state_directory_for_a_new_project() {
    let folder = TempDir::new().unwrap();
    let project = Project::new(folder.path());
    assert!(recover(&project, &|_| {}).await.unwrap().is_empty());
    assert!(!project.root().exists());
}

fn processes(project: &Project) -> Vec<Identity> {
    let state = State::load(project).unwrap().unwrap();
    state.processes.values().map(|record| record.identity.unwrap()).collect()
}

/// Spawns a process with the environment variables of another project's supervised process.
fn spawn_unrelated(project: &Path) -> Child {
    let mut command = Command::new("sleep");
    command.arg("1000").env(RUN_VARIABLE, "another").env(PROCESS_VARIABLE, "broker").env(PROJECT_VARIABLE, project);
    command.spawn().unwrap()
}

#[tokio::test]
async fn a_second_run_of_the_same_project_is_refused() {
    let fixture = Fixture::new().await;
    let error = Run::begin(&fixture.project(), "other", &|_| {}).await.unwrap_err();
    assert!(matches!(error, Error::Locked { holder: Some(pid), is_stopping: false } if pid == std::process::id()));
    assert!(error.help().unwrap().contains("topology down"));
}

#[tokio::test]
async fn the_lock_error_reports_a_supervisor_that_is_stopping() {
    let mut fixture = Fixture::new().await;
    let stubborn = "trap '' TERM; echo ready; while :; do sleep 0.05; done";
    fixture.up(vec![shell("service", stubborn)]).await;
    fixture.wait(|event| matches!(event, Event::Log { .. }).then_some(())).await;
    fixture.supervisor.stop(Urgency::Graceful);
    fixture.wait_phase("service", Phase::Stopping).await;
    let error = Run::begin(&fixture.project(), "local", &|_| {}).await.unwrap_err();
    assert_eq!(error.to_string(), format!("process {} is still stopping this project", std::process::id()));
    fixture.supervisor.stop(Urgency::Kill);
    fixture.stopped().await;
}
