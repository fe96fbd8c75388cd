//! The problems that the overview lists.

use launch::state::{Phase, ProcessRecord};
use provision::observed::BrokerLiveness;
use serde::Serialize;

use crate::poller::PolledState;
use crate::system::Comparison;
use crate::ui::units;

/// A problem that needs attention.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Reason {
    /// The description of the problem.
    pub(crate) what: String,
    /// The page with the details.
    pub(crate) page: &'static str,
    /// The affected group or process, if any.
    #[serde(skip)]
    pub(crate) subject: Option<String>,
}

/// All problems, most severe first.
pub(crate) fn reasons(polled: &PolledState) -> Vec<Reason> {
    let mut reasons = Vec::new();
    let mut about =
        |page, subject: Option<&String>, what| reasons.push(Reason { what, page, subject: subject.cloned() });
    for BrokerLiveness { id, address, problem, silent_ms } in &polled.liveness.brokers {
        if let Some(why) = problem {
            about(
                "/brokers",
                None,
                format!(
                    "broker {id} at {address} has not responded for {}: {why}",
                    units::duration(silent_ms / 1000 * 1000)
                ),
            );
        }
    }
    if let Err(why) = &polled.comparison {
        about("/topics", None, format!("the cluster cannot be compared with the manifest: {why}"));
    }
    if let Err(why) = &polled.sample.groups {
        about("/groups", None, format!("consumer lag is unknown: {why}"));
    }
    if let Some(failure) = &polled.sample.failure {
        about("/brokers", None, failure.clone());
    }
    for process in polled.sample.processes.iter().flat_map(|status| &status.processes) {
        if let Some(problem) = problem_of(&process.record) {
            about("/services", Some(&process.record.name), problem);
        }
    }
    if let Ok(comparison) = &polled.comparison {
        for (count, what) in [
            (comparison.observed.leaderless, "offline partitions (no leader, so they cannot be read or written)"),
            (comparison.observed.under_replicated, "under-replicated partitions"),
        ] {
            match count {
                0 => {}
                count => about("/brokers", None, format!("{what}: {count}")),
            }
        }
    }
    for status in polled.sample.groups.iter().flatten() {
        let verdict = polled.verdict(&status.group);
        if let Some(why) = &status.problem {
            about("/groups", Some(&status.group), format!("the lag of group {} is unknown: {why}", status.group));
        } else if verdict.needs_attention() {
            let lag = status.lag.unwrap_or_default();
            about("/groups", Some(&status.group), format!("group {}: {}, lag {lag}", status.group, verdict.label()));
        }
    }
    if let Ok(comparison) = &polled.comparison {
        differences(comparison, |page, what| about(page, None, what));
    }
    reasons
}

/// Reports differences between the cluster and the manifest, and errors in comparing them.
fn differences(comparison: &Comparison, mut add: impl FnMut(&'static str, String)) {
    if let Some(why) = &comparison.registry_problem {
        add("/schemas", format!("the schemas cannot be compared with the manifest: {why}"));
    }
    if let Some(why) = &comparison.manifest_problem {
        add("/topics", format!("the cluster is compared with the previous version of the manifest: {why}"));
    }
    let count = comparison.plan.steps.len();
    if count > 0 {
        let noun = if count == 1 { "change" } else { "changes" };
        add("/topics", format!("the cluster differs from the manifest: `topology apply` would make {count} {noun}"));
    }
    for problem in &comparison.plan.problems {
        add("/topics", format!("{}: {}", problem.about, problem.what));
    }
}

fn problem_of(record: &ProcessRecord) -> Option<String> {
    let is_in_trouble = match record.phase {
        Phase::CrashLooping | Phase::Unready => true,
        Phase::Exited => !record.has_finished(),
        Phase::Waiting => record.restarts > 0,
        Phase::Starting | Phase::Ready | Phase::Stopping | Phase::Stopped => false,
    };
    let detail = record.detail.as_ref().map(|detail| format!(": {detail}")).unwrap_or_default();
    is_in_trouble.then(|| format!("{} is {}{detail}", record.name, record.phase))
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
        let what = "the lag of group billing is unknown: not authorised".to_owned();
        assert!(reasons(&polled).contains(&Reason { what, page: "/groups", subject: Some("billing".to_owned()) }));
    }
}
