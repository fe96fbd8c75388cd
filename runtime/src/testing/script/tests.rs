//! Tests of the line protocol: the state that survives a crash, and the outcomes of failed records.
#![cfg(feature = "streams")]

use topology_codec::{Cursor, Decode, DecodeError, Encode};

use super::*;
use crate::engine::failure_router::FailureTopics;
use crate::engine::output::Output;
use crate::engine::policy::{OnError, Then};
use crate::processor::Processor;
use crate::record::error::HandlerError;
use crate::schema::format::Utf8;
use crate::schema::topic::Topic;
use crate::service::context::ServiceInfo;
use crate::streams::operator::aggregate::Count;
use crate::streams::operator::table::Table;
use crate::streams::state::store::Store;
use crate::streams::sub_topology::{State, SubTopology};

const WORDS: Topic<Utf8, Utf8> = Topic::new("words");
const COUNTS: Topic<Utf8, Utf8> = Topic::new("counts");
const INFO: ServiceInfo = ServiceInfo { topology: "shop", name: "count" };
const FAILURE_TOPICS: FailureTopics =
    FailureTopics { retry: &[("count-retry-1m", Duration::from_mins(1))], dead_letters: Some("count-dead-letters") };

#[derive(Clone, Debug, Default)]
struct Kept(Count);

impl Encode for Kept {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for Kept {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Count::decode(cursor).map(Self)
    }
}

struct Counts(Table<Utf8, Kept>);

impl State for Counts {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("count-changelog", &mut self.0);
    }
}

/// Counts words.
fn count(key: &str, _: &str, counts: &mut Counts, output: &mut Output) -> Result<(), HandlerError> {
    let (kept, _) = counts.0.update(key, output.time(), |kept| kept.0.add());
    let count: i64 = kept.0.value();
    output.send(&COUNTS, key, &count.to_string())
}

fn counter() -> Processor {
    Processor::new(INFO, "count").part(SubTopology::new().input(WORDS, count)).sink(COUNTS)
}

/// A processor whose flow always fails as busy.
fn busy() -> Processor {
    let on_error = OnError { retries: 0, then: Then::DeadLetter, ..OnError::default() };
    let processor = Processor::new(INFO, "count").on_error(on_error).failure_topics(FAILURE_TOPICS);
    processor.flow(WORDS, |_, _, _| Err(HandlerError::retry("busy")))
}

/// The responses of a new process to these lines.
fn answers(processor: Processor, lines: &[Value]) -> Vec<Value> {
    let lines: String = [json!({ "ids": {} })].iter().chain(lines).map(|line| format!("{line}\n")).collect();
    let mut output = Vec::new();
    play(processor, lines.as_bytes(), &mut output).expect("the lines are valid");
    let answers = String::from_utf8(output).expect("JSON is text");
    answers.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
}

fn said(text: &str) -> Value {
    json!({ "topic": "words", "partition": 0, "timestamp": 5, "key": BASE64.encode("k"), "value": BASE64.encode(text) })
}

/// The texts that were written to a topic.
fn texts(answers: &[Value], topic: &str) -> Vec<String> {
    let here = answers.iter().filter(|answer| answer["topic"] == topic);
    let text =
        |answer: &Value| BASE64.decode(answer["value"].as_str()?).ok().and_then(|text| String::from_utf8(text).ok());
    here.filter_map(text).collect()
}

#[test]
fn a_process_resumes_only_from_exported_state() {
    let crashed = answers(counter(), &[said("a"), said("b"), json!({ "crash": true }), said("never read")]);
    assert_eq!(texts(&crashed, "counts"), ["1", "2"]);
    let kept = crashed.last().expect("the process exports its state");
    assert_eq!(texts(&answers(counter(), &[kept.clone(), said("c")]), "counts"), ["3"]);
    assert_eq!(texts(&answers(counter(), &[said("c")]), "counts"), ["1"]);
}

#[test]
fn a_record_is_retried_after_a_crash_and_then_dead_lettered() {
    let crashed = answers(busy(), &[said("a"), json!({ "wait": 30_000 }), json!({ "crash": true })]);
    assert_eq!(crashed[0], json!({ "outcomes": [{ "outcome": "later" }] }));
    assert_eq!(crashed[1], json!({ "outcomes": [] }));
    let next = answers(busy(), &[crashed[2].clone(), json!({ "wait": 29_999 }), json!({ "wait": 1 })]);
    assert_eq!(next[0], json!({ "outcomes": [] }));
    assert_eq!(texts(&next, "count-dead-letters"), ["a"]);
    assert_eq!(next.last(), Some(&json!({ "outcomes": [{ "outcome": "given_up", "reason": "busy" }] })));
}

#[test]
fn every_skipped_record_has_its_reason() {
    let picky = || {
        let processor = Processor::new(INFO, "count").on_error(OnError { then: Then::Skip, ..OnError::default() });
        processor.global(COUNTS).flow(WORDS, |_, word, _| Err(HandlerError::reject(format!("no {word}"))))
    };
    let skipped = |reason: &str| json!({ "outcome": "skipped", "reason": reason });
    assert_eq!(answers(picky(), &[said("a")]), [json!({ "outcomes": [skipped("no a")] })]);
    let backlog = answers(picky(), &[json!({ "backlog": true }), said("a"), said("b"), json!({ "backlog": false })]);
    assert_eq!(backlog.last(), Some(&json!({ "outcomes": [skipped("no a"), skipped("no b")] })));
    let row = json!({ "topic": "counts", "partition": 0, "key": BASE64.encode("k"), "value": BASE64.encode([0xff]) });
    let outcome = &answers(picky(), &[row])[0]["outcomes"][0];
    assert!(outcome["outcome"] == "skipped" && outcome["reason"].to_string().contains("UTF-8"), "{outcome}");
}

#[test]
fn lines_of_another_version_are_refused() {
    let reader = || Processor::new(INFO, "count").flow(WORDS, |_, _, _| Ok(()));
    for lines in ["", "{}\n", "{\"ids\": {}}\n{\"sleep\": 5}\n", "{\"ids\": {}}\n{\"topic\": \"others\"}\n"] {
        let refused = play(reader(), lines.as_bytes(), Vec::new()).expect_err(lines);
        assert!(refused.to_string().contains("invalid test protocol line"), "{refused}");
    }
}
