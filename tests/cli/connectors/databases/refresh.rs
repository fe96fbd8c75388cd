//! Refreshes the schema files of a table that changes, and has the registry check each version.

use std::fs;

use serde_json::json;
use topology_tests::postgres::Postgres;

use super::{Shop, cluster, idle_worker, postgres_source};
use crate::connectors::project::SECRET;

#[test]
fn a_refreshed_schema_accepts_earlier_records_and_keeps_edits() {
    let postgres = Postgres::for_replication(SECRET);
    postgres.query(
        "CREATE TABLE t (a int, b uuid, gone text NOT NULL, rate numeric, count int2 NOT NULL, price numeric(8,2), \
         hidden text, PRIMARY KEY (b, a))",
    );
    let cluster = cluster();
    let worker = idle_worker();
    let source = postgres_source(&postgres, "bank").replace("${SECRET}", "${file:login.properties:password}");
    let shop = Shop::new(&cluster, &worker.url, source);
    let project = &shop.project;
    shop.capture("public.t, public.absent", "");
    fs::write(project.path("login.properties"), "password=hunter2-wrong").unwrap();
    project.expect("connectors schemas", 3, &["refuses `database.user`"]);
    fs::write(project.path("login.properties"), format!("password = {SECRET}\npassword2=other")).unwrap();
    project.expect("connectors schemas", 1, &["no table `public.absent`"]);
    project.expect("plan", 1, &["no table `public.absent`"]);
    shop.capture("public.t", "column.exclude.list: '.*HIDDEN'");
    project.expect("connectors schemas --check", 1, &["missing schemas/db/public.t.json"]);
    assert!(!project.path("schemas").exists());

    project.expect("connectors schemas", 0, &["created schemas/db/public.t.key.json"]);
    assert_eq!(shop.schema("public.t.key")["required"], json!(["b", "a"]));
    let mut edited = shop.schema("public.t");
    assert!(edited["properties"]["hidden"].is_null());
    edited["title"] = json!("Row");
    edited["properties"]["count"]["description"] = json!("Pieces.");
    edited["properties"]["rate"]["x-topology-scale"] = json!(4);
    fs::write(project.path("schemas/db/public.t.json"), edited.to_string()).unwrap();
    project.expect("connectors schemas --check", 0, &["2 schema files are up to date"]);
    project.expect("apply --yes --skip-connectors", 0, &[]);

    postgres.query(
        "ALTER TABLE t DROP gone, ADD new date NOT NULL, ALTER count TYPE int8, ALTER count DROP NOT NULL, \
         ALTER rate SET NOT NULL, ALTER price TYPE numeric(9,3)",
    );
    project.expect("drift --detailed-exitcode", 2, &["public.t.json` is outdated"]);
    let changes = "`gone` was dropped, `count` was altered, `price` was altered, `new` was added";
    project.expect("connectors schemas", 0, &[changes]);
    let schema = shop.schema("public.t");
    assert_eq!(schema["title"], "Row");
    assert_eq!(schema["required"], json!(["a", "b"]));
    assert_eq!(schema["properties"]["count"]["description"], "Pieces.");
    assert_eq!(schema["properties"]["rate"], edited["properties"]["rate"]);
    project.expect("apply --yes --skip-connectors", 0, &["db.public.t-value"]);
    project.expect("drift --detailed-exitcode", 0, &[]);

    postgres.query("ALTER TABLE t ALTER count TYPE text");
    project.expect("connectors schemas", 0, &["`count` has another encoding", "set another `topic.prefix`"]);
    project.expect("plan", 1, &["db.public.t-value"]);
    shop.capture("public.t", "topic.prefix: second");
    project.expect("plan", 0, &["second.public.t-value"]);
}
