//! Tests the schemas and the checks that come from the database of a source.
//!
//! * [`remedies`]: each finding, and the statement that it recommends.
//! * [`refresh`]: the schema files after `ALTER TABLE`.
//! * [`types`]: the schemas against the records of Debezium.
//! * [`certificates`]: TLS, against the clients of the databases.

mod certificates;
mod refresh;
mod remedies;
mod types;

use std::collections::BTreeMap;
use std::fs;

use broker::Cluster;
use serde_json::{Value, json};
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::postgres::Postgres;
use topology_tests::registry::Registry;

use super::project::Project;

/// A project with the source `db`.
struct Shop {
    project: Project,
    /// The keys of the source besides `tables`, with its `config` left open.
    source: String,
    _registry: Registry,
}

impl Shop {
    fn new(cluster: &Cluster, workers: &str, source: String) -> Self {
        let registry = Registry::start(&cluster.bootstrap_servers());
        let environment = format!("registry: {{ url: '{}' }}, connect: {{ url: '{workers}' }}", registry.url);
        Self { project: Project::new("shop", &cluster.bootstrap_servers(), &environment), source, _registry: registry }
    }

    fn capture(&self, tables: &str, config: &str) {
        self.project.declare(&format!("connectors: {{ db: {{ tables: [{tables}], {}, {config} }} }} }}", self.source));
    }

    fn schema(&self, name: &str) -> Value {
        let text = fs::read(self.project.path(&format!("schemas/db/{name}.json"))).expect("the file was written");
        serde_json::from_slice(&text).expect("the file is JSON")
    }
}

fn cluster() -> Cluster {
    Cluster::builder().brokers(1).start().expect("the cluster starts")
}

fn source(database: &str, port: &str, user: &str) -> String {
    let name = if database == "postgresql" { "database.dbname: postgres," } else { "" };
    format!(
        "database: {database}, config: {{ database.hostname: 127.0.0.1, database.port: {port}, {name} \
         database.user: {user}, database.password: '${{SECRET}}'"
    )
}

fn postgres_source(postgres: &Postgres, user: &str) -> String {
    source("postgresql", &BTreeMap::from_iter(postgres.variables())["PGPORT"], user)
}

/// A worker that has no connectors, and accepts every configuration.
fn idle_worker() -> MockServer {
    MockServer::start(|request| {
        let body = match request.route().as_str() {
            "GET /connector-plugins" => {
                json!([{ "class": "io.debezium.connector.postgresql.PostgresConnector", "type": "source" }])
            }
            route if route.ends_with("/validate") => json!({ "configs": [] }),
            _ => json!({}),
        };
        Some(Response::new(200, body.to_string()))
    })
}

#[test]
fn an_unreachable_database_fails_only_the_schemas() {
    let cluster = cluster();
    let worker = idle_worker();
    let [port] = topology_tests::ports::free();
    let shop = Shop::new(&cluster, &worker.url, source("postgresql", &port.to_string(), "cdc"));
    shop.capture("public.orders, public.items", "database.initial.statements: '${file:worker.properties:sql}'");
    for command in ["plan", "drift --strict --detailed-exitcode", "connectors status"] {
        let output = shop.project.expect(command, 0, &[]);
        assert_eq!(output.matches("the database is not checked: cannot connect").count(), 1, "{output}");
    }
    shop.project.expect("connectors schemas", 3, &["cannot connect to `database.hostname`"]);
    shop.project.expect("connectors schemas other", 2, &["choose one of: db"]);
}
