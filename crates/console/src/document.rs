//! What was seen as JSON, for scripts.

use std::collections::BTreeMap;

use launch::status::ProcessStatus;
use provision::observed::{Controllers, ObservedTopic};
use provision::{GroupStatus, Plan};
use serde::Serialize;
use serde_json::{Value, json};

use crate::attention::{Reason, reasons};
use crate::course::{Course, Point};
use crate::figures;
use crate::history::Verdict;
use crate::system::{Records, Told};
use crate::watch::Seen;

/// The whole system. It refers to what was seen: of a large cluster, a copy would be large too.
#[derive(Debug, Serialize)]
pub(crate) struct SystemDocument<'a> {
    format_version: u32,
    environment: &'a str,
    attention: Vec<Reason>,
    processes: Option<&'a [ProcessStatus]>,
    groups: Option<Vec<GroupDocument<'a>>>,
    groups_problem: Option<&'a String>,
    brokers: Option<u32>,
    controllers: Option<&'a Controllers>,
    topics: Option<&'a BTreeMap<String, ObservedTopic>>,
    plan: Option<&'a Plan>,
    cluster_problem: Option<&'a String>,
}

#[derive(Debug, Serialize)]
pub(crate) struct GroupDocument<'a> {
    #[serde(flatten)]
    status: &'a GroupStatus,
    verdict: Verdict,
    behind_ms: u64,
}

/// One thing under its name. It is written as it is: as a [`Value`], that of a large cluster would take tens of megabytes.
#[derive(Debug, Serialize)]
pub(crate) struct Answer<'a, T> {
    format_version: u32,
    #[serde(flatten)]
    member: BTreeMap<&'a str, T>,
}

#[derive(Debug, Serialize)]
pub(crate) struct RecordsDocument<'a> {
    format_version: u32,
    records: Vec<&'a Value>,
    note: Option<&'a str>,
}

pub(crate) fn system<'a>(place: &'a str, seen: &'a Seen) -> SystemDocument<'a> {
    let comparison = seen.comparison.as_ref();
    SystemDocument {
        format_version: 1,
        environment: place,
        attention: reasons(seen),
        processes: seen.now.processes.as_ref().map(|status| &status.processes[..]),
        groups: groups(seen).ok(),
        groups_problem: seen.now.groups.as_ref().err(),
        brokers: comparison.ok().map(|comparison| comparison.observed.brokers),
        controllers: comparison.ok().and_then(|comparison| comparison.controllers.as_ref()),
        topics: comparison.ok().map(|comparison| &comparison.observed.topics),
        plan: comparison.ok().map(|comparison| &comparison.plan),
        cluster_problem: comparison.err(),
    }
}

/// Every group with its verdict; or why they are not known.
pub(crate) fn groups(seen: &Seen) -> Result<Vec<GroupDocument<'_>>, String> {
    let groups = seen.now.groups.as_ref().map_err(String::clone)?;
    Ok(groups.iter().map(|status| group(seen, status)).collect())
}

fn group<'a>(seen: &Seen, status: &'a GroupStatus) -> GroupDocument<'a> {
    let behind_ms = seen.history(&status.group).age().map_or(0, |age| age.milliseconds);
    GroupDocument { status, verdict: seen.verdict(&status.group), behind_ms }
}

/// One group, and how far it was on all its partitions together.
pub(crate) fn group_with_history(seen: &Seen, status: &GroupStatus) -> Value {
    let point =
        |point: Point| json!({ "at_ms": point.at, "committed": point.committed, "end": point.end, "lag": point.lag() });
    let points = |course: &Course| course.points().map(point).collect::<Value>();
    let (history, mut document) = (seen.history(&status.group), json!(group(seen, status)));
    document["history"] = json!({ "recent": points(history.recent()), "day": points(history.day()) });
    document
}

pub(crate) fn records(Records { records, note }: &Records) -> RecordsDocument<'_> {
    RecordsDocument { format_version: 1, records: records.iter().map(AsRef::as_ref).collect(), note: note.as_deref() }
}

pub(crate) fn answer<T>(member: &str, answer: T) -> Answer<'_, T> {
    Answer { format_version: 1, member: BTreeMap::from([(member, answer)]) }
}

/// Why there is no answer.
pub(crate) fn error(why: &str) -> Value {
    json!({ "format_version": 1, "error": why })
}

/// One process, and what it says of itself.
pub(crate) fn process(process: &ProcessStatus, told: &Told, kept: Option<&Result<Value, String>>) -> Value {
    json!({
        "format_version": 1,
        "process": process,
        "metrics": told.metrics.as_ref().ok().map(|text| figures::read(text)),
        "metrics_problem": told.metrics.as_ref().err(),
        "log": told.log.as_ref().ok(),
        "log_problem": told.log.as_ref().err(),
        "state": kept.and_then(|kept| kept.as_ref().ok()),
        "state_problem": kept.and_then(|kept| kept.as_ref().err()),
    })
}
