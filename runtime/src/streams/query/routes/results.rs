//! Merges query results from local tasks and from other instances.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use serde_json::{Value, json};
use topology_codec::TimestampMillis;

use crate::streams::query::address::InstanceAddress;
use crate::streams::query::dispatch::StoreCatalog;
use crate::streams::query::{QueryableStage, Row, Rows};

#[derive(Debug, Default)]
pub(super) struct QueryResults {
    pub(super) lines: Vec<ResultLine>,
    pub(super) partitions: BTreeSet<i32>,
}

/// One result from a partition. It stays JSON text, because parsing and printing it would reorder its fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ResultLine {
    /// The sort key: the hexadecimal bytes of a row's key, or a stage index and a partition.
    order: String,
    partition: i32,
    json: String,
}

impl QueryResults {
    /// Serializes the results for another instance, with the reasons why this one is not ready.
    pub(super) fn peer_response(&self, service: &str, waiting: &[String]) -> String {
        let mut peer_response =
            json!({ "service": service, "partitions": self.partitions, "waiting": waiting }).to_string();
        for ResultLine { order, partition, json } in &self.lines {
            // Writing to a String cannot fail.
            write!(peer_response, "\n{partition} {order} {json}").ok();
        }
        peer_response
    }

    /// Parses the response of another instance: its results, and why it is not ready. `None` if another program
    /// responded.
    pub(super) fn read(peer_response: &str, service: &str) -> Option<(Self, Vec<String>)> {
        let mut lines = peer_response.trim_end().lines();
        let head: Value = serde_json::from_str(lines.next()?).ok().filter(|head: &Value| head["service"] == service)?;
        let items = |member: &str| head[member].as_array().cloned().unwrap_or_default().into_iter();
        let partitions = items("partitions").filter_map(|partition| i32::try_from(partition.as_i64()?).ok()).collect();
        let waiting = items("waiting").filter_map(|reason| Some(reason.as_str()?.to_owned())).collect();
        let line = |line: &str| {
            let (partition, rest) = line.split_once(' ')?;
            let (order, json) = rest.split_once(' ')?;
            Some(ResultLine { order: order.to_owned(), partition: partition.parse().ok()?, json: json.to_owned() })
        };
        Some((Self { lines: lines.filter_map(line).collect(), partitions }, waiting))
    }

    /// Adds another instance's results for `partitions`, skipping the partitions that already have results.
    pub(super) fn take(&mut self, peer_response: Self, partitions: &BTreeSet<i32>) {
        let is_new = |partition: &i32| partitions.contains(partition) && !self.partitions.contains(partition);
        let new: BTreeSet<i32> = peer_response.partitions.into_iter().filter(is_new).collect();
        self.lines.extend(peer_response.lines.into_iter().filter(|line| new.contains(&line.partition)));
        self.partitions.extend(new);
    }

    /// Sorts the results, and joins those of the first `limit` keys with commas. Also returns whether more keys exist.
    pub(super) fn items(mut self, limit: usize) -> (String, bool) {
        // The sort is stable, and the rows of each key are already in order.
        self.lines.sort_by(|one, other| one.order.cmp(&other.order));
        let mut keys: Vec<&str> = self.lines.iter().map(|line| line.order.as_str()).collect();
        keys.dedup();
        let end = keys.get(limit).copied();
        let to_lines = self.lines.iter().take_while(|line| Some(line.order.as_str()) != end);
        let to_lines: Vec<&str> = to_lines.map(|line| line.json.as_str()).collect();
        (to_lines.join(","), end.is_some())
    }
}

/// The size of a stage in a partition. `stage_index` is the index of the stage in its sub-topology.
pub(super) fn size_line(
    stage: &QueryableStage,
    stage_index: usize,
    partition: i32,
    instance: &InstanceAddress,
) -> ResultLine {
    let (name, keys, instance) = (json!(stage.name), stage.keys, json!(instance.address));
    let (readable, windows) = (stage.rows.is_some(), stage.rows.is_some_and(|rows| rows.has_windows));
    let json = format!(
        r#"{{"stage":{name},"partition":{partition},"keys":{keys},"instance":{instance},"readable":{readable},"windows":{windows}}}"#
    );
    ResultLine { order: format!("{stage_index:05}-{partition:010}"), partition, json }
}

/// Converts the rows of a partition to JSON.
pub(super) fn to_lines(
    rows: &[Row],
    shapes: Rows,
    catalog: &StoreCatalog,
    partition: i32,
) -> impl Iterator<Item = ResultLine> {
    let [keys, values] = [shapes.key, shapes.value].map(|shape| shape.printer(&catalog.described));
    rows.iter().map(move |row| {
        let window = row.window.map_or_else(String::new, |window| {
            format!(r#""window":{{"start":"{}","end":"{}"}},"#, window.start, window.end)
        });
        let value = row.value.as_ref().map_or_else(|| "null".to_owned(), |value| values.json(value));
        let (key, time) = (keys.json(&row.key), TimestampMillis(row.time));
        let order = row.key.iter().map(|byte| format!("{byte:02x}")).collect();
        let json = format!(r#"{{"key":{key},{window}"value":{value},"time":"{time}","partition":{partition}}}"#);
        ResultLine { order, partition, json }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(lines: &[(i32, &str)]) -> QueryResults {
        let line = |(partition, key): &(i32, &str)| ResultLine {
            order: key.bytes().map(|byte| format!("{byte:02x}")).collect(),
            partition: *partition,
            json: format!(r#"{{"key": "{key}"}}"#),
        };
        QueryResults { lines: lines.iter().map(line).collect(), partitions: [0, 1, 2].into() }
    }

    #[test]
    fn peer_results_are_merged_once_and_in_order() {
        let peer_response =
            found(&[(1, "d"), (1, "b"), (2, "c"), (0, "x")]).peer_response("report", &["reading".to_owned()]);
        let (peer_response, waiting) =
            QueryResults::read(&peer_response, "report").expect("it is an instance of the same service");
        let mut own = QueryResults { partitions: [0].into(), ..found(&[(0, "a")]) };
        own.take(peer_response, &[0, 1].into());
        assert_eq!((waiting, &own.partitions), (vec!["reading".to_owned()], &[0, 1].into()));
        assert_eq!(own.items(2), (r#"{"key": "a"},{"key": "b"}"#.to_owned(), true));
        assert!(QueryResults::read(&found(&[]).peer_response("billing", &[]), "report").is_none());
    }
}
