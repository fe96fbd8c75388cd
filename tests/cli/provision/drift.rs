//! `drift` for the versions and settings of subjects, and for the ACLs on topics.

use std::time::Duration;

use rdkafka::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::json;
use topology_tests::registry::Registry;
use topology_tests::team::Team;

use super::affected::record;
use super::{cluster_with_authorizer, last_run};

const METERS: &str =
    "schemas: { Reading: { file: a.avsc, compatibility: backward } }\ntopics: { meters: { value: Reading } }\n";
const POSTINGS: &str = "topics: { postings: { value: string } }\n";
const APPLY: &[&str] = &["apply", "--yes"];
const DRIFT: &[&str] = &["drift", "--detailed-exitcode", "--strict"];

fn with_subject(test: impl FnOnce(&Team<'_>, &Registry, &str)) {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let registry = Registry::start(&servers);
    let team = Team::with_registry("grid", &servers, &registry.url, METERS);
    team.write("a.avsc", &record(&["a", "b", "c"]));
    team.expect(APPLY, 0, &[]);
    test(&team, &registry, &servers);
    team.expect(DRIFT, 0, &["No drift: 2 of 2"]);
}

#[test]
fn a_foreign_version_is_drift_until_it_is_deleted_or_accepted() {
    with_subject(|team, registry, _| {
        registry.send("PUT", "/config/meters-value", Some(&json!({ "compatibility": "NONE" })));
        registry.register("meters-value", &record(&["a", "x"]));
        team.expect(DRIFT, 2, &["BACKWARD -> NONE", "version 2", "drift --accept"]);
        team.write("a.avsc", &record(&["a"]));
        team.expect(APPLY, 0, &[]);
        team.expect(DRIFT, 2, &["meters-value\n    version 2  (none) -> registered\n\n"]);
        registry.send("DELETE", "/subjects/meters-value/versions/2", None);
        team.expect(DRIFT, 0, &[]);
        registry.send("DELETE", "/subjects/meters-value/versions/3", None);
        team.expect(DRIFT, 2, &["version 3  registered -> deleted"]);
        team.expect(APPLY, 0, &[]);
        team.expect(DRIFT, 0, &[]);
        registry.send("DELETE", "/subjects/meters-value/versions/1", None);
        registry.send("PUT", "/mode/meters-value", Some(&json!({ "mode": "READONLY" })));
        team.expect(&["drift", "--accept", "meters", "--detailed-exitcode"], 2, &["version 1", "READONLY"]);
        team.expect(&["drift", "--accept", "meters-value"], 0, &["version 1", "as they are: 1"]);
    });
}

#[test]
fn own_runs_cause_no_drift() {
    with_subject(|team, registry, _| {
        team.write("a.avsc", &record(&["a"]));
        team.declare(&METERS.replace("backward", "none, normalize: true"));
        team.expect(APPLY, 0, &[]);
        // What the manifest declares is never drift, so it must differ from the cluster in each check.
        team.write("a.avsc", &record(&["b"]));
        team.declare(&METERS.replace("backward", "full"));
        team.expect(DRIFT, 0, &[]);
        team.expect(&["undo", &last_run(team), "--yes"], 0, &[]);
        team.expect(DRIFT, 0, &[]);
        team.expect(&["release", "--all", "--yes"], 0, &[]);
        registry.register("meters-value", &record(&["c"]));
        team.expect(&["adopt", "--yes"], 0, &[]);
    });
}

#[test]
fn an_inherited_level_and_a_replaced_version_are_drift() {
    with_subject(|team, registry, _| {
        team.declare(&METERS.replace(", compatibility: backward", ""));
        team.expect(APPLY, 0, &[]);
        registry.send("PUT", "/config", Some(&json!({ "compatibility": "NONE" })));
        registry.send("DELETE", "/subjects/meters-value", None);
        registry.send("DELETE", "/subjects/meters-value?permanent=true", None);
        registry.register("meters-value", &record(&["x"]));
        team.expect(DRIFT, 2, &["global compatibility  BACKWARD -> NONE", "schema id 1 -> schema id 2"]);
        team.expect(&["drift", "--accept"], 0, &[]);
    });
}

#[test]
fn a_subject_without_a_baseline_is_not_counted_as_unchanged() {
    with_subject(|team, _, servers| {
        let producer: BaseProducer = ClientConfig::new().set("bootstrap.servers", servers).create().unwrap();
        for (remedy, output) in [(APPLY, "a first baseline for 1"), (&["drift", "--accept"][..], "No drift")] {
            let key = r#"{"baseline":{"subject":"meters-value"}}"#;
            producer.send(BaseRecord::<str, str>::to("__topology_claims").key(key)).unwrap();
            producer.flush(Duration::from_mins(1)).unwrap();
            team.expect(&["drift"], 0, &["? subject meters-value", "Incomplete: 1 of 2"]);
            team.expect(DRIFT, 3, &["only partly compared"]);
            team.expect(remedy, 0, &[output]);
            team.expect(DRIFT, 0, &[]);
        }
    });
}

#[test]
fn the_owner_of_a_topic_sees_new_acls() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let acl = |user: &str, topic: &str| {
        format!("access: {{ acls: [{{ principal: \"User:{user}\", allow: write, topic: \"{topic}\" }}] }}\n")
    };
    Team::new("platform", &servers, &acl("mirror", "*")).expect(APPLY, 0, &[]);
    let owner = Team::new("treasury", &servers, POSTINGS);
    owner.expect(APPLY, 0, &[]);
    let other = Team::new("promo", &servers, "");
    for pattern in ["postings", "post*", "*"] {
        other.declare(&acl("coupons", pattern));
        other.expect(APPLY, 0, &["that manifest treasury owns (postings)"]);
        owner.expect(DRIFT, 2, &[&format!("User:coupons may write topic {pattern} "), "added by manifest promo"]);
    }
    other.declare("");
    other.expect(&["plan", "--format", "markdown"], 0, &["**3 resources are no longer declared"]);
    other.expect(&["apply", "--delete", "--yes"], 0, &[]);
    owner.expect(DRIFT, 0, &[]);

    other.declare(&acl("coupons", "post*"));
    other.expect(APPLY, 0, &[]);
    other.expect(&["release", "--all", "--yes"], 0, &[]);
    let changed = POSTINGS.replace("string", "string, partitions: 9");
    owner.declare(&(changed.clone() + &acl("books", "postings")));
    owner.expect(APPLY, 0, &[]);
    let successor = Team::new("ledger", &servers, &changed);
    successor.expect(&["adopt", "--from", "treasury", "--yes"], 0, &[]);
    successor.expect(&["drift", "--accept", "postings", "typo"], 2, &["owns no topic or subject `typo`"]);
    successor.expect(
        DRIFT,
        2,
        &["postings\n    ACL User:coupons may write topic post*  (none) -> added outside any manifest\n\n"],
    );
    successor.expect(&["drift", "--accept"], 0, &["User:coupons"]);
    successor.expect(DRIFT, 0, &["No drift: 1 of 1"]);
}
