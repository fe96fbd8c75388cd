//! Aggregates over several stages: whether their records can be put together.

use crate::diagnostic::{Diagnostic, Severity};
use crate::explain::Rule;
use crate::ir::{Aggregate, Gives, Operation, Processor, Stage, Topology};

const COGROUP: Rule = Rule {
    code: "flow::cogroup",
    severity: Severity::Error,
    summary: "A `cogroup` of a table, of stages with different keys, or of one that no function names; or a `late` behind a cogroup.",
    why: "A cogroup makes one value of all records that its streams have for a key, and each of its functions goes over those of one \
          stream. What comes too late for it is of several types, and a stage passes on one.",
    example: "\
topics: { sales: { key: string, value: long }, returns: { key: string, value: long } }
producers: { till: { topics: [sales, returns] } }
processors:
  count:
    flow:
      sales: { source: sales }
      returns: { source: returns }
      both: { cogroup: [sales, returns], aggregate: sales.count(), into: long }
",
    fix: "\
topics: { sales: { key: string, value: long }, returns: { key: string, value: long } }
producers: { till: { topics: [sales, returns] } }
processors:
  count:
    flow:
      sales: { source: sales }
      returns: { source: returns }
      all: { merge: [sales, returns] }
      both: { from: all, aggregate: count(), into: long }
",
};

pub(super) const RULES: &[Rule] = &[COGROUP];

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (_, processor) in topology.processors() {
        let gives = processor.gives();
        for stage in &processor.flow {
            findings.extend(match &stage.operation {
                Operation::Aggregate(aggregate) if stage.is_cogroup() => {
                    let finding = table(processor, stage, &gives).or_else(|| keys(processor, stage));
                    finding.or_else(|| unused(processor, stage, aggregate))
                }
                Operation::Late => late(processor, stage),
                _ => None,
            });
        }
    }
}

fn table(processor: &Processor, stage: &Stage, gives: &[Gives]) -> Option<Diagnostic> {
    let input = stage.inputs.iter().find(|input| gives[input.value.0] != Gives::Records)?;
    let table = processor.stage(input.value);
    Some(
        COGROUP
            .finding(format!("cogroup of stage `{}` reads the rows of a table", stage.name))
            .label(input.location, format!("`{}` is no stream", table.name))
            .label(table.declared, "its rows change and go away")
            .note("A cogroup takes nothing back: each change of a row would count once more.")
            .help("`join` the table with the result, or put a `to_stream` between if each change is to count"),
    )
}

fn keys(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let other = stage.inputs.iter().find(|input| processor.stage(input.value).key != stage.key)?;
    Some(
        COGROUP
            .finding(format!("stages in the cogroup of `{}` have different keys", stage.name))
            .label(other.location, "this one has other keys")
            .label(stage.inputs[0].location, "than this one")
            .note("Records belong together when their keys are equal.")
            .help("give one of them the keys of the other with a `key_by`"),
    )
}

fn unused(processor: &Processor, stage: &Stage, aggregate: &Aggregate) -> Option<Diagnostic> {
    let is_named = |position| aggregate.results.iter().any(|(_, outcome)| outcome.input() == Some(position));
    let (_, input) = stage.inputs.iter().enumerate().find(|(position, _)| !is_named(*position))?;
    let name = &processor.stage(input.value).name;
    Some(
        COGROUP
            .finding(format!("no function of stage `{}` goes over the records of `{name}`", stage.name))
            .label(input.location, "nothing is made of these")
            .note("Each of them would only pass on the same result again.")
            .help(format!("remove it here, or give a field such as `{}.count()`", name.as_str().replace('-', "_"))),
    )
}

fn late(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let cogroup = processor.inputs(stage).find(|read| read.is_cogroup())?;
    Some(
        COGROUP
            .finding(format!("stage `{}` cannot pass on what comes too late for a cogroup", stage.name))
            .label(stage.declared, "its records are of one type")
            .label(cogroup.declared, "these are those of several stages")
            .help("remove the stage, and write `late: dead_letter` in the `window`"),
    )
}
