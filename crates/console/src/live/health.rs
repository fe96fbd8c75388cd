//! Fills in the overlay of each node: its link, its health and its detail line.
//!
//! A node is shown as healthy only if polled data confirms that. The functions return [`Mark::Absent`] for a declared
//! node that is missing.

use launch::state::{Phase, ProcessRecord};
use monitoring::connectors::ConnectorHealth;
use provision::GroupStatus;
use provision::connect::ConnectorState;
use topology::internal::graph::{Health, Mark, NodeOverlay};
use topology::internal::ir::{Connector, Service, Topology};

use crate::history::Verdict;
use crate::poller::{PolledState, Replication};
use crate::ui::{self, units};

/// A topic gets an icon only if it has a problem, so that the icons of services stand out.
pub(super) fn topic(entry: &mut NodeOverlay, name: &str, polled: &PolledState) -> Option<Mark> {
    entry.link = Some(ui::path("/topics", name));
    let observed = &polled.comparison.as_ref().ok()?.observed;
    let Some(topic) = observed.topics.get(name) else {
        if observed.hidden_topics.contains(name) || observed.hidden_external_topics.contains(name) {
            report(entry, Health::Unknown, "not authorised");
            return None;
        }
        report(entry, Health::Critical, "missing");
        return Some(Mark::Absent);
    };
    entry.detail = Some(units::plural(usize::try_from(topic.partitions).unwrap_or(usize::MAX), "partition"));
    let Replication { offline, under_replicated } = Replication::of(polled.layout()?.topics.get(name)?);
    if offline > 0 {
        report(entry, Health::Critical, &format!("{} offline", units::plural(offline, "partition")));
    } else if under_replicated > 0 {
        report(entry, Health::Warning, &format!("{} under-replicated", units::count(under_replicated)));
    } else {
        "in sync".clone_into(&mut entry.status);
    }
    None
}

pub(super) fn service(
    entry: &mut NodeOverlay,
    topology: &Topology,
    service: &Service,
    polled: &PolledState,
) -> Option<Mark> {
    entry.link = Some(ui::path("/services", service.name.as_str()));
    let group = service.group().and_then(|group| polled.status(group.as_str()));
    let host = topology.host(service).unwrap_or(service);
    // An external service has no local process; only its group shows whether it runs.
    let is_down = if let Some(status) = polled.sample.processes.as_ref().filter(|_| !host.is_external()) {
        let records = status.processes.iter().map(|process| &process.record);
        let own: Vec<_> = records.filter(|record| record.service.as_deref() == Some(host.name.as_str())).collect();
        processes(entry, service, &own);
        own.iter().all(|record| record.identity.is_none())
    } else if let Some(group) = group.filter(|group| group.problem.is_none()) {
        entry.detail = Some(format!("{} · {}", service.noun(), units::plural(group.members, "member")));
        if group.members == 0 {
            report(entry, Health::Critical, "no members");
        }
        group.members == 0
    } else {
        false
    };
    if let Some(group) = group {
        lag(entry, group, polled);
    } else if service.group().is_some() && polled.sample.groups.is_err() && entry.health <= Health::Healthy {
        report(entry, Health::Unknown, "lag unknown");
    }
    is_down.then_some(Mark::Absent)
}

pub(super) fn connector(entry: &mut NodeOverlay, connector: &Connector, polled: &PolledState) -> Option<Mark> {
    entry.link = Some(ui::path("/connectors", connector.name.as_str()));
    let Some(summary) = polled.connector(connector.name.as_str()) else {
        report(entry, Health::Unknown, "status unknown");
        return None;
    };
    entry.detail =
        Some(format!("{} · {}/{}", summary.kind, summary.count(ConnectorState::Running), summary.tasks.len()));
    match summary.status {
        ConnectorHealth::Running => entry.health = Health::Healthy,
        ConnectorHealth::Failed | ConnectorHealth::Missing | ConnectorHealth::Stalled => {
            report(entry, Health::Critical, summary.status.as_str());
        }
        other => report(entry, Health::Warning, other.as_str()),
    }
    if let Some(group) = summary.group.as_ref().and_then(|group| polled.status(group)) {
        lag(entry, group, polled);
    }
    (summary.status == ConnectorHealth::Missing).then_some(Mark::Absent)
}

/// Fills in the node of a consumer group that belongs to no service.
pub(super) fn group(entry: &mut NodeOverlay, status: &GroupStatus, polled: &PolledState) {
    entry.link = Some(ui::path("/groups", &status.group));
    entry.detail = Some(format!("group · {}", units::plural(status.members, "member")));
    lag(entry, status, polled);
}

/// Fills in the node of a broker or the registry.
pub(super) fn server(entry: &mut NodeOverlay, page: &str, problem: Option<&str>) -> Option<Mark> {
    entry.link = Some(page.to_owned());
    entry.health = Health::Healthy;
    if problem.is_some() {
        report(entry, Health::Critical, "not responding");
    }
    problem.map(|_| Mark::Absent)
}

pub(super) fn of_verdict(verdict: Verdict) -> Health {
    match verdict {
        Verdict::KeepsUp => Health::Healthy,
        Verdict::Unknown => Health::Unknown,
        _ if verdict.is_critical() => Health::Critical,
        _ => Health::Warning,
    }
}

fn processes(entry: &mut NodeOverlay, service: &Service, records: &[&ProcessRecord]) {
    let ready = records.iter().filter(|record| record.phase == Phase::Ready).count();
    entry.detail = Some(format!("{} · {ready}/{}", service.noun(), records.len()));
    match records.iter().find(|record| record.phase != Phase::Ready && !record.has_finished()) {
        _ if records.is_empty() => report(entry, Health::Critical, "not running"),
        None if ready == 0 => report(entry, Health::Unknown, "finished"),
        None => entry.health = Health::Healthy,
        Some(record) => {
            let health = if ready > 0 || record.phase == Phase::Starting { Health::Warning } else { Health::Critical };
            report(entry, health, &format!("{} · {ready}/{}", record.phase, records.len()));
        }
    }
}

/// Reports the status of a group, unless the node already has a problem that is at least as severe.
fn lag(entry: &mut NodeOverlay, status: &GroupStatus, polled: &PolledState) {
    let verdict = polled.verdict(&status.group);
    let health = of_verdict(verdict);
    if status.problem.is_some() && entry.health <= Health::Healthy {
        report(entry, Health::Unknown, "lag unknown");
    } else if health > entry.health.max(Health::Healthy) {
        report(entry, health, verdict.label());
        if let Some(age) = polled.time_lag(&status.group).filter(|age| age.value > 0) {
            entry.footnote = format!("time lag {}", units::time_lag(age));
        }
    } else {
        entry.health = entry.health.max(health);
    }
}

/// Sets the health and the status. The status text also replaces the detail line.
fn report(entry: &mut NodeOverlay, health: Health, status: &str) {
    entry.health = health;
    status.clone_into(&mut entry.status);
    entry.detail = Some(status.to_owned());
}
