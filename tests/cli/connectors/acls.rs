//! Runs a real worker whose principal has exactly the derived ACLs.

use std::collections::BTreeMap;
use std::fs;

use broker::{Cluster, Listener, Protocol};
use topology_tests::connect::Connect;
use topology_tests::poll;

use super::project::Project;

const DECLARED: &str = "access: {}
topics: { lines: { value: string, partitions: 3 }, failed: { value: string } }
connectors:
  tail: { class: FileStreamSource, writes: [lines], config: { file: '${HERE}/in', topic: lines } }
  archive:
    class: FileStreamSink
    reads: [lines]
    tasks: 2
    config: { file: '${HERE}/out', consumer.override.isolation.level: read_committed }
  parser:
    class: FileStreamSink
    reads: [lines]
    dead_letters: failed
    config:
      file: '${HERE}/parsed'
      consumer.override.isolation.level: read_committed
      value.converter: org.apache.kafka.connect.json.JsonConverter
      value.converter.schemas.enable: false
      errors.tolerance: all";

/// The login of each client of a worker, and transactions for its sources.
fn worker_properties() -> BTreeMap<String, String> {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    let login = [
        ("security.protocol", "SASL_PLAINTEXT".to_owned()),
        ("sasl.mechanism", "PLAIN".to_owned()),
        ("sasl.jaas.config", format!(r#"{module} required username="shop-connect" password="secret";"#)),
    ];
    let clients = ["", "producer.", "consumer.", "admin."].into_iter();
    let logins = clients.flat_map(|client| login.clone().map(|(key, value)| (format!("{client}{key}"), value)));
    logins.chain([("exactly.once.source.support".to_owned(), "enabled".to_owned())]).collect()
}

#[test]
fn derived_acls_suffice_for_a_worker_with_exactly_once_sources() {
    let [open, secured] = [Protocol::Plaintext, Protocol::SaslPlaintext].map(Listener::new);
    let builder = Cluster::builder().brokers(3).listener(open).listener(secured).user("shop-connect", "secret");
    let builder = builder.config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let cluster = builder.config("super.users", "User:ANONYMOUS").start().unwrap();
    let project = |url: &str| {
        let config = "group.id: connect, config.storage.topic: connect-configs, offset.storage.topic: connect-offsets, \
                      status.storage.topic: connect-status, exactly.once.source.support: enabled";
        let connect = format!("connect: {{ url: '{url}', image: connect, config: {{ {config} }} }}");
        let project = Project::new("shop", &cluster.bootstrap_servers(), &connect);
        project.declare(DECLARED);
        project
    };
    project("http://connect.invalid").expect("apply --yes --skip-connectors", 0, &["connect-configs"]);

    let connect = Connect::start_with(&cluster.bootstrap_servers_of("SASL_PLAINTEXT"), worker_properties());
    let project = project(&connect.url());
    let wait_for_lines = |count: usize| {
        poll::until(&format!("{count} lines are copied"), 60, || {
            let text = fs::read_to_string(project.path("out")).unwrap_or_default();
            if text.lines().count() == count { Ok(()) } else { Err(text + &connect.log()) }
        });
    };
    fs::write(project.path("in"), "1\nnot JSON\n").unwrap();
    project.expect("apply --yes", 0, &["3 of 3 steps done"]);
    wait_for_lines(2);
    project.expect("topic tail failed --from earliest --limit 1", 0, &["not JSON"]);
    project.expect("connectors reset tail --yes", 0, &["its status is running"]);
    wait_for_lines(4);
    project.expect("connectors reset archive --yes", 0, &["its status is running"]);
    wait_for_lines(8);

    let topics = "topics: { offsets: { key: bytes, value: bytes, cleanup: compact }, ";
    let source = "writes: [lines, offsets], config: { offsets.storage.topic: offsets, ";
    project.declare(&DECLARED.replace("topics: { ", topics).replace("writes: [lines], config: { ", source));
    project.expect("apply --yes", 0, &[]);
    // The new topic has no offsets, so the source reads its file again.
    wait_for_lines(10);
    project.expect("topic tail offsets --from earliest --limit 1", 0, &[]);
    assert!(!connect.log().contains("AuthorizationException"), "{}", connect.log());
}
