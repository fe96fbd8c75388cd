//! The services that the tracing tests start.

use std::num::NonZeroUsize;
use std::process::ExitCode;
use std::time::Duration;

use opentelemetry::global;
use opentelemetry::trace::{Tracer as _, TracerProvider as _};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use prost::Message as _;
use runtime::embed::Config;
use runtime::format::{Long, Nothing, Utf8};
use runtime::producer::Payload::Lent;
use runtime::producer::outbox::OutboxService;
use runtime::sqlx::Sqlite;
use runtime::{
    BatchHandler, Bounds, Consumer, Context, FailureTopics, HandlerError, Message, OnError, Output, Processor,
    ProducerService, ServiceInfo, Then, Topic,
};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tracing::Instrument as _;
use tracing_subscriber::Layer as _;
use tracing_subscriber::layer::SubscriberExt as _;

const ORDERS: Topic<Nothing, Utf8> = Topic::new("orders");
const COPIES: Topic<Nothing, Utf8> = Topic::new("copies");
const COUNTS: Topic<Utf8, Long> = Topic::new("counts");
const COMMANDS: Topic<Utf8, Utf8> = Topic::new("account-commands");

fn info(name: &'static str) -> ServiceInfo {
    ServiceInfo { topology: "tests", name }
}

/// Writes one order for each of twelve customers, and one that is too large.
pub(crate) fn checkout() -> ExitCode {
    ProducerService::new(info("checkout")).topic(ORDERS).run(async |producer, _| {
        for number in 0..9 {
            producer.send(&ORDERS, &(), &number.to_string()).await?;
        }
        let queue = |order, partition| producer.queue(&ORDERS, Lent(&()), Lent(order)).partition(partition);
        let parent = |flags| format!("00-{}-b7ad6b7169203331-{flags}", "07".repeat(16));
        queue("9", 0).header("traceparent", &parent("01")).header("tracestate", "shop=1").await?;
        queue("10", 1).header("traceparent", b"00-\xff").await?;
        // This trace is not sampled.
        queue("11", 2).header("traceparent", &parent("00")).await?;
        assert!(producer.send(&ORDERS, &(), &"0".repeat(2 << 20)).await.is_err());
        Ok(())
    })
}

/// Always fails for the first customer, and starts a custom span for each of the others.
pub(crate) fn board() -> ExitCode {
    const BACKOFF: Duration = Duration::from_millis(10);
    Consumer::new(info("board"), "board")
        .on_error(OnError { retries: 1, backoff_min: BACKOFF, backoff_max: BACKOFF, then: Then::DeadLetter })
        .failure_topics(FailureTopics { retry: &[("retry", BACKOFF)], dead_letters: Some("dead-letters") })
        .concurrency(NonZeroUsize::new(4).expect("4 is not zero"))
        .topic(COUNTS, |count, _| async move {
            tokio::task::yield_now().await;
            if count.key == "customer-0" {
                return Err(HandlerError::retry("busy"));
            }
            tracing::info!("shown {}", count.key);
            global::tracer("board").in_span("show", |_| Ok(()))
        })
        .run()
}

/// An application with its own tracer provider, whose spans come from `tracing`.
pub(crate) fn application() -> ExitCode {
    let provider = SdkTracerProvider::builder().with_batch_exporter(Exporter).build();
    global::set_tracer_provider(provider.clone());
    let filter = tracing_subscriber::EnvFilter::new("info,topology_runtime::handler=off");
    let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("application")).with_filter(filter);
    tracing::subscriber::set_global_default(tracing_subscriber::registry().with(layer))
        .expect("no subscriber is installed yet");
    tokio::runtime::Runtime::new()
        .expect("a runtime can be created")
        .block_on(Box::pin(serve()))
        .expect("the application succeeds");
    assert_eq!(
        global::get_text_map_propagator(|propagator| propagator.fields().count()),
        0,
        "no propagator is installed"
    );
    provider.shutdown().expect("the services have not shut it down");
    ExitCode::SUCCESS
}

async fn serve() -> Result<(), Box<dyn std::error::Error>> {
    let (config, directory) = (Config::from_env(), tempfile::tempdir()?);
    let producer = ProducerService::new(info("checkout")).topic(ORDERS).topic(COMMANDS).asks(COMMANDS, "accounts");
    let producer = producer.connect(config.clone()).await?;
    let url = format!("sqlite://{}/shop.db", directory.path().display());
    let outbox = OutboxService::<Sqlite>::new(info("shop"), "shop.outbox").topic(COPIES);
    let outbox = outbox.connect(&url, config.clone()).await?;
    outbox.create_tables().await?;
    let copier = Consumer::new(info("copier"), "copier").batch_handler(ORDERS, NonZeroUsize::MAX, Copier).sink(COPIES);
    let (sender, mut handled) = unbounded_channel();
    let enricher = enricher(sender.clone()).spawn(config.clone())?;
    let reader = Consumer::new(info("reader"), "reader").topic(COPIES, move |_, _| {
        tracing::info_span!("store").in_scope(|| sender.send(()).ok());
        async { Ok(()) }
    });
    let (copier, reader) = (copier.spawn(config.clone())?, reader.spawn(config)?);
    let request = async {
        producer.send(&ORDERS, &(), "sent").await?;
        producer.ask(&COMMANDS, "till", "deposit 1").await?;
        outbox.insert(&mut *outbox.database().acquire().await?, &COPIES, &(), "inserted").await?;
        Ok::<_, Box<dyn std::error::Error>>(())
    };
    request.instrument(tracing::info_span!("request")).await?;
    for _ in 0..3 {
        handled.recv().await;
    }
    for service in [producer.service(), outbox.service(), &copier, &enricher, &reader] {
        service.shutdown().await?;
    }
    Ok(())
}

fn enricher(handled: UnboundedSender<()>) -> Processor {
    let look_up = move |(), _| {
        let handled = handled.clone();
        Some(async move { tracing::info_span!("look up").in_scope(|| Ok(handled)) })
    };
    Processor::new(info("enricher"), "enricher")
        .enrich(ORDERS, Bounds { concurrency: NonZeroUsize::MIN, deadline: None }, look_up)
        .source(ORDERS, |_, output| Ok(output.enriched::<UnboundedSender<()>>(0)?.send(())?))
}

struct Copier;

impl BatchHandler<Nothing, Utf8> for Copier {
    async fn handle(
        &self,
        orders: Vec<Message<(), String>>,
        _: &Context,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        for order in &orders {
            output.stage(&COPIES, &(), &order.value)?.follows(order);
        }
        Ok(())
    }
}

/// Posts the spans of the application to the receiver.
#[derive(Debug)]
struct Exporter;

impl SpanExporter for Exporter {
    async fn export(&self, spans: Vec<SpanData>) -> OTelSdkResult {
        let resource = Resource::builder_empty().with_service_name("web").build();
        let resource_spans = group_spans_by_resource_and_scope(spans, &(&resource).into());
        let url = std::env::var(super::ENDPOINT).expect("the test sets the variable") + "/v1/traces";
        ureq::post(url)
            .content_type("application/x-protobuf")
            .send(ExportTraceServiceRequest { resource_spans }.encode_to_vec())
            .expect("the receiver listens");
        Ok(())
    }
}
