//! Checks that the inputs of a cogroup can be aggregated together.

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::{Aggregate, Gives, Operation, Processor, Stage, Topology};
use crate::rule::Rule;

const COGROUP: Rule = Rule {
    code: "flow::cogroup",
    severity: Severity::Error,
    summary: "A `cogroup` with a table as input, with different key types, or with an input that no function uses; or \
              a `late` stage on a cogroup.",
    why: "A cogroup aggregates several streams into one value per key, and each function aggregates one stream. Its \
          late records have several types, but a stage can emit only one type.",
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
                    let finding = table(processor, stage, &gives).or_else(|| keys(topology, processor, stage));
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
            .finding(format!("cogroup of stage `{}` has a table as input", stage.name))
            .label(input.location, format!("`{}` is not a stream", table.name))
            .label(table.declared, "its rows are updated and deleted")
            .note("A cogroup does not support retraction, so every update of a row would be counted again.")
            .help("`join` the table with the result, or add a `to_stream` if every update should count"),
    )
}

fn keys(topology: &Topology, processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let other = stage.inputs.iter().find(|input| !topology.is_same_key(processor.stage(input.value).key, stage.key))?;
    Some(
        COGROUP
            .finding(format!("inputs of the cogroup `{}` have different key types", stage.name))
            .label(other.location, "the key type of this input")
            .label(stage.inputs[0].location, "differs from the key type of this input")
            .note("A cogroup groups records by equal keys.")
            .help("add a `key_by` so that both inputs have the same key type"),
    )
}

fn unused(processor: &Processor, stage: &Stage, aggregate: &Aggregate) -> Option<Diagnostic> {
    let is_named = |position| aggregate.results.iter().any(|(_, outcome)| outcome.input() == Some(position));
    let (_, input) = stage.inputs.iter().enumerate().find(|(position, _)| !is_named(*position))?;
    let name = &processor.stage(input.value).name;
    Some(
        COGROUP
            .finding(format!("no function of stage `{}` aggregates the input `{name}`", stage.name))
            .label(input.location, "this input is not used")
            .note("Each record of this input would only emit the unchanged result again.")
            .help(format!("remove the input, or add a field such as `{}.count()`", name.as_str().replace('-', "_"))),
    )
}

fn late(processor: &Processor, stage: &Stage) -> Option<Diagnostic> {
    let cogroup = processor.inputs(stage).find(|read| read.is_cogroup())?;
    Some(
        COGROUP
            .finding(format!("stage `{}` cannot emit the late records of a cogroup", stage.name))
            .label(stage.declared, "a stage emits one record type")
            .label(cogroup.declared, "this cogroup has several inputs")
            .help("remove the stage, and write `late: dead_letter` in the `window`"),
    )
}
