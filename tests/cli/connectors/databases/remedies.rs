//! Breaks each requirement of a source, and runs the statement that its finding recommends.

use topology_tests::mariadb::MariaDb;
use topology_tests::postgres::Postgres;

use super::{Shop, cluster, idle_worker, postgres_source, source};
use crate::connectors::project::SECRET;

const NAMES: &str = "slot.name: s, publication.name: p";

impl Shop {
    /// The statements that `drift` recommends, which must report each of `expected`.
    #[track_caller]
    fn remedies(&self, expected: &[&str]) -> Vec<String> {
        let output = self.project.expect("drift --detailed-exitcode", 2, expected);
        let statements = output.lines().filter_map(|line| line.split_once("help: run `")?.1.split_once('`'));
        let statements = statements.filter(|(statement, _)| !statement.starts_with("topology"));
        statements.map(|(statement, _)| statement.replace("...", "id")).collect()
    }

    #[track_caller]
    fn assert_no_finding(&self) {
        let output = self.project.expect("drift --format json --detailed-exitcode", 0, &[]);
        assert!(!output.contains("database_findings"), "{output}");
    }
}

#[test]
fn each_remedy_for_postgresql_resolves_its_finding() {
    let postgres = Postgres::for_replication(SECRET);
    let cluster = cluster();
    let worker = idle_worker();
    let shop = Shop::new(&cluster, &worker.url, postgres_source(&postgres, "cdc"));
    let repair = |expected: &[&str]| postgres.query(&shop.remedies(expected).join(";"));
    postgres.query(&format!(
        "CREATE USER cdc PASSWORD '{SECRET}'; CREATE SCHEMA s; CREATE UNLOGGED TABLE s.\"Order\" (id int); \
         CREATE TABLE s.parts (id int PRIMARY KEY) PARTITION BY HASH (id); \
         CREATE TABLE s.late (id int PRIMARY KEY DEFERRABLE); ALTER TABLE s.late ENABLE ROW LEVEL SECURITY; \
         CREATE TABLE s.part PARTITION OF s.parts FOR VALUES WITH (MODULUS 1, REMAINDER 0); \
         ALTER TABLE s.parts ADD body text; INSERT INTO s.parts VALUES (1, repeat('a', 1000000))"
    ));
    shop.capture("s.Order, s.parts, s.late", NAMES);
    shop.project.expect("doctor", 3, &["table `s.Order` has no primary key", "`s.parts` has large (TOAST) values"]);
    repair(&["may not replicate", "may not read", "is unlogged", "no primary key", "identity of table `s.late`"]);
    repair(&["publication `p` does not exist", "row-level security"]);
    shop.project.expect("connectors status", 0, &["replication slot `s` does not exist"]);
    shop.project.expect("plan", 0, &[]);
    postgres.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')");
    shop.assert_no_finding();

    for (change, expected) in [
        ("DROP TABLE s.late", "lacks `s.late`"),
        ("SET (publish = 'insert')", "omits inserts, updates or deletes"),
        ("SET (publish_via_partition_root = false)", "names of partitions"),
    ] {
        postgres.query(&format!("ALTER PUBLICATION p {change}"));
        repair(&[expected]);
    }
    postgres.query("ALTER TABLE s.late ADD waits interval[], ADD twice int GENERATED ALWAYS AS (id * 2) STORED");
    shop.project.expect("plan", 1, &["type `interval[]` of column `s.late.waits`", "`s.late.twice` is generated"]);
    shop.capture("s.Order, s.parts, s.late", &format!("{NAMES}, column.exclude.list: 's.late.waits,s.late.twice'"));
    shop.assert_no_finding();
}

#[test]
fn the_remedy_for_the_wal_level_of_postgresql_unblocks_the_plan() {
    let mut postgres = Postgres::for_replication(SECRET);
    let cluster = cluster();
    let worker = idle_worker();
    let shop = Shop::new(&cluster, &worker.url, postgres_source(&postgres, "bank"));
    postgres.query("CREATE TABLE t (id int PRIMARY KEY)");
    shop.capture("public.t", NAMES);
    let mut restart_after = |statement: &str| {
        postgres.query(statement);
        postgres.stop();
        postgres.serve();
    };
    restart_after("ALTER SYSTEM SET wal_level = replica");
    shop.project.expect("plan", 1, &["`wal_level` is `replica`"]);
    restart_after(&shop.remedies(&["a database does not match the manifest"]).concat());
    shop.project.expect("plan", 0, &[]);
}

#[test]
fn each_remedy_for_mariadb_resolves_its_finding() {
    let mariadb = MariaDb::start(SECRET);
    let cluster = cluster();
    let worker = idle_worker();
    let shop = Shop::new(&cluster, &worker.url, source("mariadb", &mariadb.port().to_string(), "reader"));
    mariadb.query(&format!(
        "CREATE USER reader IDENTIFIED BY '{SECRET}'; CREATE TABLE t (id int); \
         SET GLOBAL binlog_format = MIXED, binlog_row_image = MINIMAL, log_bin_compress = ON"
    ));
    shop.capture("shop.t", "");
    let expected = ["`MIXED`", "`MINIMAL`", "log_bin_compress", "SLAVE, REPLICATION CLIENT ON", "no table"];
    mariadb.query(&shop.remedies(&expected).join(";"));
    mariadb.query("GRANT INSERT ON t TO reader");
    mariadb.query(&shop.remedies(&["may not read", "no primary key"]).join(";"));
    shop.assert_no_finding();
    mariadb.query("ALTER TABLE t ADD token uuid, ADD address inet6, ADD notes text COMPRESSED");
    shop.remedies(&["`CHAR(36)`", "`VARCHAR(45)`", "without `COMPRESSED`"]);
    mariadb.query("ALTER TABLE t MODIFY token CHAR(36), MODIFY address VARCHAR(45), MODIFY notes text");
    mariadb.query("ALTER TABLE t ADD parent int, ADD FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE");
    shop.project.expect("drift --detailed-exitcode", 0, &["foreign key with `ON DELETE CASCADE`"]);
}
