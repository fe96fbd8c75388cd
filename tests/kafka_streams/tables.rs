//! Tables: filters, regrouping, cogroups, and stream-table and table-table joins.

use runtime::format::Utf8;
use runtime::stream::aggregate::Collect;
use runtime::stream::{Change, State, Store, SubTopology, Table};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::Equivalence::{AsTables, InOrder};
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT, RIGHT};

struct Stores {
    left: Table<Utf8, String>,
    right: Table<Utf8, String>,
    groups: Table<Utf8, Collect<String>>,
    cogroups: Table<Utf8, (Collect<String>, Collect<String>)>,
}

impl State for Stores {
    fn new() -> Self {
        Self { left: Table::new(1), right: Table::new(1), groups: Table::new(1), cogroups: Table::new(1) }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("left-rows", &mut self.left);
        visit("right-rows", &mut self.right);
        visit("groups", &mut self.groups);
        visit("cogroups", &mut self.cogroups);
    }
}

const SPEC: InputSpec = InputSpec {
    topics: &["left", "right"],
    keys: &["a", "b", "ab"],
    late: 15,
    step: 8,
    nulls: 2,
    batch_sizes: &[1, 7],
    value: crate::records::letter,
};

/// Computes the result of a join from two rows, either of which may be absent.
type Joiner = fn(Option<&String>, Option<&String>) -> Option<String>;

fn text(row: Option<&String>) -> &str {
    row.map_or("null", String::as_str)
}

const JOINERS: [(&str, Joiner); 3] = [
    ("inner", |left, right| Some(format!("{}+{}", left?, right?))),
    ("left", |left, right| Some(format!("{}+{}", left?, text(right)))),
    ("outer", |left, right| left.or(right).map(|_| format!("{}+{}", text(left), text(right)))),
];

fn write(key: &str, change: Option<Change<String>>, output: &mut Output) -> Result<(), HandlerError> {
    let Some(change) = change else { return Ok(()) };
    output.at(change.time, |output| output.send(&OUT, key, &change.new))
}

/// Joins a stream record with the table on the right.
fn record<const JOIN: usize>(
    key: &str,
    value: &Option<String>,
    stores: &mut Stores,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let joined = value.as_ref().and_then(|left| JOINERS[JOIN].1(Some(left), stores.right.get(key)));
    if joined.is_some() { output.send(&OUT, key, &joined) } else { Ok(()) }
}

fn row(key: &str, value: &Option<String>, stores: &mut Stores, output: &mut Output) -> Result<(), HandlerError> {
    stores.right.change(key, output.time(), value.clone());
    Ok(())
}

fn left<const JOIN: usize>(
    key: &str,
    value: &Option<String>,
    stores: &mut Stores,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let change = stores.left.change(key, output.time(), value.clone());
    write(key, change.join(stores.right.row(key), JOINERS[JOIN].1), output)
}

fn right<const JOIN: usize>(
    key: &str,
    value: &Option<String>,
    stores: &mut Stores,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let change = stores.right.change(key, output.time(), value.clone());
    write(key, change.join(stores.left.row(key), |right, left| JOINERS[JOIN].1(left, right)), output)
}

fn filter(key: &str, value: &Option<String>, stores: &mut Stores, output: &mut Output) -> Result<(), HandlerError> {
    let change = stores.left.change(key, output.time(), value.clone());
    write(key, change.then(|row| Some(row.clone()).filter(|row| row.as_str() < "5")), output)
}

/// Groups rows by their first character, and collects the rest of each row.
fn group(key: &str, value: &Option<String>, stores: &mut Stores, output: &mut Output) -> Result<(), HandlerError> {
    let change = stores.left.change(key, output.time(), value.clone());
    for (group, Change { old, new, time }) in change.by(|row| row[..1].to_owned()) {
        let (all, at) = stores.groups.update(&group, time, |all| {
            if let Some(old) = old {
                all.remove(&old[1..]);
            }
            if let Some(new) = new {
                all.add(&new[1..]);
            }
        });
        let mut all = all.value();
        all.sort();
        output.at(at, |output| output.send(&OUT, &group, &Some(all.concat())))?;
    }
    Ok(())
}

/// Adds a record of either stream to the aggregate that both streams share.
fn cogroup<const IS_LEFT: bool>(
    key: &str,
    value: &Option<String>,
    stores: &mut Stores,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(value) = value else { return Ok(()) };
    let ((left, right), time) =
        stores.cogroups.update(key, output.time(), |(left, right)| if IS_LEFT { left } else { right }.add(value));
    let both = format!("{}/{}", left.value().concat(), right.value().concat());
    output.at(time, |output| output.send(&OUT, key, &Some(both)))
}

#[test]
fn cogroups_match_kafka_streams() {
    let part = || SubTopology::new().input(LEFT, cogroup::<true>).input(RIGHT, cogroup::<false>);
    assert_same(part, &json!({"topology": "cogroup"}), SPEC, InOrder);
}

#[test]
fn stream_table_joins_match_kafka_streams() {
    let topology = |kind| json!({"topology": "stream-table", "kind": kind});
    assert_same(|| SubTopology::new().input(LEFT, record::<0>).input(RIGHT, row), &topology("inner"), SPEC, InOrder);
    assert_same(|| SubTopology::new().input(LEFT, record::<1>).input(RIGHT, row), &topology("left"), SPEC, InOrder);
}

#[test]
fn table_table_joins_match_kafka_streams() {
    fn compare<const JOIN: usize>() {
        let topology = json!({"topology": "table-table", "kind": JOINERS[JOIN].0});
        assert_same(
            || SubTopology::new().input(LEFT, left::<JOIN>).input(RIGHT, right::<JOIN>),
            &topology,
            SPEC,
            AsTables,
        );
    }
    compare::<0>();
    compare::<1>();
    compare::<2>();
}

#[test]
fn table_filters_match_kafka_streams() {
    let spec = InputSpec { topics: &["left"], value: crate::records::digit, ..SPEC };
    // A table from `to_table` is stored like a table that is read from a topic.
    for topology in ["filter", "to-table"] {
        assert_same(|| SubTopology::new().input(LEFT, filter), &json!({"topology": topology}), spec, AsTables);
    }
}

#[test]
fn table_aggregations_match_kafka_streams() {
    let value = |random: &mut fastrand::Rng, _: usize| {
        format!("{}{}", random.choice(["x", "y"]).unwrap_or("z"), random.u8(0..10))
    };
    let spec = InputSpec { topics: &["left"], value, ..SPEC };
    assert_same(|| SubTopology::new().input(LEFT, group), &json!({"topology": "group"}), spec, AsTables);
}
