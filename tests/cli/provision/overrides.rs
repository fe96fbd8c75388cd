//! Tests access and registry settings that differ by environment, and the cluster's default replication factor.

use std::path::Path;

use broker::Cluster;
use topology_tests::binary::{self, assert_contains};
use topology_tests::registry::Registry;
use topology_tests::{poll, project};

use super::cluster_with_authorizer;

/// Runs a command that must succeed, and asserts what its output has and lacks.
#[track_caller]
fn expect(folder: &Path, line: &str, has: &[&str], lacks: &[&str]) {
    let arguments: Vec<&str> = line.split(' ').collect();
    let output = binary::run_with(folder, &arguments, &[("TESTER", "for tests")]).expect_code(0).transcript();
    assert_contains(&output, has);
    assert!(lacks.iter().all(|text| !output.contains(text)), "`{line}` has one of {lacks:?}:\n{output}");
}

fn two_environments(common: &str, staging: &str, rest: &str) -> tempfile::TempDir {
    project::manifest(&format!(
        "topology: cover\nversion: 1\nenvironments:\n  prod: {{ {common} }}\n  staging: {{ {common}, {staging} }}\n\
         defaults: {{ topics: {{ replication_factor: -1 }} }}\n{rest}"
    ))
}

fn external(cluster: &Cluster) -> String {
    format!("cluster: {{ provider: external, bootstrap_servers: '{}' }}", cluster.bootstrap_servers())
}

#[test]
fn two_environments_on_one_cluster_get_their_own_access_and_subjects() {
    let cluster = cluster_with_authorizer();
    let registry = Registry::spawn(&cluster.bootstrap_servers(), &[]);
    let get = |path: &str| {
        let response = ureq::get(format!("{}/{path}", registry.url)).call();
        response.and_then(|mut response| response.body_mut().read_to_string()).map_err(|error| error.to_string())
    };
    poll::until("the registry responds", 60, || get("subjects"));
    let project = two_environments(
        &format!("{}, registry: {{ url: '{}' }}", external(&cluster), registry.url),
        "prefix: staging., schemas: { claim: { compatibility: none } }, \
         access: { quotas: [{ user: tester, request_percentage: 5 }] }",
        "schemas: { claim: { file: claim.json, compatibility: full, subject: draft, environments: [staging] } }
topics: { claims: { value: claim } }
access:
  users: { tester: { password: '${TESTER}', environments: [staging] } }
  grants:
    - { principal: 'User:tester', write: [claims], environments: [staging] }
    - { principal: 'User:audit', read: [claims], environments: [prod, staging] }",
    );
    let folder = project.path();
    std::fs::write(folder.join("claim.json"), r#"{"title": "Claim", "type": "object"}"#).expect("it is writable");
    expect(folder, "apply --yes --env prod", &["User:audit may read topic claims"], &["tester", "draft"]);
    let added = ["User:tester may write topic staging.claims", "user tester", "request_percentage", "staging.draft"];
    expect(folder, "apply --yes --env staging", &added, &[]);
    assert_contains(&get("config/claims-value").expect("it is set"), &["FULL"]);
    assert_contains(&get("config/staging.claims-value").expect("it is set"), &["NONE"]);
    expect(folder, "plan --delete --env prod", &["No changes"], &["tester"]);
    expect(folder, "access who-can write claims --env prod", &["no matching ACLs"], &[]);
    expect(folder, "access who-can write claims --env staging", &["User:tester", "allowed"], &[]);

    project::edit(&folder.join("topology.yaml"), "[prod, staging]", "[staging]");
    expect(folder, "apply --yes --delete --env prod", &["- User:audit may read topic claims"], &["tester"]);
    expect(folder, "plan --delete --env staging", &["No changes"], &[]);
}

#[test]
fn a_grant_on_the_topic_of_another_environment_has_a_risk() {
    let cluster = cluster_with_authorizer();
    let access = "access: { grants: [{ principal: 'User:tester', write: [claims] }] }";
    let project = two_environments(&external(&cluster), access, "topics: { claims: { value: string } }");
    expect(project.path(), "apply --yes --env prod", &[], &["+ User:tester"]);
    expect(project.path(), "plan --env staging --format json", &["Environment `prod` has the same topic"], &[]);
    expect(project.path(), "apply --yes --env staging", &["+ User:tester"], &[]);
    expect(project.path(), "plan --delete --env prod --format json", &["applied from environment `staging`"], &[]);
    project::edit(&project.path().join("topology.yaml"), "access:", "prefix: staging., access:");
    expect(project.path(), "plan --env staging --format json", &["User:tester"], &["has the same topic"]);
}

#[test]
fn the_default_replication_factor_applies_only_to_new_topics() {
    let cluster = Cluster::builder().brokers(3).config("default.replication.factor", "2").start().expect("it starts");
    let topics = "topics: { new: { value: string }, old: { value: string, replication_factor: 3 } }";
    let project = two_environments(&external(&cluster), "prefix: staging.", topics);
    let folder = project.path();
    let edit = |old: &str, new: &str| project::edit(&folder.join("topology.yaml"), old, new);
    expect(folder, "plan --env prod --output saved.json", &["the cluster's default"], &[]);
    expect(folder, "apply --env prod --yes saved.json", &[], &[]);
    edit(", replication_factor: 3", "");
    expect(folder, "plan --env prod", &["No changes"], &[]);
    expect(folder, "drift --env prod", &["No drift"], &[]);
    edit("replication_factor: -1", "replication_factor: 2");
    expect(folder, "plan --env prod", &["~ topic old", "3 -> 2"], &["topic new"]);
}

#[test]
fn an_export_keeps_the_access_of_the_other_environment_on_its_cluster() {
    let project = two_environments(
        "cluster: { provider: external, bootstrap_servers: 'main-kafka-bootstrap:9093', \
         security: { protocol: sasl_ssl, mechanism: scram-sha-512, username: '${U}', password: '${P}' } }",
        "prefix: staging., access: { quotas: [{ user: audit, request_percentage: 5 }], \
         grants: [{ principal: 'User:tester', write: [claims] }] }",
        "topics: { claims: { value: string } }\naccess: { grants: [{ principal: 'User:audit', read: [claims] }] }",
    );
    let shared = ["KafkaTopic", "staging.claims", "requestPercentage: 5"];
    expect(project.path(), "export kubernetes --env prod", &shared, &["tester", "replicas"]);
    expect(project.path(), "export asyncapi --env staging", &["User:tester"], &["replicas"]);
}
