//! Verifies that external topics are as the manifest expects. It never plans a step for them.
//!
//! A difference is a problem only if a service would fail or compute wrong results, so that the owner stays free to
//! change the other settings. A topic that this principal may not read is a notice, and does not make the plan
//! incomplete.

use super::model::ObservedTopic;
use crate::client::cluster::ownership_log::CLAIMS_TOPIC;
use crate::model::problem::Problem;
use crate::resource::external::ExternalTopic;
use crate::resource::notice::Notice;
use crate::resource::state::{Desired, Observed};
use crate::resource::step::Findings;

struct TopicCheck<'a> {
    name: &'a str,
    expected: &'a ExternalTopic,
    seen: &'a ObservedTopic,
}

pub(crate) fn compare(desired: &Desired, observed: &Observed, findings: &mut Findings) {
    if desired.destroys() {
        return;
    }
    let (mut hidden, mut withheld) = (Vec::new(), Vec::new());
    for (name, expected) in &desired.external.topics {
        let name = name.as_str();
        match observed.topics.get(name) {
            None if observed.hidden_external_topics.contains(name) => hidden.push(format!("topic {name}")),
            // The first `apply` creates it.
            None if name == CLAIMS_TOPIC => {}
            None => findings.problems.push(missing(name)),
            Some(seen) => {
                let check = TopicCheck { name, expected, seen };
                findings.problems.extend(check.partitions());
                if seen.withheld {
                    withheld.push(format!("the settings of topic {name}"));
                    continue;
                }
                findings.problems.extend([check.tombstones(), check.size(), check.events()].into_iter().flatten());
                let is_uncompacted = expected.compacted && check.cleans_by("compact") == Some(false);
                findings
                    .notices
                    .extend(is_uncompacted.then(|| Notice::ExternalNotCompacted { topic: name.to_owned() }));
            }
        }
    }
    for (things, operation) in [(hidden, "Describe"), (withheld, "DescribeConfigs")] {
        let why = format!("this principal lacks {operation}");
        findings.notices.extend((!things.is_empty()).then_some(Notice::ExternalNotVerified { things, why }));
    }
}

impl TopicCheck<'_> {
    fn partitions(&self) -> Option<Problem> {
        let actual = self.seen.partitions;
        let declared = self.expected.partitions.filter(|declared| *declared != actual)?;
        Some(problem(
            self.name,
            &format!("has {actual} partitions, but is declared with {declared}"),
            "Internal topics and the check for co-partitioning rely on the declared count.",
            format!("declare `partitions: {actual}`"),
        ))
    }

    fn tombstones(&self) -> Option<Problem> {
        (self.cleans_by("compact")? && !self.expected.compacted).then(|| {
            problem(
                self.name,
                "is compacted, but is not declared so",
                "A compacted topic can hold tombstones, which the services could not decode.",
                "declare `cleanup: compact`, and handle null values".into(),
            )
        })
    }

    fn size(&self) -> Option<Problem> {
        let actual: i64 = self.value("max.message.bytes")?.parse().ok()?;
        let declared = self.expected.max_message_bytes.filter(|declared| *declared > actual)?;
        Some(problem(
            self.name,
            &format!("has `max.message.bytes` {actual}, but is declared with {declared}"),
            "Services would send batches that the brokers reject.",
            format!("declare `max.message.bytes: {actual}`, or ask the owner to raise it"),
        ))
    }

    fn events(&self) -> Option<Problem> {
        let aggregate = self.expected.aggregate.as_ref()?;
        let is_limited = |key| self.value(key).is_some_and(|limit| !limit.starts_with('-'));
        let expires = is_limited("retention.ms") || is_limited("retention.bytes");
        (expires || self.cleans_by("compact")?).then(|| {
            problem(
                self.name,
                &format!("does not retain the events of aggregate `{aggregate}` forever"),
                "The state of an aggregate is rebuilt from all of its events.",
                "ask the owner to set `cleanup.policy=delete`, `retention.ms=-1` and `retention.bytes=-1`".into(),
            )
        })
    }

    fn cleans_by(&self, policy: &str) -> Option<bool> {
        Some(self.value("cleanup.policy")?.contains(policy))
    }

    /// The effective value of a setting.
    fn value(&self, key: &str) -> Option<&String> {
        self.seen.config.get(key).or_else(|| self.seen.defaults.get(key))
    }
}

fn missing(name: &str) -> Problem {
    problem(
        name,
        "does not exist",
        "A topic with `external: true` is created by its owner, never by this manifest.",
        "check the name and the environment, have the owner create the topic, or remove `external: true`".into(),
    )
}

fn problem(name: &str, what: &str, why: &str, help: String) -> Problem {
    let (about, what) = (format!("topic/{name}"), format!("external topic `{name}` {what}"));
    Problem { about, what, why: why.into(), help, details: Vec::new() }
}
