//! Describes what a reset of a processor loses, and which results it repeats downstream.
//!
//! The counts are offsets, because a reset reads no records. They include transaction markers and compacted records.

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::compatibility::{sinks_from, source_warnings, stores_downstream, table_lookups};
use topology::internal::ir::{Processor, Service, Topology};

use crate::offsets::Offsets;
use crate::operations::context::{ClusterContext, Group};

/// The consequences of a reset.
#[derive(Debug, Default)]
pub struct ResetEffects {
    /// The losses, followed by the repeats.
    pub warnings: Vec<String>,
    /// Whether a state store downstream would count records twice.
    pub counts_twice: bool,
}

/// How a reset divides the offsets of a source.
#[derive(Default)]
struct SourceOffsets {
    /// Processed, and no longer in the topic.
    deleted: i64,
    /// Processed, and before the new offset.
    omitted: i64,
    /// Not processed, and before the new offset.
    skipped: i64,
    /// Processed, and after the new offset.
    repeated: i64,
}

impl ResetEffects {
    pub(super) fn of(
        context: &ClusterContext,
        (topology, service): (&Topology, &Service),
        group: &Group,
        offsets: &Offsets,
    ) -> Self {
        let mut effects = Self::default();
        let Some(processor) = service.processor() else { return effects };
        let sources = source_offsets(processor, group, offsets);
        if sources.values().any(|source| source.repeated > 0) {
            effects.add_compacted_inputs(topology, service);
        }
        effects.add_losses(processor, &sources);
        let mut sinks = BTreeMap::<String, Vec<String>>::new();
        for (topic, source) in sources.iter().filter(|(_, source)| source.repeated > 0) {
            for sink in sinks_from(topology, processor, topic) {
                sinks.entry(sink).or_default().push(offsets_of(source.repeated, topic));
            }
        }
        for (sink, inputs) in sinks.iter().filter(|(sink, _)| !is_unwritten(context, sink)) {
            effects.warnings.push(format!("`{sink}` will get the results of {} again", inputs.join(" and ")));
            for (reader, stage) in stores_downstream(topology, sink) {
                effects.counts_twice = true;
                effects.warnings.push(format!(
                    "stage `{stage}` of `{reader}` will process the repeated records of `{sink}` again, and a replay of \
                     `{reader}` cannot undo that"
                ));
            }
        }
        effects
    }

    fn add_compacted_inputs(&mut self, topology: &Topology, service: &Service) {
        let tables: BTreeSet<String> =
            table_lookups(topology, service).into_iter().map(|lookup| lookup.table).collect();
        self.warnings.extend(tables.iter().map(|table| {
            format!(
                "lookups in table `{table}` will miss the rows that compaction has removed; `topology replay {} \
                 --dry-run` counts the rows that would differ",
                service.name
            )
        }));
        self.warnings.extend(source_warnings(topology, service));
    }

    fn add_losses(&mut self, processor: &Processor, sources: &BTreeMap<&str, SourceOffsets>) {
        for (topic, source) in sources {
            for (count, cause) in [(source.deleted, "that the topic no longer has"), (source.omitted, "before `--to`")]
            {
                if count > 0 && processor.has_state() {
                    self.warnings.push(format!("the new state will lack {} {cause}", offsets_of(count, topic)));
                }
            }
            if source.skipped > 0 {
                self.warnings.push(format!("{} will never be processed", offsets_of(source.skipped, topic)));
            }
        }
        if sources.values().any(|source| source.deleted + source.omitted > 0) {
            let holders = processor.flow.iter().filter(|stage| stage.operation.holds_back().is_some());
            self.warnings.extend(holders.map(|stage| {
                format!("stage `{}` will lose its pending results for the records that are not read again", stage.name)
            }));
        }
    }
}

fn source_offsets<'o>(processor: &Processor, group: &Group, offsets: &'o Offsets) -> BTreeMap<&'o str, SourceOffsets> {
    let mut sources = BTreeMap::<&str, SourceOffsets>::new();
    for (partition, &start) in offsets.iter().filter(|((topic, _), _)| group.reads(topic)) {
        let Some(position) = group.positions.get(partition) else { continue };
        // State outlives the committed offsets, so without one it may include the whole partition.
        let Some(processed) = position.committed.or(processor.has_state().then_some(position.bounds.end)) else {
            continue;
        };
        let first = position.bounds.first;
        let source = sources.entry(partition.0.as_str()).or_default();
        source.deleted += processed.min(first);
        source.omitted += (processed.min(start) - first).max(0);
        source.skipped += (start - processed.max(first)).max(0);
        source.repeated += (processed.min(position.bounds.end) - start).max(0);
    }
    sources
}

/// Whether a topic is known to have never had a record. A reset needs no ACL on the sinks, so an error is not fatal.
fn is_unwritten(context: &ClusterContext, topic: &str) -> bool {
    let Ok(Some(numbers)) = context.client.of(topic) else { return false };
    let partitions: Vec<_> = numbers.into_iter().map(|number| (topic.to_owned(), number)).collect();
    context.client.bounds(&partitions).is_ok_and(|all| all.values().all(|bounds| bounds.end == 0))
}

fn offsets_of(count: i64, topic: &str) -> String {
    format!("{count} offset{} of `{topic}`", if count == 1 { "" } else { "s" })
}
