//! Session windows.

use runtime::format::Utf8;
use runtime::stream::aggregate::Collect;
use runtime::stream::{SessionWindows, Sessions, State, Store, SubTopology};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::aggregates::Aggregate;
use crate::compare::Equivalence::{AsSessions, InOrder};
use crate::compare::assert_same;
use crate::records::{InputSpec, LEFT, OUT};
use crate::windows::windowed_key;

struct Stores<const GAP: i64, const GRACE: i64>(Sessions<Utf8, Collect<String>>);

impl<const GAP: i64, const GRACE: i64> State for Stores<GAP, GRACE> {
    fn new() -> Self {
        Self(Sessions::new(1, SessionWindows { gap: GAP, grace: GRACE }))
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        visit("sessions", &mut self.0);
    }
}

fn eager<const GAP: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(sessions): &mut Stores<GAP, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in sessions.of(key, time, Collect::merge) {
        let (total, at) = sessions.update(key, window, time, |total| Aggregate::add(total, value.as_deref()));
        let total = total.to_text();
        while let Some(merged) = sessions.next_merged() {
            output.at(merged.end.0 - 1, |output| output.send(&OUT, &windowed_key(key, merged), &None))?;
        }
        output.at(at, |output| output.send(&OUT, &windowed_key(key, window), &Some(total)))?;
    }
    Ok(())
}

fn on_close<const GAP: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Stores(sessions): &mut Stores<GAP, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in sessions.of(key, time, Collect::merge) {
        sessions.update(key, window, time, |total| Aggregate::add(total, value.as_deref()));
    }
    while let Some(closed) = sessions.next_final() {
        let (key, total) = (windowed_key(&closed.key, closed.window), closed.value.to_text());
        output.at(closed.time, |output| output.send(&OUT, &key, &Some(total)))?;
    }
    Ok(())
}

fn compare<const GAP: i64, const GRACE: i64>(spec: InputSpec) {
    let topology = |emit| json!({"topology": "sessions", "gap": GAP, "grace": GRACE, "emit": emit});
    assert_same(|| SubTopology::new().input(LEFT, eager::<GAP, GRACE>), &topology("eager"), spec, AsSessions);
    let spec = InputSpec { late: spec.late.min(GRACE), ..spec };
    assert_same(|| SubTopology::new().input(LEFT, on_close::<GAP, GRACE>), &topology("final"), spec, InOrder);
}

#[test]
fn session_windows_match_kafka_streams() {
    compare::<10, 0>(InputSpec::default());
    compare::<10, 5>(InputSpec { late: 40, ..InputSpec::default() });
    compare::<4, 30>(InputSpec { late: 30, ..InputSpec::default() });
}
