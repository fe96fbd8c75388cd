//! Checks the use of external topics.

use std::collections::BTreeSet;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Topic, TopicId, Topology};
use crate::rule::Rule;

const UNKNOWN_PARTITIONS: Rule = Rule {
    code: "topic::unknown-partitions",
    severity: Severity::Error,
    summary: "An external topic without `partitions` that a stateful processor or a retrying service reads.",
    why: "Changelog, repartition and retry topics get the partition count of their input, and joined topics must be \
          co-partitioned. `plan` verifies the declared count against the cluster.",
    example: "\
topics:
  clicks: { external: true, key: string, value: string }
  counts: { key: string, value: long, cleanup: compact }
processors:
  counter:
    flow:
      clicks: { source: clicks }
      counted: { from: clicks, aggregate: count(), into: long }
      out: { from: counted, sink: counts }
consumers: { board: { topics: [counts] } }
",
    fix: "\
topics:
  clicks: { external: true, key: string, value: string, partitions: 12 }
  counts: { key: string, value: long, cleanup: compact }
processors:
  counter:
    flow:
      clicks: { source: clicks }
      counted: { from: clicks, aggregate: count(), into: long }
      out: { from: counted, sink: counts }
consumers: { board: { topics: [counts] } }
",
};

pub(super) const RULES: &[Rule] = &[UNKNOWN_PARTITIONS];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut reported: BTreeSet<TopicId> = BTreeSet::new();
    for service in &topology.services {
        let events = service.writes().filter(|_| service.is_aggregate());
        let topics = service.reads_as_group().chain(events);
        let mut unknown = topics.filter(|topic| topology[topic.value].known_partitions().is_none()).peekable();
        let has_retry_topics = || service.reading().is_some_and(|reading| !reading.on_error.retry_topics.is_empty());
        if unknown.peek().is_none() || (topology.flow_topics(service).is_empty() && !has_retry_topics()) {
            continue;
        }
        for topic in unknown.filter(|topic| reported.insert(topic.value)) {
            let Topic { name, declared, .. } = &topology[topic.value];
            findings.push(
                UNKNOWN_PARTITIONS
                    .finding(format!("the partition count of the external topic `{name}` is not declared"))
                    .label(*declared, "no `partitions` here")
                    .label(topic.location, format!("the internal topics of `{}` need the same count", service.name))
                    .help("add `partitions` with the count that the topic has; `topology plan` verifies it"),
            );
        }
    }
}
