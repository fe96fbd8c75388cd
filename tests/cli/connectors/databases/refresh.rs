//! Refreshes the schema files of a table that changes, and has the registry check each version.

use std::collections::BTreeMap;
use std::fs;

use database::internal::{Catalog, Dialect, Source, read};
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

    project.expect("connectors schemas", 0, &["created schemas/db/public.t.key.json", "more digits in `rate` than"]);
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
    project.expect("drift --detailed-exitcode", 2, &["public.t.json` is outdated", "rebuild and deploy the readers"]);
    let changes = "`gone` was dropped, `count` was altered, `price` was altered, `new` was added";
    assert!(!project.expect("connectors schemas", 0, &[changes]).contains("more digits"));
    let schema = shop.schema("public.t");
    assert_eq!(schema["title"], "Row");
    assert_eq!(schema["required"], json!(["a", "b"]));
    assert_eq!(schema["properties"]["count"]["description"], "Pieces.");
    assert_eq!(schema["properties"]["rate"], edited["properties"]["rate"]);
    assert_eq!(schema["properties"]["gone"], json!({ "type": "string", "x-topology-dropped": true }));
    project.expect("apply --yes --skip-connectors", 0, &["db.public.t-value", "schema::roll-out"]);
    project.expect("drift --detailed-exitcode", 0, &[]);

    postgres.query("ALTER TABLE t DROP price, ADD shares numeric(65,30)[]");
    project.expect("connectors schemas", 0, &["`price` was dropped", "more digits in `shares` than"]);
    let output = project.expect("apply --yes --skip-connectors", 0, &["db.public.t-value"]);
    assert!(!output.contains("schema::"), "{output}");

    postgres.query("ALTER TABLE t ALTER count TYPE text");
    project.expect("connectors schemas", 0, &["`count` has another encoding", "set another `topic.prefix`"]);
    project.expect("plan", 1, &["db.public.t-value"]);
    shop.capture("public.t", "topic.prefix: second");
    project.expect("plan", 0, &["second.public.t-value"]);
}

#[tokio::test]
async fn a_renamed_enum_value_changes_the_rows_and_an_added_one_does_not() {
    let postgres = Postgres::for_replication(SECRET);
    let variables = BTreeMap::from_iter(postgres.variables());
    let port = variables["PGPORT"].as_str();
    let login =
        [("hostname", "127.0.0.1"), ("port", port), ("dbname", "postgres"), ("user", "bank"), ("password", SECRET)];
    let mut fingerprints = Vec::new();
    for statement in [
        "CREATE TYPE state AS ENUM ('new'); CREATE TABLE t (id int PRIMARY KEY, states state[])",
        "ALTER TYPE state ADD VALUE 'draft' BEFORE 'new'",
        "ALTER TYPE state RENAME VALUE 'new' TO 'open'; ALTER TYPE state ADD VALUE 'new'",
    ] {
        postgres.query(statement);
        let settings = login.map(|(key, value)| (format!("database.{key}"), value.to_owned()));
        let source = Source::new(Dialect::PostgreSql, vec!["public.t".to_owned()], settings.into()).unwrap();
        let (_, catalog) = read(vec![("db".to_owned(), source)]).await.remove(0);
        fingerprints.push(catalog.unwrap().fingerprint("public.t").unwrap());
    }
    assert!(!Catalog::has_changed(&fingerprints[0], &fingerprints[1]));
    assert!(Catalog::has_changed(&fingerprints[0], &fingerprints[2]));
}
