//! A flow that filters, maps, regroups and aggregates a table or a stream; its edits; and its batch reference.

use std::collections::BTreeMap;

use crate::streams::tests::simulation::world::World;

#[derive(Clone, Debug)]
pub(super) struct Flow {
    pub(super) kind: Kind,
    /// The `filter` drops the multiples of this number.
    pub(super) filter: i64,
    /// The `map` adds this number.
    pub(super) addend: i64,
    /// The `key_by` takes the remainder of a division by this number.
    pub(super) groups: i64,
    /// The functions of the aggregation. They have the same type, so only the identity of the state tells them apart.
    pub(super) fields: [Field; 3],
}

/// What a flow aggregates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The rows of a table, with retractions.
    Table,
    Stream,
    /// A stream in tumbling windows.
    Windows {
        size: i64,
        grace: i64,
    },
}

/// An aggregate function: the sum of `row % divisor`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Field {
    pub(super) name: &'static str,
    pub(super) divisor: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Edit {
    Filter,
    Map,
    Key,
    /// The fields of the aggregation are reordered.
    Order,
    /// One function of the aggregation gets another argument.
    Argument,
    WindowSize,
    LongerGrace,
    ShorterGrace,
}

/// A source record, with the version of the flow that applies to it.
pub(super) struct Record<'f> {
    pub(super) flow: &'f Flow,
    pub(super) time: i64,
    pub(super) key: String,
    /// `None` for a tombstone.
    pub(super) value: Option<i64>,
}

/// The value of each field of each group, by the key that it is written with.
pub(super) type Results = BTreeMap<String, i64>;

impl Flow {
    pub(super) fn draw(rng: &World) -> Self {
        let windows = Kind::Windows { size: rng.within(50..400), grace: rng.within(10..100) };
        Self {
            kind: [Kind::Table, Kind::Table, Kind::Stream, windows][rng.below(4)],
            filter: rng.within(2..6),
            addend: rng.within(0..10),
            groups: rng.within(1..6),
            fields: [("a", 7), ("b", 11), ("c", 100)].map(|(name, divisor)| Field { name, divisor }),
        }
    }

    /// A random edit, and the flow after it.
    pub(super) fn edited(&self, rng: &World) -> (Edit, Self) {
        let mut edits = vec![Edit::Filter, Edit::Map, Edit::Key, Edit::Order, Edit::Order, Edit::Argument];
        if let Kind::Windows { .. } = self.kind {
            edits.extend([Edit::WindowSize, Edit::LongerGrace, Edit::ShorterGrace]);
        }
        let (edit, field, mut new) = (edits[rng.below(edits.len())], rng.below(3), self.clone());
        match (edit, &mut new.kind) {
            (Edit::Filter, _) => new.filter += 1,
            (Edit::Map, _) => new.addend += 1,
            (Edit::Key, _) => new.groups += 1,
            (Edit::Order, _) => new.fields.rotate_left(1 + field % 2),
            (Edit::Argument, _) => new.fields[field].divisor -= 2,
            (Edit::WindowSize, Kind::Windows { size, .. }) => *size += 30,
            (Edit::LongerGrace, Kind::Windows { grace, .. }) => *grace *= 2,
            (Edit::ShorterGrace, Kind::Windows { grace, .. }) => *grace /= 2,
            _ => unreachable!("only a flow with windows has the other edits"),
        }
        if edit == Edit::Order && rng.below(2) == 0 {
            new.fields.swap(0, 1);
        }
        (edit, new)
    }

    /// Whether the manual allows a service to reject an edit. Other edits apply to the records that follow them.
    pub(super) fn may_refuse(&self, edit: Edit) -> bool {
        if self.kind == Kind::Table {
            edit != Edit::Order
        } else {
            matches!(edit, Edit::WindowSize | Edit::LongerGrace)
        }
    }

    /// Applies the `filter` and the `map`.
    pub(super) fn row(&self, value: i64) -> Option<i64> {
        (value % self.filter != 0).then_some(value + self.addend)
    }

    /// Applies the `key_by`.
    pub(super) fn group(&self, row: i64) -> String {
        format!("g{}", row % self.groups)
    }
}

/// The results over all records, which must be in order within each key. The reference stores and retracts nothing.
pub(super) fn reference(records: &[Record<'_>]) -> Results {
    let mut results = Results::new();
    for (index, Record { flow, time, key, value }) in records.iter().enumerate() {
        let is_replaced = flow.kind == Kind::Table && records[index + 1..].iter().any(|later| later.key == *key);
        let Some(row) = value.and_then(|value| flow.row(value)).filter(|_| !is_replaced) else { continue };
        let group = match flow.kind {
            Kind::Windows { size, .. } => {
                format!("{} {}..{}", flow.group(row), time / size * size, (time / size + 1) * size)
            }
            Kind::Table | Kind::Stream => flow.group(row),
        };
        for Field { name, divisor } in flow.fields {
            *results.entry(format!("{group} {name}")).or_default() += row % divisor;
        }
    }
    results
}
