//! The problems that the overview lists. Data that is missing or stale is a problem too, because it can hide any other.
//!
//! * `groups`: the problems of consumer groups; `connectors`: those of connectors.

mod groups;
mod connectors;

use std::cmp::Reverse;

use launch::state::{Phase, ProcessRecord};
use provision::observed::BrokerLiveness;
use serde::Serialize;

use crate::freshness::{Measurement, Source};
use crate::history::Verdict;
use crate::internal::system::Comparison;
use crate::poller::{PolledState, Replication};
use crate::ui::{Tone, units};

/// The sources in which a problem can show.
pub(crate) const SOURCES: [Source; 7] = [
    Source::Liveness,
    Source::Comparison,
    Source::Layout,
    Source::Groups,
    Source::DeadLetters,
    Source::Services,
    Source::Connectors,
];

/// A problem that needs attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Reason {
    /// The problem as one line of a log.
    pub(crate) what: String,
    /// The page with the details.
    pub(crate) page: &'static str,
    pub(crate) severity: Severity,
    /// The problem as a sentence.
    pub(crate) summary: String,
    /// The sentences that support it, with code between backticks.
    pub(crate) evidence: String,
    /// The affected broker, group, service, connector or process, if any.
    #[serde(skip)]
    pub(crate) subject: Option<String>,
    /// The status of the affected group; `Unknown` for any other problem.
    #[serde(skip)]
    pub(crate) verdict: Verdict,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Severity {
    /// The system works, but is degraded or not fully known.
    Warning,
    /// Records are not being stored or processed.
    Critical,
}

impl Severity {
    pub(crate) fn tone(self) -> Tone {
        if self == Self::Critical { Tone::Bad } else { Tone::Warning }
    }

    pub(crate) fn label(self) -> &'static str {
        if self == Self::Critical { "Critical" } else { "Warning" }
    }
}

impl Reason {
    /// A problem with its cause. Both are phrases, such as `consumer lag is unknown` and an error message.
    fn new(severity: Severity, page: &'static str, problem: &str, cause: &str) -> Self {
        let what = if cause.is_empty() { problem.to_owned() } else { format!("{problem}: {cause}") };
        Self {
            what,
            page,
            severity,
            summary: sentence(problem),
            evidence: sentence(cause),
            subject: None,
            verdict: Verdict::Unknown,
        }
    }

    fn about(self, subject: &str) -> Self {
        Self { subject: Some(subject.to_owned()), ..self }
    }

    /// The consumer group that has the problem.
    pub(crate) fn group(&self) -> Option<&str> {
        self.subject.as_deref().filter(|_| self.page == "/groups")
    }
}

/// The problems, and one more if any data is stale. The most severe come first.
pub(crate) fn reasons(polled: &PolledState) -> Vec<Reason> {
    let mut reasons = problems(polled);
    let ages: Vec<String> = polled.freshness.stale(&SOURCES).into_iter().map(Measurement::sentence).collect();
    if !ages.is_empty() {
        let stale = Reason::new(Severity::Warning, "/", "some figures are stale", &ages.join(" "));
        reasons.insert(reasons.partition_point(|reason| reason.severity == Severity::Critical), stale);
    }
    reasons
}

/// The problems in the latest results, however old those are. The most severe come first.
pub(crate) fn problems(polled: &PolledState) -> Vec<Reason> {
    let mut reasons: Vec<Reason> = polled.liveness.brokers.iter().filter_map(of_broker).collect();
    reasons.extend(polled.replication().into_iter().flat_map(|counts| of_partitions(polled, counts)));
    reasons.extend(missing_data(polled));
    reasons.extend(polled.sample.failure.iter().map(|failure| Reason::new(Severity::Warning, "/brokers", failure, "")));
    let processes = polled.sample.processes.iter().flat_map(|status| &status.processes);
    reasons.extend(processes.filter_map(|process| of_process(&process.record)));
    reasons.extend(unreachable_instances(polled));
    reasons.extend(polled.connectors().iter().filter_map(connectors::problem));
    let unlisted =
        |why: &String| Reason::new(Severity::Critical, "/groups", "some consumer groups cannot be listed", why);
    reasons.extend(polled.report.listing_problem.iter().map(unlisted));
    let first_group = reasons.len();
    reasons.extend(polled.sample.groups.iter().flatten().filter_map(|status| groups::problem(polled, status)));
    reasons[first_group..].sort_by_key(|reason| Reverse(reason.verdict));
    if let Ok(comparison) = &polled.comparison {
        reasons.extend(of_registry(polled, comparison).into_iter().chain(differences(comparison)));
    }
    reasons.sort_by_key(|reason| Reverse(reason.severity));
    reasons
}

pub(crate) fn of_broker(BrokerLiveness { id, address, problem, silent_ms }: &BrokerLiveness) -> Option<Reason> {
    let (why, summary) = (problem.as_ref()?, format!("broker {id} is down"));
    let reason = if *silent_ms < 1000 {
        Reason::new(Severity::Critical, "/brokers", &summary, why)
    } else {
        let silence = format!("has not responded for {}: {why}", units::duration(silent_ms / 1000 * 1000));
        let reason = Reason::new(Severity::Critical, "/brokers", &summary, "");
        Reason {
            what: format!("broker {id} at {address} {silence}"),
            evidence: format!("{address} {silence}."),
            ..reason
        }
    };
    Some(reason.about(&id.to_string()))
}

fn of_partitions(polled: &PolledState, counts: Replication) -> impl Iterator<Item = Reason> {
    let reason = |severity, state: &str, consequence: &str, count: fn(Replication) -> usize| {
        let total = Some(count(counts)).filter(|total| *total > 0)?;
        let topics = polled.layout()?.topics.iter().filter(|(_, partitions)| count(Replication::of(*partitions)) > 0);
        let topics = names(topics.map(|(name, _)| name.as_str()));
        let problem =
            format!("{} {} {state}", units::plural(total, "partition"), if total == 1 { "is" } else { "are" });
        Some((total, Reason::new(severity, "/brokers", &problem, &format!("{consequence}. This affects {topics}"))))
    };
    let offline =
        reason(Severity::Critical, "offline", "without a leader, nothing can be read or written", |of| of.offline).map(
            |(count, reason)| Reason {
                what: format!("offline partitions (no leader, so they cannot be read or written): {count}"),
                ..reason
            },
        );
    let lagging =
        reason(Severity::Warning, "under-replicated", "a replica is outside the ISR", |of| of.under_replicated)
            .map(|(count, reason)| Reason { what: format!("under-replicated partitions: {count}"), ..reason });
    offline.into_iter().chain(lagging)
}

/// The polls that have failed. A first poll that is still running is reported as stale instead.
fn missing_data(polled: &PolledState) -> impl Iterator<Item = Reason> {
    let comparison = match polled.topology {
        Some(_) => "the cluster cannot be compared with the manifest",
        None => "the topics cannot be listed",
    };
    let errors = [
        (Source::Comparison, Severity::Critical, "/topics", comparison, polled.comparison.as_ref().err()),
        (Source::Groups, Severity::Critical, "/groups", "consumer lag is unknown", polled.sample.groups.as_ref().err()),
        (
            Source::Layout,
            Severity::Warning,
            "/brokers",
            "the state of replicas is unknown",
            (*polled.layout).as_ref().err(),
        ),
        (
            Source::DeadLetters,
            Severity::Warning,
            "/dead-letters",
            "dead letters cannot be counted",
            polled.dead_letters.as_ref().err(),
        ),
        (
            Source::Connectors,
            Severity::Critical,
            "/connectors",
            "the status of connectors is unknown",
            polled.connectors.as_ref().err(),
        ),
    ];
    let failed = errors.into_iter().filter(|(source, ..)| polled.freshness.of(*source).failed);
    failed.filter_map(|(_, severity, page, problem, why)| Some(Reason::new(severity, page, problem, why?)))
}

fn of_process(record: &ProcessRecord) -> Option<Reason> {
    let severity = match record.phase {
        Phase::CrashLooping => Severity::Critical,
        Phase::Exited if !record.has_finished() => Severity::Critical,
        Phase::Unready => Severity::Warning,
        Phase::Waiting if record.restarts > 0 => Severity::Warning,
        Phase::Exited | Phase::Waiting | Phase::Starting | Phase::Ready | Phase::Stopping | Phase::Stopped => {
            return None;
        }
    };
    let problem = format!("{} is {}", record.name, record.phase);
    let reason = Reason::new(severity, "/services", &problem, record.detail.as_deref().unwrap_or_default());
    let summary = if record.phase == Phase::Exited { format!("{} has exited.", record.name) } else { problem + "." };
    Some(Reason { summary, ..reason }.about(&record.name))
}

/// The instances at configured addresses that do not respond. Those of `topology up` are reported as processes.
fn unreachable_instances(polled: &PolledState) -> impl Iterator<Item = Reason> {
    let services = polled.topology.iter().flat_map(|topology| &topology.services).map(|service| service.name.as_str());
    services.filter_map(|service| {
        let mut configured = polled.instances.of(service).iter().filter(|instance| instance.started_at.is_none());
        let (address, why) = configured.find_map(|instance| Some((&instance.name, instance.report.as_ref().err()?)))?;
        let (problem, cause) = (format!("an instance of {service} is unreachable"), format!("`{address}`: {why}"));
        Some(Reason::new(Severity::Warning, "/services", &problem, &cause).about(service))
    })
}

fn of_registry(polled: &PolledState, comparison: &Comparison) -> Option<Reason> {
    let why = comparison.registry_problem.as_ref()?;
    let problem = match polled.topology {
        Some(_) => "the schemas cannot be compared with the manifest",
        None => "the schema registry is unavailable",
    };
    let summary = "The schema registry is unavailable.".to_owned();
    Some(Reason { summary, ..Reason::new(Severity::Critical, "/schemas", problem, why) })
}

/// The differences between the cluster and the manifest, and errors in comparing them.
fn differences(comparison: &Comparison) -> impl Iterator<Item = Reason> {
    let warning = |problem: &str, cause: &str| Reason::new(Severity::Warning, "/topics", problem, cause);
    let previous = comparison.manifest_problem.as_ref();
    let previous =
        previous.map(|why| warning("the cluster is compared with the previous version of the manifest", why));
    let steps = Some(comparison.plan.steps.len()).filter(|count| *count > 0).map(|count| {
        let noun = if count == 1 { "change" } else { "changes" };
        warning("the cluster differs from the manifest", &format!("`topology apply` would make {count} {noun}"))
    });
    let refused = comparison.plan.problems.iter().map(move |problem| Reason {
        summary: format!("The manifest cannot be applied to {}.", problem.about.replace('`', "")),
        ..warning(&problem.about, &problem.what)
    });
    previous.into_iter().chain(steps).chain(refused)
}

/// A phrase with a capital letter and a full stop.
fn sentence(phrase: &str) -> String {
    let mut text = phrase.to_owned();
    if let Some(initial) = text.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    if text.is_empty() || text.ends_with(['.', '?']) { text } else { text + "." }
}

/// Lists up to two names, and counts the other topics: `orders, payments and 3 more topics`.
fn names<'a>(mut topics: impl Iterator<Item = &'a str>) -> String {
    let listed: Vec<&str> = topics.by_ref().take(2).collect();
    match topics.count() {
        0 => listed.join(" and "),
        count => format!("{} and {}", listed.join(", "), units::plural(count, "more topic")),
    }
}

#[cfg(test)]
mod tests {
    use monitoring::Sample;
    use provision::GroupStatus;

    use super::*;

    #[test]
    fn a_group_that_cannot_be_read_needs_attention() {
        let status = GroupStatus {
            group: "billing".to_owned(),
            state: "Unknown".to_owned(),
            members: 0,
            consumers: Vec::new(),
            partitions: Vec::new(),
            lag: None,
            problem: Some("not authorised".to_owned()),
        };
        let mut polled = PolledState::new(Err("nobody looks".to_owned()));
        polled.record_sample(Sample::of(vec![status]));
        let reason = problems(&polled).into_iter().find(|reason| reason.group() == Some("billing")).unwrap();
        assert_eq!(reason.what, "the lag of group billing is unknown: not authorised");
        assert_eq!([reason.summary, reason.evidence], ["The lag of billing is unknown.", "Not authorised."]);
    }
}
