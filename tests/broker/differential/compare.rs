//! Runs a scenario on both clusters, and compares the transcripts.

use std::panic::{AssertUnwindSafe, catch_unwind};

use similar::{ChangeTag, TextDiff};

use crate::clusters::{Addresses, Clusters};
use crate::known_differences;
use crate::recording_client::RecordingClient;

/// How many equal lines are shown around a difference.
const CONTEXT: usize = 12;

/// The number of attempts for a scenario. A difference in behaviour occurs every time; a difference that does not recur
/// is due to slow metadata propagation in Kafka.
const ATTEMPTS: u32 = 2;

/// Runs a scenario on both clusters.
///
/// # Errors
///
/// The diff of the transcripts, if every attempt has a difference that is not a known one.
pub(crate) fn run(clusters: &Clusters, name: &'static str, scenario: fn(&mut RecordingClient)) -> Result<(), String> {
    let mut outcome = Ok(());
    for attempt in 0..ATTEMPTS {
        outcome = run_once(clusters, name, scenario, attempt);
        if outcome.is_ok() {
            break;
        }
    }
    outcome
}

fn run_once(
    clusters: &Clusters,
    name: &'static str,
    scenario: fn(&mut RecordingClient),
    attempt: u32,
) -> Result<(), String> {
    let [ours, kafka] = clusters.addresses();
    let (ours, kafka) = std::thread::scope(|scope| {
        let ours = scope.spawn(|| transcript(name, ours, scenario, attempt));
        let kafka = scope.spawn(|| transcript(name, kafka, scenario, attempt));
        let join = |handle: std::thread::ScopedJoinHandle<'_, String>| handle.join().unwrap_or_default();
        (join(ours), join(kafka))
    });
    let (ours, kafka) = (known_differences::strip(name, &ours), known_differences::strip(name, &kafka));
    if kafka.contains("!! ") {
        return Err(format!("the scenario does not work on Apache Kafka itself:\n{kafka}"));
    }
    if ours == kafka { Ok(()) } else { Err(difference(&kafka, &ours)) }
}

/// Runs a scenario on one cluster, and returns its transcript. A panic becomes the last line.
fn transcript(name: &str, addresses: &Addresses, scenario: fn(&mut RecordingClient), attempt: u32) -> String {
    let mut client = RecordingClient::new(name, attempt, addresses);
    let outcome = catch_unwind(AssertUnwindSafe(|| scenario(&mut client)));
    let mut text = client.transcript();
    if let Err(panic) = outcome {
        let message = panic.downcast_ref::<String>().cloned();
        let message = message.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        text += &format!("!! {}\n", message.unwrap_or_default());
    }
    text
}

fn difference(kafka: &str, ours: &str) -> String {
    let diff = TextDiff::from_lines(kafka, ours);
    let mut text = String::from("- Apache Kafka, + the embedded cluster\n");
    for group in diff.grouped_ops(CONTEXT) {
        text += "  ...\n";
        for change in group.iter().flat_map(|operation| diff.iter_changes(operation)) {
            let sign = match change.tag() {
                ChangeTag::Delete => '-',
                ChangeTag::Insert => '+',
                ChangeTag::Equal => ' ',
            };
            text += &format!("{sign} {}", change.value());
        }
    }
    text
}
