//! Checks that `up` provisions its cluster as `apply` does.

use std::fs;

use broker::Cluster;
use topology_tests::up::Up;
use topology_tests::{binary, project};

const MANIFEST: &str = r"topology: desk
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1, ephemeral: true } } }
defaults: { topics: { replication_factor: 1 } }
topics: { notes: { value: string } }
";
const USER: &str = "access: { users: { analyst: { password: \"${DESK_PASSWORD}\" } } }\n";

#[test]
fn up_records_its_runs_and_ownership_and_creates_users() {
    let folder = project::manifest(&format!("{MANIFEST}{USER}"));
    let mut up = Up::start(folder.path(), &[]);
    up.wait_for("no users are created: passwords are missing: user `analyst`", 0, 120);
    up.wait_for("none: there is nothing to launch", 0, 120);
    let again = binary::run_with(folder.path(), &["up"], &[("DESK_PASSWORD", "first-of-them")]).expect_code(0);
    assert!(again.transcript().contains("user/analyst/create"), "{}", again.transcript());

    let runs = binary::run(folder.path(), &["runs", "--format", "json"]).expect_code(0).json();
    assert_eq!(runs["runs"].as_array().map(Vec::len), Some(2), "{runs}");
    fs::write(folder.path().join("topology.yaml"), MANIFEST.replace("notes", "letters")).expect("the file is writable");
    let plan = binary::run(folder.path(), &["plan"]).expect_code(0).stdout;
    assert!(plan.contains("topic notes") && plan.contains("user analyst"), "{plan}");
    assert!(!format!("{}{}", up.text(), again.transcript()).contains("first-of-them"));
    up.stop();
}

#[test]
fn a_flow_that_treats_updates_as_records_is_deployed_only_with_a_suppression() {
    let manifest = MANIFEST.replace(
        "{ notes: { value: string } }",
        "{ notes: { key: string, value: long }, firsts: { key: string, value: long } }",
    ) + "processors:
  first:
    flow:
      notes: { source: notes }
      sums: { from: notes, aggregate: sum(event), into: long }
      firsts: { from: sums, aggregate: first(event), into: long }
      out: { from: firsts, sink: firsts }
";
    let (folder, cluster) =
        (project::manifest(&manifest), Cluster::builder().brokers(1).start().expect("a cluster starts"));
    let run = |args: &[&str]| {
        binary::run_with(folder.path(), args, &[("TOPOLOGY_BOOTSTRAP_SERVERS", &cluster.bootstrap_servers())])
    };
    run(&["lint"]).expect_code(0);
    for command in [&["apply", "--yes"][..], &["up"]] {
        let refusal = run(command).expect_code(1).transcript();
        assert!(refusal.contains("allow: { flow::updates-as-records: REASON }"), "{refusal}");
    }
    let allowed = manifest + "    allow: { flow::updates-as-records: the first sum is meant }\n";
    fs::write(folder.path().join("topology.yaml"), allowed).expect("the file is writable");
    let applied = run(&["apply", "--yes"]).expect_code(0).transcript();
    assert!(applied.contains("topic/firsts/create"), "{applied}");
}
