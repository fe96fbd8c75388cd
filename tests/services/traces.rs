//! OpenTelemetry traces, as an OTLP receiver sees them.

mod jaeger;
mod receiver;
pub(crate) mod services;

use std::collections::BTreeMap;
use std::net::TcpListener;

use opentelemetry_proto::tonic::trace::v1::span::SpanKind;
use rdkafka::message::{Headers as _, Message as _};

use crate::process::Service;
use crate::{accounts, admin, counts};
pub(crate) use receiver::Receiver;
use receiver::{attribute, is_child};

const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_ENDPOINT";

const COUNTED: &str = "
 counter: process orders
  counter: create counters-by-customer-repartition
   counter: process counters-by-customer-repartition
    counter: create counts";
const SHOWN: &str = "
     board: process counts
      board: show";
const DEAD_LETTERED: &str = "
     board: process counts (failed, 2 events)
      board: create retry
       board: process retry (failed, 2 events)
        board: create dead-letters";
const REQUEST: &str = "
web: request
 ledger: send account-commands
  ledger: process account-commands
   ledger: create account-events
 web: create copies
  web: process copies
   web: store
 web: send orders
  web: create copies
   web: process copies
    web: store
  web: look up
  web: process orders";

/// Runs the other tests of this module with a real collector between the services and the receiver.
pub(crate) fn spans_pass_through_jaeger() {
    one_trace_follows_a_record_through_every_service(&Receiver::behind_jaeger());
    an_embedded_service_joins_the_trace_of_its_application(&Receiver::behind_jaeger());
    a_failing_collector_never_blocks_records(&Receiver::behind_jaeger());
}

pub(crate) fn one_trace_follows_a_record_through_every_service(receiver: &Receiver) {
    let cluster = admin::cluster();
    let state = tempfile::tempdir().expect("a temporary directory can be created");
    counts::create_topics(&cluster);
    admin::create_all(&cluster, &["retry", "dead-letters"], 2, &[]);
    let start = |role, instance| {
        let variables = [
            (ENDPOINT, &*receiver.url),
            // Only the shutdown exports spans.
            ("OTEL_BSP_SCHEDULE_DELAY", "3600000"),
            ("TOPOLOGY_INSTANCE", instance),
            ("TOPOLOGY_STATE_DIR", &state.path().to_string_lossy()),
        ];
        Service::start(role, &cluster, &variables)
    };
    let services = [start("counter", "0"), start("counter", "1"), start("traced board", "0")];
    // A record that is processed again after a rebalance would have another span.
    services[..2].iter().for_each(|counter| counter.wait_for("owns counters-by-customer-repartition", 1));
    services.iter().for_each(Service::wait_ready);
    assert_eq!(start("traced checkout", "0").wait_exit(), 0);
    services[2].wait_for("shown customer-", 11);
    services[2].wait_for("dead-lettered after attempt", 1);
    drop(services.map(Service::stop));

    let expected = [
        (format!("\ncheckout: send orders{COUNTED}{SHOWN}"), 8),
        (format!("\ncheckout: send orders{COUNTED}{DEAD_LETTERED}"), 1),
        (format!("\ncheckout: create orders{COUNTED}{SHOWN}"), 2),
        ("\ncheckout: send orders (refused, 0 events)".to_owned(), 1),
    ];
    assert_eq!(receiver.trees(), BTreeMap::from(expected));
    follows_the_conventions(receiver);
    let dead_letters = admin::committed_messages(&cluster, "dead-letters");
    let names: Vec<&str> =
        dead_letters[0].headers().expect("the record has headers").iter().map(|header| header.key).collect();
    assert_eq!((&names[..2], names.len()), (&["traceparent", "topology-topic"][..], 10));
}

fn follows_the_conventions(receiver: &Receiver) {
    let spans = receiver.spans();
    assert_eq!(spans.iter().filter(|span| span.trace_id == [7; 16] && span.trace_state == "shop=1").count(), 7);
    let send = spans.iter().find(|span| span.name == "send orders").expect("orders were sent");
    let process = spans.iter().find(|span| is_child(span, send)).expect("the order was processed");
    assert_eq!((send.kind(), process.kind()), (SpanKind::Producer, SpanKind::Consumer));
    for (key, value) in [
        ("service.namespace", "tests"),
        ("messaging.system", "kafka"),
        ("messaging.operation.type", "process"),
        ("messaging.destination.name", "orders"),
        ("messaging.consumer.group.name", "counters"),
        ("messaging.kafka.offset", "0"),
        ("messaging.destination.partition.id", &attribute(send, "messaging.destination.partition.id")),
    ] {
        assert_eq!(attribute(process, key), value, "{key}");
    }
}

/// The request sends a record to a batch handler and a flow, a command to another process, and a record through an outbox.
pub(crate) fn an_embedded_service_joins_the_trace_of_its_application(receiver: &Receiver) {
    let cluster = admin::cluster();
    accounts::create_topics(&cluster);
    admin::create(&cluster, "copies", 3, &[]);
    let account = Service::start("account", &cluster, &[(ENDPOINT, &receiver.url), ("OTEL_SERVICE_NAME", "ledger")]);
    account.wait_ready();
    let mut application = Service::start("traced application", &cluster, &[(ENDPOINT, &receiver.url)]);
    assert_eq!(application.wait_exit(), 0, "{}", application.output());
    account.stop();
    assert_eq!(receiver.trees(), BTreeMap::from([REQUEST, "\nweb: process orders"].map(|tree| (tree.to_owned(), 1))));
    let spans = receiver.spans();
    let is_enricher = |span| attribute(span, "messaging.consumer.group.name") == "enricher";
    let named =
        |name| spans.iter().find(|span| span.name == name && !is_enricher(span)).expect("the span was exported");
    assert_eq!(named("process orders").links[0].span_id, named("send orders").span_id);
}

pub(crate) fn a_failing_collector_never_blocks_records(receiver: &Receiver) {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "copies"], 2, &[]);
    let copy = |url: &str| {
        let variables = [(ENDPOINT, url), ("OTEL_BSP_MAX_QUEUE_SIZE", "16"), ("OTEL_EXPORTER_OTLP_TIMEOUT", "3600000")];
        let copier = Service::start("copier", &cluster, &variables);
        (0..2).for_each(|partition| admin::write(&cluster, "orders", partition, &["order"; 250]));
        admin::wait_caught_up(&cluster, "copiers", "orders");
        copier.stop()
    };
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let log = copy(&format!("http://{}", silent.local_addr().expect("the listener is bound")));
    assert!(log.contains("the last spans were not exported within 3s"), "{log}");
    let log = copy(&format!("{}/missing", receiver.url));
    assert!(log.matches("cannot export spans").count() == 1 && log.contains("status code: 404"), "{log}");
    assert_eq!(admin::committed_values(&cluster, "copies").len(), 1000);

    for (name, value) in [
        (ENDPOINT, receiver.url.trim_start_matches("http://")),
        ("OTEL_TRACES_EXPORTER", "zipkin"),
        ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "grpc"),
        ("OTEL_EXPORTER_OTLP_TIMEOUT", "5s"),
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", "missing.pem"),
    ] {
        let mut copier = Service::start("copier", &cluster, &[(ENDPOINT, &receiver.url), (name, value)]);
        assert!(copier.wait_exit() == 1 && copier.output().contains(name), "{}", copier.output());
    }
}
