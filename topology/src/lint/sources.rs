//! What a flow reads, against what it does with it: tables, branches, calls of other systems, and records that it writes once more.

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::expression::Expression;
use crate::ir::{Cluster, Guarantee, Operation, Processor, Service, Stage, Topic, Topology, Traffic};

/// From so many bytes a second on, a repartition is worth a word.
const HEAVY: f64 = 1e6;

/// A manifest whose processor makes counts of clicks: what the topic has besides, what the processor has, and its stages before the sink.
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
    why: "A row is gone from the topic when it has not changed for a while. A global table lacks it from the next start on, and \
          any other when it is made anew.",
    example: flow!("", "", "      counts: { table: clicks }\n"),
    fix: flow!(", retention: forever", "", "      counts: { table: clicks }\n"),
};

const UNREACHABLE: Rule = Rule {
    code: "flow::unreachable-branch",
    severity: Severity::Warning,
    summary: "A `filter` that no record can pass, because one before it has taken all that would.",
    why: "A record takes the first branch that fits. This one is mostly a copy whose condition was not changed.",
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

const ENRICHES_LATE: Rule = Rule {
    code: "flow::enrich-too-late",
    severity: Severity::Error,
    summary: "An `enrich` behind something other than a `source` and its filters.",
    why: "Calls are made ahead, for many records at a time, while the other stages take one record after the other. So what is asked \
          about has to be known as soon as a record is read.",
    example: flow!(
        "",
        "",
        "      clicks: { source: clicks }\n      twice: { from: clicks, map: event * 2, into: long }\n      counts: { from: twice, enrich: {}, into: long }\n"
    ),
    fix: flow!("", "", "      clicks: { source: clicks }\n      counts: { from: clicks, enrich: {}, into: long }\n"),
};

const HEAVY_REPARTITION: Rule = Rule {
    code: "flow::heavy-repartition",
    severity: Severity::Advice,
    summary: "A `key_by` behind which a megabyte a second or more is written to Kafka once more.",
    why: "Records of one key have to be in one partition, so the flow hands them on through a topic of its own. Brokers store, \
          replicate and send all of that again.",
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

const WEAK: Rule = Rule {
    code: "flow::once-on-one-broker",
    severity: Severity::Warning,
    summary: "A processor that is exactly once, on a cluster of somebody else, with a topic whose writes one broker can acknowledge.",
    why: "When that broker is lost, a part of a committed transaction is lost with it: results are missing, or state is behind \
          them. Kafka's advice is three replicas, and `min.insync.replicas` of two.",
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

pub(super) const RULES: &[Rule] = &[EXPIRING, UNREACHABLE, ENRICHES_LATE, HEAVY_REPARTITION, WEAK];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (service, processor) in topology.processors() {
        for stage in &processor.flow {
            findings.extend(match &stage.operation {
                Operation::Table { topic: Some(topic), .. } | Operation::Global { topic } => {
                    expiring(stage, &topology[topic.value])
                }
                Operation::Filter { predicate } => unreachable(processor, stage, predicate),
                Operation::Enrich(_) => enriches_late(processor, stage),
                _ => None,
            });
        }
        let repartitions = processor.repartitions().into_keys();
        findings.extend(repartitions.filter_map(|stage| heavy(topology, processor, processor.stage(stage))));
        findings.extend(weak(topology, service, processor));
    }
}

fn expiring(stage: &Stage, topic: &Topic) -> Option<Diagnostic> {
    let is_for_ever = topic.config.get("retention.ms").is_some_and(|retention| retention.value == "-1");
    // Who asks for both has thought of it.
    (!topic.tombstones && !is_for_ever).then(|| {
        EXPIRING
            .finding(format!("topic `{}` deletes rows that stage `{}` should keep", topic.name, stage.name))
            .label(stage.declared, format!("read as a `{}` here", stage.operation.word()))
            .label(topic.declared, "not compacted")
            .note("A row that has not changed for as long as the topic keeps records is missing when the table is read again.")
            .help("give the topic `cleanup: compact`")
    })
}

fn unreachable(processor: &Processor, stage: &Stage, predicate: &Expression) -> Option<Diagnostic> {
    let takes_all = |other: &Expression| other.text.trim() == "true" || other.words() == predicate.words();
    let branches = processor.upstream(stage).map(|(_, stage)| stage).take_while(|stage| stage.operation.chooses());
    let mut filters =
        branches.filter(|stage| matches!(stage.operation, Operation::Else)).flat_map(|stage| processor.inputs(stage));
    let earlier = filters.find_map(|filter| match &filter.operation {
        Operation::Filter { predicate } if takes_all(predicate) => Some(predicate),
        _ => None,
    })?;
    Some(
        UNREACHABLE
            .finding(format!("no record can pass stage `{}`", stage.name))
            .label(predicate.location, "nothing is left that this holds for")
            .label(earlier.location, "all of that has gone this way")
            .note("A record takes the first branch that fits.")
            .help("change one of the two conditions"),
    )
}

fn enriches_late(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let before = processor.chosen_from(stage).filter(|before| !matches!(before.operation, Operation::Source { .. }))?;
    Some(
        ENRICHES_LATE
            .finding(format!("stage `{}` cannot ask about what a `{}` passes on", stage.name, before.operation.word()))
            .label(stage.declared, "this stage asks ahead")
            .label(before.declared, "and this one has not seen the records by then")
            .note("An `enrich` reads a `source`, with nothing but `filter`, `else` and `peek` between.")
            .help(format!(
                "put it before `{}`, or write that to a topic and read it with another `source`",
                before.name
            )),
    )
}

fn heavy(topology: &Topology, processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let (_, source) =
        processor.upstream(stage).find(|(_, stage)| stage.operation.has_state() || stage.inputs.is_empty())?;
    let traffic = topology[source.operation.source()?.value].traffic.as_ref()?;
    let bytes = traffic.rate * f64::from(traffic.size.unwrap_or(Traffic::SIZE));
    (bytes >= HEAVY).then(|| {
        HEAVY_REPARTITION
            .finding(format!("records of stage `{}` are written to Kafka once more", stage.name))
            .label(stage.declared, "they go to the partitions of their new keys")
            .label(traffic.declared, format!("about {:.0} MB a second are read", bytes / 1e6))
            .note("Brokers store, replicate and send again whatever comes to this stage.")
            .help("filter and shrink records before the `key_by`, or let the producer write them with this key")
    })
}

fn weak(topology: &Topology, service: &Service, processor: &Processor) -> Option<Diagnostic> {
    let is_once = processor.has_state() || processor.reading.guarantee == Guarantee::ExactlyOnce;
    topology.environments.iter().find(|environment| is_once && matches!(environment.cluster, Cluster::External(_)))?;
    // One replica is a finding by itself, and without a setting that of the brokers holds.
    let mut written =
        service.writes().map(|topic| &topology[topic.value]).filter(|topic| topic.replication_factor.value.get() > 1);
    let (topic, place, label) = written.find_map(|topic| match topic.config.get("min.insync.replicas") {
        Some(least) if least.value == "1" => Some((topic, least.location, "one replica is enough for a write")),
        None if topic.replication_factor.value.get() == 2 => {
            Some((topic, topic.replication_factor.location, "while one of the two is away, the other is alone"))
        }
        _ => None,
    })?;
    Some(
        WEAK.finding(format!("transactions of `{}` can lose what they have written to `{}`", service.name, topic.name))
            .label(place, label)
            .label(service.declared, "this is exactly once")
            .note("When the broker is lost that has acknowledged a write alone, a part of a committed transaction is lost with it.")
            .help("write `replication_factor: 3` and `config: { min.insync.replicas: 2 }`"),
    )
}
