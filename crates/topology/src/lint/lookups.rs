//! Finds stream-table joins whose records may not find the row that was valid at their event time.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{EventTime, Operation, Processor, Stage, StageId, Topology};
use crate::rule::Rule;

/// An example manifest that joins orders with prices.
macro_rules! prices {
    ($orders:literal, $prices:literal, $more:literal) => {
        concat!(
            "topics:\n  orders: { key: string, value: long }\n  prices: { key: string, value: long, cleanup: compact }\n",
            "  priced: { key: string, value: long }\nproducers: { web: { topics: [orders, prices] } }\n",
            "processors:\n  price:\n    flow:\n      orders: { source: orders",
            $orders,
            " }\n      prices: { table: prices",
            $prices,
            " }\n      priced: { from: orders, join: prices, map: other, into: long }\n",
            $more,
            "consumers: { log: { topics: [priced] } }\n",
        )
    };
}

const MIXED_TIME: Rule = Rule {
    code: "flow::table-without-event-time",
    severity: Severity::Warning,
    summary: "A stream with `time` that is joined with a table without `time`.",
    why: "A record is joined with the row that the table had at its event time. Without `time`, a row becomes valid \
          at its Kafka timestamp. On a backlog, older events therefore miss the rows of a table that was loaded \
          later.",
    example: prices!(", time: event", "", "      out: { from: priced, sink: priced }\n"),
    fix: prices!(", time: event", ", time: 1i64", "      out: { from: priced, sink: priced }\n"),
};

const LOOP: Rule = Rule {
    code: "flow::lookup-in-loop",
    severity: Severity::Warning,
    summary: "A stream-table join in which one input is repartitioned from records that the other input's task \
              processes.",
    why: "The task cannot wait for its own output, so it cannot merge the two sides by event time. On a backlog the \
          table is then ahead of the stream, or behind it.",
    example: prices!(
        "",
        "",
        "      by-price: { from: priced, key_by: event.to_string() }\n      \
         again: { from: by-price, join: prices, map: other, into: long }\n      out: { from: again, sink: priced }\n"
    ),
    fix: prices!(
        "",
        "",
        "      all-prices: { global: prices }\n      \
         again: { from: priced, join: all-prices, on: event.to_string(), map: other, into: long }\n      \
         out: { from: again, sink: priced }\n"
    ),
};

pub(super) const RULES: &[Rule] = &[MIXED_TIME, LOOP];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        let EventTime { lookups, unordered_lookups, mutual_lookups, .. } = processor.event_time();
        findings.extend(lookups.into_iter().filter_map(|join| mixed_time(processor, processor.stage(join))));
        findings.extend(unordered_lookups.into_iter().map(|join| in_loop(processor.stage(join))));
        findings.extend(mutual_lookups.into_iter().map(|join| mutual(processor.stage(join))));
    }
}

/// The stages that read a partitioned topic, among a stage and those upstream of it.
fn sources(processor: &Processor, stage: StageId) -> impl Iterator<Item = &Stage> {
    let upstream = processor.leading_to(stage).into_iter().map(|id| processor.stage(id));
    upstream.filter(|stage| stage.operation.source().is_some() && !matches!(stage.operation, Operation::Global { .. }))
}

fn mixed_time(processor: &Processor, join: &Stage) -> Option<Diagnostic> {
    let [stream, table] = &join.inputs[..] else { return None };
    let stream = sources(processor, stream.value).find(|source| source.time.is_some())?;
    let table = sources(processor, table.value).find(|source| source.time.is_none())?;
    Some(
        MIXED_TIME
            .finding(format!(
                "stage `{}` compares the event time of `{}` with Kafka timestamps",
                join.name, stream.name
            ))
            .label(table.declared, "each row becomes valid at its Kafka timestamp")
            .label(stream.declared, "these records use the event time from `time`")
            .note("On a backlog, an event that is older than the timestamp of a row does not find that row.")
            .help(format!(
                "give stage `{}` the time from which a row is valid, such as `time: updated_at`, or `time: 1i64` to \
                 join every record with the latest row",
                table.name
            )),
    )
}

fn in_loop(join: &Stage) -> Diagnostic {
    LOOP.finding(format!("stage `{}` cannot merge its stream and its table by event time", join.name))
        .label(join.declared, "one side is repartitioned from records that this task processes")
        .note("On a backlog, a record then finds a row that is newer or older than the record.")
        .help("join a `global` table, or read the table from a copy of its topic, which gets separate tasks")
}

fn mutual(join: &Stage) -> Diagnostic {
    LOOP.finding(format!("stage `{}` misses a row that has the same event time as its record", join.name))
        .label(join.declared, "another join has its stream as the table, and its table as the stream")
        .note("Of two records with the same event time, only one can be processed first.")
        .help("move one of the two joins to a second processor that reads the same topics")
}
