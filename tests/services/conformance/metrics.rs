//! Reads `/metrics`, and compares all of its series with the fixture's `metrics.txt`.

use std::collections::BTreeSet;
use std::fs;

use topology_tests::poll;

use super::subject::{self, Subject};
use crate::process::Service;

/// The metrics of aggregates, outboxes and processors, which a consumer need not export.
const OPTIONAL: [&str; 3] =
    ["topology_commands_refused_total", "topology_outbox_seconds", "topology_purges_failed_total"];

/// Waits until the consumer has this sample.
#[track_caller]
pub(super) fn wait_for(service: &Service, sample: &str) {
    poll::until(&format!("the metrics have `{sample}`"), 60, || {
        let text = service.get("/metrics")?;
        if samples(&text).any(|found| found == sample) { Ok(()) } else { Err(format!("{text}{}", service.output())) }
    });
}

pub(super) fn check_all(subject: Subject, worker: &Service) {
    let expected = fs::read_to_string(subject::fixture().join("metrics.txt")).expect("the fixture has the file");
    let expected: BTreeSet<String> = samples(&expected).collect();
    let text = poll::until("the metrics equal those of metrics.txt", 60, || {
        let text = worker.get("/metrics")?;
        let required = samples(&text).filter(|sample| !OPTIONAL.iter().any(|name| sample.starts_with(name)));
        let found: BTreeSet<String> = required.map(without_varying_value).collect();
        if found == expected {
            return Ok(text);
        }
        Err(format!("missing: {:#?}, unexpected: {:#?}", &expected - &found, &found - &expected))
    });
    // Prometheus refuses a response that repeats a family or a series.
    let mut seen = BTreeSet::new();
    for (series, _) in text.lines().filter_map(|line| line.rsplit_once(' ')) {
        assert!(seen.insert(series), "`{series}` is repeated:\n{text}");
    }
    assert_eq!(text.contains("name=\"source\""), subject.shares_probes(), "{text}");
}

/// The samples of the consumer, without the label that tells the services of a process apart.
fn samples(text: &str) -> impl Iterator<Item = String> {
    text.lines().filter(|line| !line.starts_with('#') && !line.contains("\"source\"")).map(|line| {
        let [name, labels, value] = line.split(['{', '}']).collect::<Vec<_>>()[..] else { return line.to_owned() };
        let labels: Vec<&str> = labels.split(',').filter(|label| !label.starts_with("service=")).collect();
        if labels.is_empty() { format!("{name}{value}") } else { format!("{name}{{{}}}{value}", labels.join(",")) }
    })
}

fn without_varying_value(mut sample: String) -> String {
    if !sample.starts_with("topology_records_") && !sample.starts_with("topology_service_") {
        sample.truncate(sample.rfind(' ').expect("a sample has a value"));
    }
    sample
}
