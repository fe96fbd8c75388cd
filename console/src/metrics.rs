//! What the console knows as metrics, as Prometheus reads them. What kminion has too is called as there.

use std::fmt::{Arguments, Display, Write as _};
use std::mem;
use std::sync::Arc;

use launch::state::{Phase, ProcessRecord};
use provision::observed::{Broker, BrokerPulse, Folder, Partition};
use provision::{GroupStatus, Layout, Pulse};

use crate::history::Verdict;
use crate::layouts::Known;
use crate::system::{Comparison, Now};
use crate::watch::Seen;

/// An offset that every partition has.
type WaterMark = fn(&Partition) -> Option<i64>;

const WATER_MARKS: [(&str, &str, WaterMark); 2] = [
    ("low", "The offset of the first record.", |partition| partition.first),
    ("high", "The offset that the next record gets.", |partition| partition.end),
];

/// The text is handed on in pieces of about so many bytes, each with room for one more line.
const PIECE: usize = 12_000;
const LINE: usize = 2_000;

/// Everything that is known at one moment. What is not known has no series, and `kminion_exporter_up` is 0 then.
#[derive(Debug)]
pub(crate) struct Sample {
    layout: Known,
    now: Arc<Now>,
    comparison: Option<Arc<Comparison>>,
    pulse: Pulse,
    /// For each group of `now`: its verdict, and for how many seconds its oldest record has waited.
    verdicts: Vec<(Verdict, u64)>,
}

impl Sample {
    pub(crate) fn of(layout: Known, seen: &Seen) -> Self {
        let verdict = |GroupStatus { group, .. }: &GroupStatus| {
            (seen.verdict(group), seen.history(group).age().map_or(0, |age| age.milliseconds / 1000))
        };
        let verdicts = seen.now.groups.iter().flatten().map(verdict).collect();
        let (now, comparison) = (Arc::clone(&seen.now), seen.comparison.clone().ok());
        Self { layout, now, comparison, pulse: seen.pulse.clone(), verdicts }
    }

    /// Gives its text, a piece after the other.
    pub(crate) fn write(&self, each: &mut dyn FnMut(String)) {
        let mut families = Families { text: String::new(), each };
        let version = labels(&[("version", &env!("CARGO_PKG_VERSION"))]);
        families.gauge(
            "kminion_exporter_up",
            "Whether everything below is known.",
            [(version, u8::from(self.is_whole()))],
        );
        let answers = |broker: &BrokerPulse| (labels(&[("broker_id", &broker.id)]), u8::from(broker.problem.is_none()));
        families.gauge("topology_broker_up", "Whether a broker answers.", self.pulse.brokers.iter().map(answers));
        if let Ok(layout) = &*self.layout {
            brokers(&mut families, layout);
            topics(&mut families, layout, self.comparison.as_deref());
        }
        if let Ok(groups) = &self.now.groups {
            self::groups(&mut families, groups);
            verdicts(&mut families, groups, &self.verdicts);
        }
        if let Some(comparison) = &self.comparison {
            compared(&mut families, comparison);
        }
        processes(&mut families, &self.now);
        (families.each)(families.text + "# EOF\n");
    }

    fn is_whole(&self) -> bool {
        let is_told = |layout: &Layout| {
            layout.brokers.iter().all(|broker| broker.problem.is_none())
                && layout.partitions().all(|partition| partition.first.is_some() && partition.end.is_some())
        };
        self.layout.as_ref().as_ref().is_ok_and(is_told)
            && self.now.groups.as_ref().is_ok_and(|groups| groups.iter().all(|group| group.problem.is_none()))
            && self.comparison.as_ref().is_some_and(|comparison| comparison.registry_problem.is_none())
    }
}

fn compared(families: &mut Families<'_>, comparison: &Comparison) {
    let steps = [(String::new(), comparison.plan.steps.len())];
    families.gauge("topology_manifest_differences", "What `topology apply` would change.", steps);
    let answers = comparison.observed.registry.is_some();
    let is_asked = answers || comparison.registry_problem.is_some();
    let registry = is_asked.then(|| (String::new(), u8::from(answers)));
    families.gauge("topology_registry_up", "Whether the schema registry answers.", registry);
}

fn brokers(families: &mut Families<'_>, layout: &Layout) {
    let controller = layout.brokers.iter().find(|broker| broker.is_controller);
    let cluster = labels(&[
        ("broker_count", &layout.brokers.len()),
        ("cluster_id", &layout.cluster_id),
        ("cluster_version", &layout.brokers.iter().find_map(|broker| broker.release.as_deref()).unwrap_or_default()),
        ("controller_id", &controller.map_or(-1, |broker| broker.id)),
    ]);
    families.gauge("kminion_kafka_cluster_info", "The cluster.", [(cluster, 1)]);
    let place = |Broker { id, host, port, rack, .. }: &Broker| {
        let rack = rack.as_deref().unwrap_or_default();
        labels(&[("address", host), ("broker_id", id), ("port", port), ("rack_id", &rack)])
    };
    let known = layout
        .brokers
        .iter()
        .map(|broker| (format!("{},{}", place(broker), labels(&[("is_controller", &broker.is_controller)])), 1));
    families.gauge("kminion_kafka_broker_info", "A broker that lives.", known);
    let answering = layout.brokers.iter().filter(|broker| broker.problem.is_none());
    let sizes = answering.map(|broker| (place(broker), broker.folders.iter().map(|folder| folder.bytes).sum::<u64>()));
    families.gauge("kminion_kafka_broker_log_dir_size_total_bytes", "The bytes of all partitions of a broker.", sizes);
    let folders = layout.brokers.iter().flat_map(|broker| broker.folders.iter().map(move |folder| (broker.id, folder)));
    let free = folders.filter_map(|(broker, Folder { path, free_bytes, .. })| {
        Some((labels(&[("broker_id", &broker), ("path", path)]), (*free_bytes)?))
    });
    families.gauge("topology_broker_free_bytes", "The bytes that are free on the disk of a log folder.", free);
}

fn topics(families: &mut Families<'_>, layout: &Layout, comparison: Option<&Comparison>) {
    let observed = comparison.map(|comparison| &comparison.observed.topics);
    let policy = |name: &str| {
        let topic = observed.and_then(|topics| topics.get(name))?;
        topic.config.get("cleanup.policy").or_else(|| topic.defaults.get("cleanup.policy")).map(String::as_str)
    };
    let by_topic = |name: &str| labels(&[("topic_name", &name)]);
    let known = layout.topics.iter().map(|(name, partitions)| {
        let replicas = partitions.iter().map(|partition| partition.replicas.len()).min().unwrap_or_default();
        let labels = labels(&[
            ("cleanup_policy", &policy(name).unwrap_or_default()),
            ("partition_count", &partitions.len()),
            ("replication_factor", &replicas),
            ("topic_name", name),
        ]);
        (labels, 1)
    });
    families.gauge("kminion_kafka_topic_info", "A topic.", known);
    let sizes = layout
        .topics
        .iter()
        .map(|(name, partitions)| (by_topic(name), partitions.iter().map(|partition| partition.bytes).sum::<u64>()));
    let help = "The bytes of a topic with all its replicas.";
    families.gauge("kminion_kafka_topic_log_dir_size_total_bytes", help, sizes);
    water_marks(families, layout);
    let count = |is_meant: fn(&&Partition) -> bool| [(String::new(), layout.partitions().filter(is_meant).count())];
    let leaderless = count(|partition| partition.leader.is_none());
    families.gauge("topology_partitions_leaderless", "Partitions that nobody leads.", leaderless);
    let lacking = count(|partition| partition.in_sync.len() < partition.replicas.len());
    families.gauge("topology_partitions_under_replicated", "Partitions of which a replica is behind.", lacking);
}

fn water_marks(families: &mut Families<'_>, layout: &Layout) {
    for (mark, help, offset) in WATER_MARKS {
        let each =
            layout.topics.iter().flat_map(|(name, partitions)| partitions.iter().map(move |found| (name, found)));
        let each = each.filter_map(|(name, partition)| {
            Some((labels(&[("partition_id", &partition.number), ("topic_name", name)]), offset(partition)?))
        });
        families.gauge(&format!("kminion_kafka_topic_partition_{mark}_water_mark"), help, each);
        let sums = layout.topics.iter().filter_map(|(name, partitions)| {
            Some((labels(&[("topic_name", name)]), partitions.iter().map(offset).sum::<Option<i64>>()?))
        });
        let help = "The same of all partitions together.";
        families.gauge(&format!("kminion_kafka_topic_{mark}_water_mark_sum"), help, sums);
    }
}

fn groups(families: &mut Families<'_>, groups: &[GroupStatus]) {
    let by_group = |group: &GroupStatus| labels(&[("group_id", &group.group)]);
    let known = groups.iter().map(|group| {
        (labels(&[("group_id", &group.group), ("state", &group.state)]), u8::from(group.state == "Stable"))
    });
    families.gauge("kminion_kafka_consumer_group_info", "1 if the group is stable.", known);
    let members = groups.iter().map(|group| (by_group(group), group.members));
    families.gauge("kminion_kafka_consumer_group_members", "The members of a group.", members);
    let lags = groups.iter().flat_map(|group| group.partitions.iter().map(move |partition| (group, partition)));
    let lags = lags.filter_map(|(group, partition)| {
        let labels = labels(&[
            ("group_id", &group.group),
            ("partition_id", &partition.partition),
            ("topic_name", &partition.topic),
        ]);
        Some((labels, partition.lag?))
    });
    let help = "Offsets that a group has not committed yet.";
    families.gauge("kminion_kafka_consumer_group_topic_partition_lag", help, lags);
    let topics = groups.iter().flat_map(|group| {
        group.partitions.chunk_by(|one, other| one.topic == other.topic).map(|partitions| {
            (labels(&[("group_id", &group.group), ("topic_name", &partitions[0].topic)]), partitions.iter())
        })
    });
    let lags = topics.clone().filter_map(|(labels, partitions)| {
        Some((labels, partitions.filter_map(|partition| partition.lag).reduce(u64::saturating_add)?))
    });
    families.gauge("kminion_kafka_consumer_group_topic_lag", "The same of all partitions together.", lags);
    let help = "The committed offsets of all partitions together.";
    let offsets = topics
        .map(|(labels, partitions)| (labels, partitions.filter_map(|partition| partition.committed).sum::<i64>()));
    families.gauge("kminion_kafka_consumer_group_topic_offset_sum", help, offsets);
}

fn verdicts(families: &mut Families<'_>, groups: &[GroupStatus], verdicts: &[(Verdict, u64)]) {
    let told = groups.iter().zip(verdicts).filter(|(_, (verdict, _))| *verdict != Verdict::Unknown);
    let told =
        told.map(|(status, (verdict, _))| (labels(&[("group_id", &status.group), ("verdict", &verdict.as_str())]), 1));
    families.gauge("topology_consumer_group_verdict", "Whether a group keeps up.", told);
    let ages = groups.iter().zip(verdicts).map(|(status, (_, age))| (labels(&[("group_id", &status.group)]), age));
    let help = "For how long the oldest record has waited for a group.";
    families.gauge("topology_consumer_group_oldest_seconds", help, ages);
}

fn processes(families: &mut Families<'_>, now: &Now) {
    let by_name = |name: &str| labels(&[("process", &name)]);
    let records = || {
        let processes = now.processes.iter().flat_map(|status| &status.processes);
        processes.map(|process| &process.record)
    };
    let is_well = |record: &ProcessRecord| record.phase == Phase::Ready || record.has_finished();
    let ready = records().map(|record| (by_name(&record.name), u8::from(is_well(record))));
    families.gauge("topology_process_ready", "Whether a process of `topology up` is ready, or has finished.", ready);
    let restarts = records().map(|record| (by_name(&record.name), record.restarts));
    families.counter(
        "topology_process_restarts",
        "How often it was started again after it had ended by itself.",
        restarts,
    );
}

/// Metrics as a text, a family after the other.
struct Families<'a> {
    /// What was not handed on yet.
    text: String,
    each: &'a mut dyn FnMut(String),
}

impl Families<'_> {
    fn gauge(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (String, impl Display)>) {
        self.family(name, ("gauge", ""), help, samples);
    }

    fn counter(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = (String, impl Display)>) {
        self.family(name, ("counter", "_total"), help, samples);
    }

    fn family(
        &mut self,
        name: &str,
        (kind, suffix): (&str, &str),
        help: &str,
        samples: impl IntoIterator<Item = (String, impl Display)>,
    ) {
        self.write(format_args!("# TYPE {name} {kind}\n# HELP {name} {help}\n"));
        for (labels, value) in samples {
            if labels.is_empty() {
                self.write(format_args!("{name}{suffix} {value}\n"));
            } else {
                self.write(format_args!("{name}{suffix}{{{labels}}} {value}\n"));
            }
        }
    }

    fn write(&mut self, lines: Arguments<'_>) {
        self.text.write_fmt(lines).expect("a String takes every write");
        if self.text.len() >= PIECE {
            (self.each)(mem::replace(&mut self.text, String::with_capacity(PIECE + LINE)));
        }
    }
}

/// Labels as they stand between braces.
fn labels(labels: &[(&str, &dyn Display)]) -> String {
    let label = |(name, value): &(&str, &dyn Display)| {
        let value = value.to_string().replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n");
        format!("{name}=\"{value}\"")
    };
    labels.iter().map(label).collect::<Vec<String>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_others_stay_in_their_label() {
        let told = labels(&[("topic_name", &"a\"} 1\n\\"), ("partition_id", &0)]);
        assert_eq!(told, r#"topic_name="a\"} 1\n\\",partition_id="0""#);
    }
}
