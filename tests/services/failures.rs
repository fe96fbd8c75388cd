//! Records that fail are retried later, or dead-lettered with their origin and error, and are never lost.

use std::fs;
use std::time::Duration;

use rdkafka::config::ClientConfig;
use rdkafka::message::{Headers, Message, OwnedMessage};
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};
use serde_json::json;
use topology_tests::poll;

use crate::admin;
use crate::fixtures::GATE;
use crate::process::Service;

const DEAD_LETTERS: &str = "fragile-dead-letters";

/// A cluster with the topics of the service `fragile`.
fn cluster() -> broker::Cluster {
    let cluster = admin::cluster();
    for topic in ["orders", "fragile-retry", "fragile-retry-1s", DEAD_LETTERS] {
        admin::create(&cluster, topic, 1, &[]);
    }
    cluster
}

fn header<'a>(message: &'a OwnedMessage, name: &str) -> Option<&'a str> {
    let found = message.headers()?.iter().find(|header| header.key == name)?;
    std::str::from_utf8(found.value?).ok()
}

pub(crate) fn a_record_that_is_given_up_is_a_dead_letter_with_its_story() {
    let cluster = cluster();
    admin::write(&cluster, "orders", 0, &["first", "reject this", "panic", "last"]);
    let service = Service::start("fragile", &cluster, &[]);
    service.wait_for("handled last at 0[3]", 1);
    let letters = poll::until("both records are there", 60, || {
        let letters = admin::read(&cluster, DEAD_LETTERS);
        if letters.len() == 2 { Ok(letters) } else { Err(format!("{letters:?} {}", service.said())) }
    });
    let origin = |letter: &OwnedMessage| {
        let names = ["topic", "partition", "offset", "tries", "kind", "error", "service"];
        names.map(|name| header(letter, &format!("topology-{name}")).unwrap_or_default().to_owned())
    };
    assert_eq!(letters[0].payload(), Some(&b"reject this"[..]));
    assert_eq!(origin(&letters[0]), ["orders", "0", "1", "1", "rejected", "no", "fragile"]);
    // A panic is retriable: there were two immediate attempts, and two more after a second.
    assert_eq!(letters[1].payload(), Some(&b"panic"[..]));
    assert_eq!(origin(&letters[1]), ["orders", "0", "2", "4", "panicked", "the handler panicked: boom", "fragile"]);
    let metrics = service.get("/metrics").expect("it answers");
    assert!(metrics.contains("topology_records_dead_total{topic=\"orders\"} 1\n"), "{metrics}");
    assert_eq!(service.end(), 0);
}

pub(crate) fn a_record_is_tried_again_later_while_others_are_handled() {
    let cluster = cluster();
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let gate = folder.path().join("open");
    let service = Service::start("fragile", &cluster, &[(GATE, gate.to_str().expect("it is text"))]);
    admin::write(&cluster, "orders", 0, &["when open", "last"]);
    service.wait_for("handled last at 0[1]", 1);
    fs::write(&gate, "").expect("the folder is writable");
    // After the retry topic, the record still has its original partition and offset.
    service.wait_for("handled when open at 0[0]", 1);
    assert!(admin::read(&cluster, DEAD_LETTERS).is_empty());
    assert_eq!(service.end(), 0);
}

pub(crate) fn a_dead_letter_that_is_sent_back_is_tried_again() {
    let cluster = cluster();
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let gate = folder.path().join("open");
    let service = Service::start("fragile", &cluster, &[(GATE, gate.to_str().expect("it is text"))]);
    admin::write(&cluster, "orders", 0, &["when open"]);
    let letters = poll::until("it is given up", 60, || {
        let letters = admin::read(&cluster, DEAD_LETTERS);
        if letters.is_empty() { Err(service.said()) } else { Ok(letters) }
    });
    fs::write(&gate, "").expect("the folder is writable");
    admin::copy(&cluster, &letters[..1], "fragile-retry");
    service.wait_for("handled when open at 0[0]", 1);
    // A record in the retry topic without origin headers is dead-lettered.
    admin::write(&cluster, "fragile-retry", 0, &["from nowhere"]);
    poll::until("it is given up", 60, || {
        let letters = admin::read(&cluster, DEAD_LETTERS);
        let errors: Vec<_> = letters.iter().map(|letter| header(letter, "topology-error")).collect();
        let is_told = errors.len() == 2
            && errors[1].is_some_and(|error| error.starts_with("it lacks valid `topology-*` failure headers"));
        if is_told { Ok(()) } else { Err(format!("{errors:?}")) }
    });
    assert_eq!(service.end(), 0);
}

pub(crate) fn a_service_for_which_everything_fails_waits() {
    let cluster = cluster();
    admin::write(&cluster, "orders", 0, &["when open"; 100]);
    let service = Service::start("stubborn", &cluster, &[]);
    let ready = service.ready_until("it says that everything fails", |ready| {
        ready["reasons"][0].as_str().is_some_and(|reason| reason.starts_with("all records fail: "))
    });
    assert_eq!(ready["ready"], json!(false));
    let moved = admin::end(&cluster, "fragile-retry-1s", 0);
    assert!((15..25).contains(&moved), "{moved} of 100 were sent to the retry topic");
    assert_eq!(service.end(), 0);
}

pub(crate) fn poison_records_and_retry_topics_do_not_trip_the_circuit_breaker() {
    let cluster = cluster();
    let producer: BaseProducer = ClientConfig::new()
        .set("bootstrap.servers", cluster.bootstrap_servers())
        .create()
        .expect("a client can be made");
    // The last records fail between successes, and then return from the retry topic consecutively.
    let values =
        [[&b"\xff"[..]; 40], [&b"reject"[..]; 40]].concat().into_iter().chain([&b"when open"[..], b"fine"].repeat(40));
    for value in values {
        producer.send(BaseRecord::<[u8], [u8]>::to("orders").payload(value)).expect("there is room");
    }
    producer.flush(Duration::from_secs(30)).expect("the cluster takes them");
    let service = Service::start("stubborn", &cluster, &[]);
    poll::until("all that fail are dead letters", 60, || {
        let letters = admin::end(&cluster, DEAD_LETTERS, 0);
        if letters == 120 { Ok(()) } else { Err(format!("{letters}: {}", service.said())) }
    });
    assert!(!service.end_well().contains("all records fail"));
}

pub(crate) fn many_that_fail_at_a_time_wait_together() {
    let cluster = cluster();
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let gate = folder.path().join("open");
    admin::write(&cluster, "orders", 0, &["when open"; 200]);
    let service = Service::start("hasty", &cluster, &[(GATE, gate.to_str().expect("it is text"))]);
    let given_up = || admin::read(&cluster, DEAD_LETTERS).len();
    // Despite the open circuit breaker, a record gets its last attempt after a pause.
    poll::until("one is given up all the same", 60, || if given_up() >= 20 { Ok(()) } else { Err(service.said()) });
    fs::write(&gate, "").expect("the folder is writable");
    admin::wait_done(&cluster, "hasty", "orders");
    let letters = given_up();
    assert!(letters < 25, "{letters} of 200 were given up");
    assert_eq!(service.said().matches("handled when open").count(), 200 - letters);
    assert!(service.end_well().contains("records succeed again"));
}
