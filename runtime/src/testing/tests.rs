//! Tests of the harness with consumers and producers.

use super::*;
use crate::client::producer::Payload;
use crate::consumer::{BatchHandler, Handler};
use crate::engine::failure_router::FailureTopics;
use crate::engine::output::Output;
use crate::engine::policy::Then;
use crate::producer_service::ProducerService;
use crate::record::error::HandlerError;
use crate::record::message::Headers;
use crate::schema::format::{Long, Utf8};

const ORDERS: Topic<Utf8, Long> = Topic::new("orders");
const RECEIPTS: Topic<Utf8, Utf8> = Topic::new("receipts");
const SERVICE: ServiceInfo = ServiceInfo { topology: "shop", name: "billing" };
const FAILURE_TOPICS: FailureTopics = FailureTopics {
    retry: &[("billing-retry", Duration::ZERO), ("billing-retry-1m", Duration::from_mins(1))],
    dead_letters: Some("billing-dead-letters"),
};

/// Writes a receipt. Rejects free orders, and fails the first two attempts at a large order.
struct Billing;

impl Handler<Utf8, Long> for Billing {
    async fn handle(
        &self,
        message: Message<String, i64>,
        context: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        output.stage(&RECEIPTS, &message.key, &message.value.to_string())?.header("by", "billing");
        match message.value {
            0 => Err(HandlerError::reject("free")),
            value if value > 1000 && context.attempt() <= 2 => Err(HandlerError::retry("busy")),
            _ => Ok(()),
        }
    }
}

fn harness(retries: u32) -> Harness {
    let on_error = OnError { retries, then: Then::DeadLetter, ..OnError::default() };
    let consumer = Consumer::new(SERVICE, "billing").on_error(on_error).failure_topics(FAILURE_TOPICS);
    Harness::from(consumer.handler(ORDERS, Billing).sink(RECEIPTS))
}

#[test]
fn returns_the_output_of_a_handler_once_it_succeeds() {
    let mut harness = harness(2);
    let headers: Headers = [("trace".to_owned(), Some(b"7".to_vec()))].into_iter().collect();
    let (key, timestamp) = ("o1".to_owned(), Some(99));
    let message = Message { key, value: 5000, topic: "orders", partition: 0, offset: 0, timestamp, headers };
    assert_eq!(harness.send_message(&ORDERS, &message), Outcome::Done);
    let receipts = harness.written(&RECEIPTS);
    let [receipt] = &receipts[..] else { panic!("one receipt for three tries: {receipts:?}") };
    assert_eq!((receipt.value.as_str(), receipt.timestamp), ("5000", Some(99)));
    assert_eq!((receipt.headers.get_str("trace"), receipt.headers.get_str("by")), (Some("7"), Some("billing")));
    assert!(harness.written(&RECEIPTS).is_empty());
}

/// Rejects a batch that contains a 0.
struct Sums;

impl BatchHandler<Utf8, Long> for Sums {
    async fn handle(
        &self,
        messages: Vec<Message<String, i64>>,
        _: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        let values: Vec<i64> = messages.into_iter().map(|message| message.value).collect();
        output.send(&RECEIPTS, "sum", &values.iter().sum::<i64>().to_string())?;
        if values.contains(&0) { Err(HandlerError::reject("free")) } else { Ok(()) }
    }
}

#[test]
fn only_the_record_that_fails_a_batch_is_dead_lettered() {
    let on_error = OnError { then: Then::DeadLetter, ..OnError::default() };
    let consumer = Consumer::new(SERVICE, "billing").on_error(on_error).failure_topics(FAILURE_TOPICS);
    let max_size = const { std::num::NonZeroUsize::new(10).unwrap() };
    let mut harness = Harness::from(consumer.batch_handler(ORDERS, max_size, Sums).sink(RECEIPTS));
    let mut sent = |values: &[i64]| {
        let keyed: Vec<(&str, &i64)> = values.iter().map(|value| ("o", value)).collect();
        let outcome = harness.send_all(&ORDERS, &keyed);
        (outcome, harness.written(&RECEIPTS).into_iter().map(|message| message.value).collect::<Vec<_>>())
    };
    assert_eq!(sent(&[1, 2, 3]), (Outcome::Done, vec!["6".to_owned()]));
    assert_eq!(sent(&[1, 0, 3]), (Outcome::GivenUp("free".to_owned()), vec!["1".to_owned(), "3".to_owned()]));
}

#[test]
fn advancing_time_runs_scheduled_retries() {
    let mut harness = harness(0);
    assert_eq!(harness.send(&ORDERS, "o1", &2000), Outcome::Later(Duration::from_mins(1)));
    assert_eq!(harness.send(&ORDERS, "o2", &1), Outcome::Done);
    assert!(harness.advance(Duration::from_secs(59)).is_empty());
    assert_eq!(harness.advance(Duration::from_secs(1)), [Outcome::GivenUp("busy".to_owned())]);
}

#[test]
fn reports_why_a_record_is_dead_lettered() {
    let mut harness = harness(5);
    assert_eq!(harness.send(&ORDERS, "o1", &0), Outcome::GivenUp("free".to_owned()));
    let Outcome::GivenUp(reason) = harness.send_bytes(&ORDERS, Some(b"o1"), Some(b"short")) else {
        panic!("it is poison")
    };
    assert_eq!(reason, "its value cannot be decoded: expected 8 bytes, found 5");
    assert!(harness.written(&RECEIPTS).is_empty());
}

#[test]
fn a_handler_can_be_called_directly() {
    let message = message(&ORDERS, "o1".to_owned(), 5);
    assert_eq!((message.topic, message.key.as_str(), message.value), ("orders", "o1", 5));
    let context = context(SERVICE).with_attempt(3);
    assert_eq!((context.service(), context.attempt(), context.is_stopping()), (SERVICE, 3, false));
}

#[test]
fn reports_retries_offsets_and_dead_letters() {
    let mut harness = harness(5);
    assert_eq!(harness.send(&ORDERS, "o1", &2000), Outcome::Done);
    assert_eq!((harness.retries(), harness.retries(), harness.committed(&ORDERS)), (2, 0, 1));
    let headers: Headers = [("trace".to_owned(), Some(b"7".to_vec()))].into_iter().collect();
    let free = Message { headers: headers.clone(), ..message(&ORDERS, "o2".to_owned(), 0) };
    assert_eq!(harness.send_message(&ORDERS, &free), Outcome::GivenUp("free".to_owned()));
    let letters = harness.dead_letters();
    let [letter] = &letters[..] else { panic!("one was given up: {letters:?}") };
    assert_eq!((letter.topic.as_str(), letter.tries, letter.error.as_str()), ("orders", 1, "free"));
    assert_eq!((letter.key.as_deref(), letter.value.as_deref()), (Some(&b"o2"[..]), Some(&[0; 8][..])));
    assert_eq!(letter.headers, headers);
    assert_eq!(harness.committed(&ORDERS), 2);
    assert!(harness.dead_letters().is_empty());
}

#[test]
fn a_record_that_stops_the_service_is_not_committed() {
    let mut harness = Harness::from(Consumer::new(SERVICE, "billing").handler(ORDERS, Billing).sink(RECEIPTS));
    assert_eq!(harness.send(&ORDERS, "o1", &1), Outcome::Done);
    assert!(matches!(harness.send(&ORDERS, "o2", &0), Outcome::Stopped(_)));
    assert_eq!(harness.committed(&ORDERS), 1);
}

#[test]
fn a_producer_runs_until_its_time_is_up() {
    let service = || ProducerService::new(SERVICE).topic(ORDERS);
    let written = service().run_in_memory(Duration::from_millis(1), async |producer, context| {
        producer.send(&ORDERS, "o1", &5).await?;
        producer.queue(&ORDERS, Payload::Lent("o2"), Payload::Given(6)).header("source", "web").await?;
        context.stopping().await;
        Ok(producer.flush().await?)
    });
    let orders = written.expect("the function succeeds").take(&ORDERS);
    assert_eq!(orders.iter().map(|order| order.value).collect::<Vec<_>>(), [5, 6]);
    assert_eq!(orders[1].headers.get_str("source"), Some("web"));
    let failed = service().run_in_memory(Duration::from_mins(1), async |_, _| Err(HandlerError::reject("no source")));
    assert_eq!(failed.err().map(|error| error.to_string()).as_deref(), Some("no source"));
}

/// Writes a receipt for each order, and one for the whole batch.
struct Receipts;

impl BatchHandler<Utf8, Long> for Receipts {
    async fn handle(
        &self,
        messages: Vec<Message<String, i64>>,
        _: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        for message in &messages {
            output.stage(&RECEIPTS, &message.key, "")?.follows(message).header("by", "billing");
        }
        output.send(&RECEIPTS, "all", "")
    }
}

#[test]
fn batch_output_identifies_its_source_record() {
    let max_size = const { std::num::NonZeroUsize::new(10).unwrap() };
    let consumer = Consumer::new(SERVICE, "billing").batch_handler(ORDERS, max_size, Receipts).sink(RECEIPTS);
    let order = |trace: &str, timestamp| Message {
        headers: [("trace".to_owned(), Some(trace.into())), ("empty".to_owned(), None)].into_iter().collect(),
        timestamp: Some(timestamp),
        ..message(&ORDERS, "o".to_owned(), 1)
    };
    let mut harness = Harness::from(consumer);
    assert_eq!(harness.send_messages(&ORDERS, &[order("7", 70), order("8", 80)]), Outcome::Done);
    let receipts = harness.written(&RECEIPTS);
    let seen: Vec<_> =
        receipts.iter().map(|one| (one.timestamp, one.headers.get_str("trace"), one.headers.len())).collect();
    assert_eq!(seen, [(Some(70), Some("7"), 3), (Some(80), Some("8"), 3), (None, None, 0)]);
}

/// Writes each order to the partition that its amount selects.
struct Lanes;

impl Handler<Utf8, Long> for Lanes {
    async fn handle(
        &self,
        message: Message<String, i64>,
        _: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        output.send(&RECEIPTS, &message.key, "")?;
        output.select_partition(message.value);
        Ok(())
    }
}

#[test]
fn a_selected_partition_depends_on_the_actual_partition_count() {
    for (count, expected) in [(3, 2), (48, 23), (20, 3)] {
        let mut harness = Harness::from(Consumer::new(SERVICE, "billing").handler(ORDERS, Lanes).sink(RECEIPTS));
        harness.set_partition_count(RECEIPTS.name(), count);
        assert_eq!(harness.send(&ORDERS, "o1", &23), Outcome::Done);
        assert_eq!(harness.written(&RECEIPTS)[0].partition, expected);
    }
}

#[tokio::test]
async fn a_handler_runs_on_the_runtime_of_an_asynchronous_test() {
    let (requests, mut received) = tokio::sync::mpsc::unbounded_channel::<tokio::sync::oneshot::Sender<()>>();
    tokio::spawn(async move {
        while let Some(reply) = received.recv().await {
            reply.send(()).ok();
        }
    });
    let consumer = Consumer::new(SERVICE, "billing").topic(ORDERS, move |order, _| {
        let (reply, replied) = tokio::sync::oneshot::channel();
        let is_sent = order.value > 0 && requests.send(reply).is_ok();
        async move { if is_sent { Ok(replied.await?) } else { Ok(()) } }
    });
    let mut harness = Harness::from(consumer);
    assert_eq!(harness.send_async(&ORDERS, "o1", &1).await, Outcome::Done);
    assert_eq!(harness.send(&ORDERS, "o2", &0), Outcome::Done, "a handler that needs no other task may block");
    assert_eq!(harness.committed(&ORDERS), 2);
}

#[tokio::test]
async fn a_producer_in_memory_writes_until_its_shutdown() {
    let producer = ProducerService::new(SERVICE).topic(ORDERS).topic(RECEIPTS).in_memory();
    let order = |value| producer.record(&ORDERS, Payload::Lent("o1"), Payload::Given(value));
    assert!(producer.service().health().is_ready());
    assert_eq!(order(1).header("source", "web").timestamp(7).await.map(|delivery| delivery.offset), Ok(0));
    assert_eq!(producer.send(&RECEIPTS, "o1", "paid").await.map(|delivery| delivery.offset), Ok(1));
    assert_eq!(order(2).queue().await, Ok(()));
    drop(order(3));
    let orders = producer.written(&ORDERS);
    assert_eq!(orders.iter().map(|order| order.value).collect::<Vec<_>>(), [1, 2]);
    assert_eq!((orders[0].headers.get_str("source"), orders[0].timestamp), (Some("web"), Some(7)));
    assert_eq!((producer.written(&ORDERS).len(), producer.written(&RECEIPTS).len()), (0, 1));

    assert_eq!(producer.service().shutdown().await, Ok(()));
    assert_eq!(order(4).await, Err(crate::SendError::Closed { topic: "orders".to_owned() }));
    let written = ProducerService::new(SERVICE)
        .topic(ORDERS)
        .run_in_memory(Duration::ZERO, async |producer, _| Ok(producer.send(&ORDERS, "o2", &5).await.map(drop)?));
    assert_eq!(written.expect("it also runs in an asynchronous test").take(&ORDERS).len(), 1);
}
