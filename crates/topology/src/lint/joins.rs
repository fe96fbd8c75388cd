//! Checks joins: their inputs, key types, windows and co-partitioning.

use std::collections::BTreeMap;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{
    ChangelogMode, Gives, Input, Join, JoinKind, Operation, Part, Payload, Processor, Stage, StageId, Topic, Topology,
};
use crate::rule::Rule;
use crate::source::Spanned;

/// An example manifest that joins clicks with the names of pages.
macro_rules! pages {
    ($partitions:literal, $key:literal, $pages:literal, $named:literal) => {
        concat!(
            "topics:\n",
            "  clicks: { key: string, value: string, partitions: 6 }\n",
            "  pages: { key: ",
            $key,
            ", value: string, cleanup: compact, partitions: ",
            $partitions,
            " }\n",
            "  named: { key: string, value: string }\n",
            "producers: { web: { topics: [clicks, pages] } }\n",
            "processors:\n",
            "  name:\n",
            "    flow:\n",
            "      clicks: { source: clicks }\n",
            "      pages: { ",
            $pages,
            ": pages }\n",
            "      both: { from: clicks, join: pages, into: string, map: other",
            $named,
            " }\n",
            "      out: { from: both, sink: named }\n",
            "consumers: { log: { topics: [named] } }\n",
        )
    };
}

const VALID: &str = pages!("6", "string", "table", "");

const NO_TIME: Rule = Rule {
    code: "flow::join-without-time",
    severity: Severity::Error,
    summary: "A stream-stream join without a join window (`within`).",
    why: "A stream can have any number of records per key. Without a join window, every record would have to be \
          buffered forever.",
    example: pages!("6", "string", "source", ""),
    fix: VALID,
};

const TABLE_TIME: Rule = Rule {
    code: "flow::join-with-time",
    severity: Severity::Error,
    summary: "An `outer` stream-table join, or a join with a table that has `within`.",
    why: "A table has one current value per key, so a join window does not apply. In a stream-table join, only \
          records of the stream trigger results.",
    example: pages!("6", "string", "table", ", within: 1m"),
    fix: VALID,
};

/// An example manifest that joins people with their towns.
macro_rules! towns {
    ($names:literal, $towns:literal) => {
        concat!(
            "topics:\n",
            "  names: { key: string, value: string, cleanup: compact, partitions: 6 }\n",
            "  towns: { key: string, value: string, cleanup: compact, partitions: 6 }\n",
            "  labels: { key: string, value: string }\n",
            "producers: { office: { topics: [names, towns] } }\n",
            "processors:\n",
            "  label:\n",
            "    flow:\n",
            "      names: { ",
            $names,
            ": names }\n",
            "      by-town: { from: names, key_by: event }\n",
            "      towns: { ",
            $towns,
            ": towns }\n",
            "      both: { from: by-town, join: towns, into: string, map: other }\n",
            "      out: { from: both, sink: labels }\n",
            "consumers: { post: { topics: [labels] } }\n",
        )
    };
}

const GROUPS: Rule = Rule {
    code: "flow::join-of-groups",
    severity: Severity::Error,
    summary: "A join whose input is a re-keyed table.",
    why: "After a `key_by`, several rows can have the same key, and a row whose key changes leaves a stale row under \
          its old key.",
    example: towns!("table", "table"),
    fix: towns!("source", "table"),
};

const REFERENCE: Rule = Rule {
    code: "flow::join-on",
    severity: Severity::Error,
    summary: "A foreign-key join (`on`) that is `outer`, or whose inputs are not two tables.",
    why: "`on` is the foreign key by which a row references a row of the other table. To join a stream by another \
          key, re-key it with `key_by`.",
    example: pages!("6", "string", "table", ", on: event"),
    fix: VALID,
};

const GLOBAL: Rule = Rule {
    code: "flow::global-table",
    severity: Severity::Error,
    summary: "A global table that is used other than as the lookup side of a join with a stream.",
    why: "Every instance has a full copy of a global table for lookups. If the table emitted its rows, each row would \
          be emitted once per instance.",
    example: towns!("table", "global"),
    fix: towns!("source", "global"),
};

const GRACE: Rule = Rule {
    code: "flow::join-grace",
    severity: Severity::Error,
    summary: "`grace` on a join that is not between a stream and a versioned table with enough `history`.",
    why: "The join delays each record, and then looks up the row that was valid at the record's event time. A table without \
          history has only its latest row.",
    example: pages!("6", "string", "table", ", grace: 1m"),
    fix: VALID,
};

const KEYS: Rule = Rule {
    code: "flow::join-keys",
    severity: Severity::Error,
    summary: "A join of stages with different key types.",
    why: "A join matches records with equal keys.",
    example: pages!("6", "long", "table", ""),
    fix: VALID,
};

const PARTITIONS: Rule = Rule {
    code: "flow::not-co-partitioned",
    severity: Severity::Error,
    summary: "Topics that must be co-partitioned but have different partition counts.",
    why: "A key maps to the same partition in two topics only if their partition counts are equal. Otherwise records \
          with the same key are processed by different tasks.",
    example: pages!("4", "string", "table", ""),
    fix: VALID,
};

pub(super) const RULES: &[Rule] = &[NO_TIME, TABLE_TIME, GROUPS, REFERENCE, GLOBAL, GRACE, KEYS, PARTITIONS];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        let (modes, gives) = (processor.changelog_modes(), processor.gives());
        for (stage, mode) in processor.flow.iter().zip(&modes) {
            findings.extend(global(processor, stage, &gives));
            let Operation::Join(join) = &stage.operation else { continue };
            let [left, right] = &stage.inputs[..] else { continue };
            // Without `within`, an aggregate is joined as the table of its results.
            let is_table = [mode.is_queryable(), join.within.is_none() && modes[right.value.0].is_queryable()];
            let sides = [(left, is_table[0]), (right, is_table[1])].map(|(input, is_table)| {
                (processor.stage(input.value), if is_table { Gives::Rows } else { gives[input.value.0] })
            });
            let [(left, _), (right, _)] = sides;
            let finding = groups(stage, sides).or_else(|| reference(stage, join, sides));
            let finding =
                finding.or_else(|| time(stage, join, sides)).or_else(|| grace(processor, stage, join, &modes));
            findings.extend(finding.or_else(|| keys(topology, stage, left, right).filter(|_| join.on.is_none())));
        }
        if processor.flow.iter().any(|stage| stage.operation.needs_keys()) {
            findings.extend(processor.parts().iter().filter_map(|part| partitions(topology, processor, part)));
        }
    }
}

fn groups(stage: &Stage, sides: [(&Stage, Gives); 2]) -> Option<Diagnostic> {
    let (side, _) = sides.into_iter().find(|(_, gives)| *gives == Gives::Groups)?;
    Some(
        GROUPS
            .finding(format!("stage `{}` joins a re-keyed table", stage.name))
            .label(stage.declared, "the join")
            .label(side.declared, "several rows can have the same key here")
            .note("A join needs one row for each key.")
            .help("aggregate the rows of each key with an `aggregate`, or read the topic with `source`"),
    )
}

/// Reports a stage that uses a global table other than as the lookup side of a stream's join.
fn global(processor: &Processor, stage: &Stage, gives: &[Gives]) -> Option<Diagnostic> {
    let is_global =
        |input: &&Spanned<StageId>| matches!(processor.stage(input.value).operation, Operation::Global { .. });
    let table = stage.inputs.iter().find(is_global)?;
    let from = stage.inputs.first()?;
    if matches!(&stage.operation, Operation::Join(join) if join.is_global) && gives[from.value.0] == Gives::Records {
        return None;
    }
    let name = &processor.stage(table.value).name;
    Some(
        GLOBAL
            .finding(format!("stage `{}` uses the global table `{name}` other than for a lookup", stage.name))
            .label(table.location, "every instance has a full copy")
            .label(stage.declared, "this stage would receive each row once per instance")
            .help("`join` a stream with the global table, or read its topic with `table`"),
    )
}

fn reference(stage: &Stage, join: &Join, sides: [(&Stage, Gives); 2]) -> Option<Diagnostic> {
    let on = join.on.as_ref().filter(|_| !join.is_global)?;
    let finding = |what: &str| REFERENCE.finding(format!("`on` of stage `{}` {what}", stage.name));
    if let Some((side, _)) = sides.iter().find(|(_, gives)| *gives != Gives::Rows) {
        return Some(
            finding("needs two tables")
                .label(on.location, "a foreign-key join")
                .label(side.declared, "this is a stream")
                .help("re-key the stream with a `key_by` before the join, or read both topics with `table`"),
        );
    }
    (join.kind.value == JoinKind::Outer).then(|| {
        finding("cannot be used with `outer`")
            .label(join.kind.location, "`outer` here")
            .label(on.location, "any number of rows, or none, can reference a row of the other table")
            .help("write `kind: left`")
    })
}

fn time(stage: &Stage, join: &Join, [(_, left), (other, right)]: [(&Stage, Gives); 2]) -> Option<Diagnostic> {
    let is_table = right == Gives::Rows;
    let place = stage.inputs.last()?.location;
    match (is_table, &join.within) {
        (false, None) => Some(
            NO_TIME
                .finding(format!("stream-stream join of stage `{}` has no join window", stage.name))
                .label(place, format!("`{}` is a stream", other.name))
                .label(other.declared, "declared here")
                .help(
                    "add a join window such as `within: 10m`, or join a table: read a topic with `table`, or convert \
                     a stage with `to_table`",
                ),
        ),
        (true, Some(_)) => Some(
            TABLE_TIME
                .finding(format!("join of stage `{}` has `within`, but joins a table", stage.name))
                .label(place, format!("`{}` is a table", other.name))
                .note("A table has one current value per key, so a join window does not apply.")
                .help("remove `within`, or read the topic with `source`"),
        ),
        (true, None) if join.kind.value == JoinKind::Outer && left != Gives::Rows => Some(
            TABLE_TIME
                .finding(format!("stream-table join of stage `{}` cannot be an outer join", stage.name))
                .label(join.kind.location, "`outer` here")
                .label(other.declared, "the table")
                .note("Only records of the stream trigger results, so unmatched rows of the table are never emitted.")
                .help("write `kind: left`"),
        ),
        _ => None,
    }
}

fn grace(processor: &Processor, stage: &Stage, join: &Join, modes: &[ChangelogMode]) -> Option<Diagnostic> {
    let (grace, [left, right]) = (join.grace.as_ref()?, &stage.inputs[..]) else { return None };
    let finding = |what: &str| {
        GRACE.finding(format!("`grace` of stage `{}` {what}", stage.name)).label(grace.location, "the grace period")
    };
    if join.within.is_some() {
        return Some(
            finding("must be inside `within`").help("write `within: { before: ..., after: ..., grace: ... }`"),
        );
    }
    if modes[left.value.0] != ChangelogMode::AppendOnly {
        let finding = finding("needs a stream in `from`").label(left.location, "this input is updating");
        return Some(finding.help("remove `grace`, or read the input through a `to_stream`"));
    }
    let has_history = |table: &&Stage| matches!(table.operation, Operation::Table { history: Some(history), .. } if history >= grace.value);
    let table =
        processor.stores_of(right.value).into_iter().map(|id| processor.stage(id)).find(|table| !has_history(table))?;
    Some(
        finding("needs a table whose `history` is at least as long")
            .label(table.declared, "this stage does not retain earlier rows for that long")
            .note("A delayed record must find the row that was valid at its event time.")
            .help("join a `table` or `to_table` stage with `history`"),
    )
}

fn keys(topology: &Topology, stage: &Stage, left: &Stage, right: &Stage) -> Option<Diagnostic> {
    let is_keyless = left.key == Payload::Nothing;
    (!topology.is_same_key(left.key, right.key) || is_keyless).then(|| {
        let help = match right.key {
            Payload::Schema(key) if topology.is_plain_key(right.key) => format!(
                "name the foreign key of a table with `on`, or give a stream a `key_by` with `into: {}`",
                topology[key].name
            ),
            _ => "add a `key_by` before the join so that both inputs have the same key type".to_owned(),
        };
        let what = if is_keyless { "have no keys" } else { "have different key types" };
        KEYS.finding(format!("cannot join stages `{}` and `{}`: they {what}", left.name, right.name))
            .label(stage.declared, "the join")
            .label(left.declared, "the left input")
            .label(right.declared, "the right input")
            .help(help)
    })
}

fn partitions(topology: &Topology, processor: &Processor, part: &Part) -> Option<Diagnostic> {
    if !part.stages.iter().any(|stage| processor.stage(*stage).operation.needs_keys()) {
        return None;
    }
    let mut by_count: BTreeMap<u32, &Topic> = BTreeMap::new();
    for input in &part.inputs {
        if let Input::Topic(topic, _) = input {
            let topic = &topology[*topic];
            // Another rule reports an unknown partition count.
            by_count.entry(topic.known_partitions()?.get()).or_insert(topic);
        }
    }
    let (few, many) = (by_count.pop_first()?, by_count.pop_last()?);
    Some(
        PARTITIONS
            .finding(format!(
                "topics `{}` and `{}` must be co-partitioned, but have different partition counts",
                few.1.name, many.1.name
            ))
            .label(few.1.partitions.location, format!("{} partitions", few.0))
            .label(many.1.partitions.location, format!("{} partitions", many.0))
            .note("A key maps to the same partition in both topics only if their partition counts are equal.")
            .help(
                "give both topics the same number of partitions, or repartition the stream with `key_by: key`; \
                 numeric keys also need `into: int` or `into: long`",
            ),
    )
}
