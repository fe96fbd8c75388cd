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
struct WordCount(Count);

impl Encode for WordCount {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.encode(out);
    }
}

impl Decode for WordCount {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Count::decode(cursor).map(Self)
    }
}

struct Counts(Table<Utf8, WordCount>);

impl State for Counts {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("count-changelog", &mut self.0);
    }
}

fn count(key: &str, _: &str, counts: &mut Counts, output: &mut Output) -> Result<(), HandlerError> {
    let (exported, _) = counts.0.update(key, output.time(), |exported| exported.0.add());
    let count: i64 = exported.0.value();
    output.send(&COUNTS, key, &count.to_string())
}

fn counter() -> Processor {
    Processor::new(INFO, "count").part(SubTopology::new().input(WORDS, count)).sink(COUNTS)
}

/// A processor whose flow always fails with the retriable error "busy".
fn busy() -> Processor {
    let on_error = OnError { retries: 0, then: Then::DeadLetter, ..OnError::default() };
    let processor = Processor::new(INFO, "count").on_error(on_error).failure_topics(FAILURE_TOPICS);
    processor.flow(WORDS, |_, _, _| Err(HandlerError::retry("busy")))
}

fn responses(processor: Processor, lines: &[Value]) -> Vec<Value> {
    let lines: String = [json!({ "ids": {} })].iter().chain(lines).map(|line| format!("{line}\n")).collect();
    let mut output = Vec::new();
    serve(processor, lines.as_bytes(), &mut output).expect("the lines are valid");
    let responses = String::from_utf8(output).expect("JSON is text");
    responses.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
}

fn word(text: &str) -> Value {
    json!({ "topic": "words", "partition": 0, "timestamp": 5, "key": BASE64.encode("k"), "value": BASE64.encode(text) })
}

fn texts(responses: &[Value], topic: &str) -> Vec<String> {
    let here = responses.iter().filter(|response| response["topic"] == topic);
    let text = |response: &Value| {
        BASE64.decode(response["value"].as_str()?).ok().and_then(|text| String::from_utf8(text).ok())
    };
    here.filter_map(text).collect()
}

#[test]
fn a_process_resumes_only_from_exported_state() {
    let crashed = responses(counter(), &[word("a"), word("b"), json!({ "crash": true }), word("never read")]);
    assert_eq!(texts(&crashed, "counts"), ["1", "2"]);
    let exported = crashed.last().expect("the process exports its state");
    assert_eq!(texts(&responses(counter(), &[exported.clone(), word("c")]), "counts"), ["3"]);
    assert_eq!(texts(&responses(counter(), &[word("c")]), "counts"), ["1"]);
}

#[test]
fn a_record_is_retried_after_a_crash_and_then_dead_lettered() {
    let crashed = responses(busy(), &[word("a"), json!({ "wait": 30_000 }), json!({ "crash": true })]);
    assert_eq!(crashed[0], json!({ "outcomes": [{ "outcome": "later" }] }));
    assert_eq!(crashed[1], json!({ "outcomes": [] }));
    let next = responses(busy(), &[crashed[2].clone(), json!({ "wait": 29_999 }), json!({ "wait": 1 })]);
    assert_eq!(next[0], json!({ "outcomes": [] }));
    assert_eq!(texts(&next, "count-dead-letters"), ["a"]);
    assert_eq!(next.last(), Some(&json!({ "outcomes": [{ "outcome": "given_up", "reason": "busy" }] })));
}

#[test]
fn every_skipped_record_has_its_reason() {
    let failing = || {
        let processor = Processor::new(INFO, "count").on_error(OnError { then: Then::Skip, ..OnError::default() });
        processor.global(COUNTS).flow(WORDS, |_, word, _| Err(HandlerError::reject(format!("no {word}"))))
    };
    let skipped = |reason: &str| json!({ "outcome": "skipped", "reason": reason });
    assert_eq!(responses(failing(), &[word("a")]), [json!({ "outcomes": [skipped("no a")] })]);
    let backlog =
        responses(failing(), &[json!({ "backlog": true }), word("a"), word("b"), json!({ "backlog": false })]);
    assert_eq!(backlog.last(), Some(&json!({ "outcomes": [skipped("no a"), skipped("no b")] })));
    let row = json!({ "topic": "counts", "partition": 0, "key": BASE64.encode("k"), "value": BASE64.encode([0xff]) });
    let outcome = &responses(failing(), &[row])[0]["outcomes"][0];
    assert!(outcome["outcome"] == "skipped" && outcome["reason"].to_string().contains("UTF-8"), "{outcome}");
}

#[test]
fn lines_of_another_version_are_refused() {
    let reader = || Processor::new(INFO, "count").flow(WORDS, |_, _, _| Ok(()));
    for lines in ["", "{}\n", "{\"ids\": {}}\n{\"sleep\": 5}\n", "{\"ids\": {}}\n{\"topic\": \"others\"}\n"] {
        let refused = serve(reader(), lines.as_bytes(), Vec::new()).expect_err(lines);
        assert!(refused.to_string().contains("invalid test protocol line"), "{refused}");
    }
}
