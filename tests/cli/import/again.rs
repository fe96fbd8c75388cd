//! Imports a part of a cluster, and then more of it and of a second cluster into the same project.

use std::fs;

use rdkafka::admin::{NewTopic, TopicReplication};
use rdkafka::config::ClientConfig;
use serde_json::json;
use topology_tests::admin::create_topics;
use topology_tests::binary::{self, assert_contains};
use topology_tests::registry::Registry;
use topology_tests::team::Team;

use crate::folder::{commit_all, folder, write};
use crate::provision::cluster_with_authorizer;

const MONEY: &str = r#"{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}"#;

fn create(servers: &str, name: &str, partitions: i32, retention: &str) {
    let topic = NewTopic::new(name, partitions, TopicReplication::Fixed(1)).set("retention.ms", retention);
    create_topics(ClientConfig::new().set("bootstrap.servers", servers), &[topic]);
}

#[test]
fn a_second_import_adds_topics_and_overrides_and_keeps_local_edits() {
    let (live, staging) = (cluster_with_authorizer(), cluster_with_authorizer());
    let (servers, others) = (live.bootstrap_servers(), staging.bootstrap_servers());
    let (registry, other_registry) = (Registry::start(&servers), Registry::start(&others));
    registry.send("PUT", "/config", Some(&json!({ "compatibility": "FORWARD" })));
    registry.register("money", MONEY);
    for (topic, record) in [("sales.orders", "Order"), ("billing.bills", "Bill")] {
        create(&servers, topic, 2, "86400000");
        let schema = json!({ "type": "record", "name": record, "fields": [{ "name": "total", "type": "Money" }] });
        let references = json!([{ "name": "Money", "subject": "money", "version": 1 }]);
        let version = json!({ "schema": schema.to_string(), "references": references });
        registry.send("POST", &format!("/subjects/{topic}-value/versions"), Some(&version));
    }
    let home = folder(&[]);
    let first =
        ["import", "shop", "--bootstrap-servers", &servers, "--registry-url", &registry.url, "--include", "sales.*"];
    binary::run(home.path(), &first).expect_code(0);
    let root = home.path().join("shop");
    let read = |path: &str| fs::read_to_string(root.join(path)).expect("the file exists");
    let import = |arguments: &[&str]| binary::run(&root, &[&["import"], arguments].concat());

    // A required field is compatible only with the global level of this registry.
    commit_all(&root);
    let order = read("schemas/order.avsc");
    write(&root, "schemas/order.avsc", &order.replacen("\"fields\": [", r#""fields": [{"name":"n","type":"int"},"#, 1));
    binary::run(&root, &["lint", "--against", "HEAD"]).expect_code(0);
    write(&root, "schemas/order.avsc", &order);

    let edited = read("topology.yaml").replace("retention: 1d }", "retention: 2d } # not applied yet");
    write(&root, "topology.yaml", &edited);
    assert_contains(&import(&[]).expect_code(2).transcript(), &["Added 1 topic", "1 to change"]);
    let extended = read("topology.yaml");
    assert!(edited.lines().all(|line| extended.contains(line)), "{extended}");
    assert_eq!(extended.matches("subject: money").count(), 1, "{extended}");
    assert_eq!(import(&["--format", "json"]).expect_code(2).json()["files"], json!([]));

    create(&others, "sales.orders", 1, "3600000");
    create(&others, "sales.trials", 1, "3600000");
    import(&["--env", "staging", "--bootstrap-servers", &others, "--registry-url", &other_registry.url]).expect_code(2);
    assert_contains(
        &read("topology.yaml"),
        &["sales.orders: { partitions: 1, retention: 1h }", "environments: [staging]"],
    );
    let plan = binary::run(&root, &["plan", "--env", "staging"]).expect_code(0).stdout;
    assert!(plan.contains("+ topic billing.bills") && !plan.contains("topic sales."), "{plan}");

    create(&servers, "sales.refunds", 1, "3600000");
    let anchored = read("topology.yaml").replace("\ntopics:\n", "\ntopics: &all\n");
    write(&root, "topology.yaml", &anchored);
    assert_contains(&import(&[]).expect_code(1).stderr, &["`topics` cannot be edited safely", "nothing was written"]);
    assert_eq!(read("topology.yaml"), anchored);
}

#[test]
fn patterns_select_the_acls_of_their_topics_and_text_keys_are_strings() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    let sections = "topics: { sales.orders: { key: string, value: string }, hr.pay: { value: string } }\naccess:\n  grants:\n    \
        - { principal: \"User:shop\", read: [\"sales.*\"], group: shop }\n    \
        - { principal: \"User:lake\", read: [sales.orders, hr.pay], group: lake }\n    \
        - { principal: \"User:payroll\", read: [hr.pay], group: payroll }\n  \
        quotas: [{ user: shop, consumer_byte_rate: 1MiB }, { user: payroll, consumer_byte_rate: 1MiB }]\n";
    let team = Team::new("all", &servers, sections);
    team.expect(&["apply", "--yes"], 0, &[]);
    team.expect(&["topic", "produce", "sales.orders", "one", "--key", "7f1c-größe"], 0, &[]);
    let home = folder(&[]);
    binary::run(home.path(), &["import", "sales", "--bootstrap-servers", &servers, "--include", "sales.*"])
        .expect_code(0);
    let manifest = fs::read_to_string(home.path().join("sales/topology.yaml")).expect("the manifest exists");
    assert_contains(&manifest, &["key: string", "group: shop", "user: shop", "\"User:lake\", read: [sales.orders] }"]);
    assert!(!manifest.contains("pay"), "{manifest}");
}

#[test]
fn topics_are_listed_and_described_and_an_error_is_json_too() {
    let cluster = cluster_with_authorizer();
    let servers = cluster.bootstrap_servers();
    create(&servers, "clicks", 2, "86400000");
    let home = folder(&[]);
    let run = |arguments: &[&str]| binary::run(home.path(), &[arguments, &["--bootstrap-servers", &servers]].concat());
    run(&["topic", "produce", "clicks", "one", "--partition", "1"]).expect_code(0);
    assert_contains(&run(&["topic", "list"]).expect_code(0).stdout, &["clicks  2           1         default  1d"]);
    let described = run(&["topic", "describe", "clicks", "--format", "json"]).expect_code(0).json();
    assert_eq!([&described["partitions"][0]["end_offset"], &described["partitions"][1]["end_offset"]], [0, 1]);
    let failed = run(&["topic", "describe", "click", "--format", "json"]).expect_code(2).json();
    assert_eq!([&failed["error"]["kind"], &failed["error"]["help"]], ["usage", "did you mean `clicks`?"]);
}
