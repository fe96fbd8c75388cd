//! The metrics that come from the poll of the consumer groups: their lag and status, and the rates of topics.

use std::fmt;

use provision::GroupStatus;
use provision::lag::{Appended, GroupBacklog, LagReport, Quantity, Verdict};

use super::{Families, Labels, labels};

pub(super) fn encode(families: &mut Families<'_>, groups: &[GroupStatus], report: &LagReport) -> fmt::Result {
    offsets(families, groups)?;
    backlogs(families, groups, report)?;
    let topics = |value: fn(Appended) -> Option<u64>| {
        let topics = report.topics.iter();
        topics.filter_map(move |(name, topic)| Some((labels(&[("topic_name", name)]), value(topic.appended?)?)))
    };
    let help = "Records appended to the topic, without transaction markers and aborted records.";
    families.counter("topology_topic_records_in", help, topics(|appended| Some(appended.records)))?;
    let help = "Appended offsets whose records were estimated from a sample.";
    families.counter(
        "topology_topic_estimated_offsets",
        help,
        topics(|appended| Some(appended.estimated).filter(|offsets| *offsets > 0)),
    )
}

fn by_group(group: &GroupStatus) -> Labels {
    labels(&[("group_id", &group.group)])
}

fn offsets(families: &mut Families<'_>, groups: &[GroupStatus]) -> fmt::Result {
    let known = groups.iter().map(|group| {
        (labels(&[("group_id", &group.group), ("state", &group.state)]), u32::from(group.state == "Stable"))
    });
    families.gauge("kminion_kafka_consumer_group_info", "1 if the group is stable.", known)?;
    let members = groups.iter().filter_map(|group| Some((by_group(group), crate::pages::groups::members(group)?)));
    families.gauge("kminion_kafka_consumer_group_members", "Number of members of the group.", members)?;
    let lags = groups.iter().flat_map(|group| group.partitions.iter().map(move |partition| (group, partition)));
    let lags = lags.filter_map(|(group, partition)| {
        let labels = labels(&[
            ("group_id", &group.group),
            ("partition_id", &partition.partition),
            ("topic_name", &partition.topic),
        ]);
        Some((labels, partition.lag?))
    });
    let help = "Consumer lag of the group on the partition, in records.";
    families.gauge("kminion_kafka_consumer_group_topic_partition_lag", help, lags)?;
    let topics = groups.iter().flat_map(|group| {
        group.partitions.chunk_by(|one, other| one.topic == other.topic).map(|partitions| {
            (labels(&[("group_id", &group.group), ("topic_name", &partitions[0].topic)]), partitions.iter())
        })
    });
    let lags = topics.clone().filter_map(|(labels, partitions)| {
        Some((labels, partitions.filter_map(|partition| partition.lag).reduce(u64::saturating_add)?))
    });
    let help = "Consumer lag of the group, summed over the partitions of the topic.";
    families.gauge("kminion_kafka_consumer_group_topic_lag", help, lags)?;
    let help = "Committed offsets of the group, summed over the partitions of the topic.";
    let offsets = topics.map(|(labels, partitions)| {
        (labels, partitions.filter_map(|partition| partition.committed).fold(0, i64::saturating_add))
    });
    families.gauge("kminion_kafka_consumer_group_topic_offset_sum", help, offsets)
}

fn backlogs(families: &mut Families<'_>, groups: &[GroupStatus], report: &LagReport) -> fmt::Result {
    let all = || groups.iter().zip(&report.groups);
    let verdicts =
        all().map(|(status, backlog)| (status, backlog.verdict())).filter(|(_, verdict)| *verdict != Verdict::Unknown);
    let verdicts =
        verdicts.map(|(status, verdict)| (labels(&[("group_id", &status.group), ("verdict", &verdict.as_str())]), 1));
    let help = "Status of the consumer group, in the label `verdict`.";
    families.gauge("topology_consumer_group_verdict", help, verdicts)?;
    let mut gauge = |name: &str, help, value: fn(&GroupStatus, &GroupBacklog) -> Option<u64>| {
        let samples = all().filter_map(|(status, backlog)| Some((by_group(status), value(status, backlog)?)));
        families.gauge(name, help, samples)
    };
    gauge(
        "topology_consumer_group_lag_exact",
        "1 if the lag of the group is exact, 0 if it is a bound.",
        |status, backlog| Some(backlog.lag(status)?.is_exact().into()),
    )?;
    gauge(
        "topology_consumer_group_oldest_seconds",
        "Age of the oldest unread record of the group, in seconds.",
        |_, backlog| Some(backlog.time_lag()?.value / 1000),
    )?;
    gauge(
        "topology_consumer_group_oldest_exact",
        "1 if that age is exact, 0 if it is a bound or unknown.",
        |status, backlog| status.lag.map(|_| backlog.time_lag().is_some_and(Quantity::is_exact).into()),
    )?;
    gauge(
        "topology_consumer_group_lost_records",
        "Upper bound on the records that were deleted before the group read them.",
        |status, backlog| status.lag.map(|_| backlog.lost().value),
    )?;
    gauge(
        "topology_consumer_group_pending_offsets",
        "Unread offsets behind open transactions, which are not part of the lag.",
        |status, backlog| status.lag.map(|_| backlog.pending_offsets()),
    )
}
