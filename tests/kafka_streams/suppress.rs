//! `suppress`, which delays and coalesces the updates of a table.

use runtime::format::Utf8;
use runtime::stream::{State, Store, SubTopology, SuppressBuffer, SuppressConfig};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::Equivalence::InOrder;
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT};

const WAIT: i64 = 20;

struct Stores(SuppressBuffer<Utf8, String>);

impl State for Stores {
    fn new() -> Self {
        Self(SuppressBuffer::new(1, SuppressConfig { wait: WAIT, most: 1000 }))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("held", &mut self.0);
    }
}

fn row(key: &str, value: &Option<String>, stores: &mut Stores, output: &mut Output) -> Result<(), HandlerError> {
    stores.0.put(key, output.time(), value.clone());
    while let Some(due) = stores.0.next_due() {
        output.at(due.time, |output| output.send(&OUT, &due.key, &due.value))?;
    }
    Ok(())
}

#[test]
fn suppress_matches_kafka_streams() {
    let topology = json!({"topology": "suppress", "wait": WAIT});
    assert_same(
        || SubTopology::new().input(LEFT, row),
        &topology,
        InputSpec { nulls: 2, ..InputSpec::default() },
        InOrder,
    );
}
