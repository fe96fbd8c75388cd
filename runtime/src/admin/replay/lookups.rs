//! Finds rebuilt rows that may be wrong because compaction has removed earlier rows of a table.
//!
//! A consumer cannot tell a removed record from a transaction marker: both are offsets without a record. So such
//! offsets are reported only if a row that depends on the table differs too. Compaction removes the first rows of a
//! key, so a join is affected only if a lookup finds no row.

use std::collections::{BTreeMap, BTreeSet};

use super::diff::Difference;
use super::flow::Flow;
use super::losses::counted;
use crate::admin::reader::MergingReader;
use crate::engine::RawRecord;
use crate::processor::stateful::TableLookup;

/// The offsets without a record in the tables that a flow looks up.
pub(super) struct Lookups {
    dependents: &'static [TableLookup],
    partitions: BTreeMap<(&'static str, i32), Gaps>,
}

struct Gaps {
    next_offset: i64,
    missing: u64,
    /// The gaps of one offset that follow a record, as a transaction marker does.
    single: u64,
    has_record: bool,
}

impl Lookups {
    /// `sources` must still end at its log start offsets.
    pub(super) fn new(dependents: &'static [TableLookup], sources: &MergingReader) -> Self {
        let tables = sources.ends().filter(|(topic, ..)| dependents.iter().any(|(table, ..)| table == topic));
        let gaps = tables.map(|(topic, partition, next_offset)| {
            ((topic, partition), Gaps { next_offset, missing: 0, single: 0, has_record: false })
        });
        Self { dependents, partitions: gaps.collect() }
    }

    pub(super) fn observe(&mut self, topic: &'static str, raw: &RawRecord<'_>) {
        if let Some(gaps) = self.partitions.get_mut(&(topic, raw.partition)) {
            gaps.single += u64::from(gaps.has_record && raw.offset == gaps.next_offset + 1);
            gaps.has_record = true;
            gaps.missing = gaps.before(raw.offset);
            gaps.next_offset = raw.offset + 1;
        }
    }

    /// A warning for each chosen table that lacks records, and on which differing rows depend. `is_chosen` also learns
    /// whether any of those rows replaces a stored one.
    pub(super) fn losses(
        &self,
        sources: &MergingReader,
        flow: &mut Flow,
        differences: &[(&'static str, Difference)],
        is_chosen: impl Fn(&'static str, bool) -> bool,
    ) -> Vec<String> {
        let loss = |(table, store): (&'static str, Option<&'static str>)| {
            let differing = differences
                .iter()
                .filter(|(topic, rows)| rows.differing_rows() > 0 && self.dependents.contains(&(table, store, *topic)));
            if !is_chosen(table, differing.clone().any(|(_, rows)| rows.differing_rows() > rows.added)) {
                return None;
            }
            let describe =
                |(topic, rows): &(_, Difference)| format!("{} of `{topic}`", counted(rows.differing_rows(), "row"));
            let rows: Vec<String> = differing.map(describe).collect();
            let cause = match store.map(|store| flow.missed_lookups(store)) {
                Some(0) => return None,
                Some(count) => format!("{} found no row in", counted(count, "lookup")),
                None => "the flow needs every update of".to_owned(),
            };
            let missing = self.missing_offsets(table, sources);
            (missing > 0 && !rows.is_empty()).then(|| {
                let records = counted(missing, "record");
                let rows = rows.join(" and ");
                format!("{cause} table `{table}`, which may have lost {records} to compaction: {rows} may become wrong")
            })
        };
        let tables: BTreeSet<_> = self.dependents.iter().map(|(table, store, _)| (*table, *store)).collect();
        tables.into_iter().filter_map(loss).collect()
    }

    /// Whether transactions can explain all gaps of a table: they are single offsets in partitions that end with a marker.
    pub(super) fn may_be_complete(&self, table: &'static str, sources: &MergingReader) -> bool {
        sources.ends().filter(|(topic, ..)| *topic == table).all(|(_, partition, end)| {
            self.partitions
                .get(&(table, partition))
                .is_none_or(|gaps| gaps.before(end - 1) == if end > gaps.next_offset { gaps.single } else { 0 })
        })
    }

    fn missing_offsets(&self, table: &'static str, sources: &MergingReader) -> u64 {
        let ends = sources.ends().filter(|(topic, ..)| *topic == table);
        // The last offset can be a transaction marker, but not a row that a later one has replaced.
        ends.filter_map(|(_, partition, end)| Some(self.partitions.get(&(table, partition))?.before(end - 1))).sum()
    }
}

impl Gaps {
    /// The number of offsets without a record, if the next record is at `offset`.
    fn before(&self, offset: i64) -> u64 {
        self.missing + u64::try_from(offset - self.next_offset).unwrap_or_default()
    }
}
