//! Checks the retention that `internal_topics` sets.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{InternalKind, InternalTopic, Service, Topic, Topology, format_duration};
use crate::rule::Rule;

const RETRY_RETENTION: Rule = Rule {
    code: "service::retry-retention",
    severity: Severity::Error,
    summary: "A retention of retry topics that is not longer than their delay.",
    why: "A failed record waits in a retry topic until its delay has passed. It could be deleted before it is retried.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers:
  log: { topics: [clicks], on_error: { retry_topics: [1d] }, internal_topics: { retry: { retention: 12h } } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers:
  log: { topics: [clicks], on_error: { retry_topics: [1d] }, internal_topics: { retry: { retention: 3d } } }
",
};

const REPARTITION_RETENTION: Rule = Rule {
    code: "flow::repartition-retention",
    severity: Severity::Error,
    summary: "A repartition topic with a shorter retention than a topic whose records pass through it.",
    why: "Records in a repartition topic have their event time, from which Kafka measures retention. While a processor \
          reads a backlog, older records could be deleted before they are processed, and the results would lack them.",
    example: "\
topics:
  clicks: { key: string, value: string, retention: 7d }
  counts: { key: string, value: long, cleanup: compact }
producers: { web: { topics: [clicks] } }
processors:
  counter:
    internal_topics: { repartition: { retention: 1d } }
    flow:
      clicks: { source: clicks }
      pages: { from: clicks, key_by: event }
      counted: { from: pages, aggregate: count(), into: long }
      out: { from: counted, sink: counts }
consumers: { board: { topics: [counts] } }
",
    fix: "\
topics:
  clicks: { key: string, value: string, retention: 7d }
  counts: { key: string, value: long, cleanup: compact }
producers: { web: { topics: [clicks] } }
processors:
  counter:
    internal_topics: { repartition: { retention: 8d } }
    flow:
      clicks: { source: clicks }
      pages: { from: clicks, key_by: event }
      counted: { from: pages, aggregate: count(), into: long }
      out: { from: counted, sink: counts }
consumers: { board: { topics: [counts] } }
",
};

const NO_SUCH_TOPIC: Rule = Rule {
    code: "service::no-internal-topic",
    severity: Severity::Warning,
    summary: "An entry of `internal_topics` for a kind of topic that the service does not have.",
    why: "The entry has no effect. It does not create the topic; `on_error` and the stages of a flow do.",
    example: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers: { log: { topics: [clicks], internal_topics: { dead_letter: { retention: 3d } } } }
",
    fix: "\
topics: { clicks: { value: string } }
producers: { web: { topics: [clicks] } }
consumers:
  log: { topics: [clicks], on_error: { then: dead_letter }, internal_topics: { dead_letter: { retention: 3d } } }
",
};

pub(super) const RULES: &[Rule] = &[RETRY_RETENTION, REPARTITION_RETENTION, NO_SUCH_TOPIC];

/// Kafka's default `retention.ms`.
const WEEK_MS: u128 = 7 * 86_400_000;

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for service in &topology.services {
        findings.extend(retry(topology, service));
        let own = &service.internal_retention;
        if own.is_empty() && topology.internal_retention(service, InternalKind::Repartition).is_none() {
            continue;
        }
        let topics = topology.internal_topics(service);
        findings.extend(repartition(topology, service, &topics));
        for (kind, retention) in own {
            if topics.iter().all(|topic| topic.kind != *kind) {
                let message = format!("{} `{}` has no {}", service.noun(), service.name, kind.noun());
                let finding = NO_SUCH_TOPIC.finding(message).label(retention.location, "this has no effect");
                findings.push(finding.help(format!("remove `{}` from `internal_topics`", kind.key())));
            }
        }
    }
}

fn retry(topology: &Topology, service: &Service) -> Option<Diagnostic> {
    let delay = *service.reading()?.on_error.retry_topics.last()?;
    let retention = topology.internal_retention(service, InternalKind::Retry)?;
    let (noun, name, written) = (service.noun(), &service.name, format_duration(delay));
    (retention.value.parse::<u128>().ok()? <= delay.as_millis()).then(|| {
        RETRY_RETENTION
            .finding(format!("the retry topics of {noun} `{name}` could delete a record before it is retried"))
            .label(retention.location, "their retention")
            .label(service.declared, format!("this service retries after {written}"))
            .help(format!("write a retention well above {written}, so that it also covers an outage of the service"))
    })
}

fn repartition(topology: &Topology, service: &Service, topics: &[InternalTopic]) -> Option<Diagnostic> {
    let retention = topology.internal_retention(service, InternalKind::Repartition)?;
    let millis: u128 = retention.value.parse().ok()?;
    let repartitions = topics.iter().filter(|topic| topic.kind == InternalKind::Repartition);
    let mut sources = repartitions.flat_map(|topic| &topic.sources).map(|source| &topology[*source]);
    let source = sources.find(|source| retains_longer(source, millis))?;
    let message = format!(
        "the repartition topics of processor `{}` could delete records of topic `{}` before they are processed",
        service.name, source.name
    );
    Some(
        REPARTITION_RETENTION
            .finding(message)
            .label(retention.location, "their retention")
            .label(source.declared, "this topic retains records for longer")
            .note("Records in a repartition topic have their event time, from which Kafka measures retention.")
            .help("write a retention at least as long as the topic's, or `forever`"),
    )
}

/// Whether a topic retains records for longer than `millis`. The retention of an external topic is unknown, and is
/// assumed to be shorter.
fn retains_longer(topic: &Topic, millis: u128) -> bool {
    let deletes = topic.config.get("cleanup.policy").is_none_or(|policy| policy.value.contains("delete"));
    let default = if topic.external.is_some() { 0 } else { WEEK_MS };
    let retention = topic.config.get("retention.ms").map_or(default, |it| it.value.parse().unwrap_or(u128::MAX));
    !deletes || retention > millis
}
