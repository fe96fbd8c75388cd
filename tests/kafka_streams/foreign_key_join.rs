//! Foreign-key joins. The foreign key of a left row is its first character.

use runtime::format::{Plain, Utf8};
use runtime::stream::operator::foreign_key_join::{ForeignKeyIndex, Subscription, SubscriptionResponse, ask};
use runtime::stream::{Join, State, Store, SubTopology, Table};
use runtime::{HandlerError, Output, Topic};
use serde_json::json;

use crate::compare::Equivalence::AsTables;
use crate::compare::assert_same_flow;
use crate::records::{InputSpec, LEFT, OUT, RIGHT};

const SUBSCRIPTIONS: Topic<Utf8, Plain<Subscription>> = Topic::new("questions");
const RESPONSES: Topic<Utf8, Plain<SubscriptionResponse<String>>> = Topic::new("answers");

struct Left(Table<Utf8, String>);

struct Right {
    rows: Table<Utf8, String>,
    references: ForeignKeyIndex<Utf8, Utf8>,
}

impl State for Left {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("left-rows", &mut self.0);
    }
}

impl State for Right {
    fn new() -> Self {
        Self { rows: Table::new(1), references: ForeignKeyIndex::new(1) }
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("right-rows", &mut self.rows);
        visit("references", &mut self.references);
    }
}

fn foreign_key(row: &str) -> Option<String> {
    row.chars().next().filter(|character| *character != '-').map(String::from)
}

fn join(is_left: bool, left: &str, right: Option<&String>) -> Option<String> {
    let right = if is_left { Some(right.map_or("null", String::as_str)) } else { right.map(String::as_str) };
    right.map(|right| format!("{left}+{right}"))
}

fn left<const IS_LEFT: bool>(
    key: &str,
    value: &Option<String>,
    Left(rows): &mut Left,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let change = rows.change(key, output.time(), value.clone());
    let kind = if IS_LEFT { Join::Left } else { Join::Inner };
    for (right, subscription) in ask::<Utf8, _, _>(key, &change, kind, |row| foreign_key(row)) {
        output.send(&SUBSCRIPTIONS, &right, &subscription)?;
    }
    if change.new.as_deref().and_then(foreign_key).is_some() {
        return Ok(());
    }
    output.send(&OUT, key, &change.new.and_then(|left| join(IS_LEFT, &left, None)))
}

fn subscribe(key: &str, request: &Subscription, right: &mut Right, output: &mut Output) -> Result<(), HandlerError> {
    let response = right.references.ask(key, request, output.time(), right.rows.row(key));
    let Some((left, response, time)) = response else { return Ok(()) };
    output.at(time, |output| output.send(&RESPONSES, &left, &response))
}

fn right(key: &str, value: &Option<String>, right: &mut Right, output: &mut Output) -> Result<(), HandlerError> {
    right.rows.change(key, output.time(), value.clone());
    let mut responses = right.references.answers(key, value.as_ref()).into_iter();
    responses.try_for_each(|(left, response)| output.send(&RESPONSES, &left, &response))
}

fn response<const IS_LEFT: bool>(
    key: &str,
    response: &SubscriptionResponse<String>,
    Left(rows): &mut Left,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(left) = rows.get(key).filter(|left| response.is_for(*left)) else { return Ok(()) };
    output.send(&OUT, key, &join(IS_LEFT, left, response.row.as_ref()))
}

#[test]
fn foreign_key_joins_match_kafka_streams() {
    fn compare<const IS_LEFT: bool>() {
        let topology = json!({"topology": "foreign-key", "kind": if IS_LEFT { "left" } else { "inner" }});
        let value = |random: &mut fastrand::Rng, number: usize| {
            format!("{}{number}", random.choice(["a", "b", "-"]).unwrap_or_default())
        };
        // The oracle completes each subscription before it takes the next record. In a larger batch, stale responses
        // are discarded, so the outputs would differ.
        let spec = InputSpec {
            topics: &["left", "right"],
            nulls: 2,
            late: 0,
            batch_sizes: &[1],
            value,
            ..InputSpec::default()
        };
        let flow = |processor: runtime::Processor| {
            let left_side = SubTopology::new().input(LEFT, left::<IS_LEFT>).input(RESPONSES, response::<IS_LEFT>);
            let right_side = SubTopology::new().input(RIGHT, right).input(SUBSCRIPTIONS, subscribe);
            processor.part(left_side).part(right_side).sink(SUBSCRIPTIONS).sink(RESPONSES)
        };
        assert_same_flow(flow, &topology, spec, AsTables);
    }
    compare::<false>();
    compare::<true>();
}
