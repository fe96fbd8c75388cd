//! Finds the state that becomes wrong when a processor reads its sources again, in a replay or after a reset.

use std::collections::BTreeSet;

use codec::flow_record::TopicGraph;

use super::flow_record::{links, without_links};
use crate::internal::ir::{ChangelogMode, Function, Join, Operation, Outcome, Processor, Service, StageId, Topology};

/// A changelog or sink whose records depend on the earlier rows of a `table`, which compaction removes.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TableLookup {
    /// The topic of the table.
    pub table: String,
    /// The changelog of the table, if a join looks its rows up by key. `None` if the flow reads its updates.
    pub store: Option<String>,
    /// The changelog or sink.
    pub dependent: String,
}

/// The uses of earlier table rows. A table join or an aggregation that retracts needs only the current rows.
pub fn table_lookups(topology: &Topology, service: &Service) -> BTreeSet<TableLookup> {
    let mut lookups = BTreeSet::new();
    let Some(processor) = service.processor() else { return lookups };
    let internal = topology.flow_topics(service);
    let outputs = |id: StageId| -> Vec<String> {
        let changelogs = internal.iter().filter(|topic| topic.role.is_changelog() && topic.role.stage() == id);
        let sinks = processor.stage(id).operation.sinks().iter().map(|topic| &topology[topic.value].name);
        changelogs.map(|topic| &topic.name).chain(sinks).map(ToString::to_string).collect()
    };
    for (index, tables) in earlier_rows(processor).into_iter().enumerate() {
        for (table, is_by_key) in tables {
            let Some(topic) = processor.stage(table).operation.source() else { continue };
            lookups.extend(outputs(StageId(index)).into_iter().map(|dependent| TableLookup {
                table: topology[topic.value].name.to_string(),
                store: outputs(table).pop().filter(|_| is_by_key),
                dependent,
            }));
        }
    }
    lookups
}

/// The sinks that a processor derives from the records of a source.
pub fn sinks_from(topology: &Topology, processor: &Processor, source: &str) -> BTreeSet<String> {
    let own = links(topology).into_iter().filter(|link| link.group == processor.reading.group.as_str());
    own.filter(|link| link.input == source).map(|link| link.output).collect()
}

/// Pairs of a processor and a stage that accumulates the records of a topic, directly or through other processors.
pub fn stores_downstream(topology: &Topology, topic: &str) -> BTreeSet<(String, String)> {
    let links = links(topology);
    let graph = TopicGraph::downstream(&links);
    let reached = graph.reachable([topic]);
    let mut stores = BTreeSet::new();
    for (service, processor) in topology.processors() {
        let sources = without_links(topology, service, processor).stage_sources;
        for stage in processor.flow.iter().filter(|stage| !ignores_repeats(&stage.operation)) {
            if sources.iter().any(|(origin, source)| origin == stage.origin().as_str() && reached.contains(&**source)) {
                stores.insert((service.name.to_string(), stage.name.to_string()));
            }
        }
    }
    stores
}

/// Whether a stage accumulates nothing from records that it gets again, in their original order.
fn ignores_repeats(operation: &Operation) -> bool {
    let is_idempotent = |outcome: &Outcome| match outcome {
        Outcome::Function { function, ranking, .. } => match function {
            Function::Min
            | Function::Max
            | Function::First
            | Function::Last
            | Function::CountDistinct
            | Function::CollectSet => true,
            Function::MinBy | Function::MaxBy => ranking.as_ref().is_some_and(|ranking| ranking.limit.is_none()),
            Function::Count | Function::Sum | Function::Average | Function::Collect | Function::Fold => false,
        },
        Outcome::Shared(_) => true,
    };
    match operation {
        Operation::Aggregate(aggregate) => aggregate.results.iter().all(|(_, outcome)| is_idempotent(outcome)),
        // These only drop, delay or map records.
        Operation::Dedupe { .. }
        | Operation::Suppress { .. }
        | Operation::Reorder { .. }
        | Operation::Enrich(..)
        | Operation::Join(Join { within: None, .. }) => true,
        _ => false,
    }
}

/// For each stage, the tables on whose earlier rows it depends, and whether a join has looked those up by key.
fn earlier_rows(processor: &Processor) -> Vec<BTreeSet<(StageId, bool)>> {
    let modes = processor.changelog_modes();
    // For each stage, the tables of whose current rows its output is a function.
    let mut current = vec![BTreeSet::<StageId>::new(); processor.flow.len()];
    let mut earlier = vec![BTreeSet::<(StageId, bool)>::new(); processor.flow.len()];
    for (index, stage) in processor.flow.iter().enumerate() {
        if matches!(stage.operation, Operation::Table { topic: Some(_), .. }) {
            current[index].insert(StageId(index));
        }
        for (side, input) in stage.inputs.iter().map(|input| input.value).enumerate() {
            earlier[index] = &earlier[index] | &earlier[input.0];
            if reads_earlier_rows(processor, StageId(index), &modes) {
                let is_lookup =
                    side == 1 && matches!(stage.operation, Operation::Join(Join { within: None, on: None, .. }));
                let stores = if is_lookup { processor.stores_of(input) } else { BTreeSet::new() };
                earlier[index].extend(current[input.0].iter().map(|table| (*table, stores.contains(table))));
            } else {
                current[index] = &current[index] | &current[input.0];
            }
        }
    }
    earlier
}

fn reads_earlier_rows(processor: &Processor, id: StageId, modes: &[ChangelogMode]) -> bool {
    match &processor.stage(id).operation {
        Operation::Sink(_) => false,
        Operation::Aggregate(aggregate) => aggregate.window.is_some() || !processor.applies_retractions(id, modes),
        _ => modes[id.0].retractable().is_none(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stage_that_accumulates_counts_repeats() {
        let manifest = "\
topology: shop
version: 1
topics:
  sales: { key: string, value: long }
processors:
  report:
    flow:
      sales:  { source: sales }
      first:  { from: sales, aggregate: first(event), into: long }
      last:   { from: sales, aggregate: last(event), into: long }
      best:   { from: sales, aggregate: 'max_by(event, event)', into: long }
      calm:   { from: sales, suppress: 1m }
      unique: { from: sales, dedupe: 1h }
      count:  { from: unique, aggregate: count(), into: long }
";
        let read = |_: &str| Err(std::io::Error::other("there are no other files"));
        let topology =
            crate::internal::load::load("topology.yaml", manifest, &read).topology.expect("the manifest is valid");
        assert_eq!(stores_downstream(&topology, "sales"), BTreeSet::from([("report".to_owned(), "count".to_owned())]));
    }

    #[test]
    fn only_a_stream_depends_on_the_earlier_rows_of_a_table() {
        let manifest = "\
topology: shop
version: 1
topics:
  orders: { key: string, value: long }
  prices: &table { key: string, value: long, cleanup: compact }
  stock: *table
  spend: *table
  worth: *table
processors:
  report:
    flow:
      orders: { source: orders }
      count:  { from: orders, aggregate: count(), into: long }
      prices: { table: prices }
      priced: { from: orders, join: prices, map: event * other, into: long }
      spend:  { from: priced, aggregate: sum(event), into: long }
      out:    { from: spend, sink: spend }
      stock:  { table: stock }
      valued: { from: stock, join: prices, map: event * other, into: long }
      all:    { from: valued, key_by: '\"all\"' }
      worth:  { from: all, aggregate: sum(event), into: long }
      more:   { from: worth, sink: worth }
";
        let read = |_: &str| Err(std::io::Error::other("there are no other files"));
        let topology =
            crate::internal::load::load("topology.yaml", manifest, &read).topology.expect("the manifest is valid");
        let expected = ["shop-report-spend-changelog", "spend"].map(|topic| TableLookup {
            table: "prices".to_owned(),
            store: Some("shop-report-prices-changelog".to_owned()),
            dependent: topic.to_owned(),
        });
        assert_eq!(table_lookups(&topology, &topology.services[0]), BTreeSet::from(expected));
    }
}
