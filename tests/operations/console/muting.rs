//! Tests muting an abandoned group in a read-only console without a manifest.

use std::fs::{self, File};
use std::thread;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::json;
use topology_tests::binary::assert_contains;
use topology_tests::poll;

use super::Console;
use crate::project::TestProject;

const GROUP: &str = "old <b>report</b>";

#[test]
fn a_muted_group_is_no_problem_until_it_has_a_member() {
    let project = TestProject::start();
    project.run(&["topic", "produce", "visits", "--sample", "9"]).expect_code(0);
    let mut config = project.client();
    let consumer: BaseConsumer =
        config.set("group.id", GROUP).set("enable.auto.commit", "false").create().expect("a valid client config");
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset("visits", 0, Offset::Offset(4)).expect("a valid offset");
    consumer.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    let home = tempfile::tempdir().expect("a temporary directory");
    let state = [("XDG_STATE_HOME", home.path().to_str().expect("the path is UTF-8"))];
    let start = || Console::start_in(home.path(), &["--bootstrap-servers", &project.servers], &state);
    let (console, second) = (start(), start());
    let page = console.wait_for_text("/", ">1 warning<");
    assert_contains(&page, &["old &lt;b&gt;report&lt;/b&gt; has stopped on visits.", "The group has no members."]);

    let token = super::messages::input(&page, "token");
    for (origin, token) in [("http://example.com", token), ("null", token), (console.address.as_str(), "guessed")] {
        assert_eq!(console.post("/actions/mute", origin, &[("group", GROUP), ("token", token)]).0, 403);
    }
    let post = |path, field| console.post(path, &console.address, &[field, ("token", token)]);
    assert_eq!(post("/actions/mute", ("group", "nobody")).0, 409);
    let status = || {
        let metrics = console.get("/metrics", None).1;
        let is_status = |line: &&str| line.starts_with("topology_consumer_group_verdict") || line.contains("_lag{");
        metrics.lines().filter(is_status).collect::<Vec<_>>().join("\n")
    };
    let before = status();
    assert_contains(&post("/actions/mute", ("group", GROUP)).1, &[">No problems<", ">1 muted group<"]);
    assert!(before.contains("stopped") && status() == before, "{before}");
    assert_contains(&console.get("/groups", None).1, &[">Muted<"]);
    assert_contains(&post("/actions/unmute", ("group", GROUP)).1, &[">1 warning<"]);
    assert_contains(&post("/actions/mute", ("all", "yes")).1, &[">No problems<"]);

    // Another console neither overwrites the list nor misses its changes.
    let other: BaseConsumer = config.set("group.id", "other").create().expect("a valid client config");
    other.commit(&offsets, CommitMode::Sync).expect("the commit succeeds");
    let page = second.wait_for_text("/", "other has stopped on visits.");
    let form = [("group", "other"), ("token", super::messages::input(&page, "token"))];
    // A console that finds the list locked reads it only after the holder has saved its change.
    let files = fs::read_dir(home.path().join("topology/muted-groups")).expect("the list is saved");
    let mut paths: Vec<_> = files.map(|file| file.expect("the directory is readable").path()).collect();
    paths.sort();
    let [list, lock] = paths.as_slice() else { panic!("expected a list and its lock: {paths:?}") };
    let lock = File::open(lock).expect("the file exists");
    lock.lock().expect("the file system supports locks");
    let saved = fs::read(list).expect("the file exists");
    fs::remove_file(list).expect("the directory is writable");
    thread::scope(|scope| {
        let posted = scope.spawn(|| second.post("/actions/mute", &second.address, &form).1);
        poll::until("the mute has arrived", 90, || {
            let muted = second.document("/api/system")["muted_groups"].to_string();
            if muted.contains("other") { Ok(()) } else { Err(muted) }
        });
        fs::write(list, saved).expect("the directory is writable");
        drop(lock);
        assert_contains(&posted.join().expect("the console responds"), &[">2 muted groups<"]);
    });
    console.wait_for_text("/", ">2 muted groups<");

    drop((console, second));
    let console = start();
    assert_contains(&console.wait_for_text("/", ">2 muted groups<"), &[">No problems<"]);
    consumer.subscribe(&["visits"]).expect("a client can subscribe");
    poll::until("the group is unmuted", 90, || {
        drop(consumer.poll(Duration::from_millis(100)));
        let muted = &console.document("/api/system")["muted_groups"];
        if *muted == json!(["other"]) { Ok(()) } else { Err(muted.to_string()) }
    });
    drop(consumer);
    console.wait_for_text("/", "has stopped on visits.");
}
