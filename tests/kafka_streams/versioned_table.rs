//! Temporal joins: a record is joined with the row of a versioned table that was valid at the record's timestamp.

use runtime::format::Utf8;
use runtime::stream::{Part, State, Store, Versions};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, RIGHT, Random};

struct Kept<const HISTORY: i64>(Versions<Utf8, String>);

impl<const HISTORY: i64> State for Kept<HISTORY> {
    fn new() -> Self {
        Self(Versions::new(1, HISTORY))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("versions", &mut self.0);
    }
}

fn row<const HISTORY: i64>(
    key: &str,
    value: &Option<String>,
    Kept(rows): &mut Kept<HISTORY>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    rows.change(key, output.time(), value.clone());
    Ok(())
}

fn record<const HISTORY: i64>(
    key: &str,
    value: &Option<String>,
    Kept(rows): &mut Kept<HISTORY>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(left) = value else { return Ok(()) };
    let right = rows.get(key, output.time()).map_or("null", String::as_str);
    output.send(&OUT, key, &Some(format!("{left}+{right}")))
}

#[test]
fn a_record_meets_the_row_of_its_own_time() {
    fn agrees<const HISTORY: i64>() {
        let topology = json!({"topology": "as-of", "kind": "left", "history": HISTORY});
        let random = Random { topics: &["left", "right"], nulls: 2, late: HISTORY.min(40), ..Random::default() };
        let part = || Part::new().input(LEFT, record::<HISTORY>).input(RIGHT, row::<HISTORY>);
        agree(part, &topology, random, Alike::InOrder);
    }
    agrees::<1000>();
    agrees::<20>();
}
