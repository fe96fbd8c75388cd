//! Compares the derived schemas with what Debezium writes in a snapshot and from the log.
//!
//! Each line of a file in `tests/fixtures/column-types` has a column type, an SQL value, its logical type and its JSON.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;
use topology_tests::connect::Connect;
use topology_tests::mariadb::MariaDb;
use topology_tests::postgres::Postgres;
use topology_tests::{binary, poll};

use super::{Shop, cluster, postgres_source, source};
use crate::connectors::project::SECRET;

#[test]
fn schemas_describe_the_records_of_postgresql() {
    let postgres = Postgres::for_replication(SECRET);
    postgres.query(
        "CREATE SCHEMA shop; CREATE EXTENSION hstore; CREATE EXTENSION citext; CREATE TYPE mood AS ENUM ('ok'); \
         CREATE TYPE pair AS (a int, b int); CREATE DOMAIN price AS numeric(8,2); CREATE DOMAIN moment AS timestamp(3)",
    );
    compare(("postgres", "3.6.0.Final"), postgres_source(&postgres, "bank"), |sql| postgres.query(sql));
}

#[test]
fn schemas_describe_the_records_of_mariadb() {
    let mariadb = MariaDb::start(SECRET);
    compare(("mariadb", "3.5.0.Final"), source("mariadb", &mariadb.port().to_string(), "cdc"), |sql| {
        mariadb.query(sql)
    });
}

fn compare(plugin: (&str, &str), source: String, query: impl Fn(&str) -> String) {
    let file = binary::repository().join(format!("tests/fixtures/column-types/{}.txt", plugin.0));
    let text = fs::read_to_string(file).expect("the fixture exists");
    let columns: Vec<Vec<&str>> = text.lines().map(|line| line.split('|').map(str::trim).collect()).collect();
    let declared: String = columns.iter().enumerate().map(|(index, it)| format!("c{index} {}, ", it[0])).collect();
    let values: String = columns.iter().map(|column| format!(", {}", column[1])).collect();
    query(&format!("CREATE TABLE shop.t (a int, b int, {declared} PRIMARY KEY (b, a))"));
    query(&format!("INSERT INTO shop.t VALUES (1, 0{values})"));

    let cluster = cluster();
    let worker = Connect::with_debezium(&cluster.bootstrap_servers(), BTreeMap::new(), &[plugin]);
    let shop = Shop::new(&cluster, &worker.url(), source);
    shop.capture("shop.t", "");
    shop.project.expect("connectors schemas", 0, &[]);
    shop.project.expect("apply --yes", 0, &[]);
    query(&format!("INSERT INTO shop.t VALUES (2, 0{values}); INSERT INTO shop.t (a, b) VALUES (3, 0)"));
    let records = poll::until("the topic has three rows", 120, || {
        let output = shop.project.expect("topic tail db.shop.t --until-end --format json", 0, &[]);
        let records: Vec<Value> = output.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        if (1..=3).all(|a| records.iter().any(|it| it["value"]["a"] == a)) { Ok(records) } else { Err(output) }
    });

    let schema = shop.schema("shop.t");
    let names = |object: &Value| object.as_object().map(|object| object.keys().cloned().collect::<Vec<_>>());
    for record in &records {
        assert_eq!(names(&record["key"]), names(&shop.schema("shop.t.key")["properties"]));
        assert_eq!(jsonschema::validate(&schema, &record["value"]).map_err(|error| error.to_string()), Ok(()));
        for (index, column) in columns.iter().enumerate().filter(|_| record["value"]["a"] != 3) {
            let name = format!("c{index}");
            let property = &schema["properties"][&name];
            let logical = property.get("items").unwrap_or(property)["x-topology-type"].as_str().unwrap_or_default();
            assert_eq!([logical, &record["value"][&name].to_string()], column[2..], "{}", column[0]);
        }
    }
}
