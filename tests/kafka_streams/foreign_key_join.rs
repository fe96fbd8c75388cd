//! Foreign-key joins. The foreign key of a left row is its first character.

use runtime::format::{Plain, Utf8};
use runtime::stream::references::{Answer, Question, References, ask};
use runtime::stream::{Join, Part, State, Store, Table};
use runtime::{HandlerError, Output, Topic};
use serde_json::json;

use crate::compare::{Alike, agree_with};
use crate::records::{LEFT, OUT, RIGHT, Random};

const QUESTIONS: Topic<Utf8, Plain<Question>> = Topic::new("questions");
const ANSWERS: Topic<Utf8, Plain<Answer<String>>> = Topic::new("answers");

struct Left(Table<Utf8, String>);

struct Right {
    rows: Table<Utf8, String>,
    references: References<Utf8, Utf8>,
}

impl State for Left {
    fn new() -> Self {
        Self(Table::new(1))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("left-rows", &mut self.0);
    }
}

impl State for Right {
    fn new() -> Self {
        Self { rows: Table::new(1), references: References::new(1) }
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("right-rows", &mut self.rows);
        see("references", &mut self.references);
    }
}

fn reference(row: &str) -> Option<String> {
    row.chars().next().filter(|letter| *letter != '-').map(String::from)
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
    for (right, question) in ask::<Utf8, _, _>(key, &change, kind, |row| reference(row)) {
        output.send(&QUESTIONS, &right, &question)?;
    }
    if change.new.as_deref().and_then(reference).is_some() {
        return Ok(());
    }
    output.send(&OUT, key, &change.new.and_then(|left| join(IS_LEFT, &left, None)))
}

fn question(key: &str, question: &Question, right: &mut Right, output: &mut Output) -> Result<(), HandlerError> {
    let answer = right.references.ask(key, question, output.time(), right.rows.row(key));
    let Some((left, answer, time)) = answer else { return Ok(()) };
    output.at(time, |output| output.send(&ANSWERS, &left, &answer))
}

fn right(key: &str, value: &Option<String>, right: &mut Right, output: &mut Output) -> Result<(), HandlerError> {
    right.rows.change(key, output.time(), value.clone());
    let mut answers = right.references.answers(key, value.as_ref()).into_iter();
    answers.try_for_each(|(left, answer)| output.send(&ANSWERS, &left, &answer))
}

fn answer<const IS_LEFT: bool>(
    key: &str,
    answer: &Answer<String>,
    Left(rows): &mut Left,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(left) = rows.get(key).filter(|left| answer.is_for(*left)) else { return Ok(()) };
    output.send(&OUT, key, &join(IS_LEFT, left, answer.row.as_ref()))
}

#[test]
fn rows_that_refer_to_others_are_joined_with_them() {
    fn agrees<const IS_LEFT: bool>() {
        let topology = json!({"topology": "foreign-key", "kind": if IS_LEFT { "left" } else { "inner" }});
        let value = |random: &mut fastrand::Rng, number: usize| {
            format!("{}{number}", random.choice(["a", "b", "-"]).unwrap_or_default())
        };
        // The oracle completes each subscription before it takes the next record. In a larger batch, stale responses
        // are discarded, so the outputs would differ.
        let random =
            Random { topics: &["left", "right"], nulls: 2, late: 0, together: &[1], value, ..Random::default() };
        let flow = |processor: runtime::Processor| {
            let lefts = Part::new().input(LEFT, left::<IS_LEFT>).input(ANSWERS, answer::<IS_LEFT>);
            let rights = Part::new().input(RIGHT, right).input(QUESTIONS, question);
            processor.part(lefts).part(rights).sink(QUESTIONS).sink(ANSWERS)
        };
        agree_with(flow, &topology, random, Alike::AsTables);
    }
    agrees::<false>();
    agrees::<true>();
}
