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
use topology::ir::{Environment, FailureRole, Service, Side, Step, Test};

use super::formats::Formats;
use crate::failure::Failure;
use crate::local::services::known_settings;

/// How long a process may take for its part of a test.
const PATIENCE: Duration = Duration::from_mins(1);

/// Runs tests of one processor.
pub(super) struct Player<'a> {
    pub(super) program: &'a Path,
    pub(super) root: &'a Path,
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
    /// What went wrong, each with the step that it happened at.
    pub(super) mishaps: Vec<(usize, Mishap)>,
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
    pub(super) async fn play(&self, test: &Test, formats: &mut Formats) -> Result<Played, Failure> {
        let mut played = Played::default();
        let mut kept = Value::Null;
        let mut clock = Test::START;
        let mut steps = test.given.iter().enumerate().peekable();
        while steps.peek().is_some() {
            let mut lines = vec![json!({ "ids": formats.ids })];
            if !kept.is_null() {
                lines.push(json!({ "kept": kept }));
            }
            // The step of each line that is answered.
            let mut asked = Vec::new();
            for (number, step) in steps.by_ref() {
                match &step.value {
                    Step::Crash => {
                        lines.push(json!({ "crash": true }));
                        break;
                    }
                    Step::Wait(time) => {
                        let time = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
                        clock = clock.saturating_add(time);
                        lines.push(json!({ "wait": time }));
                    }
                    Step::Record(record) => {
                        if record.at > clock {
                            lines.push(json!({ "wait": record.at - clock }));
                            asked.push(number);
                            clock = record.at;
                        }
                        let bytes = |side, datum: Option<&_>| {
                            let value =
                                datum.map_or(Value::Null, |datum| formats.value(record.topic.value, side, datum));
                            formats
                                .write(record.topic.value, side, &value)
                                .map(|bytes| bytes.map(|bytes| BASE64.encode(bytes)))
                        };
                        let misfit = |misfit| Failure::findings("a value does not fit its topic").because(&misfit);
                        let headers =
                            record.headers.iter().map(|(name, text)| [name, text].map(|part| BASE64.encode(part)));
                        lines.push(json!({
                            "topic": formats.name(record.topic.value),
                            "partition": record.partition,
                            "timestamp": record.at,
                            "key": bytes(Side::Key, record.key.as_ref()).map_err(misfit)?,
                            "value": bytes(Side::Value, Some(&record.value)).map_err(misfit)?,
                            "headers": headers.collect::<Vec<_>>(),
                        }));
                    }
                }
                asked.push(number);
            }
            kept = self.process(&lines, &asked, &mut played).await?;
            if matches!(played.mishaps.last(), Some((_, Mishap::Stopped(_)))) {
                break;
            }
        }
        Ok(played)
    }

    /// Runs one process to its end, and says what it has left.
    async fn process(&self, lines: &[Value], asked: &[usize], played: &mut Played) -> Result<Value, Failure> {
        let input: String = lines.iter().map(|line| format!("{line}\n")).collect();
        let mut helper = Helper::new(self.program, self.run).current_dir(self.root).input(input);
        // A service that does not know of tests must not reach any cluster.
        helper = helper.env("TOPOLOGY_TEST", "stdin").env("TOPOLOGY_BOOTSTRAP_SERVERS", "");
        // What only an environment knows is not needed here, unless the service says so.
        for (name, value) in known_settings(self.environment, self.service) {
            helper = helper.env(name, value);
        }
        let (mut kept, mut answered) = (Value::Null, 0);
        let steps: Vec<&Value> = lines.iter().filter(|line| line.get("topic").or(line.get("wait")).is_some()).collect();
        let ended = helper.run(|stream, line| {
            let answer = serde_json::from_str::<Value>(line).ok();
            let Some(answer) = answer.filter(|answer| stream == Stream::Out && answer.is_object()) else {
                return played.said.push(line.to_owned());
            };
            if let Some(outcomes) = answer["outcomes"].as_array() {
                let step = asked.get(answered).copied().unwrap_or_default();
                played.mishaps.extend(outcomes.iter().filter_map(mishap).map(|mishap| (step, mishap)));
                answered += 1;
            } else if let Some(command) = answer.get("rejected") {
                let reason = answer["reason"].as_str().unwrap_or_default().to_owned();
                played.rejected.extend(written(command).map(|command| (command, reason)));
            } else if let Some(left) = answer.get("kept") {
                kept = left.clone();
            } else {
                played.written.extend(written(&answer).map(|record| as_given(record, steps.get(answered).copied())));
            }
        });
        let name = &self.service.name;
        let ended = tokio::time::timeout(PATIENCE, ended).await.map_err(|_| {
            Failure::findings(format!("`{name}` did not come to an end of its test within {} s", PATIENCE.as_secs()))
                .help("look for an expression that goes on for ever")
        })?;
        let ended = ended.map_err(|error| Failure::world(format!("`{name}` did not start")).because(&error))?;
        let has_stopped = matches!(played.mishaps.last(), Some((_, Mishap::Stopped(_))));
        if ended.status.success() && (answered == asked.len() || has_stopped) {
            return Ok(kept);
        }
        let said = ended.lines.iter().filter(|line| !line.starts_with('{')).cloned().collect::<Vec<_>>().join("\n");
        Err(Failure::findings(format!("`{name}` ended before its test did: it {}\n{said}", ended.in_words()))
            .help("its `main` has to call `run` of the generated crate, and the runtime has to be of this version"))
    }
}

/// A record that is given up behind a `key_by` comes from a topic of the flow's own, which no test can name. So it stands for the
/// record that was given. Anything else stays as it is.
fn as_given(record: Written, step: Option<&Value>) -> Written {
    let is_letter = record.topic.ends_with(&FailureRole::DeadLetters.suffix());
    let Some(given) = step.filter(|_| is_letter).and_then(written) else { return record };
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
