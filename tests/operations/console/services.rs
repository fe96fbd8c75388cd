//! Checks that the console reads the metrics of services from configured addresses, and lists the events of aggregates.

use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::Value;
use topology_tests::mock_server::{MockServer, Response};
use topology_tests::poll;

use super::Console;
use crate::project::TestProject;

/// A service instance that consumes 100 records per second, and fails on 10.
struct FakeInstance {
    address: String,
    /// The start time and the initial value of the counter, or `None` while the instance drops every connection.
    start: Arc<Mutex<Option<(Instant, f64)>>>,
}

impl FakeInstance {
    fn start(service: &'static str) -> Self {
        let start = Arc::new(Mutex::new(Some((Instant::now(), 1e9))));
        let shared = Arc::clone(&start);
        let server = MockServer::start(move |request| {
            let (since, base) = (*shared.lock().expect("the lock is not poisoned"))?;
            Some(if request.head.starts_with("GET /ready") {
                Response::new(200, r#"{"reasons":[],"last_error":"SMTP <timeout>"}"#)
            } else {
                Response::new(200, metrics(service, base + since.elapsed().as_secs_f64() * 100.0))
            })
        });
        Self { address: server.address.to_string(), start }
    }

    fn set(&self, start: Option<(Instant, f64)>) {
        *self.start.lock().expect("the lock is not poisoned") = start;
    }
}

fn metrics(service: &str, consumed: f64) -> String {
    format!(
        "topology_service_ready{{topology=\"shop\",name=\"{service}\"}} 1\n\
         topology_records_consumed_total{{topic=\"orders\"}} {consumed}\n\
         topology_records_failed_total{{topic=\"orders\"}} {}\n\
         topology_handler_seconds_bucket{{topic=\"orders\",le=\"0.01\"}} 0\n\
         topology_handler_seconds_bucket{{topic=\"orders\",le=\"0.05\"}} {consumed}\n\
         topology_handler_seconds_bucket{{topic=\"orders\",le=\"+Inf\"}} {consumed}\n",
        consumed / 10.0
    )
}

#[track_caller]
fn wait_for_billing(console: &Console, what: &str, is_expected: impl Fn(&Value) -> bool) -> Value {
    poll::until(what, 60, || {
        let billing = console.document("/api/services/billing")["service"].take();
        if is_expected(&billing) { Ok(billing) } else { Err(format!("{billing:#}")) }
    })
}

#[test]
fn metrics_are_summed_over_instances_and_marked_partial_if_one_is_unreachable() {
    let project = TestProject::start();
    let [first, second, other] = ["billing", "billing", "web"].map(FakeInstance::start);
    let entries = [("billing", &first), ("billing", &first), ("billing", &second), ("archive", &other)];
    let addresses = entries.map(|(service, instance)| format!("{service}=http://{}", instance.address)).join(",");
    let console = Console::start(&project, &[("TOPOLOGY_CONSOLE_SERVICES", &addresses)]);
    let is_near =
        |value: &Value, expected: f64| value.as_f64().is_some_and(|actual| (actual / expected - 1.0).abs() < 0.3);

    let billing = wait_for_billing(&console, "billing has a rate", |billing| billing["metrics"]["input_rate"].is_f64());
    let figures = &billing["metrics"];
    assert!(is_near(&figures["input_rate"], 200.0) && is_near(&figures["error_rate"], 20.0), "{billing:#}");
    assert!(is_near(&figures["latency_p50_seconds"], 0.03) && figures["is_partial"] == false, "{billing:#}");
    console.wait_for_text("/services/billing", "Last error: SMTP &lt;timeout&gt;");
    console.wait_for_text("/services/archive", "the address belongs to `web`, not `archive`");
    console.wait_for_text("/services/web", "--service web=http://HOST:PORT");

    first.set(Some((Instant::now(), 0.0)));
    second.set(None);
    let billing = wait_for_billing(&console, "an instance is missing", |billing| billing["status"] == "unreachable");
    assert!(billing["metrics"]["is_partial"] == true && billing["metrics"]["input_rate"].as_f64() < Some(130.0));
    let page = console.wait_for_text("/services/billing", &format!("billing restarted at {}", first.address));
    assert!(page.contains("The metrics of 1 of 2 instances are missing") && page.contains("≥ "), "{page}");
    assert!(page.contains("/dead-letters?service=billing"), "{page}");
}

#[test]
fn an_invalid_service_address_is_rejected() {
    let project = TestProject::start();
    for (address, expected) in [
        ("biling=127.0.0.1:1", "did you mean `billing`?"),
        ("http://127.0.0.1:1", "it names no service"),
        ("billing=127.0.0.1", "it needs a host and a port"),
        ("billing=https://127.0.0.1:1", "only `http://`"),
        ("billing=http://ada:hunter2@127.0.0.1:1", "TOPOLOGY_HTTP_TOKEN"),
    ] {
        let stderr = project.run(&["console", "--port", "0", "--service", address]).expect_code(2).stderr;
        assert!(stderr.contains(expected) && !stderr.contains("hunter2"), "{stderr}");
    }
}

#[test]
fn the_events_of_an_entity_are_listed_without_the_code_of_the_aggregate() {
    let project = TestProject::start();
    let topics = "topics:\n  commands: { key: string, value: long, partitions: 3 }\n  \
                  events: { key: string, value: long, partitions: 3, retention: forever }\n";
    project.redeclare(&[("topics:\n", topics)]);
    for (key, amount) in [("ada", "5"), ("bob", "6"), ("ada", "7"), ("cy", "8"), ("dan", "9")] {
        project.run(&["topic", "produce", "events", "--key", key, amount]).expect_code(0);
    }
    let code = "impl crate::Aggregate for crate::Account { fn decide() {} fn evolve() {} }\n";
    std::fs::write(project.path().join("account.rs"), code).expect("the directory is writable");
    let aggregate =
        "aggregates: { account: { commands: commands, events: events, state: long, functions: account.rs } }";
    project.redeclare(&[("consumers:\n", &format!("{aggregate}\nconsumers:\n"))]);
    let console = Console::start(&project, &[]);

    let history = console.document("/api/services/account/events?id=ada")["history"].take();
    let events = history["events"].as_array().into_iter().flatten();
    let listed: Vec<_> = events.map(|event| (event["offset"].clone(), event["event"].clone())).collect();
    let records = project.lines(&["topic", "tail", "events", "--from", "earliest", "--until-end"]);
    let own = records.iter().filter(|record| record["key"] == "ada");
    assert_eq!(listed, own.map(|record| (record["offset"].clone(), record["value"].clone())).collect::<Vec<_>>());
    assert_eq!(listed.len(), 2, "{history:#}");
    console.wait_for_text("/services/account?id=ada", "topology aggregates history account ada");
    console.wait_for_text("/services/account?id=%3Cb%3E", "No events.");
    console.wait_for_text("/processors", "aggregate");
    assert_eq!(console.get("/api/services/billing/events?id=ada", None).0, 404);
}
