//! Tables: filters, regrouping, cogroups, and stream-table and table-table joins.

use runtime::format::Utf8;
use runtime::stream::aggregate::Collect;
use runtime::stream::{Change, Part, State, Store, Table};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, RIGHT, Random};

struct Kept {
    left: Table<Utf8, String>,
    right: Table<Utf8, String>,
    groups: Table<Utf8, Collect<String>>,
    cogroups: Table<Utf8, (Collect<String>, Collect<String>)>,
}

impl State for Kept {
    fn new() -> Self {
        Self { left: Table::new(1), right: Table::new(1), groups: Table::new(1), cogroups: Table::new(1) }
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("left-rows", &mut self.left);
        see("right-rows", &mut self.right);
        see("groups", &mut self.groups);
        see("cogroups", &mut self.cogroups);
    }
}

const RANDOM: Random = Random {
    topics: &["left", "right"],
    keys: &["a", "b", "ab"],
    late: 15,
    step: 8,
    nulls: 2,
    together: &[1, 7],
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
    kept: &mut Kept,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let joined = value.as_ref().and_then(|left| JOINERS[JOIN].1(Some(left), kept.right.get(key)));
    if joined.is_some() { output.send(&OUT, key, &joined) } else { Ok(()) }
}

fn row(key: &str, value: &Option<String>, kept: &mut Kept, output: &mut Output) -> Result<(), HandlerError> {
    kept.right.change(key, output.time(), value.clone());
    Ok(())
}

fn left<const JOIN: usize>(
    key: &str,
    value: &Option<String>,
    kept: &mut Kept,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let change = kept.left.change(key, output.time(), value.clone());
    write(key, change.join(kept.right.row(key), JOINERS[JOIN].1), output)
}

fn right<const JOIN: usize>(
    key: &str,
    value: &Option<String>,
    kept: &mut Kept,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let change = kept.right.change(key, output.time(), value.clone());
    write(key, change.join(kept.left.row(key), |right, left| JOINERS[JOIN].1(left, right)), output)
}

fn filter(key: &str, value: &Option<String>, kept: &mut Kept, output: &mut Output) -> Result<(), HandlerError> {
    let change = kept.left.change(key, output.time(), value.clone());
    write(key, change.then(|row| Some(row.clone()).filter(|row| row.as_str() < "5")), output)
}

/// Groups rows by their first character, and collects the rest of each row.
fn group(key: &str, value: &Option<String>, kept: &mut Kept, output: &mut Output) -> Result<(), HandlerError> {
    let change = kept.left.change(key, output.time(), value.clone());
    for (group, Change { old, new, time }) in change.by(|row| row[..1].to_owned()) {
        let (all, at) = kept.groups.update(&group, time, |all| {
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
    kept: &mut Kept,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(value) = value else { return Ok(()) };
    let ((left, right), time) =
        kept.cogroups.update(key, output.time(), |(left, right)| if IS_LEFT { left } else { right }.add(value));
    let both = format!("{}/{}", left.value().concat(), right.value().concat());
    output.at(time, |output| output.send(&OUT, key, &Some(both)))
}

#[test]
fn streams_that_are_grouped_together_come_to_the_same() {
    let part = || Part::new().input(LEFT, cogroup::<true>).input(RIGHT, cogroup::<false>);
    agree(part, &json!({"topology": "cogroup"}), RANDOM, Alike::InOrder);
}

#[test]
fn a_record_meets_the_row_that_is_there_when_it_comes() {
    let topology = |kind| json!({"topology": "stream-table", "kind": kind});
    agree(|| Part::new().input(LEFT, record::<0>).input(RIGHT, row), &topology("inner"), RANDOM, Alike::InOrder);
    agree(|| Part::new().input(LEFT, record::<1>).input(RIGHT, row), &topology("left"), RANDOM, Alike::InOrder);
}

#[test]
fn joins_of_tables_have_the_same_rows() {
    fn agrees<const JOIN: usize>() {
        let topology = json!({"topology": "table-table", "kind": JOINERS[JOIN].0});
        agree(|| Part::new().input(LEFT, left::<JOIN>).input(RIGHT, right::<JOIN>), &topology, RANDOM, Alike::AsTables);
    }
    agrees::<0>();
    agrees::<1>();
    agrees::<2>();
}

#[test]
fn a_filtered_table_has_the_same_rows() {
    let random = Random { topics: &["left"], value: crate::records::digit, ..RANDOM };
    // A table from `to_table` is stored like a table that is read from a topic.
    for topology in ["filter", "to-table"] {
        agree(|| Part::new().input(LEFT, filter), &json!({"topology": topology}), random, Alike::AsTables);
    }
}

#[test]
fn groups_of_rows_come_to_the_same() {
    let value = |random: &mut fastrand::Rng, _: usize| {
        format!("{}{}", random.choice(["x", "y"]).unwrap_or("z"), random.u8(0..10))
    };
    let random = Random { topics: &["left"], value, ..RANDOM };
    agree(|| Part::new().input(LEFT, group), &json!({"topology": "group"}), random, Alike::AsTables);
}
