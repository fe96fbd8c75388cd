//! Two versions of a flow on the engine, with the stores, schemas and identities that generated code would declare.
//!
//! The runtime cannot depend on the crate that derives identities from a manifest, so this module applies the same rules by hand.

use std::cell::RefCell;

use serde_json::{Value, json};
use topology_codec::state_identity::digest;

use super::flow::{Field, Flow, Kind};
use crate::stream::aggregate::RowCount;
use crate::streams::format::TableChanges;
use crate::streams::tests::simulation::*;

pub(super) const SOURCE: Topic<Utf8, Nullable<Long>> = Topic::new("source");
pub(super) const BY_GROUP: Topic<Utf8, TableChanges<Long, i64>> = Topic::new("by-group-repartition");
/// The output topic, with one key for each field of each group.
pub(super) const RESULTS: Topic<Utf8, Nullable<Long>> = Topic::new("results");
const ROWS_CHANGELOG: &str = "rows-changelog";
const SUMS_CHANGELOG: &str = "sums-changelog";

/// One version of the flow, with the identities of its stores as JSON.
struct Version {
    flow: Flow,
    is_on_disk: bool,
    rows_identity: &'static str,
    sums_identity: &'static str,
}

thread_local! {
    /// The versions that are simulated on this thread.
    static VERSIONS: RefCell<Vec<Arc<Version>>> = RefCell::default();
}

/// Sets the versions that [`version`] runs.
pub(super) fn install(flows: [&Flow; 2], medium: Medium) {
    let version = |flow: &Flow| {
        let [rows_identity, sums_identity] = identities(flow).map(|identity| &*identity.to_string().leak());
        Arc::new(Version { flow: flow.clone(), is_on_disk: medium == Medium::Disk, rows_identity, sums_identity })
    };
    VERSIONS.set(flows.map(version).into());
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Medium {
    Memory,
    Disk,
}

fn installed(number: usize) -> Arc<Version> {
    VERSIONS.with_borrow(|versions| Arc::clone(&versions[number]))
}

/// The identities of the table and of the aggregation. Both depend on every stage that a retraction recomputes.
fn identities(flow: &Flow) -> [Value; 2] {
    let mut by_name = flow.fields;
    by_name.sort_unstable();
    let lineage = digest([format!("{:?}", (flow.filter, flow.addend, flow.groups, by_name))]);
    let retractions =
        json!({ "retractions of sums": { "kind": "retractions", "stage": "sums", "digests": [lineage] } });
    let (properties, grace, dependencies) = match flow.kind {
        Kind::Table => (json!({}), 0, retractions),
        Kind::Stream => (json!({}), 0, json!({})),
        Kind::Windows { size, grace } => (json!({ "its window": size.to_string() }), grace, json!({})),
    };
    let fields = flow.fields.map(|Field { name, divisor }| {
        json!({ "name": name, "format": digest(["sum", "long"]), "arguments": digest([divisor.to_string()]) })
    });
    [
        json!({ "stage": "rows", "properties": {}, "dependencies": dependencies }),
        json!({ "stage": "sums", "properties": properties, "grace": grace, "fields": fields, "dependencies": dependencies }),
    ]
}

/// The accumulator, with its sums in the order of the fields.
#[derive(Clone, Debug, Default)]
struct Totals([Sum<i64>; 3], RowCount);

impl Totals {
    fn apply(&mut self, fields: &[Field; 3], change: &Change<i64>) {
        if let Some(row) = change.old {
            self.0.iter_mut().zip(fields).for_each(|(sum, field)| sum.remove(row % field.divisor));
            self.1.remove("sums", || None);
        }
        if let Some(row) = change.new {
            self.0.iter_mut().zip(fields).for_each(|(sum, field)| sum.add(row % field.divisor));
            self.1.add();
        }
    }

    /// Writes each field, or a tombstone for each field if the group has no rows.
    fn write(&self, fields: &[Field; 3], group: &str, output: &mut Output) -> Result<(), HandlerError> {
        self.0.iter().zip(fields).try_for_each(|(sum, Field { name, .. })| {
            output.update(&RESULTS, &format!("{group} {name}"), &(!self.1.is_empty()).then(|| sum.value()))
        })
    }
}

impl Encode for Totals {
    fn encode(&self, out: &mut Vec<u8>) {
        self.0.iter().for_each(|sum| sum.encode(out));
        self.1.encode(out);
    }
}

impl Decode for Totals {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        Ok(Self([Sum::decode(cursor)?, Sum::decode(cursor)?, Sum::decode(cursor)?], RowCount::decode(cursor)?))
    }
}

/// The state of the table in version `V`.
struct Rows<const V: usize>(Table<Utf8, i64>);

impl<const V: usize> State for Rows<V> {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit(ROWS_CHANGELOG, &mut self.0);
    }

    fn is_on_disk() -> bool {
        installed(V).is_on_disk
    }

    fn identities() -> Vec<StoreIdentity> {
        vec![StoreIdentity::new(ROWS_CHANGELOG, installed(V).rows_identity)]
    }
}

/// The state of the aggregation in version `V`.
enum Sums<const V: usize> {
    Plain(Box<Table<Utf8, Totals>>),
    Windowed(Box<Windows<Utf8, Totals>>),
}

impl<const V: usize> State for Sums<V> {
    fn new() -> Self {
        match installed(V).flow.kind {
            Kind::Windows { size, grace } => {
                Self::Windowed(Box::new(Windows::new(1, TimeWindows { size, every: size, grace })))
            }
            Kind::Table | Kind::Stream => Self::Plain(Box::new(Table::new(1))),
        }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        match self {
            Self::Plain(store) => visit(SUMS_CHANGELOG, &mut **store),
            Self::Windowed(store) => visit(SUMS_CHANGELOG, &mut **store),
        }
    }

    fn is_on_disk() -> bool {
        installed(V).is_on_disk
    }

    fn schemas() -> Vec<StoreSchema> {
        let sum = StoredFunction::fixed::<Sum<i64>>("sum", "long").with_accumulator::<Sum<i64>>(false);
        vec![StoreSchema::new(SUMS_CHANGELOG, 1, 1, Layout::Aggregation).aggregation("sum, sum, sum", vec![sum; 3])]
    }

    fn identities() -> Vec<StoreIdentity> {
        vec![StoreIdentity::new(SUMS_CHANGELOG, installed(V).sums_identity)]
    }
}

/// Applies the stateless stages to a change.
fn regroup(flow: &Flow, change: &Change<i64>, output: &mut Output) -> Result<(), HandlerError> {
    let Some(change) = change.then(|value| flow.row(*value)) else { return Ok(()) };
    change.by(|row| flow.group(*row)).try_for_each(|(group, change)| output.send(&BY_GROUP, &group, &change))
}

fn aggregate<const V: usize>(
    group: &str,
    change: &Change<i64>,
    sums: &mut Sums<V>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let (fields, time) = (installed(V).flow.fields, output.time());
    let apply = |totals: &mut Totals| totals.apply(&fields, change);
    match sums {
        Sums::Plain(store) => {
            let (totals, _) = store.update_by(group, time, change, apply).ok_or_else(|| unknown_row("sums"))?;
            totals.write(&fields, group, output)?;
            if totals.1.is_empty() {
                store.remove(group, time);
            }
            Ok(())
        }
        Sums::Windowed(store) => store.of(time).try_for_each(|window| {
            let (totals, _) = store.update(group, window, time, apply);
            totals.write(&fields, &format!("{group} {}..{}", window.start.0, window.end.0), output)
        }),
    }
}

pub(super) fn version<const V: usize>() -> Processor {
    let kind = installed(V).flow.kind;
    let mut processor = Processor::new(INFO, "edited").repartition(BY_GROUP).sink(RESULTS);
    processor = if kind == Kind::Table {
        processor.part(SubTopology::<Rows<V>>::new().input(SOURCE, |key, value, rows, output| {
            regroup(&installed(V).flow, &rows.0.change(key, output.time(), *value), output)
        }))
    } else {
        // A stateless task has no event time of its own, and its records inherit that of their input.
        processor.flow(SOURCE, |_, value, output| {
            regroup(&installed(V).flow, &Change { old: None, new: *value, time: 0 }, output)
        })
    };
    let part = SubTopology::new().input(BY_GROUP, aggregate::<V>);
    let Kind::Windows { .. } = kind else { return processor.part(part) };
    let (changelog, inputs) = (Some(SUMS_CHANGELOG), &["by-group-repartition"]);
    let watermark = Watermark { stage: "sums", changelog, inputs, delay: 0, after: &[], drops_late: true, fire: None };
    let writers = &[Writer { inputs: &["source"], after: &[] }];
    processor.part(part.watermark(watermark)).shuffle(Shuffle { topic: BY_GROUP.name(), writers, is_timed: true })
}
