//! When `up` cannot start, it reports the cause and leaves nothing behind.

use std::fs;
use std::net::TcpListener;

use topology_tests::binary::assert_contains;
use topology_tests::{binary, project};

use crate::scenario::Scenario;

pub(crate) fn up_names_the_process_that_holds_a_port(_: &mut Scenario) {
    let shop = project::shop("live-ports");
    let taken = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let port = taken.local_addr().expect("the listener is bound").port();
    let state = shop.join(".topology/local");
    fs::create_dir_all(&state).expect("the directory is writable");
    // Clients know the port that an earlier run chose, so `up` never changes it silently.
    fs::write(state.join("ports.json"), format!("{{\"registry\": {port}}}")).expect("the directory is writable");
    let outcome = binary::run_with(&shop, &["up"], &[("CARGO_TARGET_DIR", &binary::target())]).expect_code(3);
    for expected in [port.to_string(), std::process::id().to_string()] {
        assert!(outcome.stderr.contains(&expected), "{expected}: {}", outcome.transcript());
    }
}

pub(crate) fn up_on_kafka_without_java_lists_where_it_searched(_: &mut Scenario) {
    let shop = project::shop("live-no-java");
    let empty = tempfile::tempdir().expect("a temporary directory can be created");
    let path = empty.path().to_string_lossy().into_owned();
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".to_owned());
    // `up` also starts a build, which in the shared target directory could clean the packages of a running shop.
    let target = format!("{path}/target");
    let environment = [("PATH", &*path), ("JAVA_HOME", &path), ("CARGO", &cargo), ("CARGO_TARGET_DIR", &target)];
    let outcome = binary::run_with(&shop, &["up", "--any-port", "--env", "kafka"], &environment).expect_code(3);
    assert_contains(&outcome.stderr, &["Java", "JAVA_HOME", "PATH", "17"]);
}

pub(crate) fn up_reports_an_unwritable_directory(_: &mut Scenario) {
    let shop = project::shop("live-unwritable");
    // CI may run as root, which ignores permissions. A file in place of the directory fails for every user.
    fs::write(shop.join(".topology"), "").expect("the directory is writable");
    let outcome = binary::run(&shop, &["up"]).expect_code(3);
    assert!(outcome.stderr.contains(".topology"), "{}", outcome.transcript());
}

pub(crate) fn up_names_what_a_connect_worker_lacks(_: &mut Scenario) {
    let empty = tempfile::tempdir().expect("a temporary directory can be created");
    let path = empty.path().to_string_lossy().into_owned();
    for (file, code, expected) in [
        ("${env:NOTES_FILE}", 2, "connector `notes-in` needs the environment variable `NOTES_FILE`"),
        ("${NOTES_FILE}", 2, "connector `notes-in` needs the environment variable `NOTES_FILE`"),
        ("${vault:notes:file}", 1, "connector `notes-in` uses config provider `vault`"),
        ("${file:topology.yaml:topic}", 2, "add a line `topic=VALUE` to the file `topology.yaml`"),
        ("${directory:.:notes}", 2, "create the file `notes` in the directory `.`"),
        ("${file:topology.yaml:version}", 3, "the Connect worker could not be prepared"),
        ("notes.txt", 3, "the Connect worker could not be prepared"),
    ] {
        let project = project::manifest(&format!(
            "topology: desk\nversion: 1\ntopics: {{ notes: {{ key: string, value: string }} }}\nconnectors:\n  \
             notes-in: {{ class: FileStreamSource, writes: [notes], config: {{ topic: notes, file: \"{file}\" }} }}\n"
        ));
        let outcome = binary::run_with(project.path(), &["up", "--any-port"], &[("PATH", &path), ("JAVA_HOME", &path)]);
        assert_contains(&outcome.expect_code(code).stderr, &[expected]);
    }
}
