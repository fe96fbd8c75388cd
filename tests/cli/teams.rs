//! Tests boundaries between teams, and the retention of internal topics.

use std::fs;

use broker::Cluster;
use topology_tests::team::Team;
use topology_tests::{binary, project};

#[test]
fn a_new_project_rejects_an_override_of_another_teams_topic_until_it_is_delegated() {
    let folder = tempfile::tempdir().unwrap();
    binary::run(folder.path(), &["new", "shop"]).expect_code(0);
    let root = folder.path().join("shop");
    let manifest = root.join("topology.yaml");
    let team = "consumers: { monitor: { topics: [payments] } }
environments: { kafka: { topics: { payments: { retention: 1h } } } }\n";
    fs::write(root.join("quality.yaml"), team).unwrap();
    project::edit(&manifest, "version: 2\n", "version: 2\ninclude: [quality.yaml]\n");
    for args in [&["lint"][..], &["plan"], &["apply", "--yes"], &["export", "kubernetes"]] {
        let found = binary::run(&root, args).expect_code(1).stderr;
        assert!(found.contains("`quality.yaml` overrides topic `payments`"), "{found}");
    }
    project::edit(&manifest, "boundaries: true", "boundaries: false");
    assert!(binary::run(&root, &["lint"]).expect_code(0).stderr.contains("include::boundary"));
    project::edit(&manifest, "boundaries: false", "boundaries: true");
    let delegation = "version: 2\ndelegations: [{ to: quality.yaml, may: [override], topics: [payments] }]\n";
    project::edit(&manifest, "version: 2\n", delegation);
    assert_eq!(binary::run(&root, &["lint"]).expect_code(0).stderr.trim(), "no findings");
}

#[test]
fn a_retention_policy_for_dead_letters_reaches_the_cluster_and_the_exports() {
    const SHORT: &str = "internal_topics: { dead_letter: { retention: 3d } }";
    let manifest = |policy: &str, consumer: &str| {
        format!(
            "policies: {{ privacy: {{ reason: Personal data., topics: {{ retention: {{ max: 3d }}, {policy} }} }} }}
topics: {{ locations: {{ key: string, value: string, retention: 1d }} }}
producers: {{ phone: {{ topics: [locations] }} }}
consumers: {{ map: {{ topics: [locations], on_error: {{ then: dead_letter }}, {consumer} }} }}\n"
        )
    };
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let team = Team::new("privacy", &servers, &manifest("", ""));
    team.expect(&["lint"], 0, &["privacy-map-dead-letters", "`retention: 30d`"]);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.declare(&manifest("internal: true", ""));
    team.expect(&["plan"], 1, &["privacy-map-dead-letters"]);
    team.declare(&manifest("internal: true", SHORT));
    team.expect(&["lint"], 0, &["no findings"]);
    team.expect(&["plan"], 0, &["privacy-map-dead-letters", "retention.ms"]);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.wait_for(&["plan"], "No changes");
    let local = project::manifest(&format!("topology: privacy\nversion: 1\n{}", manifest("", SHORT)));
    for format in ["kubernetes", "compose"] {
        let exported = binary::run(local.path(), &["export", format]).expect_code(0).stdout;
        assert!(exported.contains("259200000") && !exported.contains("2592000000"), "{exported}");
    }
}
