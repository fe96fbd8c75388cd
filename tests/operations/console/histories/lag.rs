//! Compares the lag, the time lag, the status and the owners of groups, in every place that shows them.

use serde_json::{Value, json};
use topology_tests::binary;

use super::expected::{ExpectedGroup, ExpectedPartition, STATUSES};
use super::mismatches::Mismatches;
use super::page::{Site, duration};

type Comparison = fn(&mut Mismatches, &Site, &[ExpectedGroup]);

pub(super) const PAGES: &str = "the pages of groups";

pub(super) const COMPARISONS: [(&str, Comparison); 4] = [
    ("the JSON of groups", compare_documents),
    ("the metrics of groups", compare_metrics),
    (PAGES, compare_pages),
    ("`topology status`", compare_status),
];

/// Compares the sum on the overview, if `groups` are all that have lag.
pub(super) fn compare_total(found: &mut Mismatches, site: &Site, groups: &[ExpectedGroup]) {
    let total = lag_text(groups.iter().flat_map(|group| &group.partitions));
    found.texts("/", &site.page("/", &[]).tiles(), &json!({ "Total lag": total }));
}

fn compare_documents(found: &mut Mismatches, site: &Site, groups: &[ExpectedGroup]) {
    let (listed, system) = (site.json("/api/groups", &[]), site.json("/api/system", &[]));
    for group in groups {
        compare_document(found, "/api/groups", entry(&listed, group), group);
    }
    // The other documents would only repeat the differences.
    if !found.is_empty() {
        return;
    }
    for group in groups {
        let alone = site.json(&format!("/api/groups/{}", group.name), &[]);
        compare_document(found, "/api/groups/NAME", &alone["group"], group);
        compare_document(found, "/api/system", entry(&system, group), group);
        let start = format!("group {}:", group.name);
        let is_calm = |status: &&str| ["keeps-up", "unknown"].contains(status);
        let mut problems = system["attention"].as_array().into_iter().flatten();
        let is_reported = problems.any(|problem| problem["what"].as_str().is_some_and(|what| what.starts_with(&start)));
        let is_right = group.statuses().iter().any(|status| is_calm(status) != is_reported);
        found.check(is_right, format!("/api/system: {} is a problem", group.name), is_reported, group.statuses());
    }
}

fn entry<'a>(document: &'a Value, group: &ExpectedGroup) -> &'a Value {
    let mut groups = document["groups"].as_array().into_iter().flatten();
    groups.find(|shown| shown["group"] == group.name).unwrap_or(&Value::Null)
}

fn compare_document(found: &mut Mismatches, source: &str, shown: &Value, group: &ExpectedGroup) {
    let place = format!("{source}: {}", group.name);
    found.fields(&place, shown, &json!({ "members": group.members, "lag": group.lag(), "problem": null }));
    let is_right = shown["verdict"].as_str().is_some_and(|status| group.statuses().contains(status));
    found.check(is_right, format!("{place}: verdict"), &shown["verdict"], group.statuses());
    found.time_lag(&place, shown["behind_ms"].as_i64(), group.time_lag(), 0);
    let partitions = shown["partitions"].as_array().map_or_default(Vec::as_slice);
    found.equal(format!("{place}: partitions"), &partitions.len(), &group.partitions.len());
    for (shown, partition) in partitions.iter().zip(&group.partitions) {
        compare_partition(found, &format!("{place}: {:?}", partition.id), shown, partition);
    }
}

fn compare_partition(found: &mut Mismatches, place: &str, shown: &Value, partition: &ExpectedPartition) {
    let expected = json!({
        "topic": partition.id.0,
        "partition": partition.id.1,
        "committed": partition.committed,
        "end": partition.end,
        "lag": partition.lag,
        "next_offset": partition.next.as_ref().map(|record| record.offset),
        "next_timestamp_ms": partition.next.as_ref().map(|record| record.timestamp),
        "pending_offsets": partition.withheld,
    });
    found.fields(place, shown, &expected);
    found.fields(format!("{place}: owner"), &shown["owner"], &json!({ "client_id": partition.owner }));
    let is_right = partition.statuses.iter().any(|status| shown["verdict"] == *status);
    found.check(is_right, format!("{place}: verdict"), &shown["verdict"], &partition.statuses);
    if partition.lag.is_some() {
        found.time_lag(place, shown["behind_ms"].as_i64(), partition.time_lag(), 0);
        let accuracy = if partition.is_bound() { "at-most" } else { "exact" };
        found.fields(place, shown, &json!({ "lag_accuracy": accuracy, "behind_accuracy": accuracy }));
    }
    let lost = shown["lost"].as_i64().unwrap_or(-1);
    found.check(partition.lost.contains(&lost), format!("{place}: lost"), lost, &partition.lost);
}

fn compare_metrics(found: &mut Mismatches, site: &Site, groups: &[ExpectedGroup]) {
    let metrics = site.metrics();
    for group in groups {
        let id = ("group_id", group.name.as_str());
        let mut compare = |labels: &[(&str, &str)], expected: Value| {
            found.fields(format!("/metrics: {labels:?}"), &metrics.select(&expected, labels), &expected);
        };
        compare(&[id], json!({ "kminion_kafka_consumer_group_members": group.members }));
        for (topic, part) in group.by_topic() {
            compare(&[id, ("topic_name", topic)], json!({ "kminion_kafka_consumer_group_topic_lag": part.lag() }));
        }
        for ExpectedPartition { id: (topic, number), lag, .. } in &group.partitions {
            let labels = [id, ("topic_name", topic), ("partition_id", &number.to_string())];
            compare(&labels, json!({ "kminion_kafka_consumer_group_topic_partition_lag": lag }));
        }
        let sum = |figure: fn(&ExpectedPartition) -> i64| group.partitions.iter().map(figure).sum::<i64>();
        let (lost, withheld) =
            (sum(|each| *each.lost.start())..=sum(|each| *each.lost.end()), sum(|each| each.withheld));
        for (name, expected) in [("lost_records", lost), ("pending_offsets", withheld..=withheld)] {
            let shown = metrics.get(&format!("topology_consumer_group_{name}"), &[id]).as_i64().unwrap_or(0);
            found.check(expected.contains(&shown), format!("/metrics: {}: {name}", group.name), shown, expected);
        }
        let is_set = |status: &&str| metrics.get("topology_consumer_group_verdict", &[id, ("verdict", status)]) == 1;
        let status = STATUSES.iter().map(|(status, _)| *status).find(is_set).unwrap_or("unknown");
        found.check(group.statuses().contains(status), format!("/metrics: {}", group.name), status, group.statuses());
        let seconds = metrics.get("topology_consumer_group_oldest_seconds", &[id]).as_i64();
        if group.has_time_lag() {
            found.time_lag(format!("/metrics: {}", group.name), seconds.map(|age| age * 1000), group.time_lag(), 1000);
        }
    }
}

fn compare_pages(found: &mut Mismatches, site: &Site, groups: &[ExpectedGroup]) {
    for group in groups {
        let name = group.name.as_str();
        let (path, list) = (format!("/groups/{name}"), site.page("/groups", &[("search", name.to_owned())]));
        let (page, row) = (site.page(&path, &[]), list.row(&[("Group", name)]));
        let status = row["Status"].as_str().unwrap_or_default();
        for (place, shown, status) in
            [(format!("/groups: {name}"), &row, status), (path.clone(), &page.tiles(), &page.badge())]
        {
            found.texts(&place, shown, &json!({ "Members": group.members, "Lag": lag_text(&group.partitions) }));
            compare_label(found, &place, status, group.statuses());
            compare_time_lag(found, &place, &shown["Time lag"], group);
        }
        for partition in &group.partitions {
            let ((topic, number), place) = (&partition.id, format!("{path}: {:?}", partition.id));
            let row = page.row(&[("Topic", topic), ("Partition", &number.to_string())]);
            let lag = lag_text([partition]);
            let expected = json!({ "Committed offset": partition.committed, "End offset": partition.end, "Lag": lag });
            found.texts(&place, &row, &expected);
            compare_label(
                found,
                &place,
                row["Status"].as_str().unwrap_or_default(),
                partition.statuses.iter().copied(),
            );
            let owner = partition.owner.as_deref().unwrap_or("–");
            let is_named = row["Member"].as_str().is_some_and(|member| member.starts_with(owner));
            found.check(is_named, format!("{place}: Member"), &row["Member"], owner);
            if let Some(next) = &partition.next {
                let link = format!("/topics/{topic}?partition={number}&offset={}", next.offset);
                found.check(page.links_to(&link), &place, "no link", &link);
            }
        }
        for (topic, part) in group.by_topic() {
            let path = format!("/topics/{topic}/overview");
            let row = site.page(&path, &[]).row(&[("Group", name)]);
            found.texts(format!("{path}: {name}"), &row, &json!({ "Lag on this topic": lag_text(&part.partitions) }));
        }
    }
}

fn compare_status(found: &mut Mismatches, site: &Site, groups: &[ExpectedGroup]) {
    let Some(project) = &site.project else { return };
    let document = binary::run(project, &["status", "--format", "json"]).expect_code(0).json();
    let rows = status_rows(&binary::run(project, &["status"]).expect_code(0).stdout);
    for group in groups.iter().filter(|group| group.is_declared) {
        compare_document(found, "status", entry(&document, group), group);
        for (topic, part) in group.by_topic() {
            let row = rows.iter().find(|row| row["GROUP"] == group.name && row["TOPIC"] == topic);
            let (row, place) = (row.unwrap_or(&Value::Null), format!("status: {}: {topic}", group.name));
            let lag = lag_text(&part.partitions).unwrap_or_else(|| "-".to_owned());
            found.texts(&place, row, &json!({ "MEMBERS": group.members, "LAG": lag }));
            compare_label(found, &place, row["STATUS"].as_str().unwrap_or_default(), part.statuses());
            compare_time_lag(found, &place, &row["TIME LAG"], &part);
        }
    }
}

/// The rows of the table of groups in the text of `status`, each with its cells by column title.
fn status_rows(text: &str) -> Vec<Value> {
    let lines = text.lines().skip_while(|line| !line.starts_with("GROUP"));
    let mut rows = lines.map(|line| line.split("  ").map(str::trim).filter(|cell| !cell.is_empty()));
    let titles: Vec<&str> = rows.next().into_iter().flatten().collect();
    rows.map(|cells| titles.iter().copied().zip(cells).collect()).collect()
}

fn compare_time_lag(found: &mut Mismatches, place: &str, shown: &Value, group: &ExpectedGroup) {
    if group.has_time_lag() {
        let (time_lag, precision) = duration(shown);
        found.time_lag(place, time_lag, group.time_lag(), precision);
    }
}

/// Checks that a text has the label of one of these statuses.
fn compare_label(found: &mut Mismatches, place: &str, shown: &str, statuses: impl IntoIterator<Item = &'static str>) {
    let label = |status| STATUSES.iter().find(|(name, _)| *name == status).map(|(_, label)| label.to_lowercase());
    let labels: Vec<String> = statuses.into_iter().filter_map(label).collect();
    found.check(
        labels.iter().any(|label| shown.to_lowercase().contains(label)),
        format!("{place}: status"),
        shown,
        labels,
    );
}

/// The sum of the lags, with the words that must qualify it.
fn lag_text<'a>(partitions: impl IntoIterator<Item = &'a ExpectedPartition>) -> Option<String> {
    let partitions: Vec<_> = partitions.into_iter().collect();
    let lag = partitions.iter().filter_map(|partition| partition.lag).reduce(|sum, lag| sum + lag)?;
    let is_partial = partitions.iter().any(|partition| partition.lag.is_none());
    let words = match (partitions.iter().any(|partition| partition.is_bound()), is_partial) {
        (false, false) => "",
        (true, false) => "at most ",
        (false, true) => "at least ",
        (true, true) => "about ",
    };
    Some(format!("{words}{lag}"))
}
