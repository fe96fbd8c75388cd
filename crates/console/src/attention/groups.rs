//! Describes why a consumer group needs attention.

use provision::GroupStatus;
use topology::name::GroupId;

use super::{Reason, Severity, names, sentence};
use crate::history::Verdict;
use crate::poller::PolledState;
use crate::ui::{self, units};

/// The longest part of a service's error that is quoted, in characters.
const MAX_ERROR_LENGTH: usize = 120;

pub(super) fn problem(polled: &PolledState, status: &GroupStatus) -> Option<Reason> {
    let (group, verdict) = (status.group.as_str(), polled.verdict(&status.group));
    let partitions = polled.backlog(group).into_iter().flat_map(|backlog| &backlog.partitions);
    let unreadable =
        partitions.filter(|backlog| backlog.verdict == Some(Verdict::Unknown)).find_map(|backlog| backlog.problem);
    // Records are waiting, and the console cannot tell yet whether the group consumes them.
    let is_undecided = verdict == Verdict::Unknown && status.lag > Some(0);
    let is_known = status.problem.is_none() && unreadable.is_none();
    if (is_known && !is_undecided && !verdict.needs_attention()) || polled.is_muted(status) {
        return None;
    }
    let mut services = polled.topology.iter().flat_map(|topology| &topology.services);
    let service = services.find(|service| service.group().map(GroupId::as_str) == Some(group));
    let service = service.map(|service| service.name.as_str());
    let name = &ui::name(service.or_else(|| polled.sink_of_group(group)).unwrap_or(group));
    if is_known && is_undecided {
        let why = polled.explanation(group).unwrap_or_default();
        let reason =
            Reason::new(Severity::Warning, "/groups", &format!("the status of group {group} is not known yet"), &why);
        return Some(Reason { summary: format!("The status of {name} is not known yet."), ..reason }.about(group));
    }
    if status.problem.is_some() || !verdict.needs_attention() {
        let why = &status.problem.clone().or(unreadable.map(|problem| problem.to_string())).unwrap_or_default();
        let reason = Reason::new(Severity::Warning, "/groups", &format!("the lag of group {group} is unknown"), why);
        return Some(Reason { summary: format!("The lag of {name} is unknown."), ..reason }.about(group));
    }
    // On a shared cluster, a group without members is more often retired than broken.
    let is_critical = verdict.is_critical() && !polled.is_abandoned(status);
    let evidence = [
        cause(verdict).or_else(|| polled.explanation(group).map(|why| sentence(&why))),
        backlog(polled, status),
        service.and_then(|name| last_error(polled, name)),
    ];
    Some(Reason {
        what: format!(
            "group {group}: {}, lag {}",
            verdict.label(),
            polled.lag(group).map_or_else(|| "unknown".to_owned(), |lag| lag.to_string())
        ),
        page: "/groups",
        severity: if is_critical { Severity::Critical } else { Severity::Warning },
        summary: summary(polled, name, verdict, status),
        evidence: evidence.into_iter().flatten().collect::<Vec<_>>().join(" "),
        subject: Some(group.to_owned()),
        verdict,
    })
}

fn summary(polled: &PolledState, name: &str, verdict: Verdict, status: &GroupStatus) -> String {
    let partitions = polled.backlog(&status.group).into_iter().flat_map(|backlog| backlog.of(status));
    let affected = partitions.filter(|(_, backlog)| backlog.verdict == Some(verdict));
    let mut topics: Vec<&str> = affected.map(|(partition, _)| partition.topic.as_str()).collect();
    topics.dedup();
    let place = if topics.is_empty() { String::new() } else { format!(" on {}", names(topics.into_iter())) };
    match verdict {
        Verdict::Stopped => format!("{name} has stopped{place}."),
        Verdict::DataLost => format!("{name} has lost records{place}."),
        Verdict::Rewound => format!("{name} was rewound{place}."),
        _ => format!("{name} is {}{place}.", verdict.label()),
    }
}

fn cause(verdict: Verdict) -> Option<String> {
    let cause = match verdict {
        Verdict::Stopped => "The group has no members.",
        Verdict::Stalled => "The group has members, but a committed offset does not advance.",
        Verdict::FallsBehind => "Records arrive faster than the group consumes them.",
        Verdict::Rewound => "A committed offset has moved back, so records are processed again.",
        _ => return None,
    };
    Some(cause.to_owned())
}

fn backlog(polled: &PolledState, status: &GroupStatus) -> Option<String> {
    let lag = polled.lag(&status.group).filter(|lag| lag.value > 0)?;
    let age = polled.time_lag(&status.group).map(units::time_lag);
    let age = age.map_or_default(|age| format!(", and the oldest unread record has waited for {age}"));
    Some(format!("Its lag is {}{age}.", units::measured(lag)))
}

/// The latest error of an instance of a service.
fn last_error(polled: &PolledState, service: &str) -> Option<String> {
    let mut instances = polled.instances.of(service).iter();
    let error = instances.find_map(|instance| instance.report.as_ref().ok()?.last_error.as_ref())?;
    let line = error.lines().next()?.replace('`', "'");
    let ellipsis = if line.chars().count() > MAX_ERROR_LENGTH { "…" } else { "" };
    Some(format!("Its latest error is `{}{ellipsis}`.", line.chars().take(MAX_ERROR_LENGTH).collect::<String>()))
}
