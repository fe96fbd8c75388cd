//! Checks that plans name their cluster, and that nothing is deleted if a variable contradicts `--env`.

use std::fs;

use broker::Cluster;
use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::project;

const WARNING: &str = "warning: TOPOLOGY_BOOTSTRAP_SERVERS is";

const COUNTER: &str = "processors:
  counter:
    flow:
      orders: { source: orders }
      count: { from: orders, aggregate: count(), into: long }
      out: { from: count, sink: counts }
";

/// A manifest with the environments `prod` and `staging`, in a shell whose `TOPOLOGY_BOOTSTRAP_SERVERS` is `prod`'s.
struct Shell {
    folder: TempDir,
    prod: String,
    staging: String,
    _clusters: [Cluster; 2],
}

impl Shell {
    fn new() -> Self {
        let clusters = [(); 2].map(|()| Cluster::builder().brokers(1).start().expect("a cluster starts"));
        let [prod, staging] = clusters.each_ref().map(Cluster::bootstrap_servers);
        let shell = Self { folder: project::manifest(""), prod, staging, _clusters: clusters };
        shell.declare("forever");
        shell
    }

    fn declare(&self, retention: &str) {
        let environment = |servers: &str| {
            format!(
                "{{ cluster: {{ provider: external, bootstrap_servers: [\"{servers}\"], brokers: 1 }}, registry: none }}"
            )
        };
        let text = format!(
            "topology: shop\nversion: 1\nenvironments: {{ prod: {}, staging: {} }}\n\
             defaults: {{ topics: {{ replication_factor: 1 }} }}\n\
             topics: {{ orders: {{ key: string, value: string, retention: {retention} }}, counts: {{ key: string, value: long }} }}\n\
             consumers: {{ billing: {{ topics: [orders], on_error: {{ then: dead_letter }} }} }}\n{COUNTER}",
            environment(&self.prod),
            environment(&self.staging)
        );
        fs::write(self.folder.path().join("topology.yaml"), text).expect("the directory is writable");
    }

    fn run(&self, args: &[&str]) -> Outcome {
        binary::run_with(self.folder.path(), args, &[("TOPOLOGY_BOOTSTRAP_SERVERS", &self.prod)])
    }

    #[track_caller]
    fn assert_refused(&self, args: &[&str]) {
        let output = self.run(&[args, &["--env", "staging"]].concat()).expect_code(2).transcript();
        let help = format!("confirm the target with `--bootstrap-servers {}`", self.prod);
        assert!(output.contains(WARNING) && output.contains(&help) && output.contains(&self.staging), "{output}");
    }
}

#[test]
fn a_plan_names_its_environment_servers_and_cluster() {
    let shell = Shell::new();
    let plan = shell.run(&["plan", "--env", "prod", "--format", "json"]).expect_code(0);
    assert!(!plan.stderr.contains(WARNING), "{}", plan.stderr);
    let plan: Value = serde_json::from_str(&plan.stdout).expect("valid JSON");
    assert_eq!(plan["target"], serde_json::json!({ "environment": "prod", "bootstrap_servers": [shell.prod] }));
    let id = plan["cluster_id"].as_str().expect("an id");
    let target = format!("Target: environment prod, bootstrap servers {}, cluster id {id}\n", shell.prod);
    for args in
        [&["plan"][..], &["apply", "--yes", "--format", "json"], &["release", "orders", "--yes"], &["destroy", "--yes"]]
    {
        let output = shell.run(args).expect_code(0).transcript();
        assert!(output.contains(&target) && !output.contains(WARNING), "{output}");
    }
}

#[test]
fn an_ambiguous_target_blocks_deletion_until_a_flag_confirms_it() {
    let shell = Shell::new();
    let created = shell.run(&["apply", "--yes", "--env", "staging", "--quiet"]).expect_code(0);
    assert!(created.stderr.contains(WARNING), "{}", created.transcript());
    shell.assert_refused(&["dlq", "purge", "billing", "--yes"]);
    shell.assert_refused(&["destroy", "--yes"]);
    shell.assert_refused(&["processors", "reset", "counter", "--yes"]);
    shell.assert_refused(&["replay", "counter", "--yes"]);
    shell.declare("1d");
    shell.assert_refused(&["apply", "--yes"]);
    shell.run(&["plan", "--env", "staging", "--output", "shorter.json"]).expect_code(0);
    shell.assert_refused(&["apply", "shorter.json"]);
    let output = shell.run(&["apply", "shorter.json"]).expect_code(2).transcript();
    assert!(
        output.contains(WARNING) && output.contains("(TOPOLOGY_BOOTSTRAP_SERVERS overrides the environment)"),
        "{output}"
    );

    let confirmed = ["--env", "staging", "--bootstrap-servers", &shell.prod];
    let purged = shell.run(&[&["dlq", "purge", "billing", "--yes"], &confirmed[..]].concat()).expect_code(0);
    assert!(purged.stderr.contains("Target: environment staging") && !purged.stderr.contains(WARNING));
    let destroyed = shell.run(&[&["destroy", "--yes"], &confirmed[..]].concat()).expect_code(0);
    assert!(destroyed.stdout.contains("- topic orders"), "{}", destroyed.transcript());
}
