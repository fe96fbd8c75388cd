//! Tumbling and hopping windows.

use runtime::format::Utf8;
use runtime::stream::aggregate::{Collect, Count, Max, Min, Sum};
use runtime::stream::{Pace, Part, State, Store, Window, Windows};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::aggregates::Total;
use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, Random, digit};

struct Kept<T, const SIZE: i64, const EVERY: i64, const GRACE: i64>(Windows<Utf8, T>);

impl<T: Total, const SIZE: i64, const EVERY: i64, const GRACE: i64> State for Kept<T, SIZE, EVERY, GRACE> {
    fn new() -> Self {
        Self(Windows::new(1, Pace { size: SIZE, every: EVERY, grace: GRACE }))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("windows", &mut self.0);
    }
}

/// The key of a window, in the format of the oracle.
pub(crate) fn named(key: &str, window: Window) -> String {
    format!("{key}@{}..{}", window.start.0, window.end.0)
}

fn eager<T: Total, const SIZE: i64, const EVERY: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(windows): &mut Kept<T, SIZE, EVERY, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in windows.of(time) {
        let (total, at) = windows.update(key, window, time, |total| total.add(value.as_deref()));
        output.at(at, |output| output.send(&OUT, &named(key, window), &Some(total.text())))?;
    }
    Ok(())
}

fn last<T: Total, const SIZE: i64, const EVERY: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(windows): &mut Kept<T, SIZE, EVERY, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in windows.of(time) {
        windows.update(key, window, time, |total| total.add(value.as_deref()));
    }
    while let Some(closed) = windows.next_final() {
        let (key, total) = (named(&closed.key, closed.window), closed.value.text());
        output.at(closed.time, |output| output.send(&OUT, &key, &Some(total)))?;
    }
    Ok(())
}

/// Compares windows of this shape, with both eager and final emission.
fn agrees<T: Total, const SIZE: i64, const EVERY: i64, const GRACE: i64>(what: &str, random: Random) {
    let topology =
        |emit| json!({"topology": "windows", "size": SIZE, "every": EVERY, "grace": GRACE, "emit": emit, "what": what});
    agree(|| Part::new().input(LEFT, eager::<T, SIZE, EVERY, GRACE>), &topology("eager"), random, Alike::InOrder);
    agree(|| Part::new().input(LEFT, last::<T, SIZE, EVERY, GRACE>), &topology("final"), random, Alike::InOrder);
}

#[test]
fn tumbling_windows_take_what_kafka_streams_takes() {
    agrees::<Collect<String>, 20, 20, 0>("collect", Random::default());
    agrees::<Collect<String>, 20, 20, 10>("collect", Random::default());
    agrees::<Collect<String>, 1, 1, 1>("collect", Random::default());
}

#[test]
fn hopping_windows_take_what_kafka_streams_takes() {
    agrees::<Collect<String>, 20, 5, 10>("collect", Random::default());
    agrees::<Collect<String>, 10, 4, 3>("collect", Random::default());
}

#[test]
fn built_in_aggregates_come_to_the_same() {
    let random = Random { value: digit, ..Random::default() };
    agrees::<Count, 20, 10, 5>("count", Random { nulls: 3, ..random });
    agrees::<Sum<i64>, 20, 10, 5>("sum", random);
    agrees::<Min<String>, 20, 10, 5>("min", random);
    agrees::<Max<String>, 20, 10, 5>("max", random);
}
