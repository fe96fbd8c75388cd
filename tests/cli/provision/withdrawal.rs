//! What `apply` reverts without `--delete`, what it never does, and what it runs despite a problem.

use std::fs;

use serde_json::json;
use topology_tests::binary;
use topology_tests::registry::Registry;
use topology_tests::team::Team;

use super::cluster_with_authorizer;

const APPLY: [&str; 2] = ["apply", "--yes"];
const TOPICS: &str = "topics: { loans: { value: string }, old: { value: string } }\n";
const GRANT: &str = "access: { grants: [{ principal: \"User:audit\", read: [loans] }] }\n";
const CALL: &str =
    r#"{"type":"record","name":"Call","fields":[{"name":"id","type":"int"},{"name":"seconds","type":"int"}]}"#;

fn declare(team: &Team<'_>, sections: &str) {
    team.declare(sections);
    let text = fs::read_to_string(team.folder().join("topology.yaml")).expect("the manifest exists");
    team.write("topology.yaml", &text.replace("version: 1", "version: 2"));
}

#[test]
fn an_emptied_access_section_revokes_only_what_was_declared() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("bank", &servers, "");
    let access = "consumers: { risk: { topics: [loans], external: true } }\naccess:\n  \
        grants: [{ principal: \"User:audit\", read: [loans] }, { principal: \"User:bank-risk\", write: [loans] }]\n  \
        acls: [{ principal: \"User:intern\", deny: read, topic: loans }]\n  \
        users: { audit: { password: \"${AUDIT_PASSWORD}\" } }\n  quotas: [{ user: audit, consumer_byte_rate: 1MiB }]\n";
    declare(&team, &format!("{TOPICS}{access}"));
    team.expect(&APPLY, 0, &[]);
    declare(&team, "topics: { loans: { value: string } }\n");
    let revoked =
        ["- User:audit may read topic loans", "- User:bank-risk may write", "- quota of user audit", "locked out"];
    team.expect(&["apply", "--dry-run"], 0, &revoked);
    team.expect(&["plan", "--output", "plan.json"], 0, &["3 to destroy", "5 resources are no longer declared"]);
    let plan = binary::run(team.folder(), &["plan", "--format", "json"]).expect_code(0).json();
    assert_eq!(plan["risk_codes"]["access/revoke/User:audit may read topic loans"], json!(["lockout"]));
    // A saved revocation must not be taken for `--delete`.
    team.expect(&["apply", "plan.json"], 0, &["3 of 3 steps done"]);
    team.expect(&["plan"], 0, &["topic old", "User:bank-risk may read topic loans", "User:intern", "user audit"]);
}

#[test]
fn version_1_says_that_access_stays_and_version_2_then_revokes_it() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("bank", &servers, &format!("{TOPICS}{GRANT}"));
    team.expect(&APPLY, 0, &[]);
    team.declare(TOPICS);
    team.expect(&APPLY, 0, &["1 resource is no longer declared, and stays in effect until `apply --delete`"]);
    declare(&team, TOPICS);
    team.expect(&APPLY, 0, &["- User:audit may read topic loans", "1 of 1 steps done"]);
}

#[test]
fn an_acl_that_another_manifest_needs_or_that_was_released_stays() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let (bank, audit) = (Team::new("bank", &servers, ""), Team::new("audit", &servers, ""));
    let external = "topics: { loans: { value: string, external: true } }\n";
    for (team, topics) in [(&bank, TOPICS), (&audit, external)] {
        declare(team, &format!("{topics}{GRANT}"));
        team.expect(&APPLY, 0, &[]);
    }
    declare(&bank, TOPICS);
    bank.expect(&["plan", "--output", "plan.json"], 0, &["manifest `audit` still needs it", "0 to destroy"]);
    bank.expect(&["apply", "plan.json"], 0, &["1 of 1 steps done"]);
    declare(&bank, &format!("{TOPICS}{GRANT}"));
    bank.expect(&APPLY, 0, &[]);
    declare(&bank, &format!("{TOPICS}access:\n  grants:\n"));
    bank.expect(&APPLY, 0, &["still in effect, because manifest audit declares them", "Some principals keep ACLs"]);
    audit.expect(&["release", "User:audit", "--yes"], 0, &["1 of 1 steps done"]);
    declare(&audit, external);
    audit.expect(&APPLY, 0, &["No changes"]);
    declare(&bank, &format!("{TOPICS}{GRANT}"));
    bank.expect(&["plan", "--detailed-exitcode"], 0, &["and 1 ACL"]);
}

#[test]
fn a_grant_is_not_revoked_while_the_topic_that_replaces_it_is_blocked() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("bank", &servers, "");
    declare(&team, &format!("{TOPICS}{GRANT}"));
    team.expect(&APPLY, 0, &[]);
    let topics =
        "topics: { loans: { value: string }, credits: { value: string, partitions: 1 }, spare: { value: string } }\n";
    declare(&team, &format!("{}{GRANT}", topics.replace("partitions: 1", "partitions: 2")));
    team.expect(&APPLY, 0, &[]);
    declare(
        &team,
        &format!("{}{}", topics.replace(", spare: { value: string }", ""), GRANT.replace("loans", "credits")),
    );
    let left_out = "Left out until the problems are solved:\n    - User:audit may read topic loans";
    team.expect(&["plan", "--delete", "--output", "plan.json"], 1, &[left_out, "- topic spare", "0 to destroy"]);
    team.expect(&["apply", "plan.json"], 1, &["1 of 1 steps done", "only partly applied"]);
    team.expect(&["access", "who-can", "read", "loans"], 0, &["User:audit"]);
}

#[test]
fn a_schema_of_another_team_blocks_only_deletions_and_its_revert_releases_them() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let registry = Registry::start(&servers);
    let [owner, reader] = ["phones", "billing"].map(|name| Team::with_registry(name, &servers, &registry.url, ""));
    let sections = |topics: &str| format!("schemas: {{ call: call.avsc }}\ntopics:\n  calls: {{ value: call{topics}");
    for (team, topics) in
        [(&owner, " }\n"), (&reader, ", external: true }\n  bills: { value: string, retention: 2d }\n")]
    {
        team.write("call.avsc", CALL);
        declare(team, &sections(topics));
        team.expect(&APPLY, 0, &[]);
    }
    owner.write("call.avsc", &CALL.replace(r#",{"name":"seconds","type":"int"}"#, ""));
    owner.expect(&APPLY, 0, &["Breaks manifest billing"]);

    let quota = "access: { quotas: [{ user: app, consumer_byte_rate: 1MiB }] }\n";
    declare(&reader, &sections(&format!(", external: true }}\n  bills: {{ value: string, retention: 1d }}\n{quota}")));
    reader.expect(&["plan"], 1, &["1 to add", "1 problem to solve for the rest"]);
    let report = binary::run(reader.folder(), &["apply", "--yes", "--format", "json"]).expect_code(1).json();
    let outcomes = report["steps"].as_array().expect("a list").iter().map(|step| [&step["step"], &step["outcome"]]);
    assert_eq!(
        json!(outcomes.collect::<Vec<_>>()),
        json!([["quota/user app", "done"], ["topic/bills/config", "not_attempted"]])
    );
    reader.expect(&APPLY, 1, &["nothing can be applied"]);

    owner.write("call.avsc", CALL);
    owner.expect(&APPLY, 0, &["- version 2 of subject calls-value", "risk: Manifest `billing` uses this subject"]);
    owner.expect(&["drift", "--detailed-exitcode"], 0, &[]);
    assert_eq!(registry.get("/subjects/calls-value/versions"), json!([1]));
    reader.expect(&APPLY, 0, &["1 of 1 steps done"]);
}
