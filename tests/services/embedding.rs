//! Services inside an application that has its own Tokio runtime.

pub(crate) mod clients;

use std::collections::BTreeSet;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use broker::{Fault, FaultEffect, RequestFault};
use runtime::embed::{Config, Connected, Error, ErrorKind, ServiceHandle};
use runtime::format::{Long, Nothing, Utf8};
use runtime::producer::Payload;
use runtime::producer::outbox::OutboxService;
use runtime::sqlx::Sqlite;
use runtime::{Consumer, HandlerError, Producer, ProducerService, SendError, ServiceInfo, Topic};
use tokio::runtime::{Builder, Runtime};
use topology_tests::poll;

use crate::admin::{self, Servers};
use crate::counts::{self, CUSTOMERS};
use crate::process::Service;

const ORDERS: Topic<Nothing, Utf8> = Topic::new("orders");
const COUNTS: Topic<Utf8, Long> = Topic::new("counts");
/// The number of orders of each customer in one round.
const ROUND: i64 = 50;

fn info(name: &'static str) -> ServiceInfo {
    ServiceInfo { topology: "tests", name }
}

fn tokio(mut builder: Builder) -> Runtime {
    builder.enable_all().build().expect("a runtime can be created")
}

async fn connect(config: Config) -> Result<Connected<Producer>, Error> {
    ProducerService::new(info("checkout")).topic(ORDERS).connect(config).await
}

async fn queue(producer: &Producer, count: i64) -> Result<(), SendError> {
    producer.queue_all(&ORDERS, (0..count).map(|number| ((), number.to_string()))).await
}

/// The application runs in a child process, so that it can inspect its own threads and signal handlers.
pub(crate) fn several_services_share_a_process_and_leave_nothing_behind() {
    let (cluster, state) = (admin::cluster(), tempfile::tempdir().expect("a temporary directory can be created"));
    counts::create_topics(&cluster);
    let variables = [("TOPOLOGY_STATE_DIR", &*state.path().to_string_lossy())];
    let mut application = Service::start("application", &cluster, &variables);
    application.wait_for("round done", 1);
    application.wait_for("round done", 2);
    assert_eq!(application.wait_exit(), 0, "{}", application.output());
    assert_eq!(application.output().trim(), "round done\nround done", "no tracing subscriber is installed");
    let counts = admin::committed_pairs(&cluster, "counts");
    assert_eq!(i64::try_from(counts.len()), Ok(2 * ROUND * CUSTOMERS), "each count is written once");
}

/// Starts and stops a producer, two instances of a stateful processor and a consumer, on each kind of runtime.
pub(crate) fn application() -> ExitCode {
    let handled = || {
        let status = std::fs::read_to_string("/proc/self/status").expect("/proc is readable");
        let mask =
            status.lines().find_map(|line| line.strip_prefix("SigCgt:")).expect("the status lists the handled signals");
        // The bits of SIGINT and SIGTERM.
        u64::from_str_radix(mask.trim(), 16).expect("the mask is hexadecimal") & 0x4002
    };
    for (round, builder) in (0..).zip([Builder::new_current_thread(), Builder::new_multi_thread()]) {
        tokio(builder).block_on(async {
            count_orders(round).await.expect("the services work");
            eventually("the threads of the services exit", || {
                let names = ["rdk:", "service\n", "producer", "consumer", "transactions", "changelogs", "end-offsets"];
                let threads = std::fs::read_dir("/proc/self/task").expect("/proc is readable").flatten();
                let threads = threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("comm")).ok());
                let left: String = threads.filter(|thread| names.iter().any(|name| thread.starts_with(name))).collect();
                if left.is_empty() { Ok(()) } else { Err(left) }
            })
            .await;
        });
        assert_eq!(handled(), 0);
        println!("round done");
    }
    ExitCode::SUCCESS
}

async fn eventually(what: &'static str, check: impl FnMut() -> Result<(), String> + Send + 'static) {
    tokio::task::spawn_blocking(move || poll::until(what, 45, check)).await.expect("the condition holds in time");
}

async fn count_orders(round: i64) -> Result<(), Box<dyn std::error::Error>> {
    let config = Config::from_env();
    let checkout = connect(config.clone()).await?;
    queue(&checkout, ROUND * CUSTOMERS).await?;
    let counter = |instance| counts::counter(info("counter")).spawn(config.clone().set("TOPOLOGY_INSTANCE", instance));
    let seen: Arc<Mutex<BTreeSet<(String, i64)>>> = Arc::default();
    let collected = Arc::clone(&seen);
    let board = Consumer::new(info("board"), "board").topic(COUNTS, move |count, _| {
        collected.lock().expect("the lock is not poisoned").insert((count.key, count.value / 1000));
        async { Ok(()) }
    });
    let services = [checkout.service().clone(), counter("0")?, counter("1")?, board.spawn(config.clone())?];
    let customer_counts =
        |customer| (1..=ROUND).map(move |count| (format!("customer-{customer}"), round * ROUND + count));
    let expected: BTreeSet<_> = (0..CUSTOMERS).flat_map(customer_counts).collect();
    eventually("the counts continue from the last round", move || {
        let seen = seen.lock().expect("the lock is not poisoned");
        if *seen == expected { Ok(()) } else { Err(format!("{} counts", seen.len())) }
    })
    .await;
    for service in &services {
        service.ready().await?;
        service.shutdown().await?;
        assert!(!service.health().is_ready());
    }
    assert!(services[3].metrics().contains("topology_records_consumed_total{topic=\"counts\"} 2000"));
    Ok(())
}

pub(crate) fn a_queued_record_is_delivered_or_reported() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 3, &[]);
    // Only a flush sends these records.
    let config = Config::new(&cluster.servers()).kafka("linger.ms", "60000");
    let outliving = tokio(Builder::new_current_thread()).block_on(async {
        let checkout = connect(config.clone()).await.expect("the service connects");
        queue(&checkout, 100).await.expect("the records are queued");
        checkout
    });
    let runtime = tokio(Builder::new_multi_thread());
    assert!(outliving.service().metrics().contains("produced_total{topic=\"orders\"} 100"), "the runtime waited");
    let late = runtime.block_on(outliving.queue(&ORDERS, Payload::Lent(&()), Payload::Lent("late")));
    assert!(matches!(late, Err(SendError::Closed { .. })), "{late:?}");
    assert_eq!(admin::committed_values(&cluster, "orders").len(), 100);

    let refusal = RequestFault::api("Produce", FaultEffect::Fail { error: "TOPIC_AUTHORIZATION_FAILED".to_owned() });
    cluster.inject(Fault::Requests(refusal)).expect("a fault can be injected");
    let lost = runtime.block_on(async {
        let checkout = connect(config).await.expect("the service connects");
        queue(&checkout, 1).await.expect("the record is queued");
        checkout.service().shutdown().await
    });
    let lost = lost.expect_err("the record was refused");
    assert!(lost.kind() == ErrorKind::Undelivered && lost.to_string().contains("orders"), "{lost:?}");
}

pub(crate) fn a_backlog_does_not_starve_the_application() {
    const BACKLOG: usize = 3000;
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 1, &[]);
    admin::write(&cluster, "orders", 0, &vec!["order"; BACKLOG]);
    let (handled, mut received) = tokio::sync::mpsc::unbounded_channel();
    let board = Consumer::new(info("board"), "board").topic(ORDERS, move |_, _| {
        handled.send(()).expect("the application listens");
        async { Ok(()) }
    });
    tokio(Builder::new_current_thread()).block_on(async {
        let board = board.spawn(Config::new(&cluster.servers())).expect("the service starts");
        let mut records = Vec::new();
        while records.len() < BACKLOG {
            let at_once = received.recv_many(&mut records, BACKLOG).await;
            assert!((1..1000).contains(&at_once), "the application waited for {at_once} records");
        }
        board.shutdown().await.expect("the service shuts down");
    });
}

pub(crate) fn failures_reach_the_application() {
    let (cluster, runtime) = (admin::cluster(), tokio(Builder::new_multi_thread()));
    let config = Config::new(&cluster.servers()).connect_timeout(Duration::from_secs(4));
    let refusal = |config| runtime.block_on(connect(config)).expect_err("it fails").to_string();
    assert!(refusal(config.clone().set("PASSWORD", "x")).contains("PASSWORD: unknown variable"));
    poll::until("the timeout names the missing topic", 60, || {
        let waiting = refusal(config.clone());
        assert!(waiting.contains("`checkout` did not connect within 4s"), "{waiting}");
        if waiting.contains("topic") { Ok(()) } else { Err(waiting) }
    });

    admin::create(&cluster, "orders", 1, &[]);
    admin::write(&cluster, "orders", 0, &["poison"]);
    let strict = || Consumer::new(info("strict"), "strict").topic(ORDERS, async |_, _| Err(HandlerError::reject("no")));
    assert!(strict().spawn(config.clone()).is_err_and(|error| error.to_string().contains("outside a Tokio runtime")));
    let failed = runtime.block_on(async { strict().spawn(config.clone()) }).expect("the service starts");
    let error = runtime.block_on(failed.stopped()).expect_err("the record stops it");
    assert!(error.to_string().contains("orders"), "{error}");
    assert_eq!(runtime.block_on(failed.ready()), Err(error));
    assert!(matches!(get(&runtime, &failed, "/health"), Err(ureq::Error::StatusCode(503))));
    assert_eq!(admin::committed_offset(&cluster, "strict", "orders", 0).unwrap_or(0), 0);

    let checkout = runtime.block_on(connect(config.connect_timeout(Duration::from_mins(1)))).expect("it connects");
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).expect("a port is free");
    let address = listener.local_addr().expect("it has an address");
    runtime.spawn(axum::serve(listener, runtime::embed::router([checkout.service(), &failed])).into_future());
    for (path, status, text) in [
        ("health", 503, "strict: failed: "),
        ("ready", 503, "strict: failed: "),
        ("metrics", 200, "service=\"checkout\""),
    ] {
        let request = ureq::get(format!("http://{address}/{path}")).config().http_status_as_error(false).build();
        let mut response = request.call().expect("the router responds");
        let body = response.body_mut().read_to_string().expect("the body is text");
        assert!(response.status().as_u16() == status && body.contains(text), "{path}: {body}");
    }
}

/// Mounts the router of a service, and sends it a GET request.
fn get(runtime: &Runtime, service: &ServiceHandle, path: &str) -> Result<(), ureq::Error> {
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0"))?;
    let address = listener.local_addr()?;
    runtime.spawn(axum::serve(listener, axum::Router::new().nest("/kafka", service.router())).into_future());
    ureq::get(format!("http://{address}/kafka{path}")).call().map(drop)
}

pub(crate) fn an_outbox_relays_inside_an_application() {
    let (cluster, folder) = (admin::cluster(), tempfile::tempdir().expect("a temporary directory can be created"));
    admin::create(&cluster, "orders", 3, &[]);
    let url = format!("sqlite://{}/shop.db", folder.path().display());
    let service = || OutboxService::<Sqlite>::new(info("shop"), "shop.outbox").topic(ORDERS);
    let connect = || service().connect(&url, Config::new(&cluster.servers()));
    assert!(tokio(Builder::new_current_thread()).block_on(connect()).is_err());
    let runtime = tokio(Builder::new_multi_thread());
    let outbox = runtime.block_on(connect()).expect("the service connects");
    runtime.block_on(async {
        outbox.create_tables().await.expect("the database is writable");
        let mut transaction = outbox.database().begin().await.expect("a transaction begins");
        outbox.insert(&mut transaction, &ORDERS, &(), "first").await.expect("the row is inserted");
        transaction.commit().await.expect("the transaction commits");
    });
    poll::until("the record is relayed", 60, || match admin::committed_values(&cluster, "orders") {
        records if records == ["first"] => Ok(()),
        records => Err(format!("{records:?}")),
    });
    runtime.block_on(outbox.service().shutdown()).expect("the service shuts down");
}
