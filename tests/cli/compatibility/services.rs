//! Runs a project of the first release, with its hand-written services and its stored data, on this build.
//!
//! The user's files are in `project`. The generated crates and the local state are in `left.tar.gz`. Each run
//! compiles the services, so later releases have the cheaper samples of [`super::local`] and [`super::examples`].

use std::fs;

use serde_json::Value;
use topology_tests::json_fields::JsonSurface;
use topology_tests::project::{self, RuntimeFeatures, copy};
use topology_tests::released::{assert_still_present, fixture, unpack};
use topology_tests::up::Up;
use topology_tests::{binary, poll};

/// Log output that the services print for the records of the only order, independent of its offset.
const EXPECTED_LOGS: [&str; 11] = [
    "of depot-0: PAID 12.50 for 0.5 kg, Date(20000) TimestampMillis(1000) 67e55044-10b1-426f-9247-bb680e5fe0c8 \
     Some(\"ring twice\") Some(Int(3)) {\"gift\": \"yes\"} Checksum([1, 2, 3, 4]) true",
    "counter: order in ",
    "stock of 7 is 5",
    "stock of 7 is gone",
    "complaint 1 about o-1: Broken, 300",
    "journal: label of o-1, 1.5 kg",
    "journal: order o-1",
    "try 1 failed, next in 100ms: the pen is empty",
    "note [255, 0] at try 2: handle with care",
    "label of o-1: 0.5 kg",
    "parcel o-1 goes to locker 7, small: true",
];

#[test]
fn a_released_project_compiles_and_runs_with_its_hand_written_services() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let depot = folder.path().join("depot");
    copy(&fixture("0.1.0-alpha/project"), &depot);
    // Uses the same dependency versions and profiles as the other projects, so that dependencies are built only once.
    fs::copy(binary::repository().join("examples/parcels/Cargo.toml"), depot.join("Cargo.toml"))
        .expect("the file exists");
    project::share_dependencies(&depot, RuntimeFeatures::Own);
    unpack(&fixture("0.1.0-alpha/left.tar.gz"), &depot);
    let mut up = Up::start(&depot, &[]);
    up.wait_for("exited normally", 0, 900);
    for expected in EXPECTED_LOGS {
        up.wait_for(expected, 0, 30);
    }
    let status = poll::until("every record is committed", 60, || {
        let outcome = binary::run(&depot, &["status", "--format", "json"]).expect_code(0);
        let status: Value = serde_json::from_str(&outcome.stdout).expect("valid JSON");
        let groups = status["groups"].as_array().map_or_default(Vec::as_slice);
        let is_done = !groups.is_empty() && groups.iter().all(|group| group["lag"] == 0);
        if is_done { Ok(status) } else { Err(outcome.stdout) }
    });
    let mut fields = JsonSurface::default();
    fields.read("status", &status);
    assert_still_present("status.txt", &fields.0);
    up.stop();
}
