//! Stream-stream joins.

use runtime::format::Utf8;
use runtime::stream::{Join, Pair, Pairs, Part, State, Store, Within};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, RIGHT, Random};

/// `JOIN` is 0 for an inner join, 1 for a left join and 2 for an outer join.
struct Kept<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>(Pairs<Utf8, String, String>);

impl<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64> State
    for Kept<JOIN, BEFORE, AFTER, GRACE>
{
    fn new() -> Self {
        let join = [Join::Inner, Join::Left, Join::Outer][JOIN];
        Self(Pairs::new(1, Within { before: BEFORE, after: AFTER, grace: GRACE }, join))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("pairs", &mut self.0);
    }
}

fn left<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(pairs): &mut Kept<JOIN, BEFORE, AFTER, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(value) = value else { return Ok(()) };
    pairs.left(key, output.time(), value.clone()).try_for_each(|pair| joined(&pair, output))
}

fn right<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(pairs): &mut Kept<JOIN, BEFORE, AFTER, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(value) = value else { return Ok(()) };
    pairs.right(key, output.time(), value.clone()).try_for_each(|pair| joined(&pair, output))
}

fn joined(pair: &Pair<String, String, String>, output: &mut Output) -> Result<(), HandlerError> {
    let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "null".to_owned());
    let value = format!("{}+{}", text(&pair.left), text(&pair.right));
    output.at(pair.time, |output| output.send(&OUT, &pair.key, &Some(value)))
}

fn agrees<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>() {
    let kind = ["inner", "left", "outer"][JOIN];
    let topology = json!({"topology": "stream-stream", "kind": kind, "before": BEFORE, "after": AFTER, "grace": GRACE});
    let late = if JOIN == 0 { GRACE } else { GRACE.min(BEFORE).min(AFTER) };
    let random = Random { topics: &["left", "right"], late, nulls: 1, step: 6, ..Random::default() };
    let part = || Part::new().input(LEFT, left::<JOIN, BEFORE, AFTER, GRACE>).input(RIGHT, right);
    agree(part, &topology, random, Alike::InTheEnd);
}

#[test]
fn inner_joins_of_streams_find_the_same_pairs() {
    agrees::<0, 10, 10, 0>();
    agrees::<0, 5, 20, 15>();
    agrees::<0, 20, 1, 5>();
}

#[test]
fn outer_joins_of_streams_find_the_same_pairs_and_records_without_one() {
    agrees::<1, 10, 10, 0>();
    agrees::<1, 5, 20, 15>();
    agrees::<2, 10, 10, 10>();
    agrees::<2, 20, 5, 0>();
}
