//! Provisioning on a cluster that teams share: external topics, concurrent runs, addresses from variables, and plans as comments.

use std::{fs, thread};

use broker::Cluster;
use topology_tests::registry::Registry;
use topology_tests::team::Team;
use topology_tests::{binary, project};

use super::last_run;

const ORDERS: &str = "topics: { orders: { key: string, value: string, partitions: 2, retention: 1d } }\n";
const READER: &str = "topics: { orders: { external: true, key: string, value: string } }\n";
const APPLY: &[&str] = &["apply", "--yes"];
const DESTROY: &[&str] = &["destroy", "--yes"];

fn cluster() -> Cluster {
    Cluster::builder().brokers(1).start().expect("a cluster starts")
}

#[test]
fn plan_verifies_an_external_topic() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let reader = Team::new("reports", &servers, READER);
    reader.expect(APPLY, 1, &["external topic `orders` does not exist"]);
    let owner = Team::new("sales", &servers, ORDERS);
    owner.expect(APPLY, 0, &[]);
    let expecting = |more: &str| reader.declare(&READER.replace("true,", &format!("true, {more},")));
    expecting("partitions: 3");
    reader.expect(&["plan"], 1, &["has 2 partitions, but is declared with 3"]);
    expecting("config: { max.message.bytes: 9000000 }");
    reader.expect(&["plan"], 1, &["but is declared with 9000000"]);
    expecting("cleanup: compact");
    reader.expect(APPLY, 0, &["is declared as compacted, but is not", "reports now depends on orders"]);
    owner.declare(&ORDERS.replace("retention: 1d", "cleanup: compact"));
    owner.expect(APPLY, 0, &["also declared by manifest reports: orders"]);
    reader.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
    reader.declare(READER);
    reader.expect(&["plan"], 1, &["is compacted, but is not declared so"]);
}

#[test]
fn an_owner_is_warned_about_manifests_that_depend_on_its_topic() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let (owner, reader) = (Team::new("sales", &servers, ORDERS), Team::new("reports", &servers, READER));
    let other = Team::new("audit", &servers, READER);
    owner.expect(APPLY, 0, &[]);
    owner.expect(&["release", "--all", "--yes"], 0, &[]);
    reader.expect(APPLY, 0, &[]);
    other.expect(APPLY, 0, &[]);
    reader.expect(&["adopt", "--yes"], 0, &["No changes"]);
    owner.expect(&["adopt", "--yes"], 0, &["(none) -> sales"]);
    owner.expect(DESTROY, 1, &["also declared by `audit`, `reports`"]);
    reader.expect(DESTROY, 0, &["reports no longer depends on orders"]);
    owner.expect(DESTROY, 1, &["also declared by `audit`\n", "--declared-by audit"]);
    owner.expect(&["release", "orders", "--declared-by", "audit", "--yes"], 0, &["audit no longer depends"]);
    owner.expect(DESTROY, 0, &["- topic orders"]);
}

#[test]
fn a_declaration_protects_a_topic_while_it_has_no_owner() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let [owner, early, late] = ["sales", "audit", "reports"].map(|name| Team::new(name, &servers, ORDERS));
    owner.expect(APPLY, 0, &[]);
    early.expect(APPLY, 0, &[]);
    owner.expect(&["release", "--all", "--yes"], 0, &[]);
    late.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
    late.expect(APPLY, 0, &[]);
    owner.expect(&["adopt", "--yes"], 0, &[]);
    owner.expect(DESTROY, 1, &["also declared by `audit`, `reports`"]);
    early.expect(DESTROY, 0, &[]);
    owner.expect(&["release", "orders", "--declared-by", "reports", "--yes"], 0, &["reports no longer depends"]);
    owner.expect(DESTROY, 0, &["- topic orders"]);
}

#[test]
fn a_rename_names_the_readers_of_the_old_topic() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let owner = Team::new("sales", &servers, ORDERS);
    owner.expect(APPLY, 0, &[]);
    Team::new("reports", &servers, READER).expect(APPLY, 0, &[]);
    owner.declare(&ORDERS.replace("orders: {", "purchases: { was: orders,"));
    owner.expect(APPLY, 0, &["risk: Manifest `reports` still declares the old name `orders`"]);
}

#[test]
fn another_manifest_of_the_same_name_cannot_undo_or_release() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let (team, same_name) = (Team::new("shop", &servers, ORDERS), Team::new("shop", &servers, ""));
    team.expect(APPLY, 0, &[]);
    team.expect(&["topic", "produce", "orders", "--key", "a", "one"], 0, &[]);
    let undo = ["undo", &last_run(&team), "--yes", "--accept-loss", "orders"];
    same_name.expect(&undo, 1, &["appears to be named `shop` too"]);
    same_name.expect(&["release", "--all", "--yes"], 1, &["appears to be named `shop` too"]);
    Team::new("shop", &servers, ORDERS).expect(&undo, 0, &["- topic orders"]);
}

#[test]
fn a_dependency_survives_an_apply_by_another_manifest_of_the_same_name() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let owner = Team::new("sales", &servers, ORDERS);
    owner.expect(APPLY, 0, &[]);
    Team::new("reports", &servers, READER).expect(APPLY, 0, &["reports now depends on orders"]);
    Team::new("reports", &servers, "").expect(APPLY, 0, &[]);
    owner.expect(DESTROY, 1, &["also declared by `reports`"]);
}

#[test]
fn a_topic_that_becomes_external_is_released_and_never_deleted() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let team = Team::new("sales", &servers, ORDERS);
    team.expect(APPLY, 0, &[]);
    team.declare(READER);
    team.expect(&["undo", &last_run(&team), "--yes"], 0, &["it is declared as external"]);
    team.expect(&["drift"], 0, &["owns no resources"]);
    team.expect(&["plan", "--destroy"], 0, &["sales -> (none)", "0 to destroy"]);
    team.expect(&["apply", "--delete", "--yes"], 0, &["sales -> (none)", "0 to destroy"]);
    team.expect(DESTROY, 0, &["Nothing to destroy"]);
    team.declare(&ORDERS.replace("1d", "2d"));
    team.expect(&["plan"], 0, &["risk: This manifest does not own it", "`external: true`"]);
}

#[test]
fn an_omitted_setting_deletes_no_records_of_an_unowned_topic() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let other = Team::new("sales", &servers, &ORDERS.replace("1d", "forever"));
    other.expect(APPLY, 0, &[]);
    other.expect(&["release", "--all", "--yes"], 0, &[]);
    let team = Team::new("reports", &servers, &ORDERS.replace(", retention: 1d", ""));
    team.expect(APPLY, 1, &["is not owned by this manifest", "`retention.ms` changes from -1 to", "adopt orders"]);
    other.expect(&["plan", "--detailed-exitcode"], 0, &["No changes"]);
    team.expect(&["adopt", "--yes"], 0, &[]);
    team.expect(APPLY, 0, &["1 of 1 steps done"]);
}

#[test]
fn records_with_a_schema_id_are_not_read_as_strings() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let (owner, reader) = (Team::new("sales", &servers, ORDERS), Team::new("reports", &servers, READER));
    owner.expect(APPLY, 0, &[]);
    fs::write(owner.folder().join("value"), b"\0\0\0\0\x07\x06Ada").expect("the directory is writable");
    owner.expect(&["topic", "produce", "orders", "--key", "a", "--file", "value"], 0, &[]);
    reader.expect(&["plan"], 1, &["the value of external topic `orders`", "start with a schema id", "1 problem"]);
    reader.declare(&READER.replace("value: string", "value: bytes"));
    reader.expect(&["plan"], 0, &[]);
}

#[test]
fn a_manifest_of_the_same_name_is_warned() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    Team::new("shop", &servers, &ORDERS.replace("topics: {", "topics: { carts: { value: string },")).expect(
        APPLY,
        0,
        &[],
    );
    Team::new("shop", &servers, &ORDERS.replace("1d", "2d")).expect(&["plan"], 0, &["also named `shop` may own this"]);
}

#[test]
fn six_teams_apply_concurrently_to_a_new_cluster() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    thread::scope(|scope| {
        for name in ["a", "b", "c", "d", "e", "f"] {
            let team = Team::new(name, &servers, &ORDERS.replace("orders", &format!("{name}.orders")));
            scope.spawn(move || {
                team.expect(APPLY, 0, &["1 of 1 steps done"]);
                team.expect(&["release", "--all", "--yes"], 0, &["1 of 1 steps done"]);
                team.expect(&["adopt", "--yes"], 0, &["1 of 1 steps done"]);
                team.expect(DESTROY, 0, &["1 of 1 steps done"]);
            });
        }
    });
}

#[test]
fn addresses_come_from_variables() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let folder = project::manifest(
        "topology: shop\nversion: 1\nenvironments:\n  prod:\n    cluster: { provider: external, bootstrap_servers: \"${SHOP_BROKERS}\" }\n    \
         registry: none\ntopics: { orders: { value: string, replication_factor: 1 } }\n",
    );
    let check = |args: &[&str], variables: &[(&str, &str)], code, expected: &str| {
        let output = binary::run_with(folder.path(), args, variables).expect_code(code).transcript();
        assert!(output.contains(expected), "{output}");
    };
    check(&["plan"], &[], 3, "`cluster.bootstrap_servers` needs the environment variable `SHOP_BROKERS`");
    check(&["plan"], &[("SHOP_BROKERS", "")], 3, "does not expand to");
    check(&["plan"], &[("SHOP_BROKERS", &format!("{servers} {servers}"))], 3, "a comma-separated list");
    check(&["plan", "--bootstrap-servers", &servers], &[], 0, "1 to add");
    check(APPLY, &[("SHOP_BROKERS", &servers)], 0, "1 of 1 steps done");
    check(
        &["destroy", "--yes", "--env", "prod"],
        &[("TOPOLOGY_BOOTSTRAP_SERVERS", &servers)],
        2,
        "target is ambiguous",
    );
}

#[test]
fn a_markdown_plan_is_a_review_comment_of_limited_size() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let owner = Team::new("sales", &servers, ORDERS);
    owner.expect(APPLY, 0, &[]);
    Team::new("reports", &servers, READER).expect(APPLY, 0, &[]);
    owner.declare(&format!("{}consumers: {{ billing: {{ topics: [orders] }} }}\n", ORDERS.replace("1d", "1h")));
    let args = ["plan", "--format", "markdown", "--detailed-exitcode"];
    let comment = binary::run(owner.folder(), &args).expect_code(2).stdout;
    assert!(comment.starts_with("<!-- topology-plan: sales one -->\n"), "{comment}");
    let parts = ["```diff\n~ topic orders", "! risk:", "manifest reports: orders", "Service `billing`: reads `orders`"];
    let positions = parts.map(|part| comment.find(part));
    assert!(positions[0].is_some() && positions.is_sorted(), "{comment}");

    let topics: Vec<String> =
        (0..400).map(|number| format!("{}-{number}: {{ value: string }}", "t".repeat(200))).collect();
    owner.declare(&format!("topics: {{ {} }}\n", topics.join(", ")));
    let comment = binary::run(owner.folder(), &args).expect_code(2).stdout;
    assert!(comment.len() < 65_536 && comment.contains("more are not shown"), "{}", comment.len());
}

#[test]
fn schemas_of_external_topics_are_checked_and_never_registered() {
    let cluster = cluster();
    let servers = cluster.bootstrap_servers();
    let registry = Registry::spawn(&servers, &[]);
    registry.wait_listening();
    let folder = project::manifest("");
    let check = |(name, rest): (&str, &str), fields: &str, code, expected: &str| {
        let schema = format!(r#"{{"type":"record","name":"Order","fields":[{fields}]}}"#);
        let manifest =
            format!("topology: {name}\nversion: 1\ndefaults: {{ topics: {{ replication_factor: 1 }} }}\n{rest}");
        fs::write(folder.path().join("order.avsc"), schema).expect("the directory is writable");
        fs::write(folder.path().join("topology.yaml"), manifest).expect("the directory is writable");
        let args = ["apply", "--delete", "--yes", "--bootstrap-servers", &servers, "--registry-url", &registry.url];
        let output = binary::run(folder.path(), &args).expect_code(code).transcript();
        assert!(output.contains(expected), "{output}");
    };
    let owned = "schemas: { order: { file: order.avsc, compatibility: none } }\ntopics: { orders: { value: order } }\n";
    let read = "schemas: { order: order.avsc }\ntopics: { orders: { external: true, value: order } }\n";
    let written = format!("{read}producers: {{ till: {{ topics: [orders] }} }}\n");
    let (id, total) = (r#"{"name":"id","type":"string"}"#, r#"{"name":"total","type":"long"}"#);
    let both = format!("{id},{total}");
    check(("sales", owned), id, 0, "+ subject orders-value");
    let primitive = "topics: { orders: { external: true, key: string, value: string } }\n";
    check(("reports", primitive), id, 1, "without a schema, but subject `orders-value` has a registered schema");
    check(("reports", read), total, 1, "has a latest version, 1, that the declared schema cannot read");
    check(("sales", owned), &both, 0, "~ subject orders-value");
    check(("reports", read), total, 0, "cannot read older versions (1)");
    check(("sales", "topics: { orders: { value: string } }\n"), id, 1, "subject `orders-value` cannot be deleted");
    check(("reports", &written), total, 1, "does not have the declared schema");
    check(("reports", &written), id, 0, "No changes");
    check(
        ("sales", "topics: { orders: { external: true, value: bytes } }\n"),
        id,
        0,
        "0 to add, 2 to change, 0 to destroy",
    );
    check(("reports", &written), &both, 0, "No changes");

    check(("notes", "topics: { notes: { value: string } }\n"), id, 0, "+ topic notes");
    check(("intruder", &owned.replace("orders", "notes")), id, 0, "risk: Manifest `notes` owns topic `notes`");

    let by_record = |text: &str| text.replace("orders: {", "carts: { subject_name_strategy: record,");
    check(("carts", &by_record(owned)), id, 0, "+ subject Order");
    check(("audit", &by_record(read)), id, 0, "audit now depends on carts");
    check(("carts", "topics: { carts: { value: bytes } }\n"), id, 1, "subject `Order` cannot be deleted");
}
