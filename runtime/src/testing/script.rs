//! Runs a processor for `topology test`, with a line protocol on stdin and stdout.
//!
//! Each line is a JSON object, and is answered before the next is read. The CLI knows the schemas, so keys and values
//! are serialized bytes in base64.
//!
//! | input | meaning |
//! |---|---|
//! | `{"ids": {SUBJECT: ID}, "partitions": {TOPIC: COUNT}}` | schema ids, and partition counts other than 1; always first |
//! | in that line, `"stubs": [{"stage", "key", "value" or "error"}]` | the answers to the calls of `enrich` stages |
//! | `{"kept": KEPT}` | the durable state that the previous process left |
//! | a record: `topic`, `partition`, `timestamp`, `key`, `value`, `headers` | the processor consumes the record |
//! | `{"backlog": true}` | queue the following records without processing them |
//! | `{"backlog": false}` | process the queued records, one whole partition after another |
//! | `{"wait": MILLISECONDS}` | advance time |
//! | `{"crash": true}` | exit |
//!
//! | output | meaning |
//! |---|---|
//! | a record | the processor produced the record |
//! | `{"rejected": RECORD, "reason": REASON}` | an aggregate rejected a command |
//! | `{"outcomes": [{"outcome": .., "reason": ..}]}` | the input line is complete; the outcome of each attempted record |
//! | `{"kept": KEPT}` | the durable state at exit, which a cluster would have stored |

use std::collections::BTreeMap;
use std::io;
use std::io::{BufRead, Write};
use std::process::ExitCode;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};

use super::{Harness, Outcome};
use crate::engine::enrich::Stub;
use crate::processor::Processor;
use crate::record::owned::OwnedRecord;
use crate::service::logging;

/// The environment variable and value that select this mode.
const TEST_VARIABLE: (&str, &str) = ("TOPOLOGY_TEST", "stdin");

pub(crate) fn is_requested() -> bool {
    std::env::var_os(TEST_VARIABLE.0).is_some_and(|value| value == TEST_VARIABLE.1)
}

/// Runs a processor until stdin closes, a crash is requested, or a record stops the service.
pub(crate) fn run(processor: Processor) -> ExitCode {
    logging::begin_test();
    // Stdout is not locked: expressions may print too.
    match serve(processor, io::stdin().lock(), io::stdout()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            writeln!(io::stderr(), "error: the test cannot continue: {error}").ok();
            ExitCode::FAILURE
        }
    }
}

fn serve(mut processor: Processor, input: impl BufRead, mut output: impl Write) -> io::Result<()> {
    let mut lines = input.lines();
    let first: Value = serde_json::from_str(&lines.next().unwrap_or_else(|| Ok("null".to_owned()))?)?;
    let ids = first["ids"].as_object().ok_or_else(|| protocol_error(&first))?;
    let ids: BTreeMap<String, u32> =
        ids.iter().filter_map(|(subject, id)| Some((subject.clone(), u32::try_from(id.as_u64()?).ok()?))).collect();
    for stub in first["stubs"].as_array().into_iter().flatten() {
        add_stub(&mut processor, stub).ok_or_else(|| protocol_error(stub))?;
    }
    let mut harness = Harness::of_processor(processor, &ids);
    let counts = first["partitions"].as_object().into_iter().flatten();
    let count = |(topic, count): (&String, &Value)| Some((topic.clone(), i32::try_from(count.as_i64()?).ok()?));
    for (topic, count) in counts.filter_map(count) {
        harness.set_partition_count(&topic, count);
    }
    let mut is_backlog = false;
    for line in lines {
        let line: Value = serde_json::from_str(&line?)?;
        let outcomes = if let Some(exported) = line.get("kept") {
            harness.resume(exported).ok_or_else(|| protocol_error(&line))?;
            continue;
        } else if let Some(time) = line["wait"].as_u64() {
            harness.advance(Duration::from_millis(time))
        } else if let Some(begins) = line["backlog"].as_bool() {
            is_backlog = begins;
            if begins { Vec::new() } else { vec![harness.block_on(async |harness| harness.drain(Outcome::Done).await)] }
        } else if line["crash"] == true {
            return writeln!(output, "{}", json!({ "kept": harness.exported() }));
        } else {
            let (topic, record) = harness.record(&line).ok_or_else(|| protocol_error(&line))?;
            if is_backlog {
                Some(harness.enqueue(topic, vec![record]))
                    .filter(|outcome| *outcome != Outcome::Done)
                    .into_iter()
                    .collect()
            } else {
                vec![harness.handle_blocking(topic, vec![record])]
            }
        };
        for (topic, record) in std::mem::take(&mut harness.written.records) {
            writeln!(output, "{}", document(topic, &record))?;
        }
        for refused in harness.state.iter().flat_map(|state| state.take_refused()) {
            let crate::engine::reply::RefusedCommand { key, value, timestamp, reason } = refused;
            let record = document("", &OwnedRecord { key, value, timestamp, ..OwnedRecord::default() });
            writeln!(output, "{}", json!({ "rejected": record, "reason": reason }))?;
        }
        let skipped = harness.skip_reasons.drain(..).map(|reason| json!({ "outcome": "skipped", "reason": reason }));
        let all: Vec<Value> = skipped.chain(outcomes.iter().filter_map(outcome_json)).collect();
        writeln!(output, "{}", json!({ "outcomes": all }))?;
        if matches!(outcomes.last(), Some(Outcome::Stopped(_))) {
            break;
        }
    }
    Ok(())
}

fn add_stub(processor: &mut Processor, stub: &Value) -> Option<()> {
    let answer = bytes(&stub["value"])?.ok_or_else(|| stub["error"].as_str().unwrap_or_default().to_owned());
    processor.application.enrich_config.add_stub(stub["stage"].as_str()?, Stub { key: bytes(&stub["key"])?, answer })
}

/// A protocol error. Only a different version of the CLI can cause one.
fn protocol_error(line: &Value) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("invalid test protocol line: {line}"))
}

/// The JSON form of an outcome. `None` for `Skipped`, because each skipped record is reported with its own reason.
fn outcome_json(outcome: &Outcome) -> Option<Value> {
    Some(match outcome {
        Outcome::Done => json!({ "outcome": "done" }),
        Outcome::Skipped => return None,
        Outcome::Later(_) => json!({ "outcome": "later" }),
        Outcome::GivenUp(reason) => json!({ "outcome": "given_up", "reason": reason }),
        Outcome::Stopped(reason) => json!({ "outcome": "stopped", "reason": reason }),
    })
}

impl Harness {
    /// Exports the durable state: offsets, changelogs and scheduled retries.
    fn exported(&self) -> Value {
        let later = self.later.iter().map(|(due, topic, record)| json!([millis(*due), document(topic, record)]));
        let documents = |records: Vec<(&str, OwnedRecord)>| -> Vec<Value> {
            records.iter().map(|(topic, record)| document(topic, record)).collect()
        };
        let [changes, globals] = self.state.as_ref().map(|state| state.export()).unwrap_or_default().map(documents);
        json!({
            "now": millis(self.now),
            "ends": self.topics.ends,
            "committed": self.topics.committed.iter().collect::<Vec<_>>(),
            "heard": self.last_record_at.keys().collect::<Vec<_>>(),
            "later": later.collect::<Vec<_>>(),
            "changes": changes,
            "globals": globals,
        })
    }

    /// Restores the durable state that another process exported.
    fn resume(&mut self, exported: &Value) -> Option<()> {
        self.now = Duration::from_millis(exported["now"].as_u64()?);
        for (topic, end) in exported["ends"].as_object()? {
            self.topics.ends.insert(self.read_topic(topic)?, end.as_i64()?);
        }
        for committed in exported["committed"].as_array().into_iter().flatten() {
            let (topic, partition) = (committed[0][0].as_str()?, i32::try_from(committed[0][1].as_i64()?).ok()?);
            self.topics.commit(self.read_topic(topic)?, partition, committed[1].as_i64()?);
        }
        for topic_partition in exported["heard"].as_array()? {
            self.reset_idle_time(
                self.read_topic(topic_partition[0].as_str()?)?,
                i32::try_from(topic_partition[1].as_i64()?).ok()?,
            );
        }
        for later in exported["later"].as_array()? {
            let (topic, record) = self.record(&later[1])?;
            self.later.push((Duration::from_millis(later[0].as_u64()?), topic, record));
        }
        for change in exported["changes"].as_array()? {
            let state = self.state.as_ref()?;
            let topic = state.changelogs().iter().find(|topic| change["topic"] == **topic)?;
            state.store(
                topic,
                parse_record(change).filter(|record| record.key.is_some() && record.timestamp.is_some())?,
            );
        }
        for row in exported["globals"].as_array()? {
            let (topic, record) = self.record(row)?;
            self.enqueue(topic, vec![record]);
        }
        Some(())
    }

    /// Parses a record for one of the service's input topics.
    fn record(&self, line: &Value) -> Option<(&'static str, OwnedRecord)> {
        Some((self.read_topic(line["topic"].as_str()?)?, parse_record(line)?))
    }

    fn read_topic(&self, name: &str) -> Option<&'static str> {
        let mut inputs = self.routes.iter().map(|route| route.schemas());
        inputs.find(|schemas| schemas.topic == name).or_else(|| self.side_input(name)).map(|schemas| schemas.topic)
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

fn document(topic: &str, record: &OwnedRecord) -> Value {
    let text = |bytes: &Option<Vec<u8>>| bytes.as_ref().map(|bytes| BASE64.encode(bytes));
    let headers = record.headers.iter().map(|(name, value)| json!([BASE64.encode(name), text(value)]));
    json!({
        "topic": topic,
        "partition": record.partition,
        "timestamp": record.timestamp,
        "key": text(&record.key),
        "value": text(&record.value),
        "headers": headers.collect::<Vec<_>>(),
    })
}

fn parse_record(document: &Value) -> Option<OwnedRecord> {
    let headers = document["headers"].as_array().map_or(&[][..], Vec::as_slice);
    let headers = headers.iter().map(|header| Some((bytes(&header[0])??, bytes(&header[1])?)));
    Some(OwnedRecord {
        partition: i32::try_from(document["partition"].as_i64()?).ok()?,
        offset: 0,
        timestamp: document["timestamp"].as_i64(),
        key: bytes(&document["key"])?,
        value: bytes(&document["value"])?,
        headers: headers.collect::<Option<_>>()?,
    })
}

/// Parses base64 or null. Returns `None` for anything else.
#[expect(clippy::option_option, reason = "null is a value")]
fn bytes(value: &Value) -> Option<Option<Vec<u8>>> {
    match value {
        Value::Null => Some(None),
        value => BASE64.decode(value.as_str()?).ok().map(Some),
    }
}

#[cfg(test)]
mod tests;
