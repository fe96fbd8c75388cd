//! Takes the steps of the guide to change data capture while rows change. After each, the sink tables and a joined
//! aggregate equal SQL.
//!
//! * [`changes`]: the traffic.
//! * [`deployment`]: Apache Kafka, the worker and the processor.

mod changes;
mod deployment;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;
use std::{fs, thread};

use topology_tests::deployed::Process;
use topology_tests::poll;
use topology_tests::postgres::Postgres;

use changes::Changes;
use deployment::Deployment;

const PASSWORD: &str = "first-password";
const NEW_PASSWORD: &str = "second-password";
const JDBC: (&str, &str) = ("jdbc", "3.6.0.Final");
const TOTALS: &str =
    "SELECT tier, count(*), sum(amount) FROM shop.orders JOIN shop.customers c ON c.id = customer GROUP BY tier";

type Query<'d> = &'d (dyn Fn(&str) -> String + Sync);

struct Scenario<'d> {
    deployment: Deployment,
    query: Query<'d>,
    changes: Changes,
    tables: Vec<&'static str>,
}

#[test]
fn copies_and_totals_stay_equal_to_postgresql() {
    let postgres = Postgres::for_replication(PASSWORD);
    let variables = BTreeMap::from_iter(postgres.variables());
    let deployment = Deployment::new("bank", &variables["PGPORT"]);
    let query = |statements: &str| postgres.query(statements);
    let rotation = format!(
        "ALTER USER bank PASSWORD '{NEW_PASSWORD}'; \
         SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE client_addr IS NOT NULL"
    );
    Scenario::start(deployment, &query, "postgresql.sql", ("postgres", "3.6.0.Final"))
        .follow_the_guide(&rotation, "ALTER legacy DROP NOT NULL");
}

impl<'d> Scenario<'d> {
    fn start(mut deployment: Deployment, query: Query<'d>, script: &str, plugin: (&str, &str)) -> Self {
        query(&fs::read_to_string(deployment.folder.join(script)).expect("the fixture has the script"));
        let mut changes = Changes::new(1);
        for _ in 0..20 {
            query(&changes.transaction(300));
        }
        deployment.store_password(PASSWORD);
        deployment.run("connectors schemas");
        deployment.run("apply --yes --skip-connectors");
        deployment.deploy_processor();
        deployment.start_worker(&[plugin, JDBC]);
        Self { deployment, query, changes, tables: vec!["customers", "orders"] }
    }

    fn follow_the_guide(mut self, rotation: &str, allow_nulls: &str) {
        let query = self.query;
        self.step("the first snapshot", |deployment| deployment.run("apply --yes"));
        self.tables.push("items");
        self.step("an added table", |deployment| {
            deployment.edit("tables: [shop.customers,", "tables: [shop.items, shop.customers,");
            deployment.edit("  # items:", "  items:");
            deployment.run("connectors schemas");
            deployment.run("apply --yes");
        });
        self.step("an added column", |deployment| {
            for table in ["orders_copy", "orders"] {
                query(&format!("ALTER TABLE shop.{table} ADD channel varchar(10) DEFAULT 'web'"));
            }
            query("UPDATE shop.orders SET channel = 'app' WHERE id % 7 = 0");
            // The sink reads this snapshot without the column, so its new schema needs another.
            deployment.run("apply --yes");
            deployment.run("connectors schemas");
            deployment.run("apply --yes");
            deployment.deploy_processor();
        });
        self.step("a dropped column", |deployment| {
            query(&format!("ALTER TABLE shop.orders_copy {allow_nulls}"));
            deployment.make_optional("shop.orders", "legacy");
            deployment.run("apply --yes");
            deployment.run("build");
            deployment.instances.clear();
            deployment.deploy_processor();
            query("ALTER TABLE shop.orders DROP legacy");
            deployment.run("connectors schemas");
            deployment.run("apply --yes");
            query("ALTER TABLE shop.orders_copy DROP legacy");
        });
        self.step("a rotated password", |deployment| {
            query(rotation);
            deployment.store_password(NEW_PASSWORD);
            for name in ["db", "totals", "customers", "orders", "items"] {
                deployment.run(&format!("connectors restart {name} --all"));
            }
        });
        self.step("a new snapshot", |deployment| {
            query("TRUNCATE shop.items");
            deployment.run("connectors snapshot db");
        });
        self.step("a killed worker", Deployment::kill_worker);
        self.step("a reset", |deployment| {
            deployment.run("connectors reset db --yes");
            deployment.run("apply --yes");
        });
        self.deployment.run("plan --detailed-exitcode");
        let log = self.deployment.log();
        assert!(!log.contains("AuthorizationException"), "{log}");
    }

    /// Takes a step while 25 changes a second are made, and then waits until all results equal SQL.
    fn step(&mut self, name: &str, action: impl FnOnce(&mut Deployment)) {
        let Self { deployment, query, changes, .. } = self;
        thread::scope(|scope| {
            let (_running, stopped) = mpsc::channel::<()>();
            scope.spawn(move || {
                while stopped.recv_timeout(Duration::from_millis(800)) == Err(RecvTimeoutError::Timeout) {
                    query(&changes.transaction(20));
                }
                query(&changes.transaction(100));
            });
            action(deployment);
        });
        poll::until(&format!("the results equal SQL after {name}"), 180, || {
            for table in &self.tables {
                self.compare(&format!("SELECT * FROM shop.{table}"), &format!("{table}_copy"))?;
            }
            self.compare(TOTALS, "totals")
        });
        self.deployment.instances.iter().for_each(Process::wait_until_ready);
    }

    fn compare(&self, reference: &str, table: &str) -> Result<(), String> {
        let rows = |query: &str| (self.query)(query).lines().map(str::to_owned).collect::<BTreeSet<_>>();
        let expected = rows(reference);
        let actual = rows(&format!("SELECT * FROM shop.{table}"));
        assert!(!expected.is_empty(), "{reference}");
        if actual == expected {
            return Ok(());
        }
        let missing: Vec<_> = expected.difference(&actual).take(3).collect();
        let extra: Vec<_> = actual.difference(&expected).take(3).collect();
        Err(format!("{}\n`{table}` lacks {missing:?}\nand has {extra:?}", self.deployment.log()))
    }
}

#[cfg(test)]
mod mariadb {
    use topology_tests::mariadb::MariaDb;

    use super::*;

    #[test]
    fn copies_and_totals_stay_equal_to_mariadb() {
        let mariadb = MariaDb::start(PASSWORD);
        let deployment = Deployment::new("cdc", &mariadb.port().to_string());
        deployment.edit("postgresql", "mariadb");
        deployment.edit("      database.dbname: postgres\n", "");
        deployment.edit("/postgres\"", "/shop\"");
        deployment.edit("table: shop.", "table: ");
        let query = |statements: &str| mariadb.query(statements);
        let rotation = format!("ALTER USER cdc IDENTIFIED BY '{NEW_PASSWORD}'; KILL USER cdc");
        Scenario::start(deployment, &query, "mariadb.sql", ("mariadb", "3.5.0.Final"))
            .follow_the_guide(&rotation, "MODIFY legacy int");
    }
}
