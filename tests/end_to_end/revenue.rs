//! The `revenue` example: PostgreSQL, Debezium, a stream processor and a JDBC sink under one `up`.

use std::fs;
use std::path::{Path, PathBuf};

use rustix::process::Signal;
use serde_json::{Value, json};
use topology_tests::binary::{self, Outcome, assert_contains};
use topology_tests::connect::Connect;
use topology_tests::poll;
use topology_tests::postgres::Postgres;
use topology_tests::project::{copy, edit, example};
use topology_tests::up::Up;

use crate::scenario::{COLD_START_SECONDS, Scenario, assert_all_exited, phase_in, pid_in, processes, send, status};

const PASSWORD: &str = "only-the-worker-knows";

pub(crate) fn row_changes_reach_the_target_table_through_a_crash_of_the_worker(_: &mut Scenario) {
    let revenue = Revenue::new("local");
    revenue.run(&["test"]).expect_code(0);
    let mut up = revenue.up();
    revenue.rows_are_inserted_updated_and_deleted();
    revenue.the_worker_is_killed();
    revenue.nothing_is_left_to_do();
    revenue.a_slot_has_one_connector();
    revenue.records_are_typed();
    let logs = revenue.run(&["logs", "connect"]).expect_code(0).stdout;
    assert_contains(&logs, &["Kafka Connect started"]);
    assert!(!(logs + &up.text()).contains(PASSWORD));
    assert_no_file_has_the_password(&revenue.folder.join(".topology"));

    let running = processes(&status(&revenue.folder));
    revenue.run(&["down"]).expect_code(0);
    assert_eq!(up.wait_exit(60), 0, "{}", up.text());
    assert_all_exited(&running);
}

pub(crate) fn connectors_resume_and_are_added_on_apache_kafka(_: &mut Scenario) {
    let revenue = Revenue::new("kafka");
    let mut up = revenue.up();
    revenue.rows_are_inserted_updated_and_deleted();
    revenue.the_worker_is_killed();
    up.stop();
    drop(up);
    revenue.change("DELETE FROM orders WHERE customer_id = 1");
    let mut up = revenue.up();
    revenue.wait_for_totals();
    revenue.nothing_is_left_to_do();
    revenue.a_reload_adds_a_local_plugin();
    up.stop();
}

/// A copy of the example, with its database.
struct Revenue {
    folder: PathBuf,
    postgres: Postgres,
    variables: Vec<(&'static str, String)>,
}

impl Revenue {
    fn new(environment: &str) -> Self {
        let (folder, postgres) = (example("revenue", "live-revenue"), Postgres::for_replication(PASSWORD));
        postgres.query(&fs::read_to_string(folder.join("tables.sql")).expect("the example has the file"));
        let mut variables = postgres.variables();
        let own = [
            ("PGPASSWORD", PASSWORD),
            ("TOPOLOGY_ENV", environment),
            ("TOPOLOGY_ANY_PORT", "1"),
            ("CARGO_TARGET_DIR", &binary::target()),
        ];
        variables.extend(own.map(|(name, value)| (name, value.to_owned())));
        Self { folder, postgres, variables }
    }

    fn variables(&self) -> Vec<(&str, &str)> {
        self.variables.iter().map(|(name, value)| (*name, value.as_str())).collect()
    }

    fn up(&self) -> Up {
        let mut up = Up::start_with(&self.folder, &[], &self.variables());
        up.wait_for("in another terminal shows more", 0, COLD_START_SECONDS);
        up
    }

    fn run(&self, arguments: &[&str]) -> Outcome {
        binary::run_with(&self.folder, arguments, &self.variables())
    }

    fn change(&self, statements: &str) {
        self.postgres.query(statements);
    }

    /// Waits until the target table equals the result of the same aggregation in SQL, and returns its rows.
    #[track_caller]
    fn wait_for_totals(&self) -> String {
        let query = "SELECT country, count(*), sum(amount) FROM orders JOIN customers c ON c.id = customer_id \
                     WHERE status = 'paid' GROUP BY 1 ORDER BY 1";
        let expected = self.postgres.query(query);
        poll::until(&format!("the totals are {expected:?}"), 90, || {
            let actual = self.postgres.query("SELECT country, orders, amount FROM totals ORDER BY 1");
            let log = |name: &str| self.run(&["logs", name, "--tail", "40"]).stdout;
            if actual == expected { Ok(actual) } else { Err([actual, log("totals"), log("connect")].join("\n")) }
        })
    }

    fn worker(&self) -> u32 {
        pid_in(&status(&self.folder), "connect").expect("the worker is running")
    }

    fn rows_are_inserted_updated_and_deleted(&self) {
        assert_eq!(self.wait_for_totals(), "Chile|1|12.00\nKenya|1|4.50\n", "the snapshot");
        self.change("INSERT INTO customers VALUES (3, 'Türkiye'), (4, 'Nepal')");
        self.change("INSERT INTO orders VALUES (4, 3, 'paid', 90071992547409.93)");
        self.change("UPDATE orders SET status = 'paid' WHERE id = 2");
        assert_eq!(self.wait_for_totals(), "Chile|2|15.00\nKenya|1|4.50\nTürkiye|1|90071992547409.93\n");
        self.change("DO $$ BEGIN TRUNCATE orders; EXCEPTION WHEN raise_exception THEN NULL; END $$");
        self.change("DELETE FROM orders WHERE id = 3");
        self.change("UPDATE orders SET id = 5, customer_id = 4 WHERE id = 1");
        assert_eq!(self.wait_for_totals(), "Chile|1|3.00\nNepal|1|12.00\nTürkiye|1|90071992547409.93\n");
    }

    /// Rows change just before the kill, when their offsets are not committed, and while the worker is down.
    fn the_worker_is_killed(&self) {
        let killed = self.worker();
        self.change("INSERT INTO orders SELECT n, 1 + n % 4, 'paid', n FROM generate_series(100, 400) n");
        send(killed, Signal::KILL);
        self.change("UPDATE orders SET customer_id = 1, amount = amount + 0.01 WHERE id % 3 = 0");
        self.change("DELETE FROM orders WHERE customer_id = 4");
        self.change("UPDATE customers SET country = 'Peru' WHERE id = 2");
        self.wait_for_totals();
        poll::until("the new worker is ready", 60, || {
            let status = status(&self.folder);
            let is_ready = phase_in(&status, "connect") == "ready" && pid_in(&status, "connect") != Some(killed);
            if is_ready && status["endpoints"]["connect"].is_string() { Ok(()) } else { Err(format!("{status:#}")) }
        });
    }

    fn nothing_is_left_to_do(&self) {
        let worker = self.worker();
        self.run(&["plan", "--detailed-exitcode"]).expect_code(0);
        self.run(&["up"]).expect_code(0);
        assert_eq!(self.worker(), worker);
    }

    /// A renamed source takes over its slot or its publication only if the old one is deleted.
    fn a_slot_has_one_connector(&self) {
        let manifest = self.folder.join("topology.yaml");
        let original = fs::read(&manifest).expect("the manifest exists");
        let slot = self.postgres.query("SELECT slot_name FROM pg_replication_slots");
        let host = "database.hostname: ";
        let kept = format!("topic.prefix: db\n      slot.name: {slot}      publication.name: {slot}      {host}");
        edit(&manifest, "  db:", "  renamed:");
        edit(&manifest, host, &kept);
        copy(&self.folder.join("schemas/db"), &self.folder.join("schemas/renamed"));
        let refusal = self.run(&["plan"]).expect_code(1).stdout;
        assert_contains(&refusal, &["`renamed` would share the replication slot of connector `db`"]);
        let plan = self.run(&["plan", "--delete"]).expect_code(0).stdout;
        assert_contains(&plan, &["it lacks the offsets", "Unless another connector uses the slot"]);

        edit(&manifest, "slot.name: ", "slot.name: other_");
        assert_contains(&self.run(&["plan"]).expect_code(1).stdout, &["share the publication of connector `db`"]);
        edit(&manifest, &format!("{host}\"${{PGHOST}}\""), &format!("{host}127.1"));
        assert_contains(&self.run(&["plan"]).stdout, &["has a publication of the same name at another address"]);
        fs::write(&manifest, original).expect("the manifest is writable");
    }

    /// The commands for records read and write the plain JSON of the connectors.
    fn records_are_typed(&self) {
        let produce = |value: &str| self.run(&["topic", "produce", "totals", "--key", "manual", value]);
        assert_ne!(produce(r#"{"orders": "one", "amount": "0.02"}"#).code, 0);
        produce(r#"{"orders": 1, "amount": "0.02"}"#).expect_code(0);
        poll::until("the sink has written the record", 60, || {
            let row = self.postgres.query("SELECT orders, amount FROM totals WHERE country = 'manual'");
            if row == "1|0.02\n" { Ok(()) } else { Err(row) }
        });
        let tail = ["topic", "tail", "db.public.orders", "--from", "earliest", "--until-end", "--format", "json"];
        let tail = self.run(&tail).expect_code(0).stdout;
        let records = tail.lines().map(|line| serde_json::from_str::<Value>(line).expect("each line is JSON"));
        let values: Vec<Value> =
            records.filter(|record| record["key"] == json!({"id": 3})).map(|record| record["value"].clone()).collect();
        assert_eq!(values[..2], [json!({"id": 3, "customer_id": 2, "status": "paid", "amount": "4.50"}), Value::Null]);
    }

    /// The worker gets the plugin and the variable only from `up`, so `apply` is refused.
    fn a_reload_adds_a_local_plugin(&self) {
        fs::copy(Connect::file_plugin_jar(), self.folder.join("file.jar")).expect("the directory is writable");
        let connector = "connectors:\n  archive:\n    class: org.apache.kafka.connect.file.FileStreamSinkConnector\n    \
                         plugins: file.jar\n    reads: [totals]\n    config:\n      file: \"${env:ARCHIVE}\"\n      \
                         value.converter: org.apache.kafka.connect.storage.StringConverter\n      \
                         consumer.override.isolation.level: read_committed\n";
        edit(&self.folder.join("topology.yaml"), "connectors:\n", connector);
        assert_contains(&self.run(&["apply", "--yes"]).expect_code(3).stderr, &["${env:ARCHIVE}", "topology up"]);
        let variables = [self.variables(), vec![("ARCHIVE", "archive.txt")]].concat();
        binary::run_with(&self.folder, &["up"], &variables).expect_code(0);
        self.change("INSERT INTO orders VALUES (6, 4, 'paid', 314.15)");
        self.wait_for_totals();
        poll::until("the file has the total", 60, || {
            let text = fs::read_to_string(self.folder.join("archive.txt")).map_err(|error| error.to_string())?;
            if text.contains(r#"{"orders":1,"amount":"314.15"}"#) { Ok(()) } else { Err(text) }
        });
    }
}

/// The files include the data of the cluster, with the configurations of the connectors and the recorded runs.
fn assert_no_file_has_the_password(directory: &Path) {
    for path in fs::read_dir(directory).expect("the directory exists").flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            assert_no_file_has_the_password(&path);
        } else if let Ok(bytes) = fs::read(&path) {
            assert!(!String::from_utf8_lossy(&bytes).contains(PASSWORD), "{}", path.display());
        }
    }
}
