//! Checks sinks that choose the topic or the partition of a record.

use std::collections::BTreeSet;

use syn::{Expr, Lit, LitStr, Stmt};

use crate::diagnostic::{Diagnostic, Severity};
use crate::expression::Expression;
use crate::internal::ir::{ChangelogMode, Operation, Payload, Processor, Sink, Stage, Topic, TopicId, Topology};
use crate::rule::Rule;

/// An example manifest that routes amounts by size, given the end of its sink stage, extra keys of the topic `large`,
/// and additional processors.
macro_rules! amounts {
    ($sink:literal, $large:literal, $more:literal) => {
        concat!(
            "topics:\n",
            "  amounts: { key: string, value: long }\n",
            "  small: { key: string, value: long }\n",
            "  large: { key: string, value: long",
            $large,
            " }\n",
            "producers: { till: { topics: [amounts] } }\n",
            "consumers: { log: { topics: [small, large] } }\n",
            "processors:\n  sort:\n    flow:\n      amounts: { source: amounts }\n",
            "      out:\n        from: amounts\n        sink: [small, large]\n",
            "        choose: if event < 100 { \"small\" } else { \"",
            $sink,
            "\n",
            $more,
        )
    };
}

const UNLISTED: Rule = Rule {
    code: "flow::unlisted-topic",
    severity: Severity::Error,
    summary: "A `choose` that returns a topic that its sink does not list.",
    why: "Types, ACLs and the graph are derived from the list. A record that is routed to any other topic fails.",
    example: amounts!("big\" }", "", ""),
    fix: amounts!("large\" }", "", ""),
};

const COMPACTED: Rule = Rule {
    code: "flow::partition-of-rows",
    severity: Severity::Error,
    summary: "A sink with `partition` that writes to a compacted topic.",
    why: "Compaction replaces a value only within one partition, and a tombstone has no value to compute the \
          partition from. Stale rows would never be removed.",
    example: amounts!("large\" }\n        partition: event", ", cleanup: compact", ""),
    fix: amounts!("large\" }", ", cleanup: compact", ""),
};

const PARTITIONERS_DIFFER: Rule = Rule {
    code: "flow::partitioners-differ",
    severity: Severity::Warning,
    summary: "A stage that needs its input partitioned by key, but reads a topic that a sink writes with `partition`.",
    why: "Joins, aggregations and queries expect a key in the partition that its hash selects. Records in other \
          partitions miss their join partners, and one key can be aggregated in several partitions.",
    example: amounts!(
        "large\" }\n        partition: event",
        "",
        "  count:\n    flow:\n      large: { source: large }\n      counts: { from: large, aggregate: count(), into: long }\n"
    ),
    fix: amounts!(
        "large\" }\n        partition: event",
        "",
        "  count:\n    flow:\n      large: { source: large }\n      keyed: { from: large, key_by: key }\n      counts: { from: keyed, aggregate: count(), into: long }\n"
    ),
};

const ROUTING: Rule = Rule {
    code: "flow::ambiguous-topic",
    severity: Severity::Error,
    summary: "A sink with several topics and no `choose`, whose records cannot be routed by their types.",
    why: "Without `choose`, each record goes to the one topic that has its type. That needs an append-only input with several \
          types, such as a `process` with a list in `into`.",
    example: "\
topics: { amounts: { value: long }, small: { value: long }, large: { value: long } }
producers: { till: { topics: [amounts] } }
consumers: { log: { topics: [small, large] } }
processors: { sort: { flow: { amounts: { source: amounts }, out: { from: amounts, sink: [small, large] } } } }
",
    fix: amounts!("large\" }", "", ""),
};

pub(super) const RULES: &[Rule] = &[UNLISTED, ROUTING, COMPACTED, PARTITIONERS_DIFFER];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let processors = topology.processors().map(|(_, processor)| processor);
    for (processor, stage) in
        processors.flat_map(|processor| processor.flow.iter().map(move |stage| (processor, stage)))
    {
        let Operation::Sink(sink) = &stage.operation else { continue };
        findings.extend(unlisted(topology, stage, sink));
        findings.extend(routing(topology, (processor, stage), sink));
        let Some(partition) = &sink.partition else { continue };
        for topic in &sink.topics {
            let finding = compacted(stage, partition, &topology[topic.value]);
            findings.extend(finding.or_else(|| partitioners_differ(topology, partition, topic.value)));
        }
    }
}

fn unlisted(topology: &Topology, stage: &Stage, sink: &Sink) -> Option<Diagnostic> {
    let choice = sink.choice.as_ref()?;
    let syntax = choice.parse().ok()?;
    let is_listed = |name: &str| sink.topics.iter().any(|topic| topology[topic.value].name.as_str() == name);
    let name = string_literals(&syntax).into_iter().find(|text| !is_listed(&text.value()))?;
    Some(
        UNLISTED
            .finding(format!("stage `{}` chooses topic `{}`, which its sink does not list", stage.name, name.value()))
            .label(choice.locate(name.span().byte_range()), "this name")
            .label(sink.topics[0].location, "the listed topics")
            .note("A record that is routed to this topic would fail.")
            .help("correct the name, or add the topic to the list"),
    )
}

fn routing(topology: &Topology, (processor, stage): (&Processor, &Stage), sink: &Sink) -> Option<Diagnostic> {
    let input = stage.inputs.first().filter(|_| sink.routes_by_type())?;
    let (from, place) = (processor.stage(input.value), sink.topics[0].location);
    let finding = |message: String| ROUTING.finding(message).label(place, "the listed topics");
    if !matches!(from.value, Payload::OneOf(_))
        || processor.changelog_modes()[input.value.0] != ChangelogMode::AppendOnly
    {
        return Some(
            finding(format!("stage `{}` has several topics, but no `choose`", stage.name))
                .label(input.location, "only an append-only input with several types is routed by type")
                .help("add `choose: EXPRESSION`"),
        );
    }
    let counts = topology.schemas_of(from.value).into_iter().map(|id| (id, topology.topics_with(sink, id).len()));
    let (schema, count) = counts.into_iter().find(|(_, count)| *count != 1)?;
    let (name, topics) = (&topology[schema].name, if count == 0 { "no topic" } else { "several topics" });
    Some(
        finding(format!("stage `{}` has {topics} for records of `{name}`", stage.name))
            .label(input.location, format!("this input can be a `{name}`"))
            .help("list exactly one topic for each type"),
    )
}

/// The string literals that an expression can evaluate to.
fn string_literals(expression: &Expr) -> Vec<&LitStr> {
    fn of_block(block: &syn::Block) -> Vec<&LitStr> {
        if let Some(Stmt::Expr(last, None)) = block.stmts.last() { string_literals(last) } else { Vec::new() }
    }
    match expression {
        Expr::Lit(syn::ExprLit { lit: Lit::Str(text), .. }) => vec![text],
        Expr::Block(block) => of_block(&block.block),
        Expr::Match(cases) => cases.arms.iter().flat_map(|arm| string_literals(&arm.body)).collect(),
        Expr::If(branch) => {
            let otherwise = branch.else_branch.iter().flat_map(|(_, otherwise)| string_literals(otherwise));
            of_block(&branch.then_branch).into_iter().chain(otherwise).collect()
        }
        _ => Vec::new(),
    }
}

fn compacted(stage: &Stage, partition: &Expression, topic: &Topic) -> Option<Diagnostic> {
    topic.tombstones.then(|| {
        COMPACTED
            .finding(format!(
                "stage `{}` uses custom partitioning for the compacted topic `{}`",
                stage.name, topic.name
            ))
            .label(partition.location, "a key can go to several partitions")
            .label(topic.declared, "compaction retains the last value of each key in each partition")
            .note("Stale and deleted rows would never be removed.")
            .help("remove `partition`")
    })
}

fn partitioners_differ(topology: &Topology, partition: &Expression, topic: TopicId) -> Option<Diagnostic> {
    let stage = topology.processors().find_map(|(_, processor)| needs_keys_of(processor, topic))?;
    Some(
        PARTITIONERS_DIFFER
            .finding(format!("stage `{}` needs topic `{}` to be partitioned by key", stage.name, topology[topic].name))
            .label(stage.declared, "this stage expects the default partitioning")
            .label(partition.location, "custom partitioning is set here")
            .note("Records with the same key could be processed by different tasks.")
            .help("read the topic with `source` and repartition it with `key_by: key`, or remove `partition`"),
    )
}

/// The first stage that needs `topic` to be partitioned by key, and has no `key_by` between the topic and itself.
fn needs_keys_of(processor: &Processor, topic: TopicId) -> Option<&Stage> {
    let mut in_place: BTreeSet<usize> = BTreeSet::new();
    for (index, stage) in processor.flow.iter().enumerate() {
        let reads = stage.operation.source().is_some_and(|source| source.value == topic)
            || stage.inputs.iter().any(|input| in_place.contains(&input.value.0));
        match &stage.operation {
            Operation::KeyBy { .. } | Operation::Global { .. } => {}
            operation if reads && (operation.needs_keys() || operation.has_state()) => return Some(stage),
            _ => in_place.extend(reads.then_some(index)),
        }
    }
    None
}
