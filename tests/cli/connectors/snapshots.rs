//! Breaks the stream of a source in each known way. One `apply` then makes its topics equal to its tables.

mod harm;

use std::collections::BTreeMap;

use serde_json::Value;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::mariadb::MariaDb;
use topology_tests::postgres::Postgres;
use topology_tests::up::Up;
use topology_tests::{poll, project};

const PASSWORD: &str = "a-password";
const VARIABLES: [(&str, &str); 3] =
    [("TOPOLOGY_ANY_PORT", "1"), ("TOPOLOGY_NO_CONSOLE", "1"), ("DB_PASSWORD", PASSWORD)];
const MANIFEST: &str = r#"topology: store
version: 1
environments: { local: { cluster: { provider: embedded, brokers: 1 } } }
defaults: { topics: { partitions: 3, replication_factor: 1 } }
connectors:
  db:
    database: KIND
    tables: [shop.a]
    config: { database.hostname: 127.0.0.1, database.password: "${env:DB_PASSWORD}", LOGIN }
"#;
const DESTROY: &str =
    "destroy --yes --accept-loss db.shop.a,db.shop.b,db.cdc-heartbeats.db,db.cdc-signals,db.cdc-notifications";

struct Source<'d> {
    up: Up,
    folder: TempDir,
    query: &'d dyn Fn(&str) -> String,
}

#[test]
fn one_apply_repairs_the_topics_of_postgresql() {
    let postgres = Postgres::for_replication(PASSWORD);
    let variables = BTreeMap::from_iter(postgres.variables());
    let query = |statements: &str| postgres.query(statements);
    query("CREATE SCHEMA shop");
    let login = format!("database.port: {}, database.user: bank, database.dbname: postgres", variables["PGPORT"]);
    let source = Source::start("postgresql", &login, &query);
    source.break_and_repair(DESTROY);

    let publication = query("SELECT pubname FROM pg_publication");
    query(&format!("ALTER PUBLICATION {publication} DROP TABLE shop.a; DELETE FROM shop.a WHERE id = 4"));
    source.repair(&["not in the publication", "1 deleted"]);

    query("ALTER TABLE shop.b RENAME TO c");
    let no_login = binary::run_with(source.folder.path(), &["connectors", "snapshot", "db", "shop.b"], &VARIABLES[..2]);
    assert_contains(&no_login.expect_code(3).stderr, &["a table of exactly this name"]);
    query("ALTER TABLE shop.c RENAME TO b");
    source.repair(&["shop.b: 0 read"]);

    source.run("connectors stop db", 0);
    poll::until("the slot is dropped", 60, || {
        let dropped = query("SELECT 1, pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active");
        if dropped.is_empty() { Err(dropped) } else { Ok(()) }
    });
    source.lose_a_deletion("the replication slot does not exist");
}

#[test]
fn one_apply_repairs_the_topics_of_mariadb() {
    let mariadb = MariaDb::start(PASSWORD);
    let query = |statements: &str| mariadb.query(statements);
    let source = Source::start("mariadb", &format!("database.port: {}, database.user: cdc", mariadb.port()), &query);
    source.break_and_repair(&format!("{DESTROY},db.cdc-history"));

    source.run("connectors stop db", 0);
    poll::until("the old logs are purged", 60, || {
        let status = query("UPDATE shop.a SET n = n + 1; FLUSH BINARY LOGS; SHOW MASTER STATUS");
        let logs = query(&format!("PURGE BINARY LOGS TO '{}'; SHOW BINARY LOGS", status.split('|').next().unwrap()));
        if logs.contains(".000001|") { Err(logs) } else { Ok(()) }
    });
    source.lose_a_deletion("cannot continue from its offsets");
}

impl<'d> Source<'d> {
    fn start(kind: &str, login: &str, query: &'d dyn Fn(&str) -> String) -> Self {
        let rows = (1..=100).map(|id| format!("({id}, 0)")).collect::<Vec<_>>().join(", ");
        for table in ["shop.a", "shop.b"] {
            query(&format!("CREATE TABLE {table} (id int PRIMARY KEY, n int); INSERT INTO {table} VALUES {rows}"));
        }
        let folder = project::manifest(&MANIFEST.replace("KIND", kind).replace("LOGIN", login));
        let mut up = Up::start_with(folder.path(), &[], &VARIABLES);
        up.wait_for("in another terminal shows more", 0, 300);
        Self { up, folder, query }
    }

    fn break_and_repair(&self, destroy: &str) {
        let edit = |old, new| project::edit(&self.folder.path().join("topology.yaml"), old, new);
        edit("[shop.a]", "[shop.a, shop.b]");
        self.run("apply --yes", 0);
        assert_eq!(["a", "b"].map(|table| self.records(table).len()), [100; 2], "each table is copied once");

        edit("[shop.a, shop.b]", "[shop.a]");
        self.run("apply --yes", 0);
        (self.query)("DELETE FROM shop.b WHERE id <= 10");
        self.assert_equal("a");
        edit("[shop.a]", "[shop.a, shop.b]");
        self.repair(&["it is added to the source", "(shop.b: 90 read, 10 deleted)"]);

        edit("connectors:", "topics: { db.shop.b: { partitions: 4 } }\nconnectors:");
        assert_contains(&self.run("plan", 1).stdout, &["cannot get more partitions"]);
        edit("partitions: 4", "partitions: 3");

        (self.query)("TRUNCATE shop.b");
        assert_contains(&self.run("connectors status", 0).stdout, &["not in sync", "shop.b"]);
        assert_contains(&self.output("drift").stdout, &["table shop.b", "truncated"]);
        self.repair(&["(shop.b: 0 read, 90 deleted)"]);

        self.run(r#"topic produce db.shop.a --key {"id":0} {"id":0,"n":0}"#, 0);
        assert_contains(&self.run("connectors snapshot db a", 2).stderr, &["shop.a, shop.b"]);
        let report = self.run("connectors snapshot db shop.a --format json", 0).json();
        assert_eq!(report["tables"], serde_json::json!({ "shop.a": { "rows": 100, "tombstones": 1 } }));

        self.run("connectors stop db", 0);
        (self.query)("DELETE FROM shop.a WHERE id = 1");
        self.run("connectors reset db --yes", 0);
        assert_contains(&self.run("apply --yes", 0).stdout, &["connectors resume db"]);
        self.run("connectors resume db", 0);
        self.repair(&["shop.a: 99 read, 1 deleted"]);

        self.run(destroy, 0);
        self.repair(&["shop.a: 99 read"]);
    }

    /// Deletes a row while the source is stopped and has lost its position.
    fn lose_a_deletion(mut self, reason: &str) {
        (self.query)("DELETE FROM shop.a WHERE id = 5");
        self.output("connectors resume db");
        poll::until("the task fails", 60, || {
            let status = self.output("connectors status").stdout;
            if status.contains("failed") { Ok(()) } else { Err(status) }
        });
        self.repair(&[reason, "Its offsets are deleted", "1 deleted"]);
        self.up.stop();
    }

    #[track_caller]
    fn repair(&self, expected: &[&str]) {
        assert_contains(&self.run("apply --yes", 0).transcript(), expected);
        self.run("plan --detailed-exitcode", 0);
        self.assert_equal("a");
        self.assert_equal("b");
    }

    /// Changes half of the rows, and waits until the topic has the rows of the table.
    fn assert_equal(&self, table: &str) {
        (self.query)(&format!("UPDATE shop.{table} SET n = n + 1 WHERE id > 50"));
        let expected = (self.query)(&format!("SELECT id, n FROM shop.{table} ORDER BY id"));
        poll::until(&format!("the topic equals table {table}"), 60, || {
            let rows = BTreeMap::from_iter(self.records(table));
            let rows: Vec<String> = rows.into_iter().filter_map(|(id, n)| Some(format!("{id}|{}", n?))).collect();
            if expected.lines().eq(rows.iter().map(String::as_str)) { Ok(()) } else { Err(rows.join(" ")) }
        });
    }

    /// The columns `id` and `n` of each record.
    fn records(&self, table: &str) -> Vec<(i64, Option<i64>)> {
        let column = |text: &Value, name: &str| serde_json::from_str::<Value>(text.as_str()?).ok()?[name].as_i64();
        let output = self.run(&format!("topic tail db.shop.{table} --from earliest --until-end --format json"), 0);
        let records = output.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("a line is JSON"));
        records
            .map(|record| (column(&record["key"], "id").expect("a key has an id"), column(&record["value"], "n")))
            .collect()
    }

    #[track_caller]
    fn run(&self, command: &str, code: i32) -> Outcome {
        self.output(command).expect_code(code)
    }

    fn output(&self, command: &str) -> Outcome {
        binary::run_with(self.folder.path(), &command.split(' ').collect::<Vec<_>>(), &VARIABLES)
    }
}
