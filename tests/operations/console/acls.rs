//! Checks that the page `/acls` decides as the cluster's authorizer does.

use broker::{Cluster, Listener, Protocol};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{MetadataRequest, TopicName};
use kafka_protocol::protocol::StrBytes;
use serde_json::{Value, json};
use topology_tests::binary::assert_contains;
use topology_tests::protocol::Connection;
use topology_tests::scenarios::permissions::acls;
use topology_tests::team::Team;

use super::Console;

const USERS: [&str; 4] = ["alice", "bob", "carol", "dave"];
const TOPICS: [&str; 7] = ["payments", "payments-eu", "pay", "orders", "open", "hr", "closed"];

/// The operations on a topic, with their bits in a Metadata response.
const OPERATIONS: [(&str, i32); 8] = [
    ("read", 3),
    ("write", 4),
    ("create", 5),
    ("delete", 6),
    ("alter", 7),
    ("describe", 8),
    ("describe_configs", 10),
    ("alter_configs", 11),
];

/// The ACLs of another team. No entry names `dave`.
const ACLS: [&str; 16] = [
    "principal: 'User:alice', allow: read, topic: 'pay*'",
    "principal: 'User:alice', deny: read, topic: payments-eu",
    "principal: 'User:alice', allow: alter_configs, topic: orders",
    "principal: 'User:alice', allow: delete, topic: orders",
    "principal: 'User:bob', allow: all, topic: '*'",
    "principal: 'User:bob', deny: write, topic: 'payments*', host: 127.0.0.1",
    "principal: 'User:bob', deny: read, topic: orders, host: 10.0.0.7",
    "principal: 'User:bob', deny: describe, topic: hr",
    "principal: 'User:carol', allow: read, topic: payments, host: 10.0.0.7",
    "principal: 'User:carol', allow: write, topic: payments, host: 127.0.0.1",
    "principal: 'User:carol', allow: read, group: orders",
    "principal: 'User:carol', deny: write, topic: open",
    "principal: 'User:*', allow: [read, write], topic: open",
    "principal: 'User:*', deny: all, topic: closed",
    "principal: 'User:*', deny: alter, topic: 'o*'",
    "principal: 'User:<img src=x>', allow: read, topic: payments",
];

#[test]
fn the_acl_page_decides_as_the_authorizer_does() {
    let builder = Cluster::builder()
        .brokers(1)
        .listener(Listener::new(Protocol::Plaintext))
        .listener(Listener::new(Protocol::SaslPlaintext))
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS");
    let cluster =
        USERS.iter().fold(builder, |builder, user| builder.user(user, "secret")).start().expect("a cluster starts");
    let (admin, sasl) = (cluster.bootstrap_servers(), cluster.bootstrap_servers_of("SASL_PLAINTEXT"));
    let topics = TOPICS.map(|topic| format!("{topic}: {{ value: string }}")).join(", ");
    let other = Team::new("other", &admin, &format!("topics: {{ {topics} }}\n{}", acls(&ACLS)));
    other.expect(&["apply", "--yes"], 0, &[]);
    let shop = "topics: { payments: { value: string } }\nconsumers: { billing: { topics: [payments] } }\naccess: {}\n";
    let shop = Team::new("shop", &admin, shop);
    let console = Console::start_in(shop.folder(), &[], &[]);

    for topic in TOPICS {
        let access = console.document(&format!("/api/acls?topic={topic}"));
        for user in USERS {
            let authorized = authorized_operations(&sasl, user, topic);
            // Without Describe, the broker reports no other operation.
            for (operation, bit) in OPERATIONS.iter().filter(|(name, _)| authorized.is_some() || *name == "describe") {
                let expected = authorized.is_some_and(|bits| bits >> bit & 1 == 1);
                assert_eq!(allows(&access, user, operation), expected, "{user} {operation} {topic}: {access:#}");
            }
        }
    }
    // The DENY rules of `User:*` override none of Alice's ALLOW rules.
    console.wait_for_text("/acls?principal-search=alice", "1 DENY");
    // Bob's three DENY rules, and both of `User:*`.
    console.wait_for_text("/acls?principal-search=bob", "5 DENY");
    let page = console.get("/acls?topic=payments", None).1;
    for text in ["only from 10.0.0.7", "except from 127.0.0.1", "User:&lt;img src=x&gt;", "super.users", "Undeclared"] {
        assert!(page.contains(text) && !page.contains("<img"), "{text}: {page}");
    }
    assert!(page.contains("Anyone without a login"), "User:ANONYMOUS is a super user: {page}");
    let missing = console.get("/acls?view=all&status=Missing", None).1;
    assert!(missing.contains("consumes the topic (line 6)") && !missing.contains("User:alice"), "{missing}");
    let access = console.document("/api/acls?topic=payments");
    assert!(!allows(&access, "shop-billing", "read"), "a missing ACL allows nothing: {access:#}");

    let login = "security: { protocol: sasl_plaintext, mechanism: plain, username: dave, password: \"${PASSWORD}\" }, brokers: 1";
    topology_tests::project::edit(&shop.folder().join("topology.yaml"), "brokers: 1", login);
    let console =
        Console::start_in(shop.folder(), &[], &[("TOPOLOGY_BOOTSTRAP_SERVERS", &sasl), ("PASSWORD", "secret")]);
    let page = console.get("/acls?topic=payments", None).1;
    assert!(page.contains("needs Describe on the cluster") && page.contains("Unknown"), "{page}");
}

#[test]
fn without_an_authorizer_anyone_has_access() {
    let cluster = Cluster::builder().brokers(1).start().expect("a cluster starts");
    let servers = cluster.bootstrap_servers();
    let services = "consumers: { billing: { topics: [orders] }, archive: { topics: [orders] } }";
    let shop = Team::new("shop", &servers, &format!("topics: {{ orders: {{ value: string }} }}\n{services}\n"));
    let console = Console::start_in(shop.folder(), &[], &[]);
    let page = console.get("/acls?topic=orders", None).1;
    assert_contains(&page, &["The cluster has no authorizer", "Anyone", "User:shop-billing", "consumes the topic"]);
    let page = console.get("/acls?search=BILLING", None).1;
    assert!(page.contains("User:shop-billing") && !page.contains("User:shop-archive"), "{page}");

    let nowhere = tempfile::tempdir().expect("a temporary directory");
    let console = Console::start_in(nowhere.path(), &["--bootstrap-servers", &servers], &[]);
    for path in ["/acls", "/drift", "/cost"] {
        let (status, page) = console.get(path, None);
        assert!(status == 200 && page.contains("--manifest"), "{path}: {page}");
    }
}

#[test]
fn acls_that_the_manifest_does_not_manage_are_no_problem() {
    let builder = Cluster::builder()
        .brokers(1)
        .config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer")
        .config("super.users", "User:ANONYMOUS");
    let cluster = builder.start().expect("a cluster starts");
    let shop = "topics: { payments: { value: string } }\nconsumers: { billing: { topics: [payments] } }\n";
    let servers = cluster.bootstrap_servers();
    let shop = Team::new("shop", &servers, shop);
    shop.expect(&["apply", "--yes"], 0, &[]);
    let console = Console::start_in(shop.folder(), &[], &[]);
    for (path, expected) in [
        ("/acls", "Principals</dt><dd>1<"),
        ("/acls?view=all&status=Not%20managed", "User:shop-billing"),
        ("/acls?topic=payments", ">Allowed<"),
    ] {
        let page = console.get(path, None).1;
        let content = page.split("<main").nth(1).unwrap_or_default();
        assert!(content.contains(expected) && !content.contains(" bad\""), "{path}: {content}");
    }
}

/// Whether the console shows the operation as allowed for a user who connects from this machine.
fn allows(access: &Value, user: &str, operation: &str) -> bool {
    let rows = access["acls"]["principals"].as_array().expect("there is a list of principals");
    let row = |principal: &str| rows.iter().find(|row| row["principal"] == principal);
    let Some(row) = row(&format!("User:{user}")).or_else(|| row("User:*")) else { return false };
    let decision = &row["operations"][operation];
    let names_this_host = decision["hosts"].as_array().is_some_and(|hosts| hosts.contains(&json!("127.0.0.1")));
    match decision["decision"].as_str().expect("every operation has a decision") {
        "allowed" => true,
        "allowed_from" => names_this_host,
        "allowed_except" => !names_this_host,
        _ => false,
    }
}

/// The operations that the broker authorizes for a user (KIP-430), or `None` if the user may not describe the topic.
fn authorized_operations(server: &str, user: &str, topic: &'static str) -> Option<i32> {
    let mut connection = Connection::connect(server, user);
    assert_eq!(connection.authenticate(user, "secret").expect("the broker responds").error_code, 0);
    let topic = MetadataRequestTopic::default().with_name(Some(TopicName(StrBytes::from_static_str(topic))));
    let request =
        MetadataRequest::default().with_topics(Some(vec![topic])).with_include_topic_authorized_operations(true);
    let topic = connection.request(8, &request).expect("the broker responds").topics.remove(0);
    (topic.error_code == 0).then_some(topic.topic_authorized_operations)
}
