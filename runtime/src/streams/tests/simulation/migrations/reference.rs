//! Computes the results of a sequence of flows from all their records, by the rules of the manual. It stores nothing.

use std::collections::{BTreeMap, BTreeSet};

use topology_codec::internal::migration::MigratedStore;

use super::flow::{ELEMENTS, Field, Flow, Function, MAX_RECORDS, Stage, weight};

/// The rows of a sink in order, each with its key. A tombstone has no numbers.
pub(super) type Rows = Vec<(String, Vec<i64>)>;

/// The flows that were deployed, and the records that they have processed.
#[derive(Debug, Default)]
pub(super) struct Reference {
    pub(super) flows: Vec<Flow>,
    pub(super) records: Vec<Processed>,
}

/// A source record that has passed the filter.
#[derive(Debug)]
pub(super) struct Processed {
    /// The index of the flow that has read it, and the key that this flow gives it.
    pub(super) flow: usize,
    pub(super) key: String,
    pub(super) value: i64,
    pub(super) time: i64,
    /// How far it is behind the latest earlier record.
    pub(super) lateness: i64,
}

impl Reference {
    /// Checks the compacted sink of `totals`. A row gets a new field with its next update at the latest.
    pub(super) fn check_totals(&self, sink: Rows) {
        let mut found = latest(sink);
        for (key, records) in self.by_key(0) {
            let updated = records.iter().map(|record| record.flow).max().unwrap_or_default();
            let rows: Vec<_> = (updated..=self.last()).map(|flow| self.row(Stage::Totals, flow, &records)).collect();
            let row = found.remove(key);
            let is_shown = self.flows[self.last()].shows(&rows[rows.len() - 1]);
            let is_right = row.as_ref().map_or(!is_shown, |row| is_shown && rows.contains(row));
            assert!(is_right, "`totals` has {row:?} for {key}, whose rows since its last record are {rows:?}");
        }
        assert_eq!(found, BTreeMap::new(), "`totals` has rows without records");
    }

    /// Checks the sink of `groups`, which is derived, and so never outdated.
    pub(super) fn check_groups(&self, sink: Rows) {
        let Some(groups) = self.flows[self.last()].groups else { return };
        let mut expected = BTreeMap::new();
        for records in self.by_key(0).values() {
            let weight = weight(&self.row(Stage::Totals, self.last(), records));
            expected.entry((weight % groups).to_string()).or_insert_with(|| vec![0])[0] += weight;
        }
        assert_eq!(latest(sink), expected, "the rows of `groups`");
    }

    /// Checks the sink of `single`. When that store starts empty, its earlier rows are deleted.
    pub(super) fn check_single(&self, sink: Rows) {
        let Some(field) = self.flows[self.last()].single else { return };
        let first = self.flows.len() - self.versions(Stage::Single, self.last(), field).len();
        let row =
            |(key, records): (&str, Vec<&Processed>)| (key.to_owned(), self.row(Stage::Single, self.last(), &records));
        assert_eq!(latest(sink), self.by_key(first).into_iter().map(row).collect(), "the rows of `single`");
    }

    /// Checks that the last migration has reported a loss in `totals` if, and only if, a field has lost its values.
    pub(super) fn check_reports(&self, reports: &[MigratedStore]) {
        let [.., old, new] = &self.flows[..] else { return };
        let keeps_all = old.totals.iter().all(|old| new.totals.iter().any(|new| keeps_values(*old, *new)));
        let has_loss = reports.iter().any(|one| one.topic == Stage::Totals.changelog() && one.migration.loses_values());
        assert!(self.records.is_empty() || has_loss != keeps_all, "it reports {reports:?}");
    }

    /// The fields that a stage of a flow has for these records.
    pub(super) fn row(&self, stage: Stage, flow: usize, records: &[&Processed]) -> Vec<i64> {
        let values = self.flows[flow].fields(stage).iter().map(|field| {
            let versions = self.versions(stage, flow, *field);
            let arguments =
                records.iter().filter_map(|record| Some(versions.get(&record.flow)?.argument(record.value)));
            match field.function {
                Function::Sum => arguments.sum(),
                Function::Max => arguments.max().unwrap_or(0),
                Function::CountDistinct => ELEMENTS * arguments.collect::<BTreeSet<_>>().len() as i64,
                Function::Collect => ELEMENTS * arguments.sum::<i64>(),
            }
        });
        values.collect()
    }

    pub(super) fn last(&self) -> usize {
        self.flows.len() - 1
    }

    /// The definition of a field in each flow since it last started empty.
    fn versions(&self, stage: Stage, flow: usize, mut field: Field) -> BTreeMap<usize, Field> {
        let earlier = (0..=flow).rev().map_while(|index| {
            field = *self.flows[index].fields(stage).iter().find(|old| keeps_values(**old, field))?;
            Some((index, field))
        });
        earlier.collect()
    }

    /// The records of the flows from `first` on.
    fn by_key(&self, first: usize) -> BTreeMap<&str, Vec<&Processed>> {
        let mut keys: BTreeMap<&str, Vec<&Processed>> = BTreeMap::new();
        for record in self.records.iter().filter(|record| record.flow >= first) {
            keys.entry(&record.key).or_default().push(record);
        }
        keys
    }
}

impl Processed {
    /// Whether the first field of a window includes this record.
    pub(super) fn is_in(&self, row: &[i64]) -> bool {
        row[0] & (1 << (self.value % MAX_RECORDS)) != 0
    }
}

/// Whether the verb of a field is `keep` or `from now (continues)`.
fn keeps_values(old: Field, new: Field) -> bool {
    let continues = old.name() == new.name() && new.function != Function::CountDistinct;
    old.function == new.function && (old.divisor() == new.divisor() || continues)
}

fn latest(sink: Rows) -> BTreeMap<String, Vec<i64>> {
    let mut rows = BTreeMap::new();
    rows.extend(sink);
    rows.retain(|_, row| !row.is_empty());
    rows
}
