//! Sliding windows.

use runtime::format::Utf8;
use runtime::stream::aggregate::Collect;
use runtime::stream::{Sliding, SlidingWindows, State, Store, SubTopology};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::aggregates::Aggregate;
use crate::compare::Equivalence::{AsTables, InOrder};
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT};
use crate::windows::windowed_key;

struct Stores<const SIZE: i64, const GRACE: i64>(Sliding<Utf8, Collect<String>>);

impl<const SIZE: i64, const GRACE: i64> State for Stores<SIZE, GRACE> {
    fn new() -> Self {
        Self(Sliding::new(1, SlidingWindows { reach: SIZE, grace: GRACE }))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("sliding", &mut self.0);
    }
}

fn eager<const SIZE: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(windows): &mut Stores<SIZE, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let (Some(value), time) = (value, output.time()) else { return Ok(()) };
    for window in windows.of(key, time) {
        let (total, at) = windows.update(key, window, time, |total| Aggregate::add(total, Some(value)));
        output.at(at, |output| output.send(&OUT, &windowed_key(key, window), &Some(total.to_text())))?;
    }
    Ok(())
}

fn on_close<const SIZE: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(windows): &mut Stores<SIZE, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let (Some(value), time) = (value, output.time()) else { return Ok(()) };
    for window in windows.of(key, time) {
        windows.update(key, window, time, |total| Aggregate::add(total, Some(value)));
    }
    while let Some(closed) = windows.next_final() {
        let (key, total) = (windowed_key(&closed.key, closed.window), closed.value.to_text());
        output.at(closed.time, |output| output.send(&OUT, &key, &Some(total)))?;
    }
    Ok(())
}

fn compare<const SIZE: i64, const GRACE: i64>(spec: InputSpec) {
    let topology =
        |emit| json!({"topology": "sliding", "difference": SIZE, "grace": GRACE, "emit": emit, "what": "collect"});
    assert_same(|| SubTopology::new().input(LEFT, eager::<SIZE, GRACE>), &topology("eager"), spec, AsTables);
    assert_same(|| SubTopology::new().input(LEFT, on_close::<SIZE, GRACE>), &topology("final"), spec, InOrder);
}

#[test]
fn sliding_windows_match_kafka_streams() {
    compare::<10, 0>(InputSpec { nulls: 1, ..InputSpec::default() });
    compare::<10, 5>(InputSpec { late: 40, ..InputSpec::default() });
    compare::<30, 30>(InputSpec { late: 30, step: 3, ..InputSpec::default() });
}
