//! Tumbling and hopping windows.

use runtime::format::Utf8;
use runtime::stream::aggregate::{Collect, Count, Max, Min, Sum};
use runtime::stream::{State, Store, SubTopology, TimeWindows, Window, Windows};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::aggregates::Aggregate;
use crate::compare::Equivalence::InOrder;
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT, digit};

struct Stores<T, const SIZE: i64, const ADVANCE: i64, const GRACE: i64>(Windows<Utf8, T>);

impl<T: Aggregate, const SIZE: i64, const ADVANCE: i64, const GRACE: i64> State for Stores<T, SIZE, ADVANCE, GRACE> {
    fn new() -> Self {
        Self(Windows::new(1, TimeWindows { size: SIZE, every: ADVANCE, grace: GRACE }))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("windows", &mut self.0);
    }
}

/// The key of a window, in the format of the oracle.
pub(crate) fn windowed_key(key: &str, window: Window) -> String {
    format!("{key}@{}..{}", window.start.0, window.end.0)
}

fn eager<T: Aggregate, const SIZE: i64, const ADVANCE: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(windows): &mut Stores<T, SIZE, ADVANCE, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in windows.of(time) {
        let (total, at) = windows.update(key, window, time, |total| total.add(value.as_deref()));
        output.at(at, |output| output.send(&OUT, &windowed_key(key, window), &Some(total.to_text())))?;
    }
    Ok(())
}

fn on_close<T: Aggregate, const SIZE: i64, const ADVANCE: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(windows): &mut Stores<T, SIZE, ADVANCE, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in windows.of(time) {
        windows.update(key, window, time, |total| total.add(value.as_deref()));
    }
    while let Some(closed) = windows.next_final() {
        let (key, total) = (windowed_key(&closed.key, closed.window), closed.value.to_text());
        output.at(closed.time, |output| output.send(&OUT, &key, &Some(total)))?;
    }
    Ok(())
}

/// Compares windows of this shape, with both eager and final emission.
fn compare<T: Aggregate, const SIZE: i64, const ADVANCE: i64, const GRACE: i64>(function: &str, spec: InputSpec) {
    let topology = |emit| json!({"topology": "windows", "size": SIZE, "every": ADVANCE, "grace": GRACE, "emit": emit, "what": function});
    assert_same(|| SubTopology::new().input(LEFT, eager::<T, SIZE, ADVANCE, GRACE>), &topology("eager"), spec, InOrder);
    assert_same(
        || SubTopology::new().input(LEFT, on_close::<T, SIZE, ADVANCE, GRACE>),
        &topology("final"),
        spec,
        InOrder,
    );
}

#[test]
fn tumbling_windows_match_kafka_streams() {
    compare::<Collect<String>, 20, 20, 0>("collect", InputSpec::default());
    compare::<Collect<String>, 20, 20, 10>("collect", InputSpec::default());
    compare::<Collect<String>, 1, 1, 1>("collect", InputSpec::default());
}

#[test]
fn hopping_windows_match_kafka_streams() {
    compare::<Collect<String>, 20, 5, 10>("collect", InputSpec::default());
    compare::<Collect<String>, 10, 4, 3>("collect", InputSpec::default());
}

#[test]
fn built_in_aggregates_match_kafka_streams() {
    let spec = InputSpec { value: digit, ..InputSpec::default() };
    compare::<Count, 20, 10, 5>("count", InputSpec { nulls: 3, ..spec });
    compare::<Sum<i64>, 20, 10, 5>("sum", spec);
    compare::<Min<String>, 20, 10, 5>("min", spec);
    compare::<Max<String>, 20, 10, 5>("max", spec);
}
