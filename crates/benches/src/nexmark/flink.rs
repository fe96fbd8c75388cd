//! Runs one query in Flink SQL, in a JVM of its own.
//!
//! To exclude its startup, the query runs once to warm up the JVM, and each job is measured from when it is planned and running.

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::process::{ChildStdout, Command, Stdio};

use topology_bench::meter::{Cost, Meter};
use topology_bench::node::Node;
use topology_bench::process::Process;
use topology_tests::binary::repository;
use topology_tests::jars;

use crate::events::{PARTITIONS, START};
use crate::results::{self, Digest, Outcome};
use crate::{Query, StateStorage};

const SQL: &str = include_str!("../../java/flink/nexmark.sql");
/// Columns that consume the five bytes of the wire format header.
const FRAME: &str = "magic INT, id0 INT, id1 INT, id2 INT, id3 INT";

pub(crate) struct Flink {
    process: Process,
    replies: Lines<BufReader<ChildStdout>>,
    query: Query,
    server: String,
    /// The time after the last event.
    end: i64,
    jobs: usize,
}

/// A section of the SQL file.
struct Section {
    columns: &'static str,
    key: Option<&'static str>,
    select: String,
}

impl Flink {
    pub(crate) fn start(node: &Node, query: Query, (events, storage): (u32, StateStorage)) -> Self {
        let mut java = Command::new("java");
        java.arg(format!("-Djava.io.tmpdir={}", node.folder().display()));
        java.args(["-Xmx2g", "-cp"]).arg(jars::fetch("crates/benches/java/flink/pom.xml", "flink-libraries").join("*"));
        java.arg(repository().join("crates/benches/java/flink/Sql.java")).arg(node.folder().join("checkpoints"));
        java.arg(if storage == StateStorage::Disk { "rocksdb" } else { "hashmap" });
        let mut process = Process::spawn(java.stdin(Stdio::piped()).stdout(Stdio::piped()));
        let replies = BufReader::new(process.stdout.take().expect("stdout is piped")).lines();
        let (server, end) = (node.server.clone(), START + i64::from(events));
        let mut flink = Self { process, replies, query, server, end, jobs: 0 };
        for topic in ["results", "scratch"] {
            node.create_with(&flink.topic(topic), PARTITIONS);
        }
        flink.job("scratch");
        flink
    }

    /// Only the first round writes the results that are compared.
    pub(crate) fn run(&mut self, round: usize) -> Cost {
        self.job(if round == 0 { "results" } else { "scratch" })
    }

    pub(crate) fn results(&self, node: &Node) -> Digest {
        let outcome = if Section::of(self.query.name).key.is_some() { Outcome::Rows } else { Outcome::Records };
        results::read(node, &self.topic("results"), (outcome, 0))
    }

    fn job(&mut self, output: &str) -> Cost {
        let end = self.end;
        let (kafka, name) = (format!("'properties.bootstrap.servers' = '{}'", self.server), self.query.name);
        self.jobs += 1;
        for table in self.query.inputs.iter().chain(&["sink"]) {
            self.execute(&format!("DROP TABLE IF EXISTS {table}"));
        }
        for table in self.query.inputs {
            self.execute(&format!(
                "CREATE TABLE {table} ({}, ts AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND) WITH \
                 ('connector' = 'kafka', {kafka}, 'topic' = '{table}', 'format' = 'avro', 'scan.startup.mode' = 'earliest-offset', \
                 'scan.bounded.mode' = 'timestamp', 'scan.bounded.timestamp-millis' = '{end}')",
                not_null(&format!("{FRAME}, {}", Section::of(table).columns))
            ));
        }
        let Section { columns, key, select } = Section::of(name);
        let connector = match key {
            Some(_) => {
                "'upsert-kafka', 'key.format' = 'avro', 'sink.buffer-flush.max-rows' = '50000', 'sink.buffer-flush.interval' = '2s'"
            }
            None => "'kafka'",
        };
        self.execute(&format!(
            "CREATE TABLE sink ({}{}) WITH ('connector' = {connector}, {kafka}, 'topic' = '{}', 'value.format' = 'avro', \
             'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = 'flink-{name}-{}', \
             'properties.transaction.timeout.ms' = '600000', 'properties.linger.ms' = '100', 'properties.batch.size' = '262144')",
            not_null(columns),
            key.map(|key| format!(", PRIMARY KEY ({key}) NOT ENFORCED")).unwrap_or_default(),
            self.topic(output),
            self.jobs
        ));
        self.execute(&format!("INSERT INTO sink {select}"));
        let meter = Meter::begin(self.process.id());
        self.wait_for("done");
        meter.end()
    }

    /// Returns when the statement is executed, or its job is running.
    fn execute(&mut self, statement: &str) {
        writeln!(self.process.stdin.as_mut().expect("stdin is piped"), "{statement}").expect("Flink runs");
        self.wait_for("running");
    }

    fn wait_for(&mut self, word: &str) {
        assert!(self.replies.by_ref().map_while(Result::ok).any(|line| line == word), "Flink has failed");
    }

    fn topic(&self, purpose: &str) -> String {
        format!("flink-{}-{purpose}", self.query.name)
    }
}

impl Section {
    fn of(name: &str) -> Self {
        let section = SQL.split("\n\n").find_map(|section| section.strip_prefix(&format!("-- {name}: ")));
        let mut lines = section.expect("the SQL file has a section for every table and query").lines();
        let head = lines.next().unwrap_or_default();
        let (columns, key) = head.split_once("; ").map_or((head, None), |(columns, key)| (columns, Some(key)));
        Self { columns, key, select: lines.collect::<Vec<_>>().join(" ") }
    }
}

/// A nullable column would be an Avro union.
fn not_null(columns: &str) -> String {
    columns.replace(',', " NOT NULL,") + " NOT NULL"
}
