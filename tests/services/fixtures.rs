//! The services that this binary can run as, one for each role. They are written as generated services are.

use std::num::NonZeroUsize;
use std::ops::RangeInclusive;
use std::path::Path;
use std::pin::Pin;
use std::process::ExitCode;
use std::task::{self, Poll};
use std::time::Duration;

use runtime::format::{Nothing, Utf8};
use runtime::producer::Payload;
use runtime::{
    Consumer, Context, FailureTopics, Handler, HandlerError, Message, OnError, Output, Processor, Producer,
    ProducerService, SendError, ServiceInfo, Start, Stream, Then, Topic,
};
use tempfile::TempDir;
use tokio::task::JoinSet;

use crate::{accounts, clusters, commands, counts, outbox, refusals};

const ORDERS: Topic<Nothing, Utf8> = Topic::new("orders");
const COPIES: Topic<Nothing, Utf8> = Topic::new("copies");
const INVOICES: Topic<Nothing, Utf8> = Topic::new("invoices");
const SCANS: Topic<Utf8, Utf8> = Topic::new("scans").with_max_message_bytes(11_000_000);
const ARCHIVE: Topic<Utf8, Utf8> = Topic::new("archive").with_max_message_bytes(11_000_000);
const LARGE: Topic<Nothing, Utf8> = Topic::new("large").with_max_message_bytes(4_000_000);

/// The variable that tells a writer what to produce: `COUNT:BYTES`, comma-separated.
pub(crate) const WRITE: &str = "WRITE";
const GATE: &str = "GATE";

/// A file that a test creates to release the handlers that hang or fail until it exists.
pub(crate) struct Gate {
    path: String,
    _folder: TempDir,
}

impl Gate {
    pub(crate) fn closed() -> Self {
        let folder = tempfile::tempdir().expect("a temporary directory can be created");
        Self { path: folder.path().join("open").display().to_string(), _folder: folder }
    }

    /// The environment variable that gives a service this gate.
    pub(crate) fn variable(&self) -> (&str, &str) {
        (GATE, &self.path)
    }

    pub(crate) fn open(&self) {
        std::fs::write(&self.path, "").expect("the directory is writable");
    }

    fn is_open() -> bool {
        std::env::var(GATE).is_ok_and(|path| Path::new(&path).exists())
    }
}

pub(crate) fn run(role: &str) -> ExitCode {
    let info = |name| ServiceInfo { topology: "tests", name };
    match role {
        "cluster" => clusters::serve(),
        "rdkafka" => crate::porting::clients::rdkafka(),
        "application" => crate::embedding::application(),
        "logging-application" => crate::embedding::clients::logging_application(),
        "logging-consumer" => crate::embedding::clients::logging_consumer().run(),
        "traced application" => crate::traces::services::application(),
        "traced checkout" => crate::traces::services::checkout(),
        "traced board" => crate::traces::services::board(),
        "bank" => outbox::run(),
        "reader" => Consumer::new(info("reader"), "readers").topic(ORDERS, handle).run(),
        "concurrent reader" => {
            let concurrency = const { NonZeroUsize::new(4).unwrap() };
            Consumer::new(info("reader"), "readers").concurrency(concurrency).topic(ORDERS, handle).run()
        }
        "late" => Consumer::new(info("late"), "late").start(Start::Latest).topic(ORDERS, handle).run(),
        "fragile" => fragile(info("fragile"), Duration::from_millis(20)).run(),
        "stubborn" => fragile(info("stubborn"), Duration::from_hours(1)).run(),
        "billing once" => billing(info("billing")).run(),
        "hasty" => hasty(info("hasty")).run(),
        "counter" => counts::counter(info("counter")).holds_back(&[]).run(),
        "meter" => crate::added_partitions::meter(info("meter")).run(),
        "census" => crate::budget::census(info("census")).run(),
        "expander" => crate::large_transactions::expander(info("expander")).run(),
        "delaying counter" => counts::counter(info("counter")).holds_back(&[("counts", "stage `seldom`")]).run(),
        "counter without rates" => counts::without_rates(info("counter")).holds_back(&[]).run(),
        "counter without counts" => counts::without_counts(info("counter")).holds_back(&[]).run(),
        crate::flow_edits::stand_in::ROLE => crate::flow_edits::stand_in::processor(info).run(),
        crate::remedies::stand_in::ROLE => crate::remedies::stand_in::processor(info("summary")).run(),
        "stateless counter" => counts::stateless(info("counter")).run(),
        "stateless counter once" => counts::stateless(info("counter")).exactly_once().run(),
        "counter with dead letters" => counts::counter(info("counter"))
            .holds_back(&[])
            .on_error(OnError { then: Then::DeadLetter, ..OnError::default() })
            .failure_topics(FailureTopics { retry: &[], dead_letters: Some(counts::DEAD_LETTERS) })
            .run(),
        "late counter" => counts::counter(info("counter")).start(Start::Latest).run(),
        "counter on standby" => counts::counter(info("counter")).standby().run(),
        "shuffled counter" => crate::packs::shuffled_counter(info("counters")).run(),
        "account" | "account on disk" => accounts::account(info("account")),
        "till" => commands::till(info("till")),
        "transfers" => accounts::transfers(info("transfers")),
        "caller" => accounts::caller(info("caller")),
        "copier" => copier(info("copier")).run(),
        "copier once" => copier(info("copier")).exactly_once().run(),
        "keeper once" => strict_copier(info("keeper"), Then::DeadLetter, Some("copiers-dead-letters")).run(),
        "strict once" => strict_copier(info("strict"), Then::Stop, None).run(),
        "biller" => Consumer::new(info("biller"), "billers").handler(COPIES, Biller).sink(INVOICES).run(),
        "biller once" => {
            Consumer::new(info("biller"), "billers-once").exactly_once().handler(COPIES, Biller).sink(INVOICES).run()
        }
        "patient once" => {
            Consumer::new(info("patient"), "patient").exactly_once().handler(ORDERS, WaitingCopier).sink(COPIES).run()
        }
        "scribe" => refusals::scribe(info("scribe")),
        "timer of sends" => crate::pipelining::timer_of_sends(info("timer")),
        "numberer" => crate::pipelining::numberer(info("numberer")),
        "blocker" => ProducerService::new(info("blocker")).topic(ORDERS).run(async |producer, _| {
            producer.queue(&ORDERS, Payload::Lent(&()), Payload::Lent("last")).await?;
            loop {
                std::thread::park();
            }
        }),
        "slow" => Consumer::new(info("slow"), "slow").topic(ORDERS, handle_slowly).run(),
        "archiver" => Processor::new(info("archiver"), "archivers")
            .exactly_once()
            .source(SCANS, |scan, output| output.send(&ARCHIVE, &scan.key, &scan.value))
            .sink(ARCHIVE)
            .on_error(OnError { then: Then::Skip, ..OnError::default() })
            .run(),
        "writer" => ProducerService::new(info("writer"))
            .topic(ORDERS)
            .run(async |producer, context| write(&producer, ORDERS, &context).await),
        "queueing" => ProducerService::new(info("queueing"))
            .topic(ORDERS)
            .topic(COPIES)
            .run(async |producer, _| queue(&producer).await),
        "losing" => {
            ProducerService::new(info("losing")).topic(ORDERS).run(async |producer, _| lose_records(&producer).await)
        }
        "large" => ProducerService::new(info("large"))
            .topic(LARGE)
            .run(async |producer, context| write(&producer, LARGE, &context).await),
        other => panic!("there is no role {other}"),
    }
}

/// Copies `orders` to `copies`, and skips records that fail.
fn copier(info: ServiceInfo) -> Processor {
    let on_error = OnError { then: Then::Skip, ..OnError::default() };
    Processor::new(info, "copiers").on_error(on_error).source(ORDERS, copy).sink(COPIES)
}

/// An exactly-once copier that dead-letters a failed record or stops at it, instead of skipping it.
fn strict_copier(info: ServiceInfo, then: Then, dead_letters: Option<&'static str>) -> Processor {
    let topics = FailureTopics { dead_letters, ..FailureTopics::default() };
    copier(info).exactly_once().on_error(OnError { then, ..OnError::default() }).failure_topics(topics)
}

struct Biller;

impl Handler<Nothing, Utf8> for Biller {
    async fn handle(&self, copy: Message<(), String>, _: &Context, output: &mut Output) -> Result<(), HandlerError> {
        output.stage(&INVOICES, &(), &copy.value)?.header("source", "billing");
        Ok(())
    }
}

/// Copies each record, and hangs at some records as [`handle`] does.
struct WaitingCopier;

impl Handler<Nothing, Utf8> for WaitingCopier {
    async fn handle(
        &self,
        message: Message<(), String>,
        context: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        output.send(&COPIES, &(), &message.value)?;
        handle(message, context.clone()).await
    }
}

/// Writes an invoice for each order that does not fail.
struct Billing;

impl Handler<Nothing, Utf8> for Billing {
    async fn handle(&self, order: Message<(), String>, _: &Context, output: &mut Output) -> Result<(), HandlerError> {
        // The invoice of a failed attempt must be discarded.
        output.send(&INVOICES, &(), &order.value)?;
        fail_on_request(&order.value)
    }
}

/// Handles records much more slowly than the test writes them.
async fn handle_slowly(_: Message<(), String>, _: Context) -> Result<(), HandlerError> {
    tokio::time::sleep(Duration::from_millis(20)).await;
    Ok(())
}

/// An at-least-once consumer with two retry topics and a dead-letter topic.
fn fragile(info: ServiceInfo, backoff_max: Duration) -> Consumer {
    const TOPICS: FailureTopics = FailureTopics {
        retry: &[("fragile-retry", Duration::ZERO), ("fragile-retry-1s", Duration::from_secs(1))],
        dead_letters: Some("fragile-dead-letters"),
    };
    let on_error = OnError { retries: 1, backoff_min: Duration::from_millis(10), backoff_max, then: Then::DeadLetter };
    Consumer::new(info, "fragile").on_error(on_error).failure_topics(TOPICS).topic(ORDERS, handle_or_fail)
}

/// An exactly-once consumer, whose retry and dead-letter records are transactional too.
fn billing(info: ServiceInfo) -> Consumer {
    const TOPICS: FailureTopics = FailureTopics {
        retry: &[("billing-retry", Duration::ZERO), ("billing-retry-1s", Duration::from_secs(1))],
        dead_letters: Some("billing-dead-letters"),
    };
    let backoff = Duration::from_millis(10);
    let on_error = OnError { retries: 1, backoff_min: backoff, backoff_max: backoff * 2, then: Then::DeadLetter };
    let consumer = Consumer::new(info, "billing").on_error(on_error).failure_topics(TOPICS).exactly_once();
    consumer.handler(ORDERS, Billing).sink(INVOICES)
}

/// A consumer with many records in flight, which dead-letters a record within milliseconds.
fn hasty(info: ServiceInfo) -> Consumer {
    const TOPICS: FailureTopics = FailureTopics { retry: &[], dead_letters: Some("fragile-dead-letters") };
    let backoff = Duration::from_millis(10);
    let on_error = OnError { retries: 1, backoff_min: backoff, backoff_max: backoff, then: Then::DeadLetter };
    let concurrency = const { NonZeroUsize::new(16).unwrap() };
    let consumer = Consumer::new(info, "hasty").on_error(on_error).failure_topics(TOPICS).concurrency(concurrency);
    consumer.topic(ORDERS, handle_or_fail)
}

/// Handles a record, unless its value requests a failure.
async fn handle_or_fail(message: Message<(), String>, context: Context) -> Result<(), HandlerError> {
    fail_on_request(&message.value)?;
    handle(message, context).await
}

/// Fails as the value requests: always, at random, or until the gate is open.
fn fail_on_request(value: &str) -> Result<(), HandlerError> {
    match value {
        value if value.starts_with("reject") => Err(HandlerError::reject("no")),
        value if value.starts_with("moody") && fastrand::bool() => Err(HandlerError::reject("not today")),
        "panic" => panic!("boom"),
        value if value.starts_with("shaky") && fastrand::bool() => Err(HandlerError::retry("not this time")),
        "when open" if !Gate::is_open() => Err(HandlerError::retry("not yet")),
        _ => Ok(()),
    }
}

/// Prints each record. Until the gate is open, `wait` hangs asynchronously, and `block` blocks its thread.
async fn handle(message: Message<(), String>, _: Context) -> Result<(), HandlerError> {
    while message.value == "wait" && !Gate::is_open() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    while message.value == "block" && !Gate::is_open() {
        std::thread::sleep(Duration::from_millis(10));
    }
    let headers: Vec<String> = message.headers.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
    println!("handled {} at {}[{}] {}", message.value, message.partition, message.offset, headers.join(" "));
    Ok(())
}

fn copy(message: &Message<(), String>, output: &mut Output) -> Result<(), HandlerError> {
    output.send(&COPIES, &(), &message.value)
}

/// Sends the records of [`WRITE`] concurrently, prints how many were written or refused, and runs until it is stopped.
async fn write(producer: &Producer, topic: Topic<Nothing, Utf8>, context: &Context) -> Result<(), HandlerError> {
    let mut sending = JoinSet::new();
    for part in std::env::var(WRITE)?.split(',') {
        let (count, bytes) = part.split_once(':').ok_or("COUNT:BYTES").map_err(HandlerError::reject)?;
        let value = "x".repeat(bytes.parse()?);
        for _ in 0..count.parse::<usize>()? {
            let (producer, value) = (producer.clone(), value.clone());
            sending.spawn(async move { producer.send(&topic, &(), &value).await });
        }
    }
    let (mut written, mut refused, mut others) = (0, 0, 0);
    while let Some(sent) = sending.join_next().await {
        match sent? {
            Ok(_) => written += 1,
            Err(SendError::Refused { .. }) => refused += 1,
            Err(error) => {
                println!("{error}");
                others += 1;
            }
        }
    }
    println!("written {written}, refused {refused}, others {others}");
    context.stopping().await;
    Ok(())
}

/// Queues records with `queue`, `queue_all` and `queue_stream`.
async fn queue(producer: &Producer) -> Result<(), HandlerError> {
    for number in 0..20 {
        let record = producer.queue(&COPIES, Payload::Lent(&()), Payload::Given(number.to_string()));
        record.header("source", "web").header("source", &[0xff]).timestamp(1_000 + number).partition(0).await?;
    }
    producer.queue_all(&ORDERS, ["1", "2", "3"].map(|value| ((), value.to_owned()))).await?;
    producer.queue_stream(&ORDERS, Numbers(4..=6)).await?;
    Ok(producer.flush().await?)
}

/// A stream that is pending on half of its polls.
struct Numbers(RangeInclusive<u32>);

impl Stream for Numbers {
    type Item = ((), String);

    fn poll_next(mut self: Pin<&mut Self>, context: &mut task::Context<'_>) -> Poll<Option<Self::Item>> {
        if fastrand::bool() {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        Poll::Ready(self.0.next().map(|number| ((), number.to_string())))
    }
}

/// Queues three oversized records. Their losses are reported by `flush`, by the next call, and by the exit code.
async fn lose_records(producer: &Producer) -> Result<(), HandlerError> {
    let large = "x".repeat(50_000);
    let queue = |value| producer.queue(&ORDERS, Payload::Lent(&()), Payload::Lent(value));
    queue(&large).await?;
    println!("flush: {:?}", producer.flush().await);
    queue(&large).await?;
    while let Ok(()) = queue("small").await {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    println!("the next call said so");
    println!("second flush: {:?}", producer.flush().await);
    producer.flush().await?;
    Ok(queue(&large).await?)
}
