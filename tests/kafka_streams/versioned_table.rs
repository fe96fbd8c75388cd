//! Temporal joins: a record is joined with the row of a versioned table that was valid at the record's timestamp.

use runtime::format::Utf8;
use runtime::stream::{State, Store, SubTopology, VersionedTable};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::Equivalence::InOrder;
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT, RIGHT};

struct Stores<const HISTORY: i64>(VersionedTable<Utf8, String>);

impl<const HISTORY: i64> State for Stores<HISTORY> {
    fn new() -> Self {
        Self(VersionedTable::new(1, HISTORY))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("versions", &mut self.0);
    }
}

fn row<const HISTORY: i64>(
    key: &str,
    value: &Option<String>,
    Stores(rows): &mut Stores<HISTORY>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    rows.change(key, output.time(), value.clone());
    Ok(())
}

fn record<const HISTORY: i64>(
    key: &str,
    value: &Option<String>,
    Stores(rows): &mut Stores<HISTORY>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let Some(left) = value else { return Ok(()) };
    let right = rows.get(key, output.time()).map_or("null", String::as_str);
    output.send(&OUT, key, &Some(format!("{left}+{right}")))
}

#[test]
fn versioned_table_joins_match_kafka_streams() {
    fn compare<const HISTORY: i64>() {
        let topology = json!({"topology": "as-of", "kind": "left", "history": HISTORY});
        let spec = InputSpec { topics: &["left", "right"], nulls: 2, late: HISTORY.min(40), ..InputSpec::default() };
        let part = || SubTopology::new().input(LEFT, record::<HISTORY>).input(RIGHT, row::<HISTORY>);
        assert_same(part, &topology, spec, InOrder);
    }
    compare::<1000>();
    compare::<20>();
}
