//! The plan names what a Debezium source without `tables` loses, and recommends no reset.

use std::sync::Mutex;

use broker::Cluster;
use rdkafka::ClientConfig;
use rdkafka::admin::{AdminClient, AdminOptions};
use serde_json::{Map, Value, json};
use topology_tests::admin::block_on;
use topology_tests::mock_server::{MockServer, Request, Response};

use super::project::Project;

const CLASS: &str = "io.debezium.connector.postgresql.PostgresConnector";
const MYSQL: &str = "io.debezium.connector.mysql.MySqlConnector";

fn sections(tables: &str) -> String {
    format!(
        "topics: {{ db.s.a: {{ key: bytes, value: bytes }}, db.s.b: {{ key: bytes, value: bytes }} }}
connectors: {{ cdc: {{ class: {CLASS}, writes: [db.s.a, db.s.b], unchecked_keys: '*',
  config: {{ topic.prefix: db, plugin.name: pgoutput, table.include.list: '{tables}' }} }} }}"
    )
}

/// A worker whose only connector is paused, so that nothing waits for its tasks.
fn respond(connectors: &mut Map<String, Value>, request: &Request) -> Option<Value> {
    match request.route().as_str() {
        "GET /connector-plugins" => {
            Some(json!([CLASS, MYSQL].map(|class| json!({ "class": class, "type": "source" }))))
        }
        "GET /connectors" => Some(json!(connectors)),
        "GET /connectors/cdc" => Some(connectors.get("cdc")?["info"].clone()),
        "GET /connectors/cdc/status" => Some(connectors.get("cdc")?["status"].clone()),
        "DELETE /connectors/cdc" => connectors.remove("cdc"),
        "POST /connectors" => {
            let body: Value = serde_json::from_slice(&request.body).ok()?;
            let info = json!({ "config": body["config"], "type": "source" });
            connectors.insert("cdc".into(), json!({ "info": info, "status": { "connector": { "state": "PAUSED" } } }));
            Some(info)
        }
        route if route.ends_with("/config") => Some(json!([])),
        _ => Some(json!({ "configs": [], "offsets": [] })),
    }
}

#[test]
fn an_added_table_a_reset_and_a_recreation_name_their_losses() {
    let cluster = Cluster::builder().brokers(1).start().unwrap();
    let connectors = Mutex::new(Map::new());
    let worker = MockServer::start(move |request| {
        let body = respond(&mut connectors.lock().unwrap(), request);
        Some(body.map_or_else(|| Response::new(404, "{}"), |body| Response::new(200, body.to_string())))
    });
    let project =
        Project::new("losses", &cluster.bootstrap_servers(), &format!("connect: {{ url: '{}' }}", worker.url));
    project.declare(&sections("s.a"));
    assert!(!project.expect("apply --yes", 0, &[]).contains("offsets"));
    project.expect("connectors reset cdc --dry-run", 0, &["get no tombstone"]);
    project.expect("connectors snapshot cdc", 2, &["has no `tables`"]);

    project.declare(&sections("s.a,s.b"));
    let admin: AdminClient<_> =
        ClientConfig::new().set("bootstrap.servers", cluster.bootstrap_servers()).create().unwrap();
    block_on(admin.delete_topics(&["db.s.a"], &AdminOptions::new())).unwrap();
    let plan =
        project.expect("plan", 0, &["ALTER PUBLICATION dbz_publication", "so the topic lacks", "execute-snapshot"]);
    assert!(!plan.contains("connectors reset"), "{plan}");

    project.expect("destroy --yes", 0, &[]);
    project.expect("plan", 0, &["its offsets have stayed"]);

    let declare = |config: &str| {
        let config = format!("include.schema.changes: false{config}");
        project.declare(&sections("s.a,s.b").replace(CLASS, MYSQL).replace("plugin.name: pgoutput", &config));
    };
    for config in [", snapshot.locking.mode: none", ", snapshot.mode: no_data"] {
        declare(config);
        assert!(!project.expect("plan", 0, &[]).contains("global lock"), "{config}");
    }
    declare("");
    project.expect("apply --yes", 0, &["global lock", "READ COMMITTED"]);
    project.expect("connectors reset cdc --dry-run", 0, &["get no tombstone", "global lock"]);
}
