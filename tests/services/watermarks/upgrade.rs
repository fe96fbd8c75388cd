//! Continues from what `d97618be`, a release without watermarks, has left on a cluster and on disk.
//!
//! `tests/fixtures/released/streams.tar.gz` has the data folder of an embedded cluster and a state directory. The state files are
//! older than the changelogs, which have open windows, unmatched join records, deduplication entries and pending timers. Both
//! repartition topics have unread records. The archive is recorded with the released binary:
//!
//! ```text
//! TOPOLOGY_BIN=/path/to/released/topology TOPOLOGY_RECORD=1 cargo test -p topology-tests --test services released
//! ```

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher as _};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use broker::{Cluster, Fault, FaultEffect, RequestFault};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use topology_tests::{binary, poll, project};

use super::batch::{HOUR, Input, MINUTE, Order, SECOND, START};
use super::{GROUP, Project, REPARTITION_TOPICS, expect_results, late_records, metric, producer, write};
use crate::admin;
use crate::executables::build;
use crate::fleet::SHORT_SESSION;
use crate::process::Service;

/// The event times up to which the input is in the state files, in the changelogs, and in the repartition topics. None
/// is a window boundary.
const IN_FILES: i64 = START + 20 * MINUTE + 30 * SECOND;
const IN_CHANGELOGS: i64 = START + 24 * MINUTE + 30 * SECOND;
const REPARTITIONED: i64 = START + 30 * MINUTE + 30 * SECOND;

/// The position of the write timestamp in a state file of format 1.
const WRITTEN_AT: std::ops::Range<usize> = 36..44;

pub(crate) fn released_state_is_read_in_full() {
    if std::env::var_os("TOPOLOGY_RECORD").is_some() {
        return record();
    }
    let from_files = finish(refresh_state_files);
    assert!(from_files.contains(" from snapshots"), "{from_files}");
    assert!(!from_files.contains("ignoring snapshot") && !from_files.contains("is unusable"), "{from_files}");
    let from_changelogs = finish(|state| fs::remove_dir_all(state).expect("the temporary directory is writable"));
    assert!(!from_changelogs.contains(" from snapshots"), "{from_changelogs}");
}

/// The whole input. The orders that stay in the repartition topics come from one partition, so the release wrote them in order.
fn input() -> Input {
    let mut input = Input::generate(HOUR, 10 * SECOND, 24).closed();
    for order in input.orders.iter_mut().filter(|order| (IN_CHANGELOGS..REPARTITIONED).contains(&order.time)) {
        order.partition = 3;
    }
    input
}

/// Calls `prepare` on the archived state directory, processes the rest of the input, and returns the log.
fn finish(prepare: impl FnOnce(&Path)) -> String {
    let project = Project::shared();
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let file = File::open(archive()).expect("the archive is in the repository");
    tar::Archive::new(GzDecoder::new(file)).unpack(folder.path()).expect("the temporary directory is writable");
    prepare(&folder.path().join("state"));
    let cluster = cluster(folder.path());
    assert_unread_records(&cluster);

    project.apply(&cluster);
    let input = input();
    let orders = input.during(&(REPARTITIONED..)).orders;
    write(&producer(&cluster), &Input { orders, ..input.during(&(IN_CHANGELOGS..)) });
    let service = start(project, &cluster, folder.path());
    expect_results(&cluster, &input, || service.output());
    assert_eq!(late_records(&service), [0, 0], "{}", service.output());
    service.stop()
}

/// Snapshots are ignored after 20 hours, so this updates their timestamps and checksums, but not their state.
fn refresh_state_files(state: &Path) {
    let now = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is past 1970").as_millis();
    for entry in fs::read_dir(state).expect("the archive has state files") {
        let path = entry.expect("the directory can be listed").path();
        let mut bytes = fs::read(&path).expect("a state file can be read");
        let (body, checksum) = bytes.split_last_chunk_mut::<8>().expect("a state file ends with a checksum");
        body[WRITTEN_AT].copy_from_slice(&i64::try_from(now).expect("the timestamp fits").to_le_bytes());
        let mut hasher = DefaultHasher::new();
        hasher.write(body);
        *checksum = hasher.finish().to_le_bytes();
        fs::write(path, bytes).expect("the temporary directory is writable");
    }
}

/// Runs the released binary's processor over the first half of the input, and writes the archive.
fn record() {
    let copy = project::fixture("watermarks", "services-watermarks-released");
    // Without this key, the project uses the runtime that is embedded in the binary.
    let path = copy.join("topology.yaml");
    project::edit(&path, "runtime: { path: ../.. }", "");
    // Remove the tests, which come last, because the release does not know all of their keys.
    let manifest = fs::read_to_string(&path).expect("the manifest can be read");
    fs::write(&path, manifest.split_once("    tests:").expect("the manifest has tests").0)
        .expect("the copy is writable");
    let project = Project::at(build(copy, &["tally"]), "tally");
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let cluster = cluster(folder.path());
    project.apply(&cluster);
    let input = input();

    let service = start(&project, &cluster, folder.path());
    write_one_by_one(&cluster, &input.during(&(..IN_FILES)), &service);
    service.stop();
    let service = start(&project, &cluster, folder.path());
    write_one_by_one(&cluster, &input.during(&(IN_FILES..IN_CHANGELOGS)), &service);

    // Delay fetches, so that the process repartitions and commits the orders, but is killed before it reads them back.
    cluster
        .inject(Fault::Requests(RequestFault::api("Fetch", FaultEffect::Delay { millis: 5000 })))
        .expect("a fault can be injected");
    let orders: Vec<Order> = input.during(&(IN_CHANGELOGS..REPARTITIONED)).orders;
    write(&producer(&cluster), &Input::of(orders));
    admin::wait_caught_up(&cluster, GROUP, "orders");
    service.kill();
    cluster.lift_all().expect("the cluster runs");
    assert_unread_records(&cluster);
    drop(cluster);

    let file = File::create(archive()).expect("the repository is writable");
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::best()));
    archive.append_dir_all(".", folder.path()).expect("the directory can be read");
    archive.into_inner().and_then(GzEncoder::finish).expect("the repository is writable");
}

/// Writes one second of records at a time and waits for it. Without watermarks, only this gives correct results.
fn write_one_by_one(cluster: &Cluster, input: &Input, service: &Service) {
    let (producer, mut expected) = (producer(cluster), 0);
    for second in 0..HOUR / SECOND {
        let time = START + second * SECOND;
        let records = input.during(&(time..time + SECOND));
        if records.orders.is_empty() && records.payments.is_empty() {
            continue;
        }
        write(&producer, &records);
        expected += records.orders.len() * (1 + REPARTITION_TOPICS.len()) + records.payments.len();
        poll::until("the records are processed", 60, || {
            let consumed = metric(service, "topology_records_consumed_total");
            if consumed == Some(expected) { Ok(()) } else { Err(format!("{consumed:?} of {expected}")) }
        });
    }
}

/// Asserts that the lag of each repartition topic is at least the number of orders that must remain unread in it.
fn assert_unread_records(cluster: &Cluster) {
    let unread = input().during(&(IN_CHANGELOGS..REPARTITIONED)).orders.len();
    for topic in REPARTITION_TOPICS {
        let progress = poll::until("the group is known", 60, || admin::group_progress(cluster, GROUP, topic));
        assert!(usize::try_from(progress.lag).is_ok_and(|lag| lag >= unread), "{topic}: {progress:?}");
    }
}

fn archive() -> PathBuf {
    binary::repository().join("tests/fixtures/released/streams.tar.gz")
}

fn cluster(folder: &Path) -> Cluster {
    let builder = Cluster::builder().brokers(1).folder(folder.join("cluster"));
    let builder =
        builder.config("group.initial.rebalance.delay.ms", "0").config("group.min.session.timeout.ms", "1000");
    // The committed offsets in the archive must not expire.
    builder.config("offsets.retention.minutes", "52560000").start().expect("a cluster starts")
}

fn start(project: &Project, cluster: &Cluster, folder: &Path) -> Service {
    let state = folder.join("state");
    let state = ("TOPOLOGY_STATE_FOLDER", state.to_str().expect("the path is UTF-8"));
    project.start(cluster, &[SHORT_SESSION[0], SHORT_SESSION[1], state])
}
