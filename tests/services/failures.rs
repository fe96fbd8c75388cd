//! Records that fail are retried later, or dead-lettered with their origin and error, and are never lost.

use std::time::Duration;

use rdkafka::message::{Headers, Message, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use topology_tests::poll;

use crate::admin;
use crate::fixtures::Gate;
use crate::process::Service;

const DEAD_LETTERS: &str = "fragile-dead-letters";

/// A cluster with the topics of the service `fragile`.
fn cluster() -> broker::Cluster {
    let cluster = admin::cluster();
    admin::create_all(&cluster, &["orders", "fragile-retry", "fragile-retry-1s", DEAD_LETTERS], 1, &[]);
    cluster
}

fn header<'a>(message: &'a OwnedMessage, name: &str) -> Option<&'a str> {
    let found = message.headers()?.iter().find(|header| header.key == name)?;
    std::str::from_utf8(found.value?).ok()
}

pub(crate) fn a_dead_letter_has_its_origin_and_error_in_headers() {
    let cluster = cluster();
    admin::write(&cluster, "orders", 0, &["first", "reject this", "panic", "last"]);
    let service = Service::start("fragile", &cluster, &[]);
    service.wait_for("handled last at 0[3]", 1);
    let dead_letters = poll::until("both records are dead-lettered", 60, || {
        let dead_letters = admin::read(&cluster, DEAD_LETTERS);
        if dead_letters.len() == 2 { Ok(dead_letters) } else { Err(format!("{dead_letters:?} {}", service.output())) }
    });
    let origin = |record: &OwnedMessage| {
        let names = ["topic", "partition", "offset", "tries", "kind", "error", "service"];
        names.map(|name| header(record, &format!("topology-{name}")).unwrap_or_default().to_owned())
    };
    assert_eq!(dead_letters[0].payload(), Some(&b"reject this"[..]));
    assert_eq!(origin(&dead_letters[0]), ["orders", "0", "1", "1", "rejected", "no", "fragile"]);
    // A panic is retriable: there were two immediate attempts, and two more after a second.
    assert_eq!(dead_letters[1].payload(), Some(&b"panic"[..]));
    assert_eq!(
        origin(&dead_letters[1]),
        ["orders", "0", "2", "4", "panicked", "the handler panicked: boom", "fragile"]
    );
    let metrics = service.get("/metrics").expect("the service responds");
    assert!(metrics.contains("topology_records_dead_total{topic=\"orders\"} 1\n"), "{metrics}");
    assert_eq!(service.terminate(), 0);
}

pub(crate) fn poison_records_and_retry_topics_do_not_trip_the_circuit_breaker() {
    let cluster = cluster();
    let producer: BaseProducer = admin::client(&cluster, &[]);
    // The last records fail between successes, and then return from the retry topic consecutively.
    let values =
        [[&b"\xff"[..]; 40], [&b"reject"[..]; 40]].concat().into_iter().chain([&b"when open"[..], b"fine"].repeat(40));
    for value in values {
        producer.send(BaseRecord::<[u8], [u8]>::to("orders").payload(value)).expect("the queue has room");
    }
    producer.flush(Duration::from_secs(30)).expect("the records are delivered");
    let service = Service::start("stubborn", &cluster, &[]);
    poll::until("all failing records are dead-lettered", 60, || {
        let dead_letters = admin::end_offset(&cluster, DEAD_LETTERS, 0);
        if dead_letters == 120 { Ok(()) } else { Err(format!("{dead_letters}: {}", service.output())) }
    });
    assert!(!service.stop().contains("all records fail"));
}

pub(crate) fn the_circuit_breaker_holds_back_concurrent_failures() {
    let cluster = cluster();
    let gate = Gate::closed();
    admin::write(&cluster, "orders", 0, &["when open"; 200]);
    let service = Service::start("hasty", &cluster, &[gate.variable()]);
    let count_dead_letters = || admin::read(&cluster, DEAD_LETTERS).len();
    // Despite the open circuit breaker, a record gets its last attempt after a pause.
    poll::until("a record is dead-lettered despite the circuit breaker", 60, || {
        if count_dead_letters() >= 20 { Ok(()) } else { Err(service.output()) }
    });
    gate.open();
    admin::wait_caught_up(&cluster, "hasty", "orders");
    let dead_letters = count_dead_letters();
    assert!(dead_letters < 25, "{dead_letters} of 200 were dead-lettered");
    assert_eq!(service.output().matches("handled when open").count(), 200 - dead_letters);
    assert!(service.stop().contains("records succeed again"));
}
