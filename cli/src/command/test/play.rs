//! A test as a process of its processor: what happens goes in, and what follows comes out.
//!
//! A crash ends the process. What it leaves on the cluster is handed to the next one, which starts without a memory of its own.

use std::path::Path;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use launch::command::{Helper, Stream};
use launch::proc::identity::RunId;
use serde_json::{Value, json};
use topology::Topology;
use topology::ir::{Environment, FailureRole, Service, Test, TestPartitions};

use super::formats::Formats;
use super::script::{Line, PartitionCounts, STEP_HEADER, Script};
use crate::failure::Failure;
use operate::local::known_settings;

/// How long a process may take for its part of a test.
const PATIENCE: Duration = Duration::from_mins(1);

/// Runs tests of one processor.
pub(super) struct Player<'a> {
    pub(super) program: &'a Path,
    pub(super) root: &'a Path,
    pub(super) topology: &'a Topology,
    pub(super) service: &'a Service,
    pub(super) environment: &'a Environment,
    pub(super) run: &'a RunId,
}

/// What came of a test.
#[derive(Debug, Default)]
pub(super) struct Played {
    /// What the processor has written, in order.
    pub(super) written: Vec<Written>,
    /// The commands that an aggregate has refused, each with the reason.
    pub(super) rejected: Vec<(Written, String)>,
    /// What went wrong, each with the step that it happened at; none while a backlog was processed.
    pub(super) mishaps: Vec<(Option<usize>, Mishap)>,
    /// What expressions have printed and logged.
    pub(super) said: Vec<String>,
}

/// A record that a processor has written.
#[derive(Debug)]
pub(super) struct Written {
    pub(super) topic: String,
    pub(super) timestamp: Option<i64>,
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    pub(super) headers: Vec<(String, String)>,
}

/// What became of a record that was not handled.
#[derive(Debug)]
pub(super) enum Mishap {
    Skipped,
    GivenUp(String),
    Stopped(String),
}

impl Player<'_> {
    /// Runs a test to its end, or to the record that stops the processor.
    pub(super) async fn play(
        &self,
        test: &Test,
        partitions: TestPartitions,
        formats: &Formats,
    ) -> Result<Played, Failure> {
        let script = Script::of(test, self.service, &self.partition_counts(partitions), formats)?;
        let mut played = Played::default();
        let mut kept = Value::Null;
        for lines in &script.processes {
            kept = self.process(&script, lines, &kept, &mut played).await?;
            if matches!(played.mishaps.last(), Some((_, Mishap::Stopped(_)))) {
                break;
            }
        }
        Ok(played)
    }

    /// How many partitions the declared topics and the processor's internal ones have. A topic that is not listed has one.
    fn partition_counts(&self, partitions: TestPartitions) -> PartitionCounts {
        if partitions == TestPartitions::One {
            return PartitionCounts::new();
        }
        let declared = self.topology.topics.iter().map(|topic| (topic.name.to_string(), topic.partitions.value.get()));
        let internal = self.topology.flow_topics(self.service).into_iter();
        declared.chain(internal.map(|topic| (topic.name.to_string(), topic.partitions.get()))).collect()
    }

    /// Runs one process to its end. It starts from what the one before has left, and says what it has left itself.
    async fn process(
        &self,
        script: &Script,
        lines: &[Line],
        left: &Value,
        played: &mut Played,
    ) -> Result<Value, Failure> {
        let resumed = (!left.is_null()).then(|| json!({ "kept": left }));
        let input = [&script.head].into_iter().chain(&resumed).chain(lines.iter().map(|line| &line.document));
        let input: String = input.map(|line| format!("{line}\n")).collect();
        let mut helper = Helper::new(self.program, self.run).current_dir(self.root).input(input);
        // A service that does not know of tests must not reach any cluster.
        helper = helper.env("TOPOLOGY_TEST", "stdin").env("TOPOLOGY_BOOTSTRAP_SERVERS", "");
        // What only an environment knows is not needed here, unless the service says so.
        for (name, value) in known_settings(self.environment, self.service) {
            helper = helper.env(name, value);
        }
        let (mut kept, mut answered) = (Value::Null, 0);
        let ended = helper.run(|stream, line| {
            let answer = serde_json::from_str::<Value>(line).ok();
            let Some(answer) = answer.filter(|answer| stream == Stream::Out && answer.is_object()) else {
                return played.said.push(line.to_owned());
            };
            let step = lines.get(answered).and_then(|line| line.step);
            if let Some(outcomes) = answer["outcomes"].as_array() {
                played.mishaps.extend(outcomes.iter().filter_map(mishap).map(|mishap| (step, mishap)));
                answered += 1;
            } else if let Some(command) = answer.get("rejected") {
                let reason = answer["reason"].as_str().unwrap_or_default().to_owned();
                played.rejected.extend(written(command).map(|command| (command, reason)));
            } else if let Some(left) = answer.get("kept") {
                kept = left.clone();
                answered += 1;
            } else {
                played.written.extend(written(&answer).map(|record| as_given(record, step, script)));
            }
        });
        let name = &self.service.name;
        let ended = tokio::time::timeout(PATIENCE, ended).await.map_err(|_| {
            Failure::findings(format!("`{name}` did not come to an end of its test within {} s", PATIENCE.as_secs()))
                .help("look for an expression that goes on for ever")
        })?;
        let ended = ended.map_err(|error| Failure::world(format!("`{name}` did not start")).because(&error))?;
        let has_stopped = matches!(played.mishaps.last(), Some((_, Mishap::Stopped(_))));
        if ended.status.success() && (answered == lines.len() || has_stopped) {
            return Ok(kept);
        }
        let said = ended.lines.iter().filter(|line| !line.starts_with('{')).cloned().collect::<Vec<_>>().join("\n");
        Err(Failure::findings(format!("`{name}` ended before its test did: it {}\n{said}", ended.in_words()))
            .help("its `main` has to call `run` of the generated crate, and the runtime has to be of this version"))
    }
}

/// A record that is dead-lettered downstream of a `key_by` comes from an internal topic, which no test can name. So it stands for
/// the given record whose mark it has, or else for that of the current `step`. Anything else stays as it is.
fn as_given(record: Written, step: Option<usize>, script: &Script) -> Written {
    let is_letter = record.topic.ends_with(&FailureRole::DeadLetters.suffix());
    let step = record.header(STEP_HEADER).parse().ok().or(step).filter(|_| is_letter);
    let Some(given) = step.and_then(|step| script.record(step)).and_then(written) else { return record };
    let origin = |(name, text): (String, String)| {
        let text = if name == "topology-topic" { given.topic.clone() } else { text };
        (name, text)
    };
    let headers = record.headers.into_iter().map(origin).collect();
    Written { topic: record.topic, headers, ..given }
}

fn mishap(outcome: &Value) -> Option<Mishap> {
    let reason = || outcome["reason"].as_str().unwrap_or_default().to_owned();
    match outcome["outcome"].as_str()? {
        "skipped" => Some(Mishap::Skipped),
        "given_up" => Some(Mishap::GivenUp(reason())),
        "stopped" => Some(Mishap::Stopped(reason())),
        _ => None,
    }
}

fn written(answer: &Value) -> Option<Written> {
    let bytes = |value: &Value| BASE64.decode(value.as_str()?).ok();
    let text = |value: &Value| String::from_utf8_lossy(&bytes(value).unwrap_or_default()).into_owned();
    let headers = answer["headers"].as_array()?.iter();
    Some(Written {
        topic: answer["topic"].as_str()?.to_owned(),
        timestamp: answer["timestamp"].as_i64(),
        key: bytes(&answer["key"]),
        value: bytes(&answer["value"]),
        headers: headers.map(|header| (text(&header[0]), text(&header[1]))).collect(),
    })
}
