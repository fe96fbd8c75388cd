//! Checks the declared topic that a consumer names under `dead_letters`.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{DEFAULT_MAX_MESSAGE_BYTES, Service, Then, Topic, Topology};
use crate::rule::Rule;

macro_rules! with_dead_letters {
    ($cleanup:literal) => {
        concat!(
            "topics:\n  clicks: { key: string, value: string }\n",
            "  failed: { key: bytes, value: bytes, cleanup: ",
            $cleanup,
            " }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "consumers: { log: { topics: [clicks], on_error: { then: dead_letter }, dead_letters: failed } }\n"
        )
    };
}

const UNUSABLE: Rule = Rule {
    code: "service::unusable-dead-letters",
    severity: Severity::Error,
    summary: "A topic under `dead_letters` that would not receive, or not keep, the failed records.",
    why: "Only `then: dead_letter` writes dead letters. Compaction deletes a dead letter when another one has its key, \
          and a consumer that reads its own dead letters fails on them for ever.",
    example: with_dead_letters!("compact"),
    fix: with_dead_letters!("delete"),
};

pub(super) const RULES: &[Rule] = &[UNUSABLE];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    findings.extend(topology.services.iter().filter_map(|service| unusable(topology, service)));
}

fn unusable(topology: &Topology, service: &Service) -> Option<Diagnostic> {
    let named = service.dead_letters()?;
    let topic = &topology[named.value];
    let (label, help) = if service.reading()?.on_error.then != Then::DeadLetter {
        ("no record is dead-lettered", "add `on_error: { then: dead_letter }`, or remove `dead_letters`")
    } else if service.reads().any(|read| read.value == named.value) {
        ("the consumer also reads this topic", "name another topic")
    } else if topic.tombstones {
        ("this topic is compacted", "name a topic with `cleanup: delete`")
    } else if topic.external.is_none()
        && service.reads().any(|read| size_limit(&topology[read.value]) > size_limit(topic))
    {
        (
            "this topic would refuse large records of an input",
            "give it the `max.message.bytes` of that input, and 64 KiB more",
        )
    } else {
        return None;
    };
    let message = format!("topic `{}` cannot be the dead-letter topic of `{}`", topic.name, service.name);
    Some(UNUSABLE.finding(message).label(named.location, label).help(help))
}

fn size_limit(topic: &Topic) -> u64 {
    let declared = topic.config.get("max.message.bytes").and_then(|limit| limit.value.parse().ok());
    declared.unwrap_or(DEFAULT_MAX_MESSAGE_BYTES)
}
