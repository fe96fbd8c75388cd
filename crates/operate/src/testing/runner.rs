//! Runs a test in the processor's executable, which reads the input from stdin and writes the output to stdout.
//!
//! A `crash` step ends the process. The next process starts from the state that a cluster would have stored.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use launch::command::Stream;
use schema::internal::CollectMap as _;
use serde_json::{Value, json};
use topology::internal::ir::{FailureRole, Test, TestPartitions};

use super::codecs::TopicCodecs;
use super::script::{Line, PartitionCounts, STEP_HEADER, Script};
use super::stubs;
use crate::failure::Failure;
use crate::operations::program::ServiceProgram;

/// How long a process may take for its part of a test.
const PROCESS_TIMEOUT: Duration = Duration::from_mins(1);

#[derive(Debug, Default)]
pub(super) struct TestOutput {
    /// The records that the processor wrote, in order.
    pub(super) written: Vec<OutputRecord>,
    /// The commands that an aggregate rejected, each with the reason.
    pub(super) rejected: Vec<(OutputRecord, String)>,
    /// The records that failed, each with the index of its step. The index is `None` within a backlog.
    pub(super) failures: Vec<(Option<usize>, RecordFailure)>,
    /// The lines that expressions printed or logged.
    pub(super) logs: Vec<String>,
}

#[derive(Debug)]
pub(super) struct OutputRecord {
    pub(super) topic: String,
    pub(super) timestamp: Option<i64>,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    pub(super) headers: Vec<(String, String)>,
}

/// The outcome of a record that was not processed.
#[derive(Debug)]
pub(super) enum RecordFailure {
    Skipped(String),
    DeadLettered(String),
    Stopped(String),
}

impl ServiceProgram<'_> {
    /// Runs a test until it ends or a record stops the processor.
    pub(super) async fn run_test(
        &self,
        test: &Test,
        partitions: TestPartitions,
        codecs: &TopicCodecs,
    ) -> Result<TestOutput, Failure> {
        let mut script = Script::of(test, self.service, &self.partition_counts(partitions), codecs)?;
        if let Some((processor, own)) =
            self.service.processor().and_then(|it| Some((it, it.stubs.get(&test.name.value)?)))
        {
            let documents = own.iter().map(|stub| stubs::document(self.topology, processor, stub, codecs));
            script.head["stubs"] = documents.collect::<Result<_, _>>().map_err(|it| Failure::findings(it.message))?;
        }
        let mut output = TestOutput::default();
        let mut state = Value::Null;
        for lines in &script.processes {
            state = self.run_script(&script, lines, &state, &mut output).await?;
            if matches!(output.failures.last(), Some((_, RecordFailure::Stopped(_)))) {
                break;
            }
        }
        Ok(output)
    }

    /// The partition counts of the declared topics and the processor's internal topics. An unlisted topic has 1.
    fn partition_counts(&self, partitions: TestPartitions) -> PartitionCounts {
        if partitions == TestPartitions::One {
            return PartitionCounts::new();
        }
        let declared = self.topology.topics.iter().map(|topic| (topic.name.to_string(), topic.partitions.value.get()));
        let internal = self.topology.flow_topics(self.service).into_iter();
        declared.chain(internal.map(|topic| (topic.name.to_string(), topic.partitions.get()))).collect_map()
    }

    /// Runs one process from the state of the previous one, and returns its own final state.
    async fn run_script(
        &self,
        script: &Script,
        lines: &[Line],
        previous: &Value,
        output: &mut TestOutput,
    ) -> Result<Value, Failure> {
        let resumed = (!previous.is_null()).then(|| json!({ "kept": previous }));
        let input = [&script.head].into_iter().chain(&resumed).chain(lines.iter().map(|line| &line.document));
        let input: String = input.map(|line| format!("{line}\n")).collect();
        // Clear the bootstrap servers, so that a runtime without test support cannot connect to a real cluster.
        let process = self.process().input(input).env("TOPOLOGY_TEST", "stdin").env("TOPOLOGY_BOOTSTRAP_SERVERS", "");
        let (mut state, mut acknowledged) = (Value::Null, 0);
        let ended = process.run(|stream, line| {
            let message = serde_json::from_str::<Value>(line).ok();
            let Some(message) = message.filter(|message| stream == Stream::Out && message.is_object()) else {
                return output.logs.push(line.to_owned());
            };
            let step = lines.get(acknowledged).and_then(|line| line.step);
            if let Some(outcomes) = message["outcomes"].as_array() {
                output.failures.extend(outcomes.iter().filter_map(failure).map(|failure| (step, failure)));
                acknowledged += 1;
            } else if let Some(command) = message.get("rejected") {
                let reason = message["reason"].as_str().unwrap_or_default().to_owned();
                output.rejected.extend(written(command).map(|command| (command, reason)));
            } else if let Some(previous) = message.get("kept") {
                state = previous.clone();
                acknowledged += 1;
            } else {
                output.written.extend(written(&message).map(|record| as_given(record, step, script)));
            }
        });
        let name = &self.service.name;
        let ended = tokio::time::timeout(PROCESS_TIMEOUT, ended).await.map_err(|_| {
            Failure::findings(format!("`{name}` did not finish the test within {} s", PROCESS_TIMEOUT.as_secs()))
                .help("look for an expression that does not terminate")
        })?;
        let ended = ended.map_err(|error| Failure::environment(format!("cannot start `{name}`")).because(&error))?;
        let has_stopped = matches!(output.failures.last(), Some((_, RecordFailure::Stopped(_))));
        if ended.status.success() && (acknowledged == lines.len() || has_stopped) {
            return Ok(state);
        }
        let logs = ended.lines.iter().filter(|line| !line.starts_with('{')).cloned().collect::<Vec<_>>().join("\n");
        Err(Failure::findings(format!("`{name}` exited before the test finished: it {}\n{logs}", ended.in_words()))
            .help("its `main` must call `run` of the generated crate, and the runtime must match this version"))
    }
}

/// Replaces the content of a dead letter with the input record that caused it. This is needed downstream of a `key_by`,
/// where dead letters come from an internal topic that a test cannot name. The input record is identified by
/// `STEP_HEADER`, or else by the current `step`.
fn as_given(record: OutputRecord, step: Option<usize>, script: &Script) -> OutputRecord {
    let is_letter = record.topic.ends_with(&FailureRole::DeadLetters.suffix());
    let step = record.header(STEP_HEADER).parse().ok().or(step).filter(|_| is_letter);
    let Some(given) = step.and_then(|step| script.record(step)).and_then(written) else { return record };
    let origin = |(name, text): (String, String)| {
        let text = if name == "topology-topic" { given.topic.clone() } else { text };
        (name, text)
    };
    let headers = record.headers.into_iter().map(origin).collect();
    OutputRecord { topic: record.topic, headers, ..given }
}

fn failure(outcome: &Value) -> Option<RecordFailure> {
    let reason = || outcome["reason"].as_str().unwrap_or_default().to_owned();
    match outcome["outcome"].as_str()? {
        "skipped" => Some(RecordFailure::Skipped(reason())),
        "given_up" => Some(RecordFailure::DeadLettered(reason())),
        "stopped" => Some(RecordFailure::Stopped(reason())),
        _ => None,
    }
}

fn written(message: &Value) -> Option<OutputRecord> {
    let bytes = |value: &Value| BASE64.decode(value.as_str()?).ok();
    let text = |value: &Value| String::from_utf8_lossy(&bytes(value).unwrap_or_default()).into_owned();
    let headers = message["headers"].as_array()?.iter();
    Some(OutputRecord {
        topic: message["topic"].as_str()?.to_owned(),
        timestamp: message["timestamp"].as_i64(),
        key: bytes(&message["key"]),
        value: bytes(&message["value"]),
        headers: headers.map(|header| (text(&header[0]), text(&header[1]))).collect(),
    })
}
