//! Tests of state and due results that are too large, using the test harness.

use crate::engine::failure_router::FailureTopics;
use crate::engine::output::Output;
use crate::engine::policy::{OnError, Then};
use crate::processor::Processor;
use crate::record::error::HandlerError;
use crate::schema::format::{Long, Utf8};
use crate::schema::topic::Topic;
use crate::service::context::ServiceInfo;
use crate::streams::operator::window::TimeWindows;
use crate::streams::operator::windowed::Windows;
use crate::streams::state::store::Store;
use crate::streams::sub_topology::{State, SubTopology, Tick};
use crate::streams::watermark::plan::Watermark;
use crate::testing::{Harness, Outcome};

const SIZES: Topic<Utf8, Long> = Topic::new("sizes");
const TEXTS: Topic<Utf8, Utf8> = Topic::new("texts");

/// A string for each key and minute.
struct Minutes(Windows<Utf8, String>);

impl State for Minutes {
    fn new() -> Self {
        Self(Windows::new(1, TimeWindows { size: 60, every: 60, grace: 0 }))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("minutes-changelog", &mut self.0);
    }
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "steps take values so")]
fn grow(key: &str, size: &i64, minutes: &mut Minutes, output: &mut Output) -> Result<(), HandlerError> {
    let more = "x".repeat(usize::try_from(*size)?);
    for window in minutes.0.of(output.time()) {
        minutes.0.update(key, window, output.time(), |text| text.push_str(&more));
    }
    Ok(())
}

/// Emits each string doubled, so a result can be too large although its state is not.
fn close(_: i64, minutes: &mut Minutes, output: &mut Output) -> Result<bool, HandlerError> {
    while let Some(closed) = minutes.0.next_final() {
        output.send(&TEXTS, &closed.key, &closed.value.repeat(2))?;
    }
    Ok(true)
}

fn harness(then: Then) -> Harness {
    let (changelog, fire) = (Some("minutes-changelog"), Some(close as Tick<Minutes>));
    let watermark =
        Watermark { stage: "minutes", changelog, inputs: &["sizes"], delay: 0, after: &[], drops_late: true, fire };
    let topics = FailureTopics { retry: &[], dead_letters: (then == Then::DeadLetter).then_some("dead-letters") };
    let processor = Processor::new(ServiceInfo { topology: "t", name: "s" }, "s").sink(TEXTS).failure_topics(topics);
    let processor = processor.on_error(OnError { then, ..OnError::default() });
    Harness::from(processor.part(SubTopology::new().input(SIZES, grow).watermark(watermark)))
}

fn results(harness: &mut Harness) -> Vec<(String, usize)> {
    harness.written(&TEXTS).into_iter().map(|record| (record.key, record.value.len())).collect()
}

#[test]
fn a_record_that_makes_its_state_too_large_fails_and_changes_nothing() {
    let mut harness = harness(Then::DeadLetter);
    assert_eq!(harness.send_at(1, &SIZES, "a", &5), Outcome::Done);
    let Outcome::GivenUp(reason) = harness.send_at(2, &SIZES, "a", &2_000_000) else {
        panic!("it was not dead-lettered")
    };
    assert!(reason.contains("`minutes-changelog`") && reason.contains("the state of key"), "{reason}");
    harness.send_at(70, &SIZES, "b", &1);
    assert_eq!(results(&mut harness), [("a".to_owned(), 10)]);
}

#[test]
fn a_refused_due_result_is_dead_lettered_instead_of_the_next_record() {
    for (then, letters) in [(Then::DeadLetter, 1), (Then::Skip, 0)] {
        let mut harness = harness(then);
        for (time, key, size) in [(1, "a", 900_000), (2, "b", 1), (70, "c", 2), (130, "d", 3)] {
            harness.send_at(time, &SIZES, key, &size);
        }
        assert_eq!(results(&mut harness), [("b".to_owned(), 2), ("c".to_owned(), 4)]);
        assert_eq!(harness.dead_letters().len(), letters);
    }
}

#[test]
fn a_due_result_that_is_refused_stops_a_strict_service_with_its_key() {
    let mut harness = harness(Then::Stop);
    harness.send_at(1, &SIZES, "a", &900_000);
    let Outcome::Stopped(reason) = harness.send_at(70, &SIZES, "c", &1) else { panic!("it goes on") };
    assert!(reason.contains("stage `minutes`") && reason.contains("a result of key `a`"), "{reason}");
}
