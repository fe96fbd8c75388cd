//! Plans name their cluster, and nothing is deleted where a variable contradicts `--env`.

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

/// A manifest with the environments `prod` and `staging`, in a shell whose variable names `prod`.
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
        fs::write(self.folder.path().join("topology.yaml"), text).expect("a temporary folder is writable");
    }

    fn run(&self, words: &[&str]) -> Outcome {
        binary::run_with(self.folder.path(), words, &[("TOPOLOGY_BOOTSTRAP_SERVERS", &self.prod)])
    }

    #[track_caller]
    fn refuses(&self, words: &[&str]) {
        let said = self.run(&[words, &["--env", "staging"]].concat()).expect_code(2).transcript();
        let help = format!("confirm the target with `--bootstrap-servers {}`", self.prod);
        assert!(said.contains(WARNING) && said.contains(&help) && said.contains(&self.staging), "{said}");
    }
}

#[test]
fn a_plan_names_its_environment_servers_and_cluster() {
    let shell = Shell::new();
    let plan = shell.run(&["plan", "--env", "prod", "--format", "json"]).expect_code(0);
    assert!(!plan.stderr.contains(WARNING), "{}", plan.stderr);
    let plan: Value = serde_json::from_str(&plan.stdout).expect("it is JSON");
    assert_eq!(plan["target"], serde_json::json!({ "environment": "prod", "bootstrap_servers": [shell.prod] }));
    let id = plan["cluster_id"].as_str().expect("it has an id");
    let target = format!("Target: environment prod, bootstrap servers {}, cluster id {id}\n", shell.prod);
    for words in
        [&["plan"][..], &["apply", "--yes", "--format", "json"], &["release", "orders", "--yes"], &["destroy", "--yes"]]
    {
        let said = shell.run(words).expect_code(0).transcript();
        assert!(said.contains(&target) && !said.contains(WARNING), "{said}");
    }
}

#[test]
fn nothing_is_deleted_until_the_flag_confirms_a_contradicted_environment() {
    let shell = Shell::new();
    let created = shell.run(&["apply", "--yes", "--env", "staging", "--quiet"]).expect_code(0);
    assert!(created.stderr.contains(WARNING), "{}", created.transcript());
    shell.refuses(&["dlq", "purge", "billing", "--yes"]);
    shell.refuses(&["destroy", "--yes"]);
    shell.refuses(&["processors", "reset", "counter", "--yes"]);
    shell.refuses(&["replay", "counter", "--yes"]);
    shell.declare("1d");
    shell.refuses(&["apply", "--yes"]);
    shell.run(&["plan", "--env", "staging", "--output", "shorter.json"]).expect_code(0);
    shell.refuses(&["apply", "shorter.json"]);
    let said = shell.run(&["apply", "shorter.json"]).expect_code(2).transcript();
    assert!(
        said.contains(WARNING) && said.contains("(TOPOLOGY_BOOTSTRAP_SERVERS overrides the environment)"),
        "{said}"
    );

    let confirmed = ["--env", "staging", "--bootstrap-servers", &shell.prod];
    let purged = shell.run(&[&["dlq", "purge", "billing", "--yes"], &confirmed[..]].concat()).expect_code(0);
    assert!(purged.stderr.contains("Target: environment staging") && !purged.stderr.contains(WARNING));
    let destroyed = shell.run(&[&["destroy", "--yes"], &confirmed[..]].concat()).expect_code(0);
    assert!(destroyed.stdout.contains("- topic orders"), "{}", destroyed.transcript());
}
