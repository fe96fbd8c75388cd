//! Services on clusters with an authorizer. Each service is a principal with exactly the ACLs that are derived from a
//! manifest.
//!
//! `cargo test --workspace --features topology-tests/tls --test services -- derived_acls_are_`

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::time::Duration;

use broker::{Cluster, Listener, Protocol};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::{CreateAclsRequest, DeleteAclsRequest};
use kafka_protocol::protocol::StrBytes;
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::producer::{BaseProducer, FutureProducer, FutureRecord, Producer};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList, TopicPartitionListElem};
use rdkafka::types::RDKafkaErrorCode;
use serde_json::Value;
use topology_tests::kafka::{Kafka, distribution};
use topology_tests::{binary, poll, project, protocol};

use crate::fixtures::WRITE;
use crate::mock_registry::MockRegistry;
use crate::process::Service;
use crate::{admin, outbox};

const TIMEOUT: Duration = Duration::from_secs(10);

/// A manifest that describes the services of this binary.
const MANIFEST: &str = r"
topology: tests
version: 1
environments: { one: { cluster: { brokers: 1 } } }
defaults: { topics: { replication_factor: 1 } }
topics:
  orders: { value: string }
  copies: { value: string }
  invoices: { value: string }
  payments: { key: string, value: bytes }
  rates: { key: string, value: long, cleanup: compact }
  counts: { key: string, value: long }
  account-commands: { key: string, value: string }
  account-events: { key: string, value: string, retention: forever }
producers:
  writer: { topics: [orders] }
  caller: { topics: [account-commands] }
  bank: { topics: [payments], outbox: sqlite }
aggregates:
  account: { commands: account-commands, events: account-events, state: long, functions: account.rs, group: accounts }
processors:
  copier:
    group: copiers
    guarantee: exactly_once
    flow: { orders: { source: orders }, out: { from: orders, sink: copies } }
  counter:
    group: counters
    flow:
      incoming: { source: orders }
      by-customer: { from: incoming, key_by: event }
      rates: { table: rates }
      orders: { from: by-customer, aggregate: count(), into: long }
      rated: { from: orders, join: rates, map: event + other, into: long }
      out: { from: rated, sink: counts }
consumers:
  biller: { group: billers, topics: [copies], produces: [invoices] }
  fragile: { group: fragile, topics: [orders], on_error: { retry_topics: [1s], then: dead_letter } }
access: {}
";

/// The name and role of each service except `writer`, which only produces and is started last.
const SERVICES: [(&str, &str); 7] = [
    ("account", "account"),
    ("bank", "bank"),
    ("biller", "biller"),
    ("caller", "caller"),
    ("copier", "copier once"),
    ("counter", "counter"),
    ("fragile", "fragile"),
];

const AUTHORIZER: [(&str, &str); 2] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("super.users", "User:ANONYMOUS"),
];

/// The two listeners of a cluster with an authorizer: one for the super user, and one with SASL for services.
struct Listeners {
    superuser: String,
    sasl: String,
}

pub(crate) fn derived_acls_are_necessary_and_sufficient_on_the_embedded_cluster() {
    let listener = |protocol| Listener::new(protocol);
    let builder = Cluster::builder()
        .brokers(1)
        .listener(listener(Protocol::Plaintext))
        .listener(listener(Protocol::SaslPlaintext));
    let builder = AUTHORIZER.iter().fold(builder, |builder, (key, value)| builder.config(key, value));
    let builder = user_names().fold(builder, |builder, name| builder.user(&name, &name));
    let cluster = builder.config("group.initial.rebalance.delay.ms", "0").start().expect("a cluster starts");
    let listeners =
        Listeners { superuser: cluster.bootstrap_servers(), sasl: cluster.bootstrap_servers_of("SASL_PLAINTEXT") };
    assert_necessary_and_sufficient(&listeners, &apply(&listeners));
}

pub(crate) fn derived_acls_are_necessary_and_sufficient_on_apache_kafka() {
    let users: String = user_names().map(|name| format!(" user_{name}=\"{name}\"")).collect();
    let login = format!("org.apache.kafka.common.security.plain.PlainLoginModule required{users};");
    let kafka = Kafka::single(&[
        ("allow.everyone.if.no.acl.found", "false"),
        ("listener.name.sasl.plain.sasl.jaas.config", &login),
    ]);
    let cluster = Listeners { superuser: kafka.addresses()[0].clone(), sasl: kafka.sasl_addresses()[0].clone() };
    let acls = apply(&cluster);
    assert_eq!(list_acls(&cluster), acls.iter().map(format_acl).collect());
    assert_necessary_and_sufficient(&cluster, &acls);
}

/// The ACLs that Kafka's `AclCommand` lists, each as its resource pattern and its entry.
fn list_acls(cluster: &Listeners) -> BTreeSet<String> {
    let distribution = distribution();
    let mut tool = Command::new(&distribution.java.program);
    tool.args(["-XX:TieredStopAtLevel=1", "-cp", &distribution.class_path(), "org.apache.kafka.tools.AclCommand"]);
    let output = tool.args(["--bootstrap-server", &cluster.superuser, "--list"]).output().expect("Java starts");
    let (text, mut resource) = (String::from_utf8_lossy(&output.stdout), "");
    let entries = text.lines().map(str::trim).filter_map(|line| {
        resource = line.split('`').nth(1).unwrap_or(resource);
        line.starts_with("(principal=").then(|| format!("{resource} {line}"))
    });
    entries.collect()
}

/// Formats an ACL of the plan as `AclCommand` prints it.
fn format_acl(acl: &Value) -> String {
    let text = |key: &str| acl[key].as_str().expect("the field is a string");
    let [resource, pattern, operation] = ["resource", "pattern", "operation"].map(|key| text(key).to_uppercase());
    format!(
        "ResourcePattern(resourceType={resource}, name={}, patternType={pattern}) (principal={}, host=*, \
         operation={operation}, permissionType=ALLOW)",
        text("name"),
        text("principal")
    )
}

/// The user of each service. A user's password is its name.
fn user_names() -> impl Iterator<Item = String> {
    SERVICES.iter().map(|(name, _)| *name).chain(["writer"]).map(|name| format!("tests-{name}"))
}

/// Asserts that the services work with `acls`, and that each ACL's operation is denied once that ACL is deleted.
fn assert_necessary_and_sufficient(cluster: &Listeners, acls: &[Value]) {
    exercise_services(cluster);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be created");
    for acl in acls {
        set_acl(cluster, acl, false);
        poll::until(&format!("the operation is denied without {acl}"), 60, || {
            match runtime.block_on(attempt(cluster, acl, acls)) {
                Err(error) if is_denial(&error) => Ok(()),
                response => Err(format!("{response:?}")),
            }
        });
        set_acl(cluster, acl, true);
    }
}

/// Applies the manifest, and asserts that the next plan is empty. Returns the plan steps that create ACLs.
fn apply(cluster: &Listeners) -> Vec<Value> {
    let folder = project::manifest(MANIFEST);
    let rules = "impl crate::Aggregate for crate::Account {}";
    fs::write(folder.path().join("account.rs"), rules).expect("the temporary directory is writable");
    let run = |arguments: &[&str]| {
        binary::run(folder.path(), &[arguments, &["--bootstrap-servers", &cluster.superuser]].concat())
    };
    let plan = run(&["plan", "--format", "json"]).expect_code(0).stdout;
    run(&["apply", "--yes"]).expect_code(0);
    run(&["plan", "--detailed-exitcode"]).expect_code(0);
    let plan: Value = serde_json::from_str(&plan).expect("the output is JSON");
    let steps = plan["steps"].as_array().expect("the plan has steps").iter();
    steps.filter(|step| step["kind"] == "grant_right").cloned().collect()
}

/// Runs every service through all of its operations, which shows that the ACLs are sufficient.
fn exercise_services(cluster: &Listeners) {
    let folder = tempfile::tempdir().expect("a temporary directory can be created");
    let database = format!("sqlite://{}/bank.db?mode=rwc", folder.path().display());
    outbox::prepare(&database);
    let registry = MockRegistry::start();
    registry.set_up(true);
    let start = |name: &str, role: &str| {
        let user = format!("tests-{name}");
        let login = [
            ("TOPOLOGY_SECURITY_PROTOCOL", "sasl_plaintext"),
            ("TOPOLOGY_SASL_MECHANISM", "PLAIN"),
            ("TOPOLOGY_SASL_USERNAME", &user),
            ("TOPOLOGY_SASL_PASSWORD", &user),
        ];
        let state = folder.path().join(name).to_string_lossy().into_owned();
        let others = [
            ("TOPOLOGY_SCHEMA_REGISTRY_URL", registry.url()),
            ("TOPOLOGY_STATE_FOLDER", &state),
            (outbox::DATABASE, &database),
            (WRITE, "100:10"),
        ];
        Service::start(role, &cluster.sasl, &[&login[..], &others].concat())
    };
    admin::write(&cluster.superuser, "orders", 0, &["1", "2", "3"]);
    let services = SERVICES.map(|(name, role)| start(name, role));
    let log = || services.iter().map(Service::output).collect::<String>();
    for (topic, minimum) in [("invoices", 3), ("counts", 3), ("account-events", 3), ("payments", 10)] {
        poll::until(&format!("`{topic}` has records"), 60, || {
            let found = admin::end_offset(&cluster.superuser, topic, 0);
            if found >= minimum { Ok(()) } else { Err(format!("{found}\n{}", log())) }
        });
    }
    let [.., counter, fragile] = services;
    request_savepoint(cluster, &counter);
    // The counter would stop at the record `panic`, which is not a number.
    drop(counter.stop());
    fragile.wait_for("handled 3 at", 1);
    admin::write(&cluster.superuser, "orders", 0, &["panic"]);
    poll::until("the record is dead-lettered", 60, || {
        let dead_letters = admin::committed_pairs(&cluster.superuser, "fragile-dead-letters").len();
        if dead_letters == 1 { Ok(()) } else { Err(fragile.output()) }
    });
    let writer = start("writer", "writer");
    writer.wait_for("written 100, refused 0, others 0", 1);
}

/// Renews a request for a savepoint until the counter has answered it.
fn request_savepoint(cluster: &Listeners, counter: &Service) {
    const GROUP: &str = "counters.savepoint";
    let client: BaseConsumer = admin::client(&cluster.superuser, &[("group.id", GROUP)]);
    poll::until("the counter answers the request", 90, || {
        let mut request = TopicPartitionList::new();
        for changelog in ["counters-orders-changelog", "counters-rates-changelog"] {
            let mut element = request.add_partition(changelog, 0);
            element.set_offset(Offset::Offset(0)).expect("the offset is valid");
            element.set_metadata(format!("savepoint1=1,0,{}", fastrand::u64(..)));
        }
        client.commit(&request, CommitMode::Sync).map_err(|error| error.to_string())?;
        admin::committed_offset(&cluster.superuser, GROUP, "orders", 0).ok_or_else(|| counter.output())
    });
}

fn set_acl(cluster: &Listeners, acl: &Value, is_granted: bool) {
    let text = |key: &str| StrBytes::from_string(acl[key].as_str().expect("the field is a string").to_owned());
    let number = |key: &str, codes: &[(&str, i8)]| {
        codes.iter().find(|(name, _)| acl[key] == **name).expect("the name has a protocol code").1
    };
    let resource = number("resource", &[("topic", 2), ("group", 3), ("transactional_id", 5)]);
    let pattern = number("pattern", &[("literal", 3), ("prefixed", 4)]);
    let operation = number("operation", &[("read", 3), ("write", 4), ("delete", 6), ("describe", 8)]);
    if is_granted {
        let creation = AclCreation::default().with_resource_type(resource).with_resource_name(text("name"));
        let creation = creation.with_resource_pattern_type(pattern).with_principal(text("principal"));
        let creation = creation.with_host(text("host")).with_operation(operation).with_permission_type(3);
        let response =
            protocol::request(&cluster.superuser, 1, &CreateAclsRequest::default().with_creations(vec![creation]));
        assert_eq!(response.results[0].error_code, 0);
        return;
    }
    let filter = DeleteAclsFilter::default().with_resource_type_filter(resource);
    let filter = filter.with_resource_name_filter(Some(text("name"))).with_pattern_type_filter(pattern);
    let filter = filter.with_principal_filter(Some(text("principal"))).with_host_filter(Some(text("host")));
    let filter = filter.with_operation(operation).with_permission_type(3);
    let response = protocol::request(&cluster.superuser, 1, &DeleteAclsRequest::default().with_filters(vec![filter]));
    assert_eq!(response.filter_results[0].matching_acls.len(), 1, "{acl}");
}

/// Attempts the operation that `acl` allows, as its principal.
async fn attempt(cluster: &Listeners, acl: &Value, acls: &[Value]) -> KafkaResult<()> {
    let text = |key: &str| acl[key].as_str().expect("the field is a string");
    let (name, user) = (text("name"), text("principal").trim_start_matches("User:"));
    let at = |topic: &str, offset| {
        let mut offsets = TopicPartitionList::new();
        offsets.add_partition_offset(topic, 0, offset).map(|()| offsets)
    };
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", &cluster.sasl).set("security.protocol", "sasl_plaintext");
    config.set("sasl.mechanism", "PLAIN").set("sasl.username", user).set("sasl.password", user);
    match (text("resource"), text("operation")) {
        ("topic", "read") => {
            let consumer: BaseConsumer = config.set("group.id", "nobody").create()?;
            consumer.assign(&at(name, Offset::Beginning)?)?;
            consumer.poll(TIMEOUT).transpose().map(drop)
        }
        ("topic", "write") => {
            let producer: FutureProducer = config.create()?;
            let sent = producer.send(FutureRecord::<(), _>::to(name).payload("x"), TIMEOUT).await;
            sent.map(drop).map_err(|(error, _)| error)
        }
        ("topic", _) => {
            let admin: AdminClient<DefaultClientContext> = config.create()?;
            let deleted = admin.delete_records(&at(name, Offset::Offset(0))?, &AdminOptions::new()).await?;
            deleted.elements().iter().try_for_each(TopicPartitionListElem::error)
        }
        ("group", "delete") => {
            let admin: AdminClient<DefaultClientContext> = config.create()?;
            let deleted = admin.delete_groups(&[name], &AdminOptions::new()).await?;
            deleted.into_iter().try_for_each(|group| group.map(drop).map_err(|(_, code)| KafkaError::Global(code)))
        }
        ("group", _) => {
            let consumer: BaseConsumer = config.set("group.id", name).create()?;
            let is_own_topic = |other: &&Value| other["principal"] == acl["principal"] && other["resource"] == "topic";
            let topic = acls.iter().find(is_own_topic).expect("the principal has an ACL on a topic");
            consumer.subscribe(&[topic["name"].as_str().expect("the field is a string")])?;
            consumer.poll(TIMEOUT).transpose().map(drop)
        }
        _ => {
            let suffix = if text("pattern") == "prefixed" { "0" } else { "" };
            let producer: BaseProducer = config.set("transactional.id", format!("{name}{suffix}")).create()?;
            producer.init_transactions(TIMEOUT)
        }
    }
}

fn is_denial(error: &KafkaError) -> bool {
    use RDKafkaErrorCode::{GroupAuthorizationFailed, TopicAuthorizationFailed, TransactionalIdAuthorizationFailed};
    let denials = [GroupAuthorizationFailed, TopicAuthorizationFailed, TransactionalIdAuthorizationFailed];
    error.rdkafka_error_code().is_some_and(|code| denials.contains(&code))
}
