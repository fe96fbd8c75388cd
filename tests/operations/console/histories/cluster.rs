//! Compares the figures of brokers, replicas, offsets and record counts.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::mismatches::Mismatches;
use super::oracle::{Log, Metadata, PartitionId, Replicas};
use super::page::{Metrics, Site};
use super::{Truth, traffic};

pub(super) fn compare(found: &mut Mismatches, site: &Site, truth: &Truth) {
    let metrics = site.metrics();
    compare_brokers(found, site, &metrics, &truth.metadata);
    let logs: Vec<_> = truth.logs.iter().filter(|(id, _)| truth.is_quiet || **id != traffic::partition()).collect();
    for partitions in logs.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
        compare_topic(found, site, &metrics, &truth.metadata, partitions);
    }
}

fn compare_brokers(found: &mut Mismatches, site: &Site, metrics: &Metrics, metadata: &Metadata) {
    let count =
        |is_counted: &dyn Fn(&Replicas) -> bool| metadata.partitions.values().filter(|each| is_counted(each)).count();
    let brokers: BTreeSet<i32> = metadata.partitions.values().flat_map(|replicas| replicas.assigned.clone()).collect();
    let (under_replicated, offline) = (count(&is_under_replicated), count(&|replicas| replicas.leader < 0));
    let (system, page) = (site.json("/api/system", &[]), site.page("/brokers", &[]));

    let expected = json!({ "under_replicated_partitions": under_replicated, "offline_partitions": offline });
    found.fields("/api/system", &system, &expected);
    let expected =
        json!({ "topology_partitions_under_replicated": under_replicated, "topology_partitions_leaderless": offline });
    found.fields("/metrics", &metrics.select(&expected, &[]), &expected);
    let live = format!("{} / {}", metadata.live_brokers.len(), brokers.len());
    let expected = json!({ "Brokers": live, "Under-replicated": under_replicated });
    found.texts("/", &site.page("/", &[]).tiles(), &expected);
    found.texts("/brokers", &page.tiles(), &expected);
    found.texts("/brokers", &page.tiles(), &json!({ "Partitions": metadata.partitions.len(), "Offline": offline }));

    let rows = page.rows();
    for (index, id) in brokers.into_iter().enumerate() {
        let (is_up, place) = (metadata.live_brokers.contains(&id), format!("broker {id}"));
        let shown = &system["expected_brokers"][index];
        found.check(
            shown["id"] == id && shown["problem"].is_null() == is_up,
            format!("/api/system: {place}"),
            shown,
            is_up,
        );
        let shown = metrics.get("topology_broker_up", &[("broker_id", &id.to_string())]);
        found.equal(format!("/metrics: {place} is up"), &shown, &u8::from(is_up).into());
        let row = rows.get(index).unwrap_or(&Value::Null);
        // Every broker has a replica of every partition, so none deviates from an even share.
        let replicas = count(&|replicas| replicas.assigned.contains(&id));
        let out_of_sync = count(&|replicas| replicas.assigned.contains(&id) && !replicas.in_sync.contains(&id));
        found.texts(format!("/brokers: {place}"), row, &json!({ "Replicas": replicas, "Out of ISR": out_of_sync }));
        found.equal(format!("/brokers: {place} is up"), &(row["Status"] == "Up"), &is_up);
        let leaders = row["Leaders"].as_str().and_then(|cell| cell.split(' ').next()?.parse().ok());
        found.equal(format!("/brokers: {place}: Leaders"), &leaders, &Some(count(&|replicas| replicas.leader == id)));
    }
}

fn compare_topic(
    found: &mut Mismatches,
    site: &Site,
    metrics: &Metrics,
    metadata: &Metadata,
    partitions: &[(&PartitionId, &Log)],
) {
    let topic = partitions[0].0.0.as_str();
    let records: usize = partitions.iter().map(|(_, log)| log.records.len()).sum();
    let count = site.json(&format!("/api/topics/{topic}/count"), &[])["count"].take();
    found.fields(format!("the count of {topic}"), &count, &json!({ "records": records, "accuracy": "exact" }));
    let expected = json!({ "Records": records, "Partitions": partitions.len() });
    found.texts(
        format!("/topics/{topic}/overview"),
        &site.page(&format!("/topics/{topic}/overview"), &[]).tiles(),
        &expected,
    );
    let row = site.page("/topics", &[("search", topic.to_owned())]).row(&[("Topic", topic)]);
    found.texts(format!("/topics: {topic}"), &row, &expected);

    let page = site.page(&format!("/topics/{topic}/partitions"), &[]);
    for (index, (id, log)) in partitions.iter().enumerate() {
        let (number, replicas) = (id.1.to_string(), &metadata.partitions[id]);
        let expected = json!({ "partition": id.1, "records": log.records.len() });
        found.fields(format!("the count of {id:?}"), &count["partitions"][index], &expected);
        let expected = json!({
            "Status": if is_under_replicated(replicas) { "Under-replicated" } else { "In sync" },
            "Leader": replicas.leader,
            "Log start offset": log.start,
            "End offset": log.end,
            "Records": log.records.len(),
        });
        found.texts(format!("the row of {id:?}"), &page.row(&[("Partition", &number)]), &expected);
        let expected = json!({
            "kminion_kafka_topic_partition_low_water_mark": log.start,
            "kminion_kafka_topic_partition_high_water_mark": log.end,
        });
        let shown = metrics.select(&expected, &[("topic_name", topic), ("partition_id", &number)]);
        found.fields(format!("/metrics: {id:?}"), &shown, &expected);
    }
}

fn is_under_replicated(replicas: &Replicas) -> bool {
    replicas.in_sync.len() < replicas.assigned.len()
}
