//! Builds the options and statements of a Flink job from `nexmark.sql`.

use crate::events::START;
use crate::{Query, Settings, StateStorage};

const SQL: &str = include_str!("../../java/flink/nexmark.sql");
/// Columns that consume the five bytes of the wire format header.
const FRAME: &str = "magic INT, id0 INT, id1 INT, id2 INT, id3 INT";

const OPTIONS: &[&str] = &[
    "rest.bind-address=127.0.0.1",
    "restart-strategy.type=none",
    "table.local-time-zone=UTC",
    "execution.checkpointing.mode=EXACTLY_ONCE",
    "execution.checkpointing.interval=1 s",
    // The tuning of Nexmark's own configuration for Flink, without its distinct splitting. That spreads a hot key over
    // many cores, and only costs CPU time on a few.
    "pipeline.object-reuse=true",
    "table.exec.mini-batch.enabled=true",
    "table.exec.mini-batch.allow-latency=2 s",
    "table.exec.mini-batch.size=50000",
];

const ROCKSDB: &[&str] = &[
    "state.backend.type=rocksdb",
    "execution.checkpointing.incremental=true",
    // With the default of 128 MB, a join runs for over a quarter of an hour.
    "taskmanager.memory.managed.size=1 gb",
];

/// Incremental checkpoints of state on the heap. Without them, state that only grows is written in full every second.
const CHANGELOG: &[&str] = &[
    "state.changelog.enabled=true",
    "state.changelog.storage=filesystem",
    "state.changelog.periodic-materialize.enabled=false",
    "state.changelog.dstl.dfs.upload.timeout=1 min",
];

/// One job of a query.
pub(crate) struct Job<'a> {
    pub(crate) query: Query,
    /// How many events it reads, from the first.
    pub(crate) events: u32,
    pub(crate) server: &'a str,
    /// The topic for its results, which is also the prefix of its transactional ids.
    pub(crate) topic: &'a str,
    /// The directory for its checkpoints.
    pub(crate) folder: &'a str,
}

/// A section of the SQL file.
pub(crate) struct Section {
    columns: &'static str,
    key: &'static str,
    pub(crate) is_updating: bool,
    select: String,
}

impl Job<'_> {
    /// The input for `Sql.java`: options, tables, and then the statement that starts the job.
    pub(crate) fn script(&self, settings: &Settings) -> String {
        let section = Section::of(self.query.name);
        let has_windows = section.select.contains("INTERVAL");
        let state = match settings.storage {
            StateStorage::Disk => ROCKSDB,
            StateStorage::Memory if has_windows => &[],
            StateStorage::Memory => CHANGELOG,
        };
        let folders = ["execution.checkpointing.dir", "state.changelog.dstl.dfs.base-path"]
            .map(|option| format!("{option}=file://{}", self.folder));
        let options = OPTIONS.iter().chain(state).copied().chain(folders.iter().map(String::as_str));
        let options = options.chain(settings.flink_options.split_terminator(',')).map(|option| format!("SET {option}"));
        let sources = self.query.inputs.iter().map(|table| self.source(table, &section));
        let lines = options.chain(sources).chain([self.sink(&section), format!("INSERT INTO sink {}", section.select)]);
        lines.map(|line| line + "\n").collect()
    }

    fn source(&self, table: &str, query: &Section) -> String {
        // Watermarks cost time for every record, so only queries that use event time get them.
        let uses_time = query.select.split([' ', '(', ')', ',']).any(|word| word == "ts");
        let time = ", ts AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND";
        format!(
            "CREATE TABLE {table} ({}{}) WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '{}', \
             'topic' = '{table}', 'format' = 'avro', 'scan.startup.mode' = 'earliest-offset', \
             'scan.bounded.mode' = 'timestamp', 'scan.bounded.timestamp-millis' = '{}', \
             'properties.max.poll.records' = '5000', 'properties.receive.buffer.bytes' = '-1')",
            not_null(&format!("{FRAME}, {}", Section::of(table).columns)),
            if uses_time { time } else { "" },
            self.server,
            START + i64::from(self.events)
        )
    }

    fn sink(&self, Section { columns, key, is_updating, .. }: &Section) -> String {
        let (Self { server, topic, .. }, columns) = (self, not_null(columns));
        let table = if *is_updating {
            format!(
                "({columns}, PRIMARY KEY ({key}) NOT ENFORCED) WITH ('connector' = 'upsert-kafka', \
                 'sink.buffer-flush.max-rows' = '50000', 'sink.buffer-flush.interval' = '2s'"
            )
        } else {
            format!("({columns}) WITH ('connector' = 'kafka', 'key.fields' = '{key}'")
        };
        let key_format = if key.contains(',') { "avro" } else { "raw" };
        let value_fields = if *key == "record_key" { "EXCEPT_KEY" } else { "ALL" };
        format!(
            "CREATE TABLE sink {table}, 'properties.bootstrap.servers' = '{server}', 'topic' = '{topic}', \
             'key.format' = '{key_format}', 'value.format' = 'avro', 'value.fields-include' = '{value_fields}', \
             'sink.delivery-guarantee' = 'exactly-once', 'sink.transactional-id-prefix' = '{topic}', \
             'sink.transaction-naming-strategy' = 'POOLING', 'properties.transaction.timeout.ms' = '600000', \
             'properties.compression.type' = 'lz4', 'properties.linger.ms' = '100', 'properties.batch.size' = '262144')"
        )
    }
}

impl Section {
    pub(crate) fn of(name: &str) -> Self {
        let section = SQL.split("\n\n").find_map(|section| section.strip_prefix(&format!("-- {name}: ")));
        let mut lines = section.expect("the SQL file has a section for every table and query").lines();
        let head = lines.next().unwrap_or_default();
        let (columns, key) = head.split_once("; ").unwrap_or((head, ""));
        let (kind, key) = key.split_once("KEY ").unwrap_or_default();
        Self { columns, key, is_updating: kind == "PRIMARY ", select: lines.collect::<Vec<_>>().join(" ") }
    }
}

/// A nullable column would be an Avro union.
fn not_null(columns: &str) -> String {
    columns.replace(',', " NOT NULL,") + " NOT NULL"
}
