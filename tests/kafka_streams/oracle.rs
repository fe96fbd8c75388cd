//! Runs Kafka Streams' `TopologyTestDriver` in one JVM, which serves all tests.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Mutex, OnceLock, PoisonError};

use serde_json::{Value, json};
use topology_tests::binary::repository;
use topology_tests::jars;

use crate::records::{Given, Written};

/// The JVM exits when its input is closed, which happens when the test process ends.
pub(crate) struct Oracle {
    _process: Child,
    pipes: Mutex<Pipes>,
}

struct Pipes {
    questions: ChildStdin,
    answers: BufReader<ChildStdout>,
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
            .expect("the tests need Java 17");
        let questions = process.stdin.take().expect("it was asked for");
        let answers = BufReader::new(process.stdout.take().expect("it was asked for"));
        Self { _process: process, pipes: Mutex::new(Pipes { questions, answers }) }
    }

    /// The output of Kafka Streams for these records. `topology` has the name and the settings of a topology in
    /// `tests/peers/java/StreamsOracle.java`.
    pub(crate) fn written(&self, topology: &Value, records: &[Given]) -> Vec<Written> {
        let mut question = topology.clone();
        question["records"] =
            records.iter().map(|record| json!([record.topic, record.key, record.value, record.time])).collect();
        let mut pipes = self.pipes.lock().unwrap_or_else(PoisonError::into_inner);
        let answer = pipes.ask(&question);
        let answer: Value = serde_json::from_str(&answer).expect("the oracle answers in JSON");
        let rows = answer.as_array().unwrap_or_else(|| panic!("{question}\nis refused: {answer}"));
        let text = |value: &Value| value.as_str().map(str::to_owned);
        let row = |row: &Value| Written {
            key: text(&row[0]).expect("every record has a key"),
            value: text(&row[1]),
            time: row[2].as_i64().expect("every record has a time"),
        };
        rows.iter().map(row).collect()
    }
}

impl Pipes {
    fn ask(&mut self, question: &Value) -> String {
        writeln!(self.questions, "{question}").expect("the oracle reads");
        let mut answer = String::new();
        self.answers.read_line(&mut answer).expect("the oracle writes UTF-8");
        answer
    }
}
