//! The documents of the JSON API.

use std::collections::BTreeMap;
use std::sync::Arc;

use launch::status::ProcessStatus;
use monitoring::{ProcessDetails, Sample, SearchResult};
use provision::lag::{GroupBacklog, GroupDocument, LagReport};
use provision::observed::{BrokerLiveness, Controllers, ObservedTopic};
use provision::{GroupStatus, Plan};
use serde::Serialize;
use serde_json::{Value, json};

use crate::attention::{Reason, reasons};
use crate::internal::system::Comparison;
use crate::metric_totals;
use crate::offset_history::{OffsetHistory, Point};
use crate::poller::{PolledState, Replication};

/// The data of a [`SystemDocument`]. It shares the large results, so that polling continues while they are sent.
#[derive(Debug)]
pub(crate) struct SystemSnapshot {
    environment: String,
    attention: Vec<Reason>,
    sample: Arc<Sample>,
    report: Arc<LagReport>,
    comparison: Result<Arc<Comparison>, String>,
    muted_groups: Vec<String>,
    brokers: Option<u32>,
    expected_brokers: Vec<BrokerLiveness>,
    replication: Option<Replication>,
}

/// The state of the whole system.
#[derive(Debug, Serialize)]
pub(crate) struct SystemDocument<'a> {
    format_version: u32,
    environment: &'a str,
    attention: &'a [Reason],
    processes: Option<&'a [ProcessStatus]>,
    groups: Option<Vec<GroupDocument<'a>>>,
    groups_problem: Option<&'a String>,
    muted_groups: &'a [String],
    brokers: Option<u32>,
    expected_brokers: &'a [BrokerLiveness],
    offline_partitions: Option<usize>,
    under_replicated_partitions: Option<usize>,
    controllers: Option<&'a Controllers>,
    topics: Option<&'a BTreeMap<String, ObservedTopic>>,
    plan: Option<&'a Plan>,
    cluster_problem: Option<&'a String>,
}

/// A versioned document with one payload field. The payload is serialized directly, because for a large cluster a
/// [`Value`] would take tens of megabytes.
#[derive(Debug, Serialize)]
pub(crate) struct Envelope<'a, T> {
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

impl SystemSnapshot {
    pub(crate) fn of(environment: &str, polled: &PolledState) -> Self {
        Self {
            environment: environment.to_owned(),
            attention: reasons(polled),
            sample: Arc::clone(&polled.sample),
            report: Arc::clone(&polled.report),
            comparison: polled.comparison.clone(),
            muted_groups: polled.muted.names().map(str::to_owned).collect(),
            brokers: polled.broker_counts().and_then(|(up, _)| u32::try_from(up).ok()),
            expected_brokers: polled.liveness.brokers.clone(),
            replication: polled.replication(),
        }
    }

    pub(crate) fn document(&self) -> SystemDocument<'_> {
        let comparison = self.comparison.as_ref();
        SystemDocument {
            format_version: 1,
            environment: &self.environment,
            attention: &self.attention,
            processes: self.sample.processes.as_ref().map(|status| &status.processes[..]),
            groups: group_documents(&self.sample, &self.report).ok(),
            groups_problem: self.sample.groups.as_ref().err(),
            muted_groups: &self.muted_groups,
            brokers: self.brokers,
            expected_brokers: &self.expected_brokers,
            offline_partitions: self.replication.map(|counts| counts.offline),
            under_replicated_partitions: self.replication.map(|counts| counts.under_replicated),
            controllers: comparison.ok().and_then(|comparison| comparison.controllers.as_ref()),
            topics: comparison.ok().map(|comparison| &comparison.observed.topics),
            plan: comparison.ok().map(|comparison| &comparison.plan),
            cluster_problem: comparison.err(),
        }
    }
}

/// Every group with its verdict, or the error from listing the groups.
pub(crate) fn groups(polled: &PolledState) -> Result<Vec<GroupDocument<'_>>, String> {
    group_documents(&polled.sample, &polled.report)
}

fn group_documents<'a>(sample: &'a Sample, report: &'a LagReport) -> Result<Vec<GroupDocument<'a>>, String> {
    let groups = sample.groups.as_ref().map_err(String::clone)?;
    Ok(groups.iter().zip(&report.groups).map(|(status, backlog)| GroupDocument::new(status, backlog)).collect())
}

/// One group, with the history of its offsets summed over all partitions.
pub(crate) fn group_with_history(polled: &PolledState, status: &GroupStatus, backlog: &GroupBacklog) -> Value {
    let point =
        |point: Point| json!({ "at_ms": point.at, "committed": point.committed, "end": point.end, "lag": point.lag });
    let points = |offsets: &OffsetHistory| offsets.points().map(point).collect::<Value>();
    let (history, mut document) = (polled.history(&status.group), json!(GroupDocument::new(status, backlog)));
    document["history"] = json!({ "recent": points(history.recent()), "day": points(history.day()) });
    document
}

pub(crate) fn records(SearchResult { records, note }: &SearchResult) -> RecordsDocument<'_> {
    RecordsDocument { format_version: 1, records: records.iter().map(AsRef::as_ref).collect(), note: note.as_deref() }
}

pub(crate) fn envelope<T>(member: &str, value: T) -> Envelope<'_, T> {
    Envelope { format_version: 1, member: BTreeMap::from([(member, value)]) }
}

pub(crate) fn error(why: &str) -> Value {
    json!({ "format_version": 1, "error": why })
}

/// One process with its metrics, its log and its state.
pub(crate) fn process(
    process: &ProcessStatus,
    details: &ProcessDetails,
    state: Option<&Result<Value, String>>,
) -> Value {
    json!({
        "format_version": 1,
        "process": process,
        "metrics": details.metrics.as_ref().ok().map(|text| metric_totals::read(text)),
        "metrics_problem": details.metrics.as_ref().err(),
        "log": details.log.as_ref().ok(),
        "log_problem": details.log.as_ref().err(),
        "state": state.and_then(|state| state.as_ref().ok()),
        "state_problem": state.and_then(|state| state.as_ref().err()),
    })
}
