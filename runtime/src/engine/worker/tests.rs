//! Tests of a partition's worker: ordering, retries, acknowledgements and stored offsets.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;
use topology_codec::Contract;

use super::*;
use crate::client::producer::{AckBatch, AckRegistry, AckTracker};
use crate::engine::policy::{OnError, Then};
use crate::engine::task::SimpleTask;
use crate::engine::{Failure, RawRecord, Task};
use crate::record::error::{HandlerError, SendError};
use crate::record::owned::OwnedRecord;
use crate::schema::format::{Bytes, Nothing};
use crate::schema::registry::Registry;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::{SideSchemas, TopicSchemas};
use crate::service::Shutdown;
use crate::service::context::ServiceInfo;
use crate::service::metrics::Metrics;
use crate::service::readiness::Readiness;
use crate::service::settings::RegistrySettings;

/// The scripted result of one attempt.
enum Attempt {
    /// The attempt succeeds, and sends a record that the test acknowledges manually.
    Sends,
    Fails(Failure),
}

/// A task that returns scripted results and then succeeds, and that records its attempts.
struct Script {
    schemas: TopicSchemas,
    results: Mutex<VecDeque<Attempt>>,
    attempts: Mutex<Vec<(i64, u32)>>,
    ack_registry: Arc<AckRegistry>,
    receipts: Mutex<Vec<usize>>,
    batch_size: usize,
    batch_wait: Mutex<Duration>,
}

impl SimpleTask for Script {}

impl Task for Script {
    type State = ();

    fn new_state(&self) {}

    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn batch_size(&self) -> usize {
        self.batch_size
    }

    fn batch_wait(&self) -> Duration {
        *self.batch_wait.lock().unwrap()
    }

    async fn process(
        &self,
        raw: &RawRecord<'_>,
        context: &Context,
        (): &mut (),
        acks: &mut AckTracker,
    ) -> Result<(), Failure> {
        self.attempts.lock().unwrap().push((raw.offset, context.attempt()));
        match self.results.lock().unwrap().pop_front() {
            Some(Attempt::Fails(failure)) => Err(failure),
            Some(Attempt::Sends) => {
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
    shutdown: Shutdown,
    metrics: Arc<Metrics>,
    task: JoinHandle<()>,
}

impl Fixture {
    /// A worker with these results, and two retries with a backoff of one millisecond.
    fn new(then: Then, results: Vec<Attempt>) -> Self {
        Self::with_backoff(then, Duration::from_millis(1), results)
    }

    fn with_backoff(then: Then, backoff: Duration, results: Vec<Attempt>) -> Self {
        Self::with_registry(then, backoff, results, Registry::new(None))
    }

    fn with_registry(then: Then, backoff: Duration, results: Vec<Attempt>, registry: Registry) -> Self {
        Self::with_context(1, results, |task_context| {
            task_context.on_error = OnError { retries: 2, backoff_min: backoff, backoff_max: backoff, then };
            task_context.registry = registry;
        })
    }

    /// A worker that delays each record by this long after its timestamp.
    fn delayed(delay: Duration, results: Vec<Attempt>) -> Self {
        Self::with_context(1, results, |task_context| task_context.delay = delay)
    }

    /// A worker with batches of up to four records, and two retries with a backoff of one millisecond.
    fn batched(results: Vec<Attempt>) -> Self {
        let backoff = Duration::from_millis(1);
        Self::with_context(4, results, |task_context| {
            task_context.on_error =
                OnError { retries: 2, backoff_min: backoff, backoff_max: backoff, then: Then::Skip };
        })
    }

    /// A worker whose batches of up to four records wait this long.
    fn waiting(wait: Duration) -> Self {
        let fixture = Self::batched(vec![]);
        *fixture.script.batch_wait.lock().unwrap() = wait;
        fixture
    }

    fn with_context(batch_size: usize, results: Vec<Attempt>, set: impl FnOnce(&mut TaskContext)) -> Self {
        let script = Arc::new(Script {
            schemas: TopicSchemas::of(Topic::<Nothing, Bytes>::new("source")),
            results: Mutex::new(results.into()),
            attempts: Mutex::default(),
            ack_registry: Arc::default(),
            receipts: Mutex::default(),
            batch_size,
            batch_wait: Mutex::default(),
        });
        let shutdown = Shutdown::new();
        let metrics = Metrics::new();
        let context = crate::testing::context(ServiceInfo { topology: "t", name: "s" });
        let mut task_context = TaskContext {
            shutdown: shutdown.clone(),
            ..TaskContext::with_defaults(context, metrics.consumed("source"))
        };
        set(&mut task_context);
        let partition_state = Arc::new(PartitionState::new(0));
        let (queue, records) = unbounded_channel();
        let record_queue = RecordQueue::Given(records, None);
        let worker =
            Worker::new(Arc::clone(&script), Arc::clone(&partition_state), record_queue, Arc::new(task_context));
        Self { script, partition_state, queue, shutdown, metrics, task: tokio::spawn(worker.run()) }
    }

    fn send(&self, offset: i64) {
        self.queue.send(OwnedRecord { offset, ..OwnedRecord::default() }).unwrap();
    }

    /// Waits until this many attempts were made.
    async fn attempts(&self, tries: usize) {
        while self.script.attempts.lock().unwrap().len() < tries {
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
        let attempts = std::mem::take(&mut *self.script.attempts.lock().unwrap());
        (self.partition_state.next(), attempts)
    }
}

fn retry() -> Attempt {
    Attempt::Fails(Failure::Handler(HandlerError::retry("busy")))
}

fn reject() -> Attempt {
    Attempt::Fails(Failure::Handler(HandlerError::reject("wrong")))
}

#[tokio::test]
async fn advances_the_offset_past_each_record() {
    let fixture = Fixture::new(Then::Stop, vec![]);
    fixture.send(5);
    fixture.send(8);
    assert_eq!(fixture.finish().await, (Some(9), vec![(5, 1), (8, 1)]));
}

#[tokio::test]
async fn retries_and_counts_the_attempts() {
    let fixture =
        Fixture::new(Then::Stop, vec![retry(), Attempt::Fails(Failure::Panicked("panicked: boom".to_owned()))]);
    fixture.send(0);
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1), (0, 2), (0, 3)]));
}

#[tokio::test]
async fn stops_the_service_after_the_last_retry_and_does_not_commit() {
    let fixture = Fixture::new(Then::Stop, vec![retry(), retry(), retry()]);
    fixture.send(0);
    fixture.send(1);
    let shutdown = fixture.shutdown.clone();
    assert_eq!(fixture.finish().await, (None, vec![(0, 1), (0, 2), (0, 3)]));
    let message = shutdown.error().unwrap().to_string();
    assert!(message.starts_with("record at source[0] offset 0: busy\n  help: "), "{message}");
    assert!(message.contains("run `topology offsets skip s source:0:0`"), "{message}");
}

#[tokio::test]
async fn a_single_record_batch_counts_as_the_first_attempt() {
    let fixture = Fixture::batched(vec![retry(), retry(), retry()]);
    fixture.send(0);
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1), (0, 2), (0, 3)]));
}

#[tokio::test]
async fn records_of_a_failed_batch_get_all_their_attempts_individually() {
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
async fn starts_no_handler_after_a_request_to_stop() {
    let fixture = Fixture::new(Then::Stop, Vec::new());
    fixture.send(0);
    fixture.attempts(1).await;
    fixture.shutdown.stop();
    fixture.send(1);
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1)]));
}

#[tokio::test]
async fn abandons_a_pending_retry_when_halted() {
    let fixture = Fixture::with_backoff(Then::Skip, Duration::from_hours(1), vec![retry()]);
    fixture.send(0);
    fixture.attempts(1).await;
    fixture.partition_state.halt();
    assert_eq!(fixture.finish().await, (None, vec![(0, 1)]));
}

#[tokio::test]
async fn moves_the_offset_only_over_acknowledged_records_at_the_front() {
    let fixture = Fixture::new(Then::Stop, vec![Attempt::Sends, Attempt::Sends]);
    for offset in 0..3 {
        fixture.send(offset);
        // Each record forms its own batch.
        fixture.attempts(usize::try_from(offset).unwrap() + 1).await;
    }
    fixture.settle(1, Ok(()));
    tokio::task::yield_now().await;
    assert_eq!(fixture.partition_state.next(), None);
    fixture.settle(0, Ok(()));
    assert_eq!(fixture.finish().await.0, Some(3));
}

#[tokio::test]
async fn waits_for_outstanding_acknowledgements_when_halted() {
    let fixture = Fixture::new(Then::Stop, vec![Attempt::Sends]);
    fixture.send(0);
    fixture.attempts(1).await;
    fixture.partition_state.halt();
    tokio::task::yield_now().await;
    fixture.settle(0, Ok(()));
    assert_eq!(fixture.finish().await.0, Some(1));
}

#[tokio::test]
async fn commits_nothing_after_a_failed_output_when_halted() {
    let fixture = Fixture::new(Then::Stop, vec![Attempt::Sends, Attempt::Sends]);
    fixture.send(4);
    fixture.send(5);
    fixture.attempts(2).await;
    fixture.partition_state.halt();
    tokio::task::yield_now().await;
    fixture.settle(0, Ok(()));
    fixture.settle(1, Err(timed_out()));
    assert_eq!(fixture.finish().await.0, Some(5));
}

#[tokio::test]
async fn sends_the_outputs_again_when_one_was_not_acknowledged() {
    let fixture = Fixture::new(Then::Stop, vec![Attempt::Sends]);
    fixture.send(0);
    fixture.send(1);
    fixture.attempts(2).await;
    fixture.settle(0, Err(timed_out()));
    fixture.attempts(3).await;
    let metrics = fixture.metrics.text();
    assert!(metrics.contains("topology_records_failed_total{topic=\"source\"} 1\n"), "{metrics}");
    let (next, mut attempts) = fixture.finish().await;
    attempts.sort_unstable();
    assert_eq!((next, attempts), (Some(2), vec![(0, 1), (0, 2), (1, 1)]));
}

fn timed_out() -> SendError {
    SendError::TimedOut { topic: "sink".to_owned(), reason: String::new() }
}

#[tokio::test]
async fn commits_finished_records_while_the_next_one_is_delayed() {
    let fixture = Fixture::delayed(Duration::from_hours(1), vec![Attempt::Sends]);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis();
    for (offset, timestamp) in [(0, 1), (1, i64::try_from(now).unwrap())] {
        fixture.queue.send(OwnedRecord { offset, timestamp: Some(timestamp), ..OwnedRecord::default() }).unwrap();
    }
    fixture.attempts(1).await;
    fixture.settle(0, Ok(()));
    while fixture.partition_state.next().is_none() {
        tokio::task::yield_now().await;
    }
    fixture.partition_state.halt();
    assert_eq!(fixture.finish().await, (Some(1), vec![(0, 1)]));
}

#[tokio::test]
async fn never_skips_a_record_because_of_a_cluster_error() {
    let (topic, reason) = (String::new(), String::new());
    let errors = [
        SendError::TimedOut { topic: topic.clone(), reason: reason.clone() },
        SendError::Unavailable { topic: topic.clone(), reason },
        SendError::UndeclaredTopic { topic },
    ];
    for error in errors {
        let by_the_client = || Attempt::Fails(Failure::Undelivered(error.clone()));
        let by_a_handler = || Attempt::Fails(Failure::Handler(HandlerError::reject(error.clone())));
        for results in [vec![by_the_client(), by_the_client(), by_the_client()], vec![by_a_handler()]] {
            let fixture = Fixture::new(Then::Skip, results);
            fixture.send(0);
            let shutdown = fixture.shutdown.clone();
            assert_eq!(fixture.finish().await.0, None, "{error}");
            assert!(shutdown.error().is_some(), "{error}");
        }
    }
}

#[tokio::test]
async fn skips_a_record_whose_output_is_refused() {
    let fixture = Fixture::new(Then::Skip, vec![Attempt::Sends]);
    fixture.send(0);
    fixture.attempts(1).await;
    fixture.settle(0, Err(SendError::Refused { topic: "sink".to_owned(), reason: String::new() }));
    assert_eq!(fixture.finish().await.0, Some(1));
}

/// A registry follower that catches up with its leader only `after` this time.
async fn follower(after: Duration) -> Registry {
    let started = Instant::now();
    let handler = move || async move {
        if started.elapsed() < after {
            return (axum::http::StatusCode::NOT_FOUND, r#"{"error_code":40403,"message":"Schema not found"}"#);
        }
        (axum::http::StatusCode::OK, r#"{"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[]}"}"#)
    };
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handler)).into_future());
    Registry::new(Some(&RegistrySettings { url, ..Default::default() }))
}

#[tokio::test]
async fn waits_for_a_schema_that_a_registry_follower_lacks() {
    const CONTRACTS: &[Contract] = &[Contract::avro("R", r#"{"type":"record","name":"R","fields":[]}"#)];
    let schemas = Arc::new(SideSchemas::new("source-value".to_owned(), CONTRACTS, &[]));
    let unknown = Attempt::Fails(Failure::UnknownSchema { schemas: Arc::clone(&schemas), id: 7 });
    let registry = follower(Duration::from_secs(2)).await;
    let fixture = Fixture::with_registry(Then::Skip, Duration::from_millis(1), vec![unknown], registry);
    fixture.send(0);
    while fixture.script.attempts.lock().unwrap().len() < 2 {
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
    let unknown = Attempt::Fails(Failure::UnknownSchema { schemas, id: 7 });
    let fixture =
        Fixture::with_context(1, vec![unknown], |task_context| task_context.readiness = Arc::clone(&readiness));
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

#[tokio::test]
async fn a_partial_batch_is_handled_after_its_wait() {
    let wait = Duration::from_millis(30);
    let fixture = Fixture::waiting(wait);
    let began = Instant::now();
    fixture.send(0);
    fixture.attempts(1).await;
    assert!(began.elapsed() >= wait);
    assert_eq!(fixture.finish().await.0, Some(1));
}

#[tokio::test]
async fn a_waiting_batch_is_handled_when_it_is_full_or_revoked_but_not_when_it_is_lost() {
    for (is_lost, committed) in [(false, 6), (true, 4)] {
        let fixture = Fixture::waiting(Duration::from_hours(1));
        for offset in 0..6 {
            fixture.send(offset);
            tokio::task::yield_now().await;
        }
        fixture.attempts(4).await;
        assert_eq!(fixture.partition_state.next(), Some(4));
        if is_lost {
            fixture.partition_state.lose();
        }
        fixture.partition_state.halt();
        assert_eq!(fixture.finish().await.0, Some(committed));
    }
}
