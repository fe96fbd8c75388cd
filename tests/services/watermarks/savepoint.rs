//! `replay` under traffic: two instances drain at a savepoint, which changes no result, even if it is abandoned.

use std::process::Command;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use rdkafka::message::Message as _;
use rustix::process::Signal;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use super::batch::{HOUR, Input, MINUTE, SECOND, START};
use super::{GROUP, Project, expect_results, late_records, producer, write};
use crate::admin::{self, Servers};
use crate::executables;
use crate::process::Service;

const CHANGELOG: &str = "sales-tally-firsts-changelog";
const PAUSING: &str = "pausing the sources";
const RESUMING: &str = "resuming the sources";
const PAUSED: &str = "is paused at a savepoint";

/// Writes two minutes of event time a second. One partition lags, so the repartition topics are never empty.
struct Traffic {
    stop: Sender<()>,
    thread: JoinHandle<Input>,
}

impl Traffic {
    const STEP: i64 = 30 * SECOND;
    const LAG: i64 = 2 * MINUTE;

    fn start(cluster: &dyn Servers) -> Self {
        let producer = producer(cluster);
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            let input = Input::generate(12 * HOUR, 10 * SECOND, 60);
            let mut prompt = input.clone();
            let lagging = Input::of(prompt.orders.extract_if(.., |order| order.partition == 5));
            let mut time = START;
            while stopped.recv_timeout(Duration::from_millis(250)) == Err(RecvTimeoutError::Timeout) {
                write(&producer, &prompt.during(&(time..time + Self::STEP)));
                write(&producer, &lagging.during(&(time - Self::LAG..time - Self::LAG + Self::STEP)));
                time += Self::STEP;
            }
            write(&producer, &lagging.during(&(time - Self::LAG..time)));
            let input = input.during(&(..time)).closed();
            write(&producer, &Input::of(input.orders.last().cloned()));
            input
        });
        Self { stop, thread }
    }

    /// Closes all windows, and returns everything that was written.
    fn finish(self) -> Input {
        drop(self.stop);
        self.thread.join().expect("the records are written")
    }
}

fn start_instances(cluster: &dyn Servers) -> [Service; 2] {
    let instances = ["0", "1"].map(|number| Project::shared().start(cluster, &[("TOPOLOGY_INSTANCE", number)]));
    instances.iter().for_each(Service::wait_ready);
    instances
}

fn start_replay(cluster: &dyn Servers) -> Service {
    let mut command = executables::command(&Project::shared().folder);
    command.args(["replay", "tally", "--bootstrap-servers", &cluster.servers()]);
    start_replay_with(command, cluster)
}

/// Starts a replay, after adding a row to a store so that there is something to replace. Returns when it requests the
/// savepoint, or has exited.
fn start_replay_with(mut command: Command, cluster: &dyn Servers) -> Service {
    let row = poll::until("the store has a row", 60, || {
        let rows = admin::committed_messages(cluster, CHANGELOG).into_iter().filter(|row| row.payload().is_some());
        let mut renamed = rows.filter_map(|row| {
            let mut key = row.key()?.to_vec();
            let name = key.windows(8).position(|bytes| bytes == b"customer")?;
            key[name] = b'C';
            Some(row.set_key(Some(key)))
        });
        renamed.next_back().ok_or_else(String::new)
    });
    admin::copy(cluster, &[row], CHANGELOG);
    let mut replay = Service::start_command(&mut command, cluster, &[]);
    poll::until("the replay has caught up", 300, || {
        if replay.has_exited() || replay.output().contains(PAUSING) { Ok(()) } else { Err(replay.output()) }
    });
    replay
}

/// Applies the fixture, and builds it where `replay` does. The result keeps other tests from replacing that build.
fn prepare(cluster: &dyn Servers) -> std::fs::File {
    Project::shared().apply(cluster);
    let lock = project::build_lock();
    Project::shared().run(&["build"]).expect_code(0);
    lock
}

pub(crate) fn a_replay_under_traffic_changes_no_result(cluster: &dyn Servers) {
    let lock = prepare(cluster);
    let instances = start_instances(cluster);
    let traffic = Traffic::start(cluster);
    poll::until("timers have fired", 60, || super::rows(cluster, "visits").pop().ok_or_else(String::new));
    let mut replay = start_replay(cluster);
    replay.wait_for(PAUSING, 1);
    replay.wait_for(PAUSED, 1);
    for instance in instances {
        assert_eq!(late_records(&instance), [0, 0], "{}", instance.output());
        instance.stop();
    }
    assert_eq!(replay.wait_exit(), 0, "{}", replay.output());
    assert!(replay.final_output().contains("replaced "), "{}", replay.output());
    drop(lock);
    assert_eq!(admin::committed_offset(cluster, &format!("{GROUP}.savepoint"), "orders", 0), None);

    let input = traffic.finish();
    let instance = Project::shared().start(cluster, &[]);
    expect_results(cluster, &input, || replay.output() + &instance.output());
    assert_eq!(late_records(&instance), [0, 0], "{}", instance.output());
}

pub(crate) fn a_replay_under_traffic_changes_no_result_on_apache_kafka() {
    a_replay_under_traffic_changes_no_result(&Kafka::shared_exclusively(SharedCluster::Single));
}

pub(crate) fn an_admin_replay_under_traffic_changes_no_result(cluster: &dyn Servers) {
    Project::shared().apply(cluster);
    let instances = start_instances(cluster);
    let traffic = Traffic::start(cluster);
    let mut command = Command::new(&Project::shared().program);
    command.args(["admin", "replay"]);
    let mut replay = start_replay_with(command, cluster);
    replay.wait_for(PAUSING, 1);
    replay.wait_for(PAUSED, 1);
    drop(instances.map(Service::stop));
    assert_eq!(replay.wait_exit(), 0, "{}", replay.output());

    let input = traffic.finish();
    let instance = Project::shared().start(cluster, &[]);
    expect_results(cluster, &input, || replay.output() + &instance.output());
}

pub(crate) fn an_abandoned_savepoint_changes_no_result(cluster: &dyn Servers) {
    let _lock = prepare(cluster);
    let [survivor, victim] = start_instances(cluster);
    let traffic = Traffic::start(cluster);

    let mut interrupted = start_replay(cluster);
    survivor.wait_for(PAUSING, 1);
    interrupted.signal(Signal::INT);
    assert_ne!(interrupted.wait_exit(), 0, "{}", interrupted.output());
    survivor.wait_for(RESUMING, 1);

    let killed = start_replay(cluster);
    survivor.wait_for(PAUSING, 2);
    victim.kill();
    killed.wait_for(PAUSED, 1);
    start_replay(cluster).wait_for("another command holds a savepoint of `tally`", 1);
    killed.kill();
    survivor.wait_for(RESUMING, 2);

    expect_results(cluster, &traffic.finish(), || survivor.output());
    assert_eq!(late_records(&survivor), [0, 0], "{}", survivor.output());
}
