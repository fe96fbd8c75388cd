//! Tests of starting, restarting and stopping processes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use topology_launch::command::Helper;
use topology_launch::proc::identity::{Identity, RunId};
use topology_launch::state::Phase;
use topology_launch::supervisor::{Action, Changes, Event, Others, Probe, Restart, Urgency};
use topology_launch::{Error, Kind, ProcessSpec};

use super::fixture::{Fixture, TIMEOUT, shell, sleeper, wait_for_exit};

#[tokio::test]
async fn a_process_starts_when_its_dependencies_are_ready() {
    let mut fixture = Fixture::new().await;
    let open = Arc::new(AtomicBool::new(false));
    let gate = open.clone();
    let mut broker = sleeper("broker", &[]);
    broker.probe = Probe::custom("gate", move || {
        let is_open = gate.load(Ordering::SeqCst);
        async move { if is_open { Ok(()) } else { Err("not yet".to_owned()) } }
    });
    fixture.supervisor.reconcile(vec![sleeper("service", &["broker"]), broker], Others::Keep).await.unwrap();
    let detail = fixture.wait_phase("service", Phase::Waiting).await;
    assert_eq!(detail.as_deref(), Some("waiting for `broker`"));
    open.store(true, Ordering::SeqCst);
    let mut order = Vec::new();
    fixture
        .wait(|event| match event {
            Event::State { name, new: Phase::Ready, .. } => {
                order.push(name);
                (order.len() == 2).then_some(())
            }
            Event::State { name, new: Phase::Starting, .. } if name == "service" => {
                assert_eq!(order, ["broker"]);
                None
            }
            _ => None,
        })
        .await;
    assert_eq!(order, ["broker", "service"]);
}

#[tokio::test]
async fn a_crashed_process_is_restarted_and_counted() {
    let mut fixture = Fixture::new().await;
    fixture.up(vec![sleeper("service", &[])]).await;
    let first = fixture.identity("service").await;
    rustix::process::kill_process(
        rustix::process::Pid::from_raw(first.pid.cast_signed()).unwrap(),
        rustix::process::Signal::KILL,
    )
    .unwrap();
    let detail = fixture.wait_phase("service", Phase::Waiting).await.unwrap();
    assert!(detail.starts_with("was terminated by SIGKILL (9); restarting in 0.0"), "{detail}");
    fixture.wait_phase("service", Phase::Ready).await;
    let status = fixture.supervisor.status().await;
    let record = &status.processes[0].record;
    assert_eq!((record.restarts, record.last_exit.as_deref()), (1, Some("was terminated by SIGKILL (9)")));
    assert_ne!(record.identity, Some(first));
    assert!(status.processes[0].usage.unwrap().resident_bytes > 0);
}

#[tokio::test]
async fn a_failing_console_does_not_block_readiness() {
    let fixture = Fixture::new().await;
    let mut console = shell("console", "exit 1");
    console.kind = Kind::Console;
    let names = ["console".to_owned(), "service".to_owned()];
    fixture.supervisor.reconcile(vec![console, sleeper("service", &[])], Others::Keep).await.unwrap();
    fixture.supervisor.wait_ready(&names, TIMEOUT).await.unwrap();
}

#[tokio::test]
async fn errors_omit_the_log_lines_of_earlier_runs() {
    let fixture = Fixture::new().await;
    let log = fixture.supervisor.folder().log("service");
    std::fs::write(log, "of an earlier run\n").unwrap();
    let mut spec = shell("service", "echo of this one; exit 1");
    spec.restart = Restart::Never;
    spec.probe = Probe::custom("never", || async { Err("not yet".to_owned()) });
    fixture.supervisor.reconcile(vec![spec], Others::Keep).await.unwrap();
    let error = fixture.supervisor.wait_ready(&["service".to_owned()], TIMEOUT).await.unwrap_err();
    let Error::NotReady { processes } = error else { panic!("{error}") };
    assert_eq!(processes[0].lines, ["of this one"]);
}

#[tokio::test]
async fn a_crash_loop_is_reported_with_the_last_log_lines() {
    let mut fixture = Fixture::new().await;
    let mut spec = shell("service", "echo out; echo no such table >&2; exit 3");
    spec.probe = Probe::custom("never", || async { Err("not yet".to_owned()) });
    fixture.supervisor.reconcile(vec![spec, sleeper("after", &["service"])], Others::Keep).await.unwrap();
    let names = ["after".to_owned()];
    let error = fixture.supervisor.wait_ready(&names, TIMEOUT).await.unwrap_err();
    let Error::NotReady { processes } = &error else { panic!("{error}") };
    assert_eq!(processes.len(), 1);
    assert_eq!(
        processes[0].reason,
        "exited with status 3; it exited 5 times in a short time and will not be restarted"
    );
    assert!(error.to_string().contains("    no such table"), "{error}");
    let lines = fixture
        .wait(|event| match event {
            Event::State { new: Phase::CrashLooping, lines, .. } => Some(lines),
            _ => None,
        })
        .await;
    assert_eq!(lines.len(), 2, "only the last attempt is shown: {lines:?}");
}

#[tokio::test]
async fn a_process_that_is_not_restarted_enters_the_exited_phase() {
    let mut fixture = Fixture::new().await;
    let mut never = shell("never", "exit 1");
    never.restart = Restart::Never;
    fixture.supervisor.reconcile(vec![never, shell("done", "exit 0")], Others::Keep).await.unwrap();
    let mut left = vec!["never", "done"];
    fixture
        .wait(|event| {
            if let Event::State { name, new: Phase::Exited, .. } = event {
                left.retain(|expected| *expected != name);
            }
            left.is_empty().then_some(())
        })
        .await;
}

#[tokio::test]
async fn a_missing_program_is_reported() {
    let fixture = Fixture::new().await;
    let mut spec = sleeper("service", &[]);
    spec.program = "/no/such/program".into();
    spec.restart = Restart::Never;
    fixture.supervisor.reconcile(vec![spec], Others::Keep).await.unwrap();
    let error = fixture.supervisor.wait_ready(&["service".to_owned()], TIMEOUT).await.unwrap_err();
    assert!(error.to_string().contains("cannot start `/no/such/program`: No such file"), "{error}");
}

#[tokio::test]
async fn shutdown_stops_in_reverse_order_and_releases_the_project() {
    let mut fixture = Fixture::new().await;
    let specs = vec![sleeper("a", &[]), sleeper("b", &["a"]), sleeper("c", &["b"])];
    fixture.up(specs).await;
    fixture.supervisor.stop(Urgency::Graceful);
    let mut ended = Vec::new();
    let mut waited = Vec::new();
    fixture
        .wait(|event| {
            match event {
                Event::State { name, new: Phase::Stopped, detail, .. } => {
                    assert_eq!(detail.as_deref(), Some("stopped"));
                    ended.push(name);
                }
                Event::WaitingFor { names } => waited.extend(names),
                _ => {}
            }
            (ended.len() == 3).then_some(())
        })
        .await;
    assert_eq!(ended, ["c", "b", "a"]);
    waited.dedup();
    assert_eq!(waited, ["c", "b", "a"]);
    fixture.stopped().await;
    assert!(!fixture.project().state_file().exists());
    let refused = fixture.supervisor.reconcile(vec![sleeper("d", &[])], Others::Keep).await;
    assert!(matches!(refused, Err(Error::Stopping)));
}

#[tokio::test]
async fn a_process_that_ignores_sigterm_is_killed_after_its_grace_period() {
    let mut fixture = Fixture::new().await;
    let mut spec = shell("stubborn", "trap '' TERM; echo $$; while :; do sleep 0.05; done");
    spec.grace = Duration::from_millis(100);
    fixture.supervisor.reconcile(vec![spec], Others::Keep).await.unwrap();
    let identity = fixture.wait_pid("stubborn").await;
    fixture.supervisor.stop(Urgency::Graceful);
    assert_eq!(fixture.wait_phase("stubborn", Phase::Stopped).await.as_deref(), Some("killed after 0.1 s"));
    assert!(!identity.is_alive());
}

#[tokio::test]
async fn a_process_is_killed_once_its_saved_file_appears() {
    let mut fixture = Fixture::new().await;
    let saved = fixture.folder.path().join("saved");
    let script = format!("trap ': > {}' TERM; echo $$; while :; do sleep 0.05; done", saved.display());
    let mut spec = shell("broker", &script);
    spec.grace = Duration::from_secs(1000);
    spec.saved_file = Some(saved);
    fixture.supervisor.reconcile(vec![spec], Others::Keep).await.unwrap();
    fixture.wait_pid("broker").await;
    fixture.supervisor.stop(Urgency::Graceful);
    assert_eq!(fixture.wait_phase("broker", Phase::Stopped).await.as_deref(), Some("stopped"));
}

#[tokio::test]
async fn a_second_request_kills_at_once() {
    let mut fixture = Fixture::new().await;
    let mut spec = shell("stubborn", "trap '' TERM; echo $$; while :; do sleep 0.05; done");
    spec.grace = Duration::from_secs(1000);
    fixture.supervisor.reconcile(vec![spec, sleeper("other", &["stubborn"])], Others::Keep).await.unwrap();
    fixture.wait_pid("stubborn").await;
    fixture.supervisor.stop(Urgency::Graceful);
    fixture.wait_phase("stubborn", Phase::Stopping).await;
    fixture.supervisor.stop(Urgency::Kill);
    fixture.stopped().await;
}

#[tokio::test]
async fn grandchildren_are_killed_whether_the_parent_stops_or_crashes() {
    let mut fixture = Fixture::new().await;
    let stopped = shell("stopped", "sleep 1000 & echo $!; wait");
    let mut crashing = shell("crashing", "sleep 1000 & echo $!; exit 1");
    crashing.restart = Restart::Never;
    fixture.supervisor.reconcile(vec![stopped], Others::Keep).await.unwrap();
    let child_of_stopped = fixture.wait_pid("stopped").await;
    fixture.supervisor.reconcile(vec![crashing], Others::Keep).await.unwrap();
    let child_of_crashing = fixture.wait(|event| match event {
        Event::Log { name, line, .. } if name == "crashing" => line.parse::<u32>().ok(),
        _ => None,
    });
    let child_of_crashing = child_of_crashing.await;
    fixture.wait_phase("crashing", Phase::Exited).await;
    if let Some(identity) = Identity::of(child_of_crashing) {
        wait_for_exit(identity).await;
    }
    fixture.supervisor.stop(Urgency::Graceful);
    fixture.stopped().await;
    wait_for_exit(child_of_stopped).await;
}

#[tokio::test]
#[cfg(target_os = "linux")]
async fn all_output_precedes_the_exit_although_a_daemon_keeps_the_pipes() {
    let mut fixture = Fixture::new().await;
    let mut spec = shell("job", "setsid -w sh -c 'sleep 1000 & echo $!'; seq 200; printf last");
    spec.restart = Restart::Never;
    fixture.supervisor.reconcile(vec![spec], Others::Keep).await.unwrap();
    let daemon = fixture.wait_pid("job").await;
    let mut lines = Vec::new();
    let exit = fixture.wait(|event| match event {
        Event::Log { line, .. } => {
            lines.push(line);
            None
        }
        Event::State { new: Phase::Exited, .. } => Some(()),
        _ => None,
    });
    exit.await;
    let was_alive = daemon.is_alive();
    std::process::Command::new("sh").args(["-c", &format!("kill {}", daemon.pid)]).status().unwrap();
    assert_eq!((was_alive, lines.len(), lines.last().unwrap().as_str()), (true, 201, "last"));
}

#[tokio::test]
async fn dropping_the_supervisor_kills_its_processes() {
    let mut fixture = Fixture::new().await;
    fixture.up(vec![sleeper("service", &[])]).await;
    let identity = fixture.identity("service").await;
    drop(fixture);
    wait_for_exit(identity).await;
}

#[tokio::test]
async fn a_reconciliation_touches_only_what_changed() {
    let mut fixture = Fixture::new().await;
    fixture.up(vec![sleeper("same", &[]), sleeper("changed", &["same"]), sleeper("removed", &[])]).await;
    let (same, old) = (fixture.identity("same").await, fixture.identity("changed").await);
    let removed = fixture.identity("removed").await;
    let mut new = sleeper("changed", &["same"]);
    new.fingerprint = "other".to_owned();
    let specs = vec![sleeper("same", &[]), new, sleeper("added", &[])];
    let changes = fixture.supervisor.reconcile(specs, Others::Stop).await.unwrap();
    assert_eq!((changes.started, changes.restarted), (vec!["added".to_owned()], vec!["changed".to_owned()]));
    assert_eq!((changes.stopped, changes.unchanged), (vec!["removed".to_owned()], vec!["same".to_owned()]));
    let names = ["same", "changed", "added"].map(str::to_owned);
    fixture.supervisor.wait_ready(&names, TIMEOUT).await.unwrap();
    assert_eq!(fixture.identity("same").await, same);
    assert_ne!(fixture.identity("changed").await, old);
    assert!(!removed.is_alive());
    assert!(fixture.supervisor.status().await.processes.iter().all(|process| process.record.name != "removed"));
}

#[tokio::test]
async fn a_failed_process_is_started_by_the_next_reconciliation() {
    let mut fixture = Fixture::new().await;
    let mut spec = shell("service", "exit 1");
    spec.restart = Restart::Never;
    fixture.supervisor.reconcile(vec![spec.clone()], Others::Keep).await.unwrap();
    fixture.wait_phase("service", Phase::Exited).await;
    let changes = fixture.supervisor.reconcile(vec![spec], Others::Keep).await.unwrap();
    assert_eq!(changes.started, ["service"]);
}

/// A service that exits with status 0 before its probe has succeeded.
fn finisher(fingerprint: &str) -> ProcessSpec {
    let mut spec = shell("producer", "exit 0");
    spec.probe = Probe::custom("never", || async { Err("not yet".to_owned()) });
    fingerprint.clone_into(&mut spec.fingerprint);
    spec
}

#[tokio::test]
async fn finishing_before_readiness_is_not_a_failure() {
    let fixture = Fixture::new().await;
    let specs = vec![finisher("1"), sleeper("after", &["producer"])];
    fixture.supervisor.reconcile(specs, Others::Keep).await.unwrap();
    let names = ["producer", "after"].map(str::to_owned);
    fixture.supervisor.wait_ready(&names, TIMEOUT).await.unwrap();
    let status = fixture.supervisor.status().await;
    let record = &status.processes.iter().find(|process| process.record.name == "producer").unwrap().record;
    assert!(record.has_finished());
    assert_eq!((record.phase, record.exit_status, record.restarts), (Phase::Exited, Some(0), 0));
}

#[tokio::test]
async fn a_finished_process_is_started_again_only_if_it_changed() {
    let mut fixture = Fixture::new().await;
    fixture.up(vec![finisher("1")]).await;
    let changes = fixture.supervisor.reconcile(vec![finisher("1")], Others::Stop).await.unwrap();
    assert_eq!(changes, Changes { unchanged: vec!["producer".to_owned()], ..Changes::default() });
    let changes = fixture.supervisor.reconcile(vec![finisher("2")], Others::Stop).await.unwrap();
    assert_eq!(changes.started, ["producer"]);
    fixture.supervisor.wait_ready(&changes.started, TIMEOUT).await.unwrap();
}

#[tokio::test]
async fn an_externally_stopped_process_is_started_by_the_next_reconciliation() {
    let mut fixture = Fixture::new().await;
    let mut spec = shell("consumer", "trap 'exit 0' TERM; echo $$; while :; do sleep 0.05; done");
    spec.restart = Restart::UnlessStopped;
    fixture.up(vec![spec.clone()]).await;
    let identity = fixture.wait_pid("consumer").await;
    rustix::process::kill_process(
        rustix::process::Pid::from_raw(identity.pid.cast_signed()).unwrap(),
        rustix::process::Signal::TERM,
    )
    .unwrap();
    let detail = fixture.wait_phase("consumer", Phase::Stopped).await.unwrap();
    assert!(detail.contains("topology start consumer"), "{detail}");
    let changes = fixture.supervisor.reconcile(vec![spec], Others::Stop).await.unwrap();
    assert_eq!(changes.started, ["consumer"]);
    fixture.supervisor.wait_ready(&changes.started, TIMEOUT).await.unwrap();
}

#[tokio::test]
async fn single_processes_are_stopped_started_and_restarted_by_name() {
    let mut fixture = Fixture::new().await;
    fixture.up(vec![sleeper("a", &[]), sleeper("b", &["a"]), finisher("1")]).await;
    let (first, other) = (fixture.identity("a").await, fixture.identity("b").await);
    let supervisor = fixture.supervisor.clone();
    let act = async |action, names: &[&str]| {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        supervisor.act(action, &names).await
    };

    assert_eq!(act(Action::Stop, &["a", "producer"]).await.unwrap().stopped, ["a"]);
    assert!(!first.is_alive() && other.is_alive());
    let status = supervisor.status().await;
    assert_eq!(status.processes[0].record.phase, Phase::Stopped);
    let changes = act(Action::Restart, &["b"]).await.unwrap();
    assert_eq!(changes.restarted, ["b"]);
    supervisor.wait_ready(&changes.restarted, TIMEOUT).await.expect("a stopped dependency does not block a restart");

    let changes = act(Action::Start, &["a", "b", "producer"]).await.unwrap();
    assert_eq!((changes.started.clone(), changes.unchanged), (vec!["a".into(), "producer".into()], vec!["b".into()]));
    supervisor.wait_ready(&changes.started, TIMEOUT).await.unwrap();
    assert!(matches!(act(Action::Stop, &["a", "c"]).await, Err(Error::UnknownProcess { name, .. }) if name == "c"));
    assert!(fixture.identity("a").await.is_alive(), "an unknown name cancels the whole action");
}

#[tokio::test]
async fn a_failing_probe_marks_a_process_unready_without_a_restart() {
    let mut fixture = Fixture::new().await;
    let works = Arc::new(AtomicBool::new(true));
    let probed = works.clone();
    let mut spec = sleeper("service", &[]);
    spec.probe = Probe::custom("switch", move || {
        let works = probed.load(Ordering::SeqCst);
        async move { if works { Ok(()) } else { Err("lost its broker".to_owned()) } }
    });
    fixture.up(vec![spec]).await;
    let identity = fixture.identity("service").await;
    works.store(false, Ordering::SeqCst);
    assert_eq!(fixture.wait_phase("service", Phase::Unready).await.as_deref(), Some("lost its broker"));
    works.store(true, Ordering::SeqCst);
    fixture.wait_phase("service", Phase::Ready).await;
    assert_eq!(fixture.identity("service").await, identity);
}

#[tokio::test]
async fn a_cancelled_helper_dies_with_its_children() {
    let run = RunId::new().unwrap();
    let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
    let task = tokio::spawn(async move {
        let helper = Helper::new("sh", &run).args(["-c", "sleep 1000 & echo $!; wait"]);
        helper.run(|_, line| sender.send(line.parse::<u32>().unwrap()).unwrap()).await
    });
    let grandchild = Identity::of(receiver.recv().await.unwrap()).unwrap();
    task.abort();
    wait_for_exit(grandchild).await;
}

#[tokio::test]
async fn a_helper_reports_its_status_and_its_last_lines() {
    let run = RunId::new().unwrap();
    let helper = Helper::new("sh", &run).args(["-c", "seq 100; echo last >&2; exit 7"]);
    let mut count = 0;
    let outcome = helper.run(|_, _| count += 1).await.unwrap();
    assert_eq!((count, outcome.in_words().as_str()), (101, "exited with status 7"));
    assert_eq!(outcome.lines.len(), 30);
    let missing = Helper::new("no-such-program-at-all", &run).run(|_, _| {}).await.unwrap_err();
    assert_eq!(missing.to_string(), "cannot start `no-such-program-at-all`");
}

#[tokio::test]
async fn a_slow_reader_gets_all_output_of_a_helper_whose_daemon_keeps_the_pipes() {
    let helper = Helper::new("sh", &RunId::new().unwrap()).args(["-c", "sleep 1000 & seq 5000; printf last"]);
    let mut count = 0;
    let slowly = |_, _: &str| {
        count += 1;
        if count % 1500 == 0 {
            std::thread::sleep(Duration::from_millis(600));
        }
    };
    let outcome = helper.run(slowly).await.unwrap();
    assert_eq!((count, outcome.lines.last().unwrap().as_str()), (5001, "last"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_helper_ends_although_its_daemon_never_stops_writing() {
    let helper = Helper::new("sh", &RunId::new().unwrap()).args(["-c", "yes 'the daemon' & sleep 1; echo last >&2"]);
    let mut errors = Vec::new();
    let run = helper.run(|_, line: &str| {
        // A terminal is slower than the daemon.
        std::thread::sleep(Duration::from_micros(200));
        errors.extend((!line.contains("daemon")).then(|| line.to_owned()));
    });
    tokio::time::timeout(TIMEOUT, run).await.expect("the helper ends").unwrap();
    assert!(errors.contains(&"last".to_owned()), "{errors:?}");
}

#[tokio::test]
async fn a_removed_dependency_does_not_block_readiness() {
    let mut fixture = Fixture::new().await;
    fixture.up(vec![sleeper("old", &[]), sleeper("service", &["old"])]).await;
    fixture.supervisor.reconcile(vec![sleeper("service", &[])], Others::Stop).await.unwrap();
    fixture.supervisor.wait_ready(&["service".to_owned()], TIMEOUT).await.unwrap();
}

#[tokio::test]
async fn stop_siblings_changes_only_instances_of_the_listed_services() {
    let mut fixture = Fixture::new().await;
    let instance = |name: &str| {
        let mut spec = sleeper(name, &[]);
        spec.service = Some("billing".to_owned());
        spec
    };
    fixture.up(vec![instance("billing-1"), instance("billing-2"), sleeper("checkout", &["billing-2"])]).await;
    fixture.supervisor.act(Action::Stop, &["checkout".to_owned()]).await.unwrap();
    let only = vec![instance("billing-1"), instance("billing-3")];
    let changes = fixture.supervisor.reconcile(only, Others::StopSiblings).await.unwrap();
    assert_eq!((changes.started, changes.stopped), (vec!["billing-3".to_owned()], vec!["billing-2".to_owned()]));
    // `checkout` depends on a removed instance, and must not wait for it.
    fixture.supervisor.act(Action::Start, &["checkout".to_owned()]).await.unwrap();
    fixture.supervisor.wait_ready(&["checkout".to_owned()], TIMEOUT).await.unwrap();
}
