//! Continues from what each release has left on a cluster and on disk.
//!
//! `streams.tar.gz` has the data folder of an embedded cluster, snapshots in `state`, and since 0.2.0 stores on disk in
//! `disk`. The local files are older than the changelogs, which have open windows, unmatched join records, deduplication
//! entries and pending timers. Both repartition topics have unread records. [`totals`] has the other two services,
//! and [`stages`] the stages that 0.4.0 has added.

mod local_files;
pub(crate) mod stages;
pub(crate) mod totals;

use std::fs;
use std::path::{Path, PathBuf};

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use rdkafka::message::{Headers as _, Message as _, OwnedMessage};
use topology_tests::project::RuntimeFeatures;
use topology_tests::{poll, project, released};

use super::batch::{HOUR, Input, MINUTE, SECOND, START};
use super::{GROUP, Project, REPARTITION_TOPICS, SERVICES, disk, expect_results, late_records, producer, write};
use crate::admin;
use crate::executables::build;
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

const ARCHIVE: &str = "streams.tar.gz";

/// The event times up to which the input is in the state files, in the changelogs, and in the repartition topics. None
/// is a window boundary.
const IN_FILES: i64 = START + 20 * MINUTE + 30 * SECOND;
const IN_CHANGELOGS: i64 = START + 24 * MINUTE + 30 * SECOND;
const REPARTITIONED: i64 = START + 30 * MINUTE + 30 * SECOND;

pub(crate) fn released_state_is_read_in_full() {
    released::sample(ARCHIVE, record, |folder| {
        let without_files = tempfile::tempdir().expect("a temporary directory can be created");
        project::copy(&folder.join("cluster"), &without_files.path().join("cluster"));
        local_files::refresh_snapshots(&folder.join("state"));
        assert_restored(&finish(Project::shared(), folder, "state"), "snapshots");
        let from_changelogs = finish(Project::shared(), without_files.path(), "state");
        assert!(!from_changelogs.contains(" from snapshots"), "{from_changelogs}");
    });
}

pub(crate) fn released_stores_on_disk_are_read_in_full() {
    if released::is_recording() {
        return;
    }
    // The oldest archive is from a release without such stores.
    for file in &released::files(ARCHIVE)[1..] {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        released::unpack(file, folder.path());
        local_files::refresh_stores(&folder.path().join("disk"));
        assert_restored(&finish(disk::on_disk(), folder.path(), "disk"), "a checkpoint on disk");
    }
}

/// A service that cannot read its local files has the same results, so only its log shows that it has used them.
#[track_caller]
fn assert_restored(log: &str, origin: &str) {
    let repairs = ["ignoring snapshot", "is unusable", "discarding ", "rebuilding a state store"];
    assert!(log.contains(&format!("restored state from {origin}")), "{log}");
    assert!(!repairs.iter().any(|repair| log.contains(repair)), "{log}");
}

/// The whole input. The orders that stay in the repartition topics come from one partition, so the release wrote them in order.
fn input() -> Input {
    let mut input = Input::generate(HOUR, 10 * SECOND, 24).closed();
    for order in input.orders.iter_mut().filter(|order| (IN_CHANGELOGS..REPARTITIONED).contains(&order.time)) {
        order.partition = 3;
    }
    input
}

/// Processes the rest of the input with the subdirectory `state` of an extracted archive, and returns the log.
fn finish(project: &Project, folder: &Path, state: &str) -> String {
    let cluster = cluster(folder);
    Project::shared().apply(&cluster);
    let input = input();
    let orders = input.during(&(REPARTITIONED..)).orders;
    write(&producer(&cluster), &Input { orders, ..input.during(&(IN_CHANGELOGS..)) });
    let service = start(&project.program, &cluster, &folder.join(state));
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    service.stop()
}

/// Builds the fixture with the release that is being recorded. The further executable `on-disk` is `tally` with `store: disk`.
pub(super) fn build_release() -> PathBuf {
    let name = "services-watermarks-released";
    project::once(name, || {
        let copy = project::fixture("watermarks", name);
        use_embedded_runtime(&copy);
        let manifest = copy.join("topology.yaml");
        project::edit(&manifest, "  tally:\n", "  tally:\n    store: disk\n");
        let copy = build(copy, &["tally"]);
        fs::rename(copy.join("tally"), copy.join("on-disk")).expect("the copy is writable");
        project::edit(&manifest, "    store: disk\n", "");
        build(copy, &SERVICES)
    })
}

/// Makes a project use the runtime of the binary that generates its code, instead of this repository's.
fn use_embedded_runtime(folder: &Path) {
    project::share_dependencies(folder, RuntimeFeatures::Own);
    project::edit(&folder.join("topology.yaml"), "runtime: { path: ../.. }", "");
}

/// Runs the released processor over the first half of the input.
fn record(folder: &Path) {
    let project = Project::shared();
    let cluster = cluster(folder);
    project.apply(&cluster);
    let input = input();
    let process = |program: &str, state: &str, records: Input| {
        write(&producer(&cluster), &records);
        let service = start(&project.folder.join(program), &cluster, &folder.join(state));
        wait_processed(&cluster, GROUP, &["orders", "payments"]);
        service.wait_ready();
        service
    };
    process("tally", "state", input.during(&(..IN_FILES - 3 * MINUTE))).stop();
    process("on-disk", "disk", input.during(&(IN_FILES - 3 * MINUTE..IN_FILES))).stop();
    let service = process("tally", "state", input.during(&(IN_FILES..IN_CHANGELOGS)));

    delay_fetches(&cluster);
    write(&producer(&cluster), &Input::of(input.during(&(IN_CHANGELOGS..REPARTITIONED)).orders));
    admin::wait_caught_up(&cluster, GROUP, "orders");
    service.kill();
    cluster.lift_all().expect("the cluster runs");
    for topic in REPARTITION_TOPICS {
        let records = unread(&cluster, GROUP, topic);
        let mut headers = records
            .iter()
            .filter_map(OwnedMessage::headers)
            .flat_map(|headers| headers.iter().map(|header| header.key));
        assert!(headers.any(|name| name == codec::pack::HEADER), "`{topic}` has no unread pack");
    }
}

/// Leaves time to kill a service after it has repartitioned and committed records, but before it reads them back.
fn delay_fetches(cluster: &Cluster) {
    let delay = RequestFault::api("Fetch", FaultEffect::Delay { millis: 10_000 });
    cluster.inject(Fault::Requests(delay)).expect("a fault can be injected");
    // A fetch that is already waiting would return only the first of the next records. It ends before they are written.
    let delay = RequestFault::api("InitProducerId", FaultEffect::Delay { millis: 2000 });
    cluster.inject(Fault::Requests(delay)).expect("a fault can be injected");
}

/// Waits until a group has committed all records of its sources, and then those of its repartition topics.
fn wait_processed(cluster: &Cluster, group: &str, sources: &[&str]) {
    for topic in sources {
        admin::wait_caught_up(cluster, group, topic);
    }
    for topic in repartition_topics(cluster, group) {
        poll::until(&format!("`{topic}` is processed"), 120, || match unread(cluster, group, &topic).len() {
            0 => Ok(()),
            count => Err(format!("{count} records are unread")),
        });
    }
}

fn repartition_topics(cluster: &Cluster, group: &str) -> Vec<String> {
    admin::topics(cluster)
        .into_iter()
        .filter(|topic| topic.starts_with(group) && topic.ends_with("-repartition"))
        .collect()
}

/// The records after the committed offsets, without watermark markers.
fn unread(cluster: &Cluster, group: &str, topic: &str) -> Vec<OwnedMessage> {
    let mut records = admin::committed_messages(cluster, topic);
    records.retain(|record| {
        record.payload().is_some_and(|value| !value.is_empty())
            && admin::committed_offset(cluster, group, topic, record.partition()) <= Some(record.offset())
    });
    records
}

fn cluster(folder: &Path) -> Cluster {
    let builder = Cluster::builder().brokers(1).folder(folder.join("cluster"));
    let builder =
        builder.config("group.initial.rebalance.delay.ms", "0").config("group.min.session.timeout.ms", "1000");
    // The committed offsets in the archive must not expire.
    builder.config("offsets.retention.minutes", "52560000").start().expect("a cluster starts")
}

fn start(program: &Path, cluster: &Cluster, state: &Path) -> Service {
    let state = ("TOPOLOGY_STATE_DIR", state.to_str().expect("the path is UTF-8"));
    Service::start_program(program, cluster, &[SHORT_SESSION[0], SHORT_SESSION[1], state])
}
