//! A sink with `table` gets a snapshot for a new field, and the rows that stay in its table are named. `destroy` deletes
//! it together with its running source.

use std::fs;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use broker::Cluster;
use rdkafka::ClientConfig;
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::{Map, Value, json};
use topology_tests::admin::block_on;
use topology_tests::mock_server::{MockServer, Request, Response};
use topology_tests::registry::Registry;

use super::project::Project;

/// The source has no address, so no database is read.
const CONNECTORS: &str = "connectors:
  db: { database: postgresql, tables: [s.a], unchecked_keys: '*', config: { slot.name: one, publication.name: two } }
  copy: { reads: [db.s.a], table: r.a, unchecked_keys: '*', config: { connection.url: 'jdbc:postgresql:first' } }
";

/// A worker whose connectors are paused, so that nothing waits for their tasks.
fn respond(connectors: &mut Map<String, Value>, request: &Request) -> Option<Value> {
    match request.route().split('/').collect::<Vec<_>>()[..] {
        ["GET ", "connector-plugins"] => Some(json!([
            { "class": "io.debezium.connector.postgresql.PostgresConnector", "type": "source" },
            { "class": "io.debezium.connector.jdbc.JdbcSinkConnector", "type": "sink" },
        ])),
        ["GET ", "connectors"] => Some(json!(connectors)),
        ["GET ", "connectors", name] => Some(connectors.get(name)?["info"].clone()),
        ["GET ", "connectors", name, "status"] => {
            connectors.get(name).map(|_| json!({ "connector": { "state": "PAUSED" } }))
        }
        ["POST ", "connectors"] => {
            let body: Value = serde_json::from_slice(&request.body).ok()?;
            let name = body["name"].as_str()?;
            let info = json!({ "config": body["config"], "type": if name == "db" { "source" } else { "sink" } });
            connectors.insert(name.into(), json!({ "info": info, "status": { "connector": { "state": "PAUSED" } } }));
            Some(info)
        }
        ["DELETE ", "connectors", name] => connectors.remove(name),
        [.., "config"] => Some(json!([])),
        _ => Some(json!({ "configs": [], "offsets": [] })),
    }
}

fn write_schema(project: &Project, name: &str, columns: &[&str]) {
    let properties: Map<_, _> = columns.iter().map(|it| ((*it).to_owned(), json!({ "type": "string" }))).collect();
    let title = if name == "s.a" { "Row" } else { "Key" };
    let schema = json!({ "title": title, "type": "object", "properties": properties, "required": ["id"], "additionalProperties": false });
    fs::create_dir_all(project.path("schemas/db")).expect("the directory is writable");
    fs::write(project.path(&format!("schemas/db/{name}.json")), schema.to_string()).expect("the file is writable");
}

/// A project that declares [`CONNECTORS`], on a worker that has `connectors` and refuses to update the sink.
fn project(servers: &str, connectors: Arc<Mutex<Map<String, Value>>>) -> (Project, Registry) {
    let registry = Registry::start(servers);
    let worker = MockServer::start(move |request| {
        if request.route() == "PUT /connectors/copy/config" {
            return Some(Response::new(400, "{}"));
        }
        let body = respond(&mut connectors.lock().expect("no handler panics"), request);
        Some(body.map_or_else(|| Response::new(404, "{}"), |body| Response::new(200, body.to_string())))
    });
    let environment = format!("registry: {{ url: '{}' }}, connect: {{ url: '{}' }}", registry.url, worker.url);
    let project = Project::new("sinks", servers, &environment);
    write_schema(&project, "s.a.key", &["id"]);
    write_schema(&project, "s.a", &["id"]);
    project.declare(CONNECTORS);
    (project, registry)
}

#[test]
fn a_later_row_stops_the_deletion_of_its_topic_and_a_later_heartbeat_does_not() {
    let cluster = Cluster::builder().brokers(1).start().unwrap();
    let servers = cluster.bootstrap_servers();
    let producer: BaseProducer = ClientConfig::new().set("bootstrap.servers", &servers).create().unwrap();
    let write = |topic| {
        producer.send(BaseRecord::to(topic).key("key").payload("value")).unwrap();
        producer.flush(Duration::from_mins(1)).unwrap();
    };
    let (project, _registry) = project(&servers, Arc::default());
    project.expect("apply --yes", 3, &["the source is paused", "run the same command again"]);
    let topics = ["db.s.a", "db.cdc-heartbeats.db"];
    topics.into_iter().for_each(write);
    let plan = format!("plan --destroy --accept-loss {} --output plan.json", topics.join(","));
    project.expect(&plan, 0, &[]);
    write(topics[0]);
    project.expect("apply plan.json", 1, &["db.s.a", "the plan counted 1"]);

    project.expect(&plan, 0, &[]);
    write(topics[1]);
    project.expect("apply plan.json", 0, &["Applied topic/db.cdc-heartbeats.db/delete"]);
}

#[test]
fn stale_rows_are_named_and_a_failed_sink_blocks_only_its_own_snapshot() {
    let cluster = Cluster::builder().brokers(1).start().unwrap();
    let servers = cluster.bootstrap_servers();
    let listed = Arc::default();
    let (project, _registry) = project(&servers, Arc::clone(&listed));
    assert!(!project.expect("plan", 0, &["empty `r.a` first"]).contains("has existed before"));
    let attempted = "the source is paused";
    project.expect("apply --yes", 3, &[attempted]);
    // Plans now have the snapshot, and every attempt at it still fails at once.
    listed.lock().unwrap()["db"]["status"] = json!({ "connector": { "state": "RUNNING" } });

    project.declare(&CONNECTORS.replace("first", "second"));
    project.expect("plan", 0, &["`topology connectors snapshot db s.a` afterwards"]);
    project.expect("apply --yes", 3, &["connector/copy/update", attempted]);
    write_schema(&project, "s.a", &["id", "coupon"]);
    assert!(!project.expect("plan", 0, &["adds `coupon`"]).contains("afterwards"));
    project.expect("apply --yes", 3, &["the snapshot may depend on it"]);

    let admin: AdminClient<_> = ClientConfig::new().set("bootstrap.servers", &servers).create().unwrap();
    block_on(admin.delete_topics(&["db.s.a"], &AdminOptions::new())).unwrap();
    project.expect("plan", 0, &["rows that a reader already has"]);
}

#[test]
fn a_purge_names_what_stays_in_the_databases() {
    let project = Project::new("sinks", "127.0.0.1:1", "");
    write_schema(&project, "s.a.key", &["id"]);
    write_schema(&project, "s.a", &["id"]);
    fs::write(project.path("topology.yaml"), format!("topology: sinks\nversion: 1\n{CONNECTORS}")).unwrap();
    let statements = [r#"TRUNCATE TABLE "r"."a";"#, "pg_drop_replication_slot('one'); DROP PUBLICATION two;"];
    project.expect("down --purge", 0, &statements);
}
