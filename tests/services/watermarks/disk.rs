//! Runs the fixture's processor with `store: disk`: a window, a deduplication, timers and a stream-stream join.

use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::OnceLock;

use fastrand::Rng;
use topology_tests::kafka::{Kafka, SharedCluster};
use topology_tests::{poll, project};

use super::batch::{HOUR, Input, SECOND};
use super::{GROUP, Project, expect_results, producer, write};
use crate::admin::{self, Servers};
use crate::executables::build;
use crate::fleet::Fleet;
use crate::kills::number;

const COPY: &str = "services-watermarks-disk";
const PROCESSOR: &str = "tally-on-disk";

/// A copy of the fixture that has only this processor, renamed.
pub(super) fn on_disk() -> &'static Project {
    static SHARED: OnceLock<Project> = OnceLock::new();
    SHARED.get_or_init(|| Project::at(project::once(COPY, build_on_disk), PROCESSOR))
}

fn build_on_disk() -> PathBuf {
    let folder = project::fixture("watermarks", COPY);
    let path = folder.join("topology.yaml");
    // With different package names, this build does not invalidate the build of the original fixture.
    project::edit(&path, "topology: sales\n", "topology: stored\n");
    project::edit(&path, "  tally:\n", &format!("  {PROCESSOR}:\n    store: disk\n    group: {GROUP}\n"));
    let manifest = fs::read_to_string(&path).expect("the manifest can be read");
    fs::write(&path, manifest.split_once("    tests:").expect("the manifest has tests").0)
        .expect("the copy is writable");
    build(folder, &[PROCESSOR])
}

pub(crate) fn state_on_disk_survives_kills_and_corruption_on_apache_kafka() {
    kill_loop(on_disk(), &Kafka::shared_exclusively(SharedCluster::Single));
}

/// Three instances share a state directory. `TOPOLOGY_TEST_KILLS` makes the run longer.
fn kill_loop(project: &Project, cluster: &dyn Servers) {
    let kills = number("TOPOLOGY_TEST_KILLS", 4);
    project.apply(cluster);
    // The instances process less than an hour of input between two kills, so the backlog outlasts the kills.
    let hours = 4 + i64::try_from(kills).expect("the count fits");
    let input = Input::generate(hours * HOUR, SECOND, 4000).closed();
    write(&producer(cluster), &input);

    let mut fleet = Fleet::start_program(&project.program, 3, cluster);
    let mut random = Rng::with_seed(number("TOPOLOGY_TEST_SEED", 7) as u64);
    let progress = || admin::end_offset(cluster, "paid", 0);
    for kill in 0..kills {
        let before = progress();
        poll::until("the join emits more results", 120, || {
            let has_advanced = progress() > before + 200 || admin::check_caught_up(cluster, GROUP, "payments").is_ok();
            if has_advanced { Ok(()) } else { Err(fleet.output_tails()) }
        });
        if kill % 2 == 1 {
            corrupt_stores(&fleet, &mut random);
        }
        fleet.kill(random.usize(..fleet.count()));
    }

    expect_results(cluster, &input, || fleet.output_tails());
    // An instance stops if a store is corrupted once more while it is being rebuilt.
    poll::until("every instance is ready", 120, || {
        fleet.supervise();
        (0..fleet.count()).try_for_each(|instance| {
            let response = fleet.instance(instance).get("/ready")?;
            let status: serde_json::Value = serde_json::from_str(&response).map_err(|error| error.to_string())?;
            if status["ready"] == true { Ok(()) } else { Err(response) }
        })
    });
    let log = fleet.stop();
    let mut errors = log.lines().filter(|line| line.starts_with("error: "));
    assert!(errors.all(|error| error.contains("a file is damaged or missing")), "{log}");
    assert!(log.contains("restored state from a checkpoint on disk and "), "{log}");
    let repairs = ["discarding a corrupt state store", "rebuilding a state store", "the local state is unusable"];
    assert!(repairs.iter().any(|repair| log.contains(repair)), "{log}");
}

/// Flips a bit in every data file of a third of the stores, whether they are open or not.
fn corrupt_stores(fleet: &Fleet, random: &mut Rng) {
    for path in fleet.store_files().into_iter().step_by(3).flatten() {
        // A compaction may have deleted the file.
        let Ok(file) = File::options().read(true).write(true).open(path) else { continue };
        let (at, mut byte) = (random.u64(..=file.metadata().expect("the file has metadata").len()), [0]);
        if file.read_exact_at(&mut byte, at).is_ok() {
            file.write_all_at(&[byte[0] ^ (1 << random.u8(..8))], at).expect("the file is writable");
        }
    }
}

pub(crate) fn an_unusable_state_directory_stops_the_service() {
    let (project, cluster) = (on_disk(), admin::cluster());
    project.apply(&cluster);
    let file = project.folder.join("topology.yaml");
    let not_a_directory = [("TOPOLOGY_STATE_DIR", file.to_str().expect("the path is UTF-8"))];
    let mut service = project.start(&cluster, &not_a_directory);
    let code = service.wait_exit();
    let log = service.final_output();
    assert!(code == 1 && log.contains("TOPOLOGY_STATE_DIR") && log.contains("topology.yaml"), "{code}: {log}");
}

pub(crate) fn state_stays_in_memory_without_a_state_directory() {
    let project = on_disk();
    let cluster = admin::cluster();
    project.apply(&cluster);
    let input = Input::generate(HOUR, 10 * SECOND, 40).closed();
    write(&producer(&cluster), &input);
    let service = project.start(&cluster, &[]);
    expect_results(&cluster, &input, || service.output());
    let log = service.stop();
    assert_eq!(log.matches("TOPOLOGY_STATE_DIR is not set").count(), 1, "{log}");
}
