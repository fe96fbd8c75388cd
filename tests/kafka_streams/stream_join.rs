//! Stream-stream joins.

use runtime::format::Utf8;
use runtime::stream::{Join, JoinWindow, Joined, State, Store, StreamJoin, SubTopology};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::Equivalence::AfterClose;
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT, RIGHT};

/// `JOIN` is 0 for an inner join, 1 for a left join and 2 for an outer join.
struct Stores<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>(
    StreamJoin<Utf8, String, String>,
);

impl<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64> State
    for Stores<JOIN, BEFORE, AFTER, GRACE>
{
    fn new() -> Self {
        let join = [Join::Inner, Join::Left, Join::Outer][JOIN];
        Self(StreamJoin::new(1, JoinWindow { before: BEFORE, after: AFTER, grace: GRACE }, join))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("pairs", &mut self.0);
    }
}

fn left<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(pairs): &mut Stores<JOIN, BEFORE, AFTER, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(value) = value else { return Ok(()) };
    pairs.left(key, output.time(), value.clone()).try_for_each(|pair| emit(&pair, output))
}

fn right<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(pairs): &mut Stores<JOIN, BEFORE, AFTER, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(value) = value else { return Ok(()) };
    pairs.right(key, output.time(), value.clone()).try_for_each(|pair| emit(&pair, output))
}

fn emit(pair: &Joined<String, String, String>, output: &mut Output) -> Result<(), HandlerError> {
    let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "null".to_owned());
    let value = format!("{}+{}", text(&pair.left), text(&pair.right));
    output.at(pair.time, |output| output.send(&OUT, &pair.key, &Some(value)))
}

fn compare<const JOIN: usize, const BEFORE: i64, const AFTER: i64, const GRACE: i64>() {
    let kind = ["inner", "left", "outer"][JOIN];
    let topology = json!({"topology": "stream-stream", "kind": kind, "before": BEFORE, "after": AFTER, "grace": GRACE});
    let late = if JOIN == 0 { GRACE } else { GRACE.min(BEFORE).min(AFTER) };
    let spec = InputSpec { topics: &["left", "right"], late, nulls: 1, step: 6, ..InputSpec::default() };
    let part = || SubTopology::new().input(LEFT, left::<JOIN, BEFORE, AFTER, GRACE>).input(RIGHT, right);
    assert_same(part, &topology, spec, AfterClose);
}

#[test]
fn inner_stream_joins_match_kafka_streams() {
    compare::<0, 10, 10, 0>();
    compare::<0, 5, 20, 15>();
    compare::<0, 20, 1, 5>();
}

#[test]
fn left_and_outer_stream_joins_match_kafka_streams() {
    compare::<1, 10, 10, 0>();
    compare::<1, 5, 20, 15>();
    compare::<2, 10, 10, 10>();
    compare::<2, 20, 5, 0>();
}
