//! Formats changes to the replicas of a topic.

use std::collections::BTreeMap;

use super::model::{CancelReassignment, ElectLeaders, LiftThrottle, Reassign, ReassignedPartition, ReplicaChange};
use crate::text::{NAMES_SHOWN, Paint, arrow, attributes, ids, line, size};

fn broker_list(brokers: &[i32]) -> String {
    format!("{} {}", if brokers.len() == 1 { "broker" } else { "brokers" }, ids(brokers))
}

pub(crate) fn write(text: &mut String, change: &ReplicaChange, paint: Paint) {
    line(text, 0, format!("{} topic {}", paint.change("~"), change.topic()));
    match change {
        ReplicaChange::Reassign(change) => {
            if change.before == change.after {
                each(text, &change.partitions, moved);
            }
            attributes(text, reassigned(change));
        }
        ReplicaChange::Cancel(CancelReassignment { partitions, .. }) => {
            each(text, partitions, moved);
        }
        ReplicaChange::ElectLeaders(ElectLeaders { partitions, .. }) => {
            let leader = |broker: Option<i32>| broker.map_or_else(|| "(none)".to_owned(), |id| id.to_string());
            each(text, partitions, |elected| {
                (elected.partition, format!("leader {}", arrow(&leader(elected.before), &elected.after)))
            });
        }
        ReplicaChange::LiftThrottle(LiftThrottle { brokers, .. }) => {
            attributes(text, [("throttle", format!("{} -> (none)", broker_list(brokers)))]);
        }
    }
}

fn moved(partition: &ReassignedPartition) -> (i32, String) {
    (partition.partition, arrow(&ids(&partition.before), &ids(&partition.after)))
}

/// Writes a line for each of the first partitions, and counts the rest.
fn each<T>(text: &mut String, partitions: &[T], describe: impl Fn(&T) -> (i32, String)) {
    for (partition, what) in partitions.iter().take(NAMES_SHOWN).map(describe) {
        line(text, 4, format!("partition {partition}  {what}"));
    }
    let more = partitions.len().saturating_sub(NAMES_SHOWN);
    if more > 0 {
        line(text, 4, format!("and {more} more"));
    }
}

fn reassigned(change: &Reassign) -> Vec<(&'static str, String)> {
    let mut shown = Vec::new();
    if change.before != change.after {
        shown.push(("replication_factor", arrow(&change.before, &change.after)));
    }
    let load = Load::of(change);
    if !load.received.is_empty() {
        let bytes =
            change.bytes().map_or_else(|| "an unknown amount".to_owned(), |bytes| format!("about {}", size(bytes)));
        shown.push((
            "copied",
            format!("{bytes} to {}", broker_list(&load.received.keys().copied().collect::<Vec<_>>())),
        ));
    }
    if let Some(rate) = change.throttle {
        let seconds = load.busiest().div_ceil(rate.max(1));
        shown.push(("throttle", format!("{}/s per broker, so at least {}", size(rate), duration_text(seconds))));
    }
    if change.min_in_sync.is_some() {
        shown.push(("min.insync.replicas", format!("{} until the reassignment completes", change.before)));
    }
    shown
}

/// The number of bytes that each broker sends and receives.
#[derive(Default)]
struct Load {
    sent: BTreeMap<i32, u64>,
    received: BTreeMap<i32, u64>,
}

impl Load {
    fn of(change: &Reassign) -> Self {
        let mut load = Self::default();
        for partition in &change.partitions {
            let bytes = partition.bytes.unwrap_or_default();
            for broker in partition.copies() {
                *load.received.entry(broker).or_default() += bytes;
                *load.sent.entry(partition.before.first().copied().unwrap_or_default()).or_default() += bytes;
            }
        }
        load
    }

    /// The largest number of bytes that one broker sends or receives.
    fn busiest(&self) -> u64 {
        self.sent.values().chain(self.received.values()).copied().max().unwrap_or_default()
    }
}

fn duration_text(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7200 => format!("{} min", seconds.div_ceil(60)),
        _ => format!("{} h", seconds.div_ceil(3600)),
    }
}
