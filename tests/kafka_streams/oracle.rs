//! Runs Kafka Streams' `TopologyTestDriver` in one JVM, which serves all tests.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Mutex, OnceLock, PoisonError};

use serde_json::{Value, json};
use topology_tests::binary::repository;
use topology_tests::jars;

use crate::records::{InputRecord, OutputRecord};

/// The JVM exits when the test process ends, which closes its input.
pub(crate) struct Oracle {
    _process: Child,
    pipes: Mutex<Pipes>,
}

struct Pipes {
    requests: ChildStdin,
    responses: BufReader<ChildStdout>,
}

impl Oracle {
    /// The oracle of this process. It outlives each test, so that tests which run one after another start only one JVM.
    pub(crate) fn shared() -> &'static Self {
        static SHARED: OnceLock<Oracle> = OnceLock::new();
        SHARED.get_or_init(Self::start)
    }

    fn start() -> Self {
        let mut process = Command::new("java")
            .args(["-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"])
            .arg(jars::folder().join("*"))
            .arg(repository().join("tests/peers/java/StreamsOracle.java"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("the tests need Java");
        let requests = process.stdin.take().expect("stdin is piped");
        let responses = BufReader::new(process.stdout.take().expect("stdout is piped"));
        Self { _process: process, pipes: Mutex::new(Pipes { requests, responses }) }
    }

    /// The output of Kafka Streams for these records. `topology` has the name and the settings of a topology in
    /// `tests/peers/java/StreamsOracle.java`.
    pub(crate) fn output(&self, topology: &Value, records: &[InputRecord]) -> Vec<OutputRecord> {
        let mut request = topology.clone();
        request["records"] =
            records.iter().map(|record| json!([record.topic, record.key, record.value, record.time])).collect();
        let mut pipes = self.pipes.lock().unwrap_or_else(PoisonError::into_inner);
        let response = pipes.send(&request);
        let response: Value = serde_json::from_str(&response).expect("the oracle responds in JSON");
        let rows = response.as_array().unwrap_or_else(|| panic!("the oracle failed on {request}:\n{response}"));
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let row = |row: &Value| OutputRecord {
            key: text(&row[0]).expect("every record has a key"),
            value: text(&row[1]),
            time: row[2].as_i64().expect("every record has a time"),
        };
        rows.iter().map(row).collect()
    }
}

impl Pipes {
    fn send(&mut self, request: &Value) -> String {
        writeln!(self.requests, "{request}").expect("the oracle reads");
        let mut response = String::new();
        self.responses.read_line(&mut response).expect("the oracle writes UTF-8");
        response
    }
}
