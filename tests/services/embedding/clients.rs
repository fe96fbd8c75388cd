//! A producer that connects lazily, and what an application's log shows of its records.

use std::process::{Command, ExitCode};
use std::time::Duration;

use broker::{Fault, FaultEffect, RequestFault};
use runtime::embed::{Config, ErrorKind};
use runtime::producer::Payload::Lent;
use runtime::{Consumer, ProducerService, SendError};
use tokio::runtime::Builder;
use tokio::time::timeout;

use super::{ORDERS, info, tokio};
use crate::admin::{self, Servers as _};
use crate::process::{ROLE, Service};

pub(crate) fn a_lazy_producer_waits_for_its_cluster() {
    let (cluster, runtime) = (admin::cluster(), tokio(Builder::new_multi_thread()));
    let config = Config::new(&cluster.servers());
    let connect = |config| ProducerService::new(info("checkout")).topic(ORDERS).connect_lazy(config);
    assert_eq!(connect(config.clone()).err().map(|error| error.kind()), Some(ErrorKind::Config));
    let _entered = runtime.enter();
    cluster.broker(1).stop().expect("the broker runs");
    let patient = connect(config.clone().connect_timeout(Duration::from_mins(2))).expect("it needs no broker");
    let hasty = connect(config.connect_timeout(Duration::from_millis(200))).expect("it needs no broker");
    let early: Vec<String> = (0..300).map(|number| number.to_string()).collect();
    let (values, local) = (early.clone(), tokio::task::LocalSet::new());
    // One thread polls these tasks in order, up to the wait.
    let waiting = values.into_iter().map(|value| {
        let patient = patient.clone();
        local.spawn_local(async move { patient.record(&ORDERS, Lent(&()), Lent(&*value)).partition(2).await })
    });
    let waiting: Vec<_> = waiting.collect();

    let refused = local.block_on(&runtime, hasty.send(&ORDERS, &(), "refused"));
    assert!(matches!(&refused, Err(SendError::Unavailable { reason, .. }) if reason.contains("did not connect")));
    assert!(!hasty.service().health().is_ready());

    cluster.broker(1).start().expect("the broker is stopped");
    admin::create(&cluster, "orders", 3, &[]);
    for (task, offset) in waiting.into_iter().zip(0..) {
        let delivery = local.block_on(&runtime, task).expect("the task does not panic").expect("the record has waited");
        assert_eq!((delivery.partition, delivery.offset), (2, offset));
    }
    runtime.block_on(async {
        hasty.service().ready().await.expect("it has kept trying");
        hasty.record(&ORDERS, Lent(&()), Lent("late")).partition(2).queue().await.expect("it has connected");
        hasty.service().shutdown().await.expect("the record is flushed");
    });
    assert_eq!(admin::committed_values(&cluster, "orders"), [early, vec!["late".to_owned()]].concat());
}

pub(crate) fn the_log_names_handled_and_abandoned_records() {
    let cluster = admin::cluster();
    admin::create(&cluster, "orders", 2, &[]);
    admin::write(&cluster, "orders", 1, &["tea", "milk"]);
    let refusal = RequestFault::api("Produce", FaultEffect::Fail { error: "TOPIC_AUTHORIZATION_FAILED".to_owned() });
    cluster.inject(Fault::Requests(refusal)).expect("a fault can be injected");

    // These arguments belong to the application.
    let mut command = Command::new(std::env::current_exe().expect("this binary has a path"));
    let application =
        Service::start_command(command.args(["admin", "migrate"]), &cluster, &[(ROLE, "logging-application")]);
    application.wait_for(r#"record{topic="orders" partition=1 offset=1}: got milk"#, 1);
    application.wait_for("a record for topic `orders` was not sent", 1);
    application.wait_for("a record has failed after its caller had stopped waiting", 1);
    application.kill();

    for (format, text) in [
        ("text", "INFO got milk record=orders:1:1\n"),
        ("json", r#","record":{"topic":"orders","partition":1,"offset":1}}"#),
    ] {
        let service = Service::start("logging-consumer", &cluster, &[("TOPOLOGY_LOG_FORMAT", format)]);
        service.wait_for(text, 1);
        service.stop();
    }
}

/// Each process has a group of its own, and so reads all records.
pub(crate) fn logging_consumer() -> Consumer {
    Consumer::new(info("board"), format!("board-{}", std::process::id()).leak()).topic(ORDERS, async |order, _| {
        tokio::task::yield_now().await;
        tracing::info!("got {}", order.value);
        Ok(())
    })
}

pub(crate) fn logging_application() -> ExitCode {
    tracing_subscriber::fmt().with_ansi(false).with_target(false).init();
    tokio(Builder::new_current_thread()).block_on(async {
        let board = logging_consumer().spawn(Config::from_env()).expect("the service starts");
        let service = ProducerService::new(info("checkout")).topic(ORDERS);
        let checkout = service.connect_now(Config::from_env().kafka("linger.ms", "500")).await.expect("it connects");
        drop(checkout.record(&ORDERS, Lent(&()), Lent("forgotten")));
        let abandoned = timeout(Duration::from_millis(1), checkout.send(&ORDERS, &(), "abandoned")).await;
        assert!(abandoned.is_err(), "the record lingers");
        board.stopped().await.map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
    })
}
