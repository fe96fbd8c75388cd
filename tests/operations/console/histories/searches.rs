//! Runs random searches through all of their pages, and compares their records and what they say about completeness.

use std::collections::BTreeSet;

use fastrand::Rng;
use serde_json::Value;
use topology_tests::poll;

use super::mismatches::Mismatches;
use super::oracle::{Log, PartitionId, Record};
use super::page::Site;
use super::records::KEYS;
use super::{Truth, seeds, traffic};

const SEARCHES_PER_TOPIC: usize = 5;

/// The first searches run while the test waits for statuses anyway. These add to its time, so they are fewer.
const SEARCHES_IN_OUTAGE: usize = 2;

/// One end of the range of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Bound {
    Open,
    Offset(i64),
    Time(i64),
}

#[derive(Clone, Debug)]
enum Condition {
    Any,
    Key(String),
    AmountAbove(u64),
    Text(String),
}

#[derive(Clone, Debug)]
struct Search<'a> {
    topic: &'a str,
    partitions: Vec<i32>,
    /// Without a start, a search runs backward.
    from: Option<Bound>,
    to: Bound,
    condition: Condition,
    reads_uncommitted: bool,
    limit: usize,
}

pub(super) fn compare(found: &mut Mismatches, site: &Site, truth: &Truth) {
    let mut rng = Rng::with_seed(seeds().start + u64::from(truth.is_quiet));
    let logs: Vec<_> = truth.logs.iter().filter(|(id, _)| **id != traffic::partition()).collect();
    for logs in logs.chunk_by(|(one, _), (other, _)| one.0 == other.0) {
        let whole = Search::whole(logs);
        let page = site.page(&format!("/topics/{}", whole.topic), &[("key", "absent".to_owned())]).text();
        let is_whole = logs.iter().all(|(_, log)| log.start == 0 && log.stable == log.end);
        found.equal(format!("{} was read whole", whole.topic), &page.contains("Read the whole log"), &is_whole);
        whole.compare(found, site, logs);
        let searches = [(); SEARCHES_PER_TOPIC].map(|()| Search::random(logs, &mut rng.fork()));
        for search in &searches[..if truth.is_quiet { SEARCHES_IN_OUTAGE } else { SEARCHES_PER_TOPIC }] {
            search.compare(found, site, logs);
        }
        compare_follow(found, site, truth, logs, &format!("key-{}", rng.u32(..KEYS)));
    }
}

impl<'a> Search<'a> {
    fn whole(logs: &[(&'a PartitionId, &Log)]) -> Self {
        let (topic, partitions) = (&logs[0].0.0, logs.iter().map(|(id, _)| id.1).collect());
        let condition = Condition::Key("absent".to_owned());
        Self { topic, partitions, from: None, to: Bound::Open, condition, reads_uncommitted: false, limit: 50 }
    }

    fn random(logs: &[(&'a PartitionId, &Log)], rng: &mut Rng) -> Self {
        let mut search = Self::whole(logs);
        if rng.u8(..3) == 0 {
            search.partitions.remove(rng.usize(..logs.len()));
        }
        search.condition = match rng.u8(..4) {
            0 => Condition::Any,
            1 => Condition::Key(format!("key-{}", rng.u32(..KEYS))),
            2 => Condition::AmountAbove(rng.u64(..100)),
            _ => Condition::Text(format!("ref{}", rng.u8(1..10))),
        };
        (search.reads_uncommitted, search.limit) = (rng.u8(..4) == 0, if rng.bool() { 20 } else { 500 });
        let (has_start, kinds) = (rng.u8(..3) > 0, [rng.u8(..3), rng.u8(..4)]);
        let records: Vec<&Record> = logs.iter().flat_map(|(_, log)| &log.uncommitted).collect();
        let (Some(one), Some(other)) = (rng.choice(&records), rng.choice(&records)) else { return search };
        // The bounds are those of records, since an error in a comparison shows only there.
        let bound = |kind, pick: fn(i64, i64) -> i64| match kind {
            0 => Bound::Offset(pick(one.offset, other.offset)),
            1 => Bound::Time(pick(one.timestamp, other.timestamp)),
            _ => Bound::Open,
        };
        Self { from: has_start.then(|| bound(kinds[0], i64::min)), to: bound(kinds[1], i64::max), ..search }
    }

    fn query(&self) -> Vec<(&'static str, String)> {
        let text = |bound, open: &str| match bound {
            Bound::Open => open.to_owned(),
            Bound::Offset(number) | Bound::Time(number) => number.to_string(),
        };
        vec![
            ("partition", self.partitions.iter().map(i32::to_string).collect::<Vec<_>>().join(",")),
            ("from", self.from.map_or_default(|bound| text(bound, "earliest"))),
            ("to", text(self.to, "")),
            ("isolation", if self.reads_uncommitted { "read_uncommitted" } else { "" }.to_owned()),
            ("limit", self.limit.to_string()),
            match &self.condition {
                Condition::Any => ("filter", String::new()),
                Condition::Key(key) => ("key", key.clone()),
                Condition::AmountAbove(amount) => ("filter", format!("value.amount > {amount}")),
                Condition::Text(text) => ("filter", text.clone()),
            },
        ]
    }

    fn matches(&self, record: &Record) -> bool {
        let compare = |bound| match bound {
            Bound::Open => std::cmp::Ordering::Equal,
            Bound::Offset(offset) => record.offset.cmp(&offset),
            Bound::Time(time) => record.timestamp.cmp(&time),
        };
        let is_in_range = compare(self.from.unwrap_or(Bound::Open)).is_ge() && compare(self.to).is_le();
        is_in_range
            && match &self.condition {
                Condition::Any => true,
                Condition::Key(key) => record.key == *key,
                Condition::Text(text) => record.value.contains(text),
                Condition::AmountAbove(amount) => {
                    record.value.parse::<Value>().is_ok_and(|value| value["amount"].as_u64() > Some(*amount))
                }
            }
    }

    fn compare(&self, found: &mut Mismatches, site: &Site, logs: &[(&PartitionId, &Log)]) {
        let place = format!("{} {:?}", self.topic, self.query());
        let logs: Vec<_> = logs.iter().filter(|(id, _)| self.partitions.contains(&id.1)).collect();
        let pages = self.pages(site);
        found.equal(format!("{place}: error"), &pages.iter().find_map(|page| page["error"].as_str()), &None);
        let records: Vec<&Value> = pages.iter().filter_map(|page| page["records"].as_array()).flatten().collect();
        let omissions = || pages.iter().filter_map(|page| page["omissions"].as_array()).flatten();
        let reasons: BTreeSet<&str> = omissions().filter_map(|omission| omission["reason"].as_str()).collect();
        let mut may_be_incomplete = false;
        for (id, log) in &logs {
            let readable = if self.reads_uncommitted { &log.uncommitted } else { &log.records };
            let mut expected: Vec<i64> =
                readable.iter().filter(|record| self.matches(record)).map(|record| record.offset).collect();
            if self.from.is_none() {
                expected.reverse();
            }
            let shown = records.iter().filter(|record| record["partition"] == id.1);
            let shown: Vec<i64> = shown.filter_map(|record| record["offset"].as_i64()).collect();
            found.equal(format!("{place}: the offsets in partition {}", id.1), &shown, &expected);
            for (reason, is_needed, is_allowed) in self.omissions(log) {
                found.check(!is_needed || reasons.contains(reason), format!("{place}: omissions"), &reasons, reason);
                may_be_incomplete |= is_allowed;
            }
        }
        for page in &pages {
            let is_hidden = |omission: &Value| omission["may_hide_matches"] == true;
            let is_explained = page["omissions"].as_array().is_some_and(|all| all.iter().any(is_hidden));
            found.equal(format!("{place}: is_complete"), &page["is_complete"].as_bool(), &Some(!is_explained));
        }
        let is_complete = pages.last().is_some_and(|page| page["is_complete"] == true);
        found.check(is_complete || may_be_incomplete, format!("{place}: omissions"), &reasons, "a complete result");
        if matches!(&self.condition, Condition::Key(key) if key == "absent") {
            let count = |reason: &str| -> i64 {
                omissions()
                    .filter(|omission| omission["reason"] == reason)
                    .filter_map(|omission| omission["count"].as_i64())
                    .sum()
            };
            let sum = |figure: fn(&Log) -> i64| logs.iter().map(|(_, log)| figure(log)).sum::<i64>();
            let shown = [count("open_transaction"), count("aborted"), count("compacted") + count("transaction_marker")];
            found.equal(
                format!("{place}: open, aborted and other offsets"),
                &shown,
                &[sum(|log| log.end - log.stable.max(log.start)), sum(Log::aborted), sum(Log::gaps)],
            );
            let scanned = pages[0]["topics"][0]["records_scanned"].as_u64().and_then(|count| count.try_into().ok());
            found.equal(
                format!("{place}: records_scanned"),
                &scanned,
                &Some(logs.iter().map(|(_, log)| log.records.len()).sum::<usize>()),
            );
        }
    }

    /// Each reason for an incomplete result, with whether this log requires it, and whether it justifies it.
    fn omissions(&self, log: &Log) -> [(&'static str, bool, bool); 2] {
        let is_open = log.stable < log.end && !self.reads_uncommitted;
        let hides_a_match = log.uncommitted.iter().any(|record| record.offset >= log.stable && self.matches(record));
        // Deleted records may have had any timestamp, so only the first remaining one is evidence.
        let (is_deleted, may_be_deleted) = match self.from {
            Some(Bound::Offset(offset)) => (offset < log.start, offset < log.start),
            Some(Bound::Time(time)) => {
                (log.start > 0 && log.records.iter().all(|record| record.timestamp > time), log.start > 0)
            }
            Some(Bound::Open) | None => (false, log.start > 0 && self.to != Bound::Open),
        };
        [("open_transaction", is_open && hides_a_match, is_open), ("deleted", is_deleted, may_be_deleted)]
    }

    fn pages(&self, site: &Site) -> Vec<Value> {
        let (path, mut pages) = (format!("/api/topics/{}/scan", self.topic), Vec::new());
        let mut cursor = Some(String::new());
        while let Some(next) = cursor {
            assert!(pages.len() < 200, "the pages of {self:?} do not end");
            let page = finished(site, &path, [self.query(), vec![("cursor", next)]].concat());
            cursor = page["topics"][0]["next"].as_str().map(str::to_owned);
            pages.push(page);
        }
        pages
    }
}

/// Compares the records of a key, and whether each group has consumed them.
fn compare_follow(found: &mut Mismatches, site: &Site, truth: &Truth, logs: &[(&PartitionId, &Log)], key: &str) {
    let (topic, mut shown) = (&logs[0].0.0, BTreeSet::new());
    let place = format!("follow {key} in {topic}");
    let timeline = finished(site, "/api/follow", vec![("topic", topic.clone()), ("key", key.to_owned())]);
    for (index, record) in timeline["records"].as_array().into_iter().flatten().enumerate() {
        let partition = record["partition"].as_i64().and_then(|number| number.try_into().ok());
        let (id, offset) = ((topic.clone(), partition.unwrap_or(-1)), record["offset"].as_i64().unwrap_or(-1));
        shown.insert((id.1, offset));
        for (group, &committed) in truth.groups.iter().filter_map(|group| Some((group, group.committed.get(&id)?))) {
            let mut states = timeline["consumers"][index].as_array().into_iter().flatten();
            let state = states.find(|state| state["group"] == group.name).and_then(|state| state["state"].as_str());
            let expected = match committed {
                // An offset beyond the end says nothing about what the group has read.
                _ if committed > truth.logs[&id].end => "unknown",
                _ if committed > offset => "consumed",
                _ => "pending",
            };
            found.equal(format!("{place}: {} at {id:?} {offset}", group.name), &state, &Some(expected));
        }
    }
    let expected = logs.iter().flat_map(|(id, log)| {
        log.records.iter().filter(|record| record.key == key).map(|record| (id.1, record.offset))
    });
    found.equal(&place, &shown, &expected.collect());
    let is_complete = logs.iter().all(|(_, log)| log.stable == log.end);
    found.equal(format!("{place}: is_complete"), &timeline["is_complete"].as_bool(), &Some(is_complete));
}

/// Repeats the request for a search until it has ended.
fn finished(site: &Site, path: &str, mut query: Vec<(&str, String)>) -> Value {
    poll::until("the search ends", 60, || {
        let page = site.json(path, &query);
        if page["status"] != "running" {
            return Ok(page);
        }
        query.retain(|(name, _)| *name != "scan");
        query.push(("scan", page["scan"].as_str().unwrap_or_default().to_owned()));
        Err(page.to_string())
    })
}
