//! `suppress`, which delays and coalesces the updates of a table.

use runtime::format::Utf8;
use runtime::stream::{Held, Hold, Part, State, Store};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, Random};

const WAIT: i64 = 20;

struct Kept(Held<Utf8, String>);

impl State for Kept {
    fn new() -> Self {
        Self(Held::new(1, Hold { wait: WAIT, most: 1000 }))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("held", &mut self.0);
    }
}

fn row(key: &str, value: &Option<String>, Kept(held): &mut Kept, output: &mut Output) -> Result<(), HandlerError> {
    held.put(key, output.time(), value.clone());
    while let Some(due) = held.next_due() {
        output.at(due.time, |output| output.send(&OUT, &due.key, &due.value))?;
    }
    Ok(())
}

#[test]
fn the_same_changes_are_held_back() {
    let topology = json!({"topology": "suppress", "wait": WAIT});
    agree(|| Part::new().input(LEFT, row), &topology, Random { nulls: 2, ..Random::default() }, Alike::InOrder);
}
