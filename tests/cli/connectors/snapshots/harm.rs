//! A snapshot blocks no writer, and deletes no row that may exist or whose deletion nobody has reviewed.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use topology_tests::binary::{self, assert_contains};
use topology_tests::postgres::Postgres;
use topology_tests::{poll, project};

use super::{PASSWORD, Source, VARIABLES};
use crate::connectors::mysql::MySql;

const STRICT: &str = "apply --strict --yes";

impl Source<'_> {
    fn edit(&self, old: &str, new: &str) {
        project::edit(&self.folder.path().join("topology.yaml"), old, new);
    }

    /// The number of rows that the topic of `shop.a` has.
    fn rows(&self) -> usize {
        BTreeMap::from_iter(self.records("a")).values().flatten().count()
    }

    /// Asserts that a command fails, deletes nothing, and leaves the table out of sync.
    #[track_caller]
    fn assert_refused(&self, command: &str, expected: &[&str]) {
        let before = self.rows();
        assert_contains(&self.run(command, 3).transcript(), expected);
        assert_eq!(self.rows(), before);
        assert_contains(&self.run("drift --detailed-exitcode", 2).stdout, &["table shop.a", "not in sync"]);
    }

    /// Removes all rows without events. A strict run then deletes them only with a saved plan.
    fn truncate_and_review(&self) {
        (self.query)("TRUNCATE shop.a; INSERT INTO shop.a (id, n) VALUES (1, 0)");
        poll::until("the new row arrives", 60, || {
            let last = self.records("a").into_iter().rfind(|(id, _)| *id == 1);
            if last == Some((1, Some(0))) { Ok(()) } else { Err(format!("{last:?}")) }
        });
        self.assert_refused(STRICT, &["only in the topic and not deleted, because no saved plan"]);
        assert_contains(&self.run("plan --output plan.json", 0).stdout, &["It deletes each row of `db.shop.a`"]);
        self.run("apply --strict plan.json", 0);
        assert_eq!(self.rows(), 1);
        self.run("plan --detailed-exitcode", 0);
    }
}

#[test]
fn mysql_keeps_writing_during_a_long_query_and_a_snapshot() {
    let mysql = MySql::start(&[]);
    let query = |statements: &str| mysql.query(statements);
    query(&format!(
        "CREATE USER cdc IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT, RELOAD, \
         LOCK TABLES ON *.* TO cdc; CREATE TABLE shop.archive (id int); INSERT INTO shop.archive VALUES (1)"
    ));
    let mut source = Source::start("mysql", &format!("database.port: {}, database.user: cdc", mysql.port), &query);
    let report = || mysql.client("SELECT SLEEP(900) FROM shop.archive").stderr(Stdio::null()).spawn();
    let mut report = report().expect("`mysql` is installed");
    thread::scope(|scope| {
        let (_running, stopped) = mpsc::channel::<()>();
        let mysql = &mysql;
        scope.spawn(move || {
            for id in (1000..).take_while(|_| stopped.recv_timeout(Duration::from_millis(1)) == Err(RecvTimeoutError::Timeout)) {
                // These rows never change again, so each lost insert stays visible.
                let inserts = (0..50).map(|n| format!("INSERT INTO shop.a (id, n) VALUES ({id}{n:03}, 0); DO SLEEP(0.02);"));
                mysql.query(&format!("SET lock_wait_timeout = 3; {}", inserts.collect::<String>()));
                mysql.query(&format!(
                    "SET lock_wait_timeout = 3; UPDATE shop.b SET n = n + 1; UPDATE shop.a SET n = n + 1 WHERE id <= 50; \
                     INSERT INTO shop.a (id, n) VALUES ({id}, 0); DELETE FROM shop.a WHERE id = {id} - 3"
                ));
            }
        });
        query("ALTER TABLE shop.a ADD note text");
        assert_contains(&source.run(STRICT, 0).transcript(), &["read, 0 deleted"]);
        source.run("connectors reset db --yes", 0);
    });
    assert!(report.try_wait().unwrap().is_none(), "the query is still running");
    report.kill().and_then(|()| report.wait()).unwrap();
    source.assert_equal("a");

    for statement in [
        "DO SLEEP(1); CREATE INDEX one ON shop.a (n)",
        "GRANT PROCESS ON *.* TO cdc",
        "CREATE UNIQUE INDEX two ON shop.a (n, id); DROP INDEX one ON shop.a",
        "REVOKE PROCESS ON *.* FROM cdc",
        "GRANT PROCESS ON *.* TO cdc",
    ] {
        query(statement);
        source.run("plan --detailed-exitcode", 0);
        source.run("apply --yes", 0);
    }
    source.truncate_and_review();

    // The workers have the mode that release 0.3.0 left at its default.
    source.edit("database.user: cdc", "database.user: cdc, snapshot.locking.mode: minimal");
    source.run("apply --yes", 0);
    source.edit(", snapshot.locking.mode: minimal", "");
    for command in ["connectors snapshot db", "connectors reset db --yes"] {
        assert_contains(&source.run(command, 3).stderr, &["would block the writers"]);
    }
    source.run("apply --yes", 0);

    query("ALTER TABLE shop.a ENGINE = MyISAM");
    assert_contains(&source.run("connectors snapshot db", 3).stderr, &["ALTER TABLE shop.a ENGINE = InnoDB"]);
    source.edit("[shop.a]", "[shop.a, shop.b]");
    assert_contains(&source.run("plan", 0).transcript(), &["InnoDB does not list table `shop.a`"]);
    source.edit("[shop.a, shop.b]", "[shop.a]");
    query("ALTER TABLE shop.a ADD more int");
    assert_contains(&source.run("plan", 1).transcript(), &["has the engine MyISAM"]);
    query("ALTER TABLE shop.a ENGINE = InnoDB");
    source.run(STRICT, 0);
    source.up.stop();
}

#[test]
fn postgresql_loses_no_row_that_a_snapshot_cannot_see() {
    let postgres = Postgres::for_replication(PASSWORD);
    let variables = BTreeMap::from_iter(postgres.variables());
    let query = |statements: &str| postgres.query(statements);
    query(&format!(
        "CREATE USER cdc REPLICATION PASSWORD '{PASSWORD}'; GRANT CREATE ON DATABASE postgres TO cdc; \
         CREATE SCHEMA shop AUTHORIZATION cdc"
    ));
    let as_owner = |statements: &str| query(&format!("SET ROLE cdc; {statements}"));
    let login = format!("database.port: {}, database.user: cdc, database.dbname: postgres", variables["PGPORT"]);
    let mut source = Source::start("postgresql", &login, &as_owner);

    query("CREATE INDEX ON shop.a (n); GRANT SELECT ON shop.a TO PUBLIC");
    source.run("plan --detailed-exitcode", 0);
    query("ALTER TABLE shop.a ENABLE ROW LEVEL SECURITY, ADD note text; CREATE POLICY few ON shop.a USING (id <= 10)");
    assert_contains(&source.run(STRICT, 0).transcript(), &["100 read, 0 deleted"]);
    query("ALTER TABLE shop.a FORCE ROW LEVEL SECURITY");
    let hidden = ["10 read, 90 only in the topic", "row-level security", "ALTER ROLE cdc BYPASSRLS"];
    source.assert_refused("connectors snapshot db", &hidden);
    let no_login = binary::run_with(source.folder.path(), &["apply", "--yes"], &VARIABLES[..2]);
    assert_contains(&no_login.expect_code(3).transcript(), &["could not be checked for row-level security"]);
    assert_eq!(source.rows(), 100);
    query("ALTER ROLE cdc BYPASSRLS; UPDATE shop.a SET n = 7");
    assert_contains(&source.run(STRICT, 0).transcript(), &["100 read, 0 deleted"]);

    let overrides = "snapshot.select.statement.overrides";
    let partial = format!("{overrides}: shop.a, {overrides}.shop.a: 'SELECT * FROM shop.a LIMIT 5', database.user");
    source.edit("database.user", &partial);
    source.run("apply --yes", 0);
    assert_contains(&source.run("connectors reset db --yes", 0).stderr, &["5 read, 0 deleted, 95 kept"]);
    let filter = "transforms: f, transforms.f.type: org.apache.kafka.connect.transforms.Filter, database.user";
    source.edit(&partial, filter);
    assert_contains(&source.run("apply --yes", 0).transcript(), &["100 read, 0 deleted, 100 kept"]);
    source.edit(filter, "header.converter: org.apache.kafka.connect.json.JsonConverter, database.user");
    source.run(STRICT, 0);

    query("REVOKE SELECT ON shop.a FROM cdc, PUBLIC");
    assert_contains(&source.run("connectors snapshot db", 3).stderr, &["may not read", "SELECT ON shop.a TO cdc"]);
    query("GRANT SELECT ON shop.a TO cdc");
    source.truncate_and_review();

    // The policies of a partition do not apply to a query of its parent.
    query("ALTER ROLE cdc NOBYPASSRLS");
    as_owner(
        "CREATE TABLE shop.p (id int PRIMARY KEY, n int) PARTITION BY HASH (id); \
         CREATE TABLE shop.p0 PARTITION OF shop.p FOR VALUES WITH (MODULUS 1, REMAINDER 0); \
         INSERT INTO shop.p VALUES (1, 0), (2, 0); ALTER TABLE shop.p0 ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY",
    );
    source.edit("[shop.a]", "[shop.a, shop.p]");
    assert_contains(&source.run(STRICT, 0).transcript(), &["shop.p: 2 read, 0 deleted"]);
    source.up.stop();
}
