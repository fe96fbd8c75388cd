//! Sliding windows.

use runtime::format::Utf8;
use runtime::stream::aggregate::Collect;
use runtime::stream::{Part, Reach, Sliding, State, Store};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::aggregates::Total;
use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, Random};
use crate::windows::named;

struct Kept<const REACH: i64, const GRACE: i64>(Sliding<Utf8, Collect<String>>);

impl<const REACH: i64, const GRACE: i64> State for Kept<REACH, GRACE> {
    fn new() -> Self {
        Self(Sliding::new(1, Reach { reach: REACH, grace: GRACE }))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("sliding", &mut self.0);
    }
}

fn eager<const REACH: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(windows): &mut Kept<REACH, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let (Some(value), time) = (value, output.time()) else { return Ok(()) };
    for window in windows.of(key, time) {
        let (total, at) = windows.update(key, window, time, |total| Total::add(total, Some(value)));
        output.at(at, |output| output.send(&OUT, &named(key, window), &Some(total.text())))?;
    }
    Ok(())
}

fn last<const REACH: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(windows): &mut Kept<REACH, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let (Some(value), time) = (value, output.time()) else { return Ok(()) };
    for window in windows.of(key, time) {
        windows.update(key, window, time, |total| Total::add(total, Some(value)));
    }
    while let Some(closed) = windows.next_final() {
        let (key, total) = (named(&closed.key, closed.window), closed.value.text());
        output.at(closed.time, |output| output.send(&OUT, &key, &Some(total)))?;
    }
    Ok(())
}

fn agrees<const REACH: i64, const GRACE: i64>(random: Random) {
    let topology =
        |emit| json!({"topology": "sliding", "difference": REACH, "grace": GRACE, "emit": emit, "what": "collect"});
    agree(|| Part::new().input(LEFT, eager::<REACH, GRACE>), &topology("eager"), random, Alike::AsTables);
    agree(|| Part::new().input(LEFT, last::<REACH, GRACE>), &topology("final"), random, Alike::InOrder);
}

#[test]
fn sliding_windows_take_what_kafka_streams_takes() {
    agrees::<10, 0>(Random { nulls: 1, ..Random::default() });
    agrees::<10, 5>(Random { late: 40, ..Random::default() });
    agrees::<30, 30>(Random { late: 30, step: 3, ..Random::default() });
}
