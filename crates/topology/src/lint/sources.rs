//! Checks how a flow uses its sources: tables, branches and repartitioning.

use crate::diagnostic::{Diagnostic, Severity};
use crate::expression::Expression;
use crate::internal::ir::{Cluster, Guarantee, Operation, Processor, Service, Stage, Topic, Topology, Traffic};
use crate::rule::Rule;

/// The throughput in bytes per second from which a repartition is reported.
const HEAVY_BYTES_PER_SECOND: f64 = 1e6;

/// An example manifest that counts clicks, given extra keys of the topic and of the processor, and the stages before
/// the sink.
macro_rules! flow {
    ($topic:literal, $more:literal, $stages:literal) => {
        concat!(
            "topics: { clicks: { key: string, value: long",
            $topic,
            " }, counts: { key: string, value: long } }\n",
            "producers: { web: { topics: [clicks] } }\n",
            "processors:\n  count:\n",
            $more,
            "    flow:\n",
            $stages,
            "      out: { from: counts, sink: counts }\n",
            "consumers: { log: { topics: [counts] } }\n",
        )
    };
}

const EXPIRING: Rule = Rule {
    code: "flow::table-expires",
    severity: Severity::Warning,
    summary: "A `table` or a `global` over a topic that deletes old records.",
    why: "Retention deletes a row that has not been updated recently. A global table loses the row at the next start, \
          and any other table when its state is rebuilt.",
    example: flow!("", "", "      counts: { table: clicks }\n"),
    fix: flow!(", retention: forever", "", "      counts: { table: clicks }\n"),
};

const UNREACHABLE: Rule = Rule {
    code: "flow::unreachable-branch",
    severity: Severity::Warning,
    summary: "A `filter` that no record can pass, because an earlier branch takes every matching record.",
    why: "A record takes the first branch that matches. The filter is usually a copy whose condition was not updated.",
    example: flow!(
        "",
        "",
        "      clicks: { source: clicks }\n      many: { from: clicks, filter: event > 9 }\n      rest: { else: many }\n      some: { from: rest, filter: event > 9 }\n      counts: { merge: [many, some] }\n"
    ),
    fix: flow!(
        "",
        "",
        "      clicks: { source: clicks }\n      many: { from: clicks, filter: event > 9 }\n      rest: { else: many }\n      some: { from: rest, filter: event > 0 }\n      counts: { merge: [many, some] }\n"
    ),
};

const HEAVY_REPARTITION: Rule = Rule {
    code: "flow::heavy-repartition",
    severity: Severity::Advice,
    summary: "A `key_by` that repartitions one megabyte per second or more.",
    why: "All records of a key must be in one partition, so the flow writes them to a repartition topic. Brokers \
          store, replicate and serve all of that data again.",
    example: flow!(
        ", traffic: { rate: 10000/s, size: 500B }",
        "",
        "      clicks: { source: clicks }\n      keyed: { from: clicks, key_by: event }\n      counts: { from: keyed, dedupe: 1m }\n"
    ),
    fix: flow!(
        ", traffic: { rate: 10000/s, size: 500B }",
        "",
        "      clicks: { source: clicks }\n      counts: { from: clicks, dedupe: 1m }\n"
    ),
};

const WEAK_DURABILITY: Rule = Rule {
    code: "flow::once-on-one-broker",
    severity: Severity::Warning,
    summary: "An exactly-once processor on an external cluster that writes to a topic where one broker alone can \
              acknowledge a write.",
    why: "If that broker is lost, part of a committed transaction is lost too: results are missing, or state lags \
          behind them. Kafka recommends three replicas with `min.insync.replicas` of two.",
    example: "\
environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"kafka.example.com:9092\"] } } }
topics: { clicks: { value: long }, copies: { value: long, replication_factor: 3, config: { min.insync.replicas: 1 } } }
producers: { web: { topics: [clicks] } }
processors:
  copy: { guarantee: exactly_once, flow: { clicks: { source: clicks }, out: { from: clicks, sink: copies } } }
consumers: { log: { topics: [copies] } }
",
    fix: "\
environments: { prod: { cluster: { provider: external, bootstrap_servers: [\"kafka.example.com:9092\"] } } }
topics: { clicks: { value: long }, copies: { value: long, replication_factor: 3, config: { min.insync.replicas: 2 } } }
producers: { web: { topics: [clicks] } }
processors:
  copy: { guarantee: exactly_once, flow: { clicks: { source: clicks }, out: { from: clicks, sink: copies } } }
consumers: { log: { topics: [copies] } }
",
};

pub(super) const RULES: &[Rule] = &[EXPIRING, UNREACHABLE, HEAVY_REPARTITION, WEAK_DURABILITY];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (service, processor) in topology.processors() {
        // For each stage, the nearest `else` that its output has passed, with only filters in between.
        let mut branches: Vec<Option<&Stage>> = Vec::with_capacity(processor.flow.len());
        for stage in &processor.flow {
            let before = |stage: &Stage| branches[stage.inputs.first()?.value.0];
            findings.extend(match &stage.operation {
                Operation::Table { topic: Some(topic), .. } | Operation::Global { topic } => {
                    expiring(stage, &topology[topic.value])
                }
                Operation::Filter { predicate } => {
                    unreachable(processor, (stage, predicate), std::iter::successors(before(stage), |it| before(it)))
                }
                _ => None,
            });
            let is_branch = matches!(stage.operation, Operation::Else);
            branches.push(if is_branch { Some(stage) } else { before(stage).filter(|_| stage.operation.chooses()) });
        }
        let repartitions = processor.repartitions().into_keys();
        findings.extend(repartitions.filter_map(|stage| heavy(topology, processor, processor.stage(stage))));
        findings.extend(weak_durability(topology, service, processor));
    }
}

fn expiring(stage: &Stage, topic: &Topic) -> Option<Diagnostic> {
    let outlasts_rows = |retention: &str| {
        let ttl = stage.ttl.as_ref().map(|ttl| ttl.value.as_millis());
        retention == "-1" || ttl.zip(retention.parse().ok()).is_some_and(|(ttl, retention)| ttl <= retention)
    };
    let is_retained = topic.config.get("retention.ms").is_some_and(|retention| outlasts_rows(&retention.value));
    // A topic with both `compact` and `delete` is not reported, because it expires its rows deliberately.
    (!topic.tombstones && !is_retained).then(|| {
        EXPIRING
            .finding(format!("topic `{}` deletes rows that stage `{}` needs", topic.name, stage.name))
            .label(stage.declared, format!("read as a `{}` here", stage.operation.word()))
            .label(topic.declared, "not compacted")
            .note("A row that is not updated within the retention period is missing when the table is read again.")
            .help("give the topic `cleanup: compact`")
    })
}

/// `branches` are the `else` stages that the records of a filter have passed.
fn unreachable<'p>(
    processor: &'p Processor,
    (stage, predicate): (&Stage, &Expression),
    branches: impl Iterator<Item = &'p Stage>,
) -> Option<Diagnostic> {
    let takes_all = |other: &Expression| other.text.trim() == "true" || other.words() == predicate.words();
    let mut filters = branches.flat_map(|stage| processor.inputs(stage));
    let earlier = filters.find_map(|filter| match &filter.operation {
        Operation::Filter { predicate } if takes_all(predicate) => Some(predicate),
        _ => None,
    })?;
    Some(
        UNREACHABLE
            .finding(format!("no record can pass stage `{}`", stage.name))
            .label(predicate.location, "no remaining record matches this condition")
            .label(earlier.location, "this branch takes all matching records")
            .note("A record takes the first branch that matches.")
            .help("change one of the two conditions"),
    )
}

fn heavy(topology: &Topology, processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    // The advice does not apply to the topic of an `enrich`.
    if matches!(stage.operation, Operation::Repartition) {
        return None;
    }
    let (_, source) =
        processor.upstream(stage).find(|(_, stage)| stage.operation.has_state() || stage.inputs.is_empty())?;
    let traffic = topology[source.operation.source()?.value].traffic.as_ref()?;
    let bytes = traffic.rate * f64::from(traffic.size.unwrap_or(Traffic::SIZE));
    (bytes >= HEAVY_BYTES_PER_SECOND).then(|| {
        HEAVY_REPARTITION
            .finding(format!("stage `{}` repartitions a large volume of data", stage.name))
            .label(stage.declared, "records are repartitioned by their new key")
            .label(traffic.declared, format!("the input is about {:.0} MB per second", bytes / 1e6))
            .note("Brokers store, replicate and serve every record that reaches this stage again.")
            .help("filter and shrink records before the `key_by`, or have the producer write them with this key")
    })
}

fn weak_durability(topology: &Topology, service: &Service, processor: &Processor) -> Option<Diagnostic> {
    let is_once = processor.has_state() || processor.reading.guarantee == Guarantee::ExactlyOnce;
    topology
        .current_environments()
        .find(|(_, environment)| is_once && matches!(environment.cluster, Cluster::External(_)))?;
    // A topic with one replica is skipped, because another rule reports it. Without `min.insync.replicas` on the topic,
    // the brokers' default is unknown, so only a topic with two replicas is reported.
    let mut written = service
        .writes()
        .map(|topic| &topology[topic.value])
        .filter(|topic| topic.external.is_none() && topic.replication_factor.value.estimate().get() > 1);
    let (topic, place, label) = written.find_map(|topic| match topic.config.get("min.insync.replicas") {
        Some(least) if least.value == "1" => Some((topic, least.location, "one replica can acknowledge a write")),
        None if topic.replication_factor.value.estimate().get() == 2 => Some((
            topic,
            topic.replication_factor.location,
            "while one replica is down, the other acknowledges writes alone",
        )),
        _ => None,
    })?;
    Some(
        WEAK_DURABILITY
            .finding(format!("committed transactions of `{}` can lose their writes to `{}`", service.name, topic.name))
            .label(place, label)
            .label(service.declared, "this processor is exactly-once")
            .note("If the only broker that acknowledged a write is lost, part of a committed transaction is lost too.")
            .help("write `replication_factor: 3` and `config: { min.insync.replicas: 2 }`"),
    )
}
