//! Tests of a partition's worker: ordering, retries, acknowledgements and stored offsets.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;
use topology_codec::Contract;

use super::*;
use crate::client::producer::{AckBatch, AckRegistry};
use crate::engine::policy::Then;
use crate::engine::task::SimpleTask;
use crate::record::error::HandlerError;
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Bytes, Nothing};
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas};
use crate::service::context::ServiceInfo;
use crate::service::metrics::Metrics;
use crate::service::settings::RegistrySettings;

/// The scripted result of one attempt.
enum Answer {
    /// The attempt succeeds, and sends a record that the test acknowledges manually.
    Sends,
    Fails(Failure),
}

/// A task that returns scripted results and then succeeds, and that records its attempts.
struct Script {
    schemas: TopicSchemas,
    answers: Mutex<VecDeque<Answer>>,
    asked: Mutex<Vec<(i64, u32)>>,
    ack_registry: Arc<AckRegistry>,
    receipts: Mutex<Vec<usize>>,
    /// The maximum number of records in one call.
    together: usize,
}

impl SimpleTask for Script {}

impl Task for Script {
    type State = ();

    fn new_state(&self) {}

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn batch_size(&self) -> usize {
        self.together
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        (): &mut (),
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        self.asked.lock().unwrap().push((raw.offset, context.attempt()));
        match self.answers.lock().unwrap().pop_front() {
            Some(Answer::Fails(failure)) => Err(failure),
            Some(Answer::Sends) => {
                self.receipts.lock().unwrap().push(acks.count(&self.ack_registry));
                Ok(())
            }
            None => Ok(()),
        }
    }
}

struct Fixture {
    script: Arc<Script>,
    partition_state: Arc<PartitionState>,
    queue: UnboundedSender<OwnedRecord>,
    ending: Shutdown,
    metrics: Metrics,
    task: JoinHandle<()>,
}

impl Fixture {
    /// A worker with these answers and two retries of a millisecond.
    fn new(then: Then, answers: Vec<Answer>) -> Self {
        Self::with_backoff(then, Duration::from_millis(1), answers)
    }

    fn with_backoff(then: Then, backoff: Duration, answers: Vec<Answer>) -> Self {
        Self::with_registry(then, backoff, answers, Registry::new(None))
    }

    fn with_registry(then: Then, backoff: Duration, answers: Vec<Answer>, registry: Registry) -> Self {
        Self::with_tools(1, answers, |task_context| {
            task_context.on_error = OnError { retries: 2, backoff_min: backoff, backoff_max: backoff, then };
            task_context.registry = registry;
        })
    }

    /// A worker that delays each record by this long after its timestamp.
    fn delayed(delay: Duration, answers: Vec<Answer>) -> Self {
        Self::with_tools(1, answers, |task_context| task_context.delay = delay)
    }

    /// A worker with batches of up to four records, and two retries of a millisecond.
    fn batched(answers: Vec<Answer>) -> Self {
        let backoff = Duration::from_millis(1);
        Self::with_tools(4, answers, |task_context| {
            task_context.on_error =
                OnError { retries: 2, backoff_min: backoff, backoff_max: backoff, then: Then::Skip };
        })
    }

    fn with_tools(together: usize, answers: Vec<Answer>, set: impl FnOnce(&mut TaskContext)) -> Self {
        let script = Arc::new(Script {
            schemas: TopicSchemas::of(Topic::<Nothing, Bytes>::new("source")),
            answers: Mutex::new(answers.into()),
            asked: Mutex::default(),
            ack_registry: Arc::default(),
            receipts: Mutex::default(),
            together,
        });
        let ending = Shutdown::new();
        let metrics = Metrics::new();
        let context = crate::testing::context(ServiceInfo { topology: "t", name: "s" });
        let mut task_context =
            TaskContext { ending: ending.clone(), ..TaskContext::plain(context, metrics.consumed("source")) };
        set(&mut task_context);
        let partition_state = Arc::new(PartitionState::new(0));
        let (queue, records) = unbounded_channel();
        let record_queue = RecordQueue::Given(records, None);
        let worker =
            Worker::new(Arc::clone(&script), Arc::clone(&partition_state), record_queue, Arc::new(task_context));
        Self { script, partition_state, queue, ending, metrics, task: tokio::spawn(worker.run()) }
    }

    fn send(&self, offset: i64) {
        self.queue.send(OwnedRecord { offset, ..OwnedRecord::default() }).unwrap();
    }

    /// Waits until this many attempts were made.
    async fn asked(&self, tries: usize) {
        while self.script.asked.lock().unwrap().len() < tries {
            tokio::task::yield_now().await;
        }
    }

    /// Reports the delivery result of the output with index `sent`.
    fn settle(&self, sent: usize, outcome: Result<(), SendError>) {
        AckBatch::new(&self.script.ack_registry).settle(self.script.receipts.lock().unwrap()[sent], outcome);
    }

    /// Closes the input, and waits for the worker to finish.
    async fn finish(self) -> (Option<i64>, Vec<(i64, u32)>) {
        drop(self.queue);
        self.task.await.unwrap();
        let asked = std::mem::take(&mut *self.script.asked.lock().unwrap());
        (self.partition_state.next(), asked)
    }
}

fn retry() -> Answer {
    Answer::Fails(Failure::Handler(HandlerError::retry("busy")))
}

fn reject() -> Answer {
    Answer::Fails(Failure::Handler(HandlerError::reject("wrong")))
}

#[tokio::test]
async fn moves_the_offset_behind_each_record() {
    let fixture = Fixture::new(Then::Stop, vec![]);
    fixture.send(5);
    fixture.send(8);
    assert_eq!(fixture.finish().await, (Some(9), vec![(5, 1), (8, 1)]));
}

#[tokio::test]
async fn tries_again_and_counts_the_tries() {
    let fixture =
        Fixture::new(Then::Stop, vec![retry(), Answer::Fails(Failure::Panicked("panicked: boom".to_owned()))]);
    fixture.send(0);
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1), (0, 2), (0, 3)]));
}

#[tokio::test]
async fn stops_the_service_after_the_last_retry_and_does_not_commit() {
    let fixture = Fixture::new(Then::Stop, vec![retry(), retry(), retry()]);
    fixture.send(0);
    fixture.send(1);
    let ending = fixture.ending.clone();
    assert_eq!(fixture.finish().await, (None, vec![(0, 1), (0, 2), (0, 3)]));
    let message = ending.error().unwrap().to_string();
    assert!(message.starts_with("record at source[0] offset 0: busy\n  help: "), "{message}");
    assert!(message.contains("run `topology offsets skip s source:0:0`"), "{message}");
}

#[tokio::test]
async fn a_batch_of_one_record_is_its_first_try() {
    let fixture = Fixture::batched(vec![retry(), retry(), retry()]);
    fixture.send(0);
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1), (0, 2), (0, 3)]));
}

#[tokio::test]
async fn records_of_a_failed_batch_have_all_their_tries_alone() {
    let fixture = Fixture::batched(vec![retry(), retry(), retry(), retry()]);
    fixture.send(0);
    fixture.send(1);
    assert_eq!(fixture.finish().await, (Some(2), vec![(0, 1), (0, 1), (0, 2), (0, 3), (1, 1)]));
}

#[tokio::test]
async fn skips_a_rejected_record_at_once() {
    let fixture = Fixture::new(Then::Skip, vec![reject()]);
    fixture.send(0);
    fixture.send(1);
    assert_eq!(fixture.finish().await, (Some(2), vec![(0, 1), (1, 1)]));
}

#[tokio::test]
async fn leaves_a_record_that_waits_for_its_retry_when_halted() {
    let fixture = Fixture::with_backoff(Then::Skip, Duration::from_hours(1), vec![retry()]);
    fixture.send(0);
    fixture.asked(1).await;
    fixture.partition_state.halt();
    assert_eq!(fixture.finish().await, (None, vec![(0, 1)]));
}

#[tokio::test]
async fn moves_the_offset_only_over_acknowledged_records_at_the_front() {
    let fixture = Fixture::new(Then::Stop, vec![Answer::Sends, Answer::Sends]);
    for offset in 0..3 {
        fixture.send(offset);
        // Each record forms its own batch.
        fixture.asked(usize::try_from(offset).unwrap() + 1).await;
    }
    fixture.settle(1, Ok(()));
    tokio::task::yield_now().await;
    assert_eq!(fixture.partition_state.next(), None);
    fixture.settle(0, Ok(()));
    assert_eq!(fixture.finish().await.0, Some(3));
}

#[tokio::test]
async fn waits_for_outstanding_acknowledgements_when_halted() {
    let fixture = Fixture::new(Then::Stop, vec![Answer::Sends]);
    fixture.send(0);
    fixture.asked(1).await;
    fixture.partition_state.halt();
    tokio::task::yield_now().await;
    fixture.settle(0, Ok(()));
    assert_eq!(fixture.finish().await.0, Some(1));
}

#[tokio::test]
async fn commits_nothing_behind_an_output_that_was_not_written_when_halted() {
    let fixture = Fixture::new(Then::Stop, vec![Answer::Sends, Answer::Sends]);
    fixture.send(4);
    fixture.send(5);
    fixture.asked(2).await;
    fixture.partition_state.halt();
    tokio::task::yield_now().await;
    fixture.settle(0, Ok(()));
    fixture.settle(1, Err(timed_out()));
    assert_eq!(fixture.finish().await.0, Some(5));
}

#[tokio::test]
async fn sends_the_outputs_again_when_one_was_not_acknowledged() {
    let fixture = Fixture::new(Then::Stop, vec![Answer::Sends]);
    fixture.send(0);
    fixture.send(1);
    fixture.asked(2).await;
    fixture.settle(0, Err(timed_out()));
    fixture.asked(3).await;
    let metrics = fixture.metrics.text();
    assert!(metrics.contains("topology_records_failed_total{topic=\"source\"} 1\n"), "{metrics}");
    let (next, mut asked) = fixture.finish().await;
    asked.sort_unstable();
    assert_eq!((next, asked), (Some(2), vec![(0, 1), (0, 2), (1, 1)]));
}

fn timed_out() -> SendError {
    SendError::TimedOut { topic: "sink".to_owned(), reason: String::new() }
}

#[tokio::test]
async fn commits_what_is_done_while_the_next_record_waits_for_its_time() {
    let fixture = Fixture::delayed(Duration::from_hours(1), vec![Answer::Sends]);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    for (offset, timestamp) in [(0, 1), (1, i64::try_from(now).unwrap())] {
        fixture.queue.send(OwnedRecord { offset, timestamp: Some(timestamp), ..OwnedRecord::default() }).unwrap();
    }
    fixture.asked(1).await;
    fixture.settle(0, Ok(()));
    while fixture.partition_state.next().is_none() {
        tokio::task::yield_now().await;
    }
    fixture.partition_state.halt();
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1)]));
}

#[tokio::test]
async fn never_skips_a_record_for_what_the_cluster_did() {
    let (topic, reason) = (String::new(), String::new());
    let errors = [
        SendError::TimedOut { topic: topic.clone(), reason: reason.clone() },
        SendError::Unavailable { topic: topic.clone(), reason },
        SendError::UndeclaredTopic { topic },
    ];
    for error in errors {
        let by_the_client = || Answer::Fails(Failure::Undelivered(error.clone()));
        let by_a_handler = || Answer::Fails(Failure::Handler(HandlerError::reject(error.clone())));
        for answers in [vec![by_the_client(), by_the_client(), by_the_client()], vec![by_a_handler()]] {
            let fixture = Fixture::new(Then::Skip, answers);
            fixture.send(0);
            let ending = fixture.ending.clone();
            assert_eq!(fixture.finish().await.0, None, "{error}");
            assert!(ending.error().is_some(), "{error}");
        }
    }
}

#[tokio::test]
async fn skips_a_record_whose_output_is_refused() {
    let fixture = Fixture::new(Then::Skip, vec![Answer::Sends]);
    fixture.send(0);
    fixture.asked(1).await;
    fixture.settle(0, Err(SendError::Refused { topic: "sink".to_owned(), reason: String::new() }));
    assert_eq!(fixture.finish().await.0, Some(1));
}

/// A registry follower that catches up with its leader only `after` this time.
async fn follower(after: Duration) -> Registry {
    let began = Instant::now();
    let answer = move || async move {
        if began.elapsed() < after {
            return (axum::http::StatusCode::NOT_FOUND, r#"{"error_code":40403,"message":"Schema not found"}"#);
        }
        (axum::http::StatusCode::OK, r#"{"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[]}"}"#)
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(answer)).into_future());
    Registry::new(Some(&RegistrySettings { url, credentials: None }))
}

#[tokio::test]
async fn waits_for_a_schema_that_the_registrys_follower_does_not_have_yet() {
    const CONTRACTS: &[Contract] = &[Contract::avro("R", r#"{"type":"record","name":"R","fields":[]}"#)];
    let schemas = Arc::new(SideSchemas::new("source-value".to_owned(), CONTRACTS, &[]));
    let unknown = Answer::Fails(Failure::UnknownSchema { schemas: Arc::clone(&schemas), id: 7 });
    let registry = follower(Duration::from_secs(2)).await;
    let fixture = Fixture::with_registry(Then::Skip, Duration::from_millis(1), vec![unknown], registry);
    fixture.send(0);
    while fixture.script.asked.lock().unwrap().len() < 2 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1), (0, 1)]));
    assert!(schemas.read_frame(&[0, 0, 0, 0, 7], |_, _| Ok(())).is_ok(), "the id is known now");
}

#[tokio::test]
async fn is_unready_while_it_waits_for_the_registry() {
    const CONTRACTS: &[Contract] = &[Contract::avro("R", r#"{"type":"record","name":"R","fields":[]}"#)];
    let schemas = Arc::new(SideSchemas::new("source-value".to_owned(), CONTRACTS, &[]));
    let readiness = Arc::new(Readiness::new());
    readiness.started();
    let unknown = Answer::Fails(Failure::UnknownSchema { schemas, id: 7 });
    let fixture = Fixture::with_tools(1, vec![unknown], |task_context| task_context.readiness = Arc::clone(&readiness));
    fixture.send(0);
    while readiness.report().last_error.is_none() {
        tokio::task::yield_now().await;
    }
    let reasons = readiness.report().reasons;
    assert!(reasons[0].starts_with("waiting for the registry to return schema id 7: "), "{reasons:?}");
    fixture.partition_state.halt();
    assert_eq!(fixture.finish().await.0, None);
    assert_eq!(readiness.report().reasons, [""; 0], "the partition is another instance's now");
}
