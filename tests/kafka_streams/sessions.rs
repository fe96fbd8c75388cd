//! Session windows.

use runtime::format::Utf8;
use runtime::stream::aggregate::Collect;
use runtime::stream::{Gap, Part, Sessions, State, Store};
use runtime::{HandlerError, Output};
use serde_json::json;

use crate::aggregates::Total;
use crate::compare::{Alike, agree};
use crate::records::{LEFT, OUT, Random};
use crate::windows::named;

struct Kept<const GAP: i64, const GRACE: i64>(Sessions<Utf8, Collect<String>>);

impl<const GAP: i64, const GRACE: i64> State for Kept<GAP, GRACE> {
    fn new() -> Self {
        Self(Sessions::new(1, Gap { gap: GAP, grace: GRACE }))
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        see("sessions", &mut self.0);
    }
}

fn eager<const GAP: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(sessions): &mut Kept<GAP, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in sessions.of(key, time, Collect::merge) {
        let (total, at) = sessions.update(key, window, time, |total| Total::add(total, value.as_deref()));
        let total = total.text();
        while let Some(gone) = sessions.next_merged() {
            output.at(gone.end.0 - 1, |output| output.send(&OUT, &named(key, gone), &None))?;
        }
        output.at(at, |output| output.send(&OUT, &named(key, window), &Some(total)))?;
    }
    Ok(())
}

fn last<const GAP: i64, const GRACE: i64>(
    key: &str,
    value: &Option<String>,
    Kept(sessions): &mut Kept<GAP, GRACE>,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let time = output.time();
    for window in sessions.of(key, time, Collect::merge) {
        sessions.update(key, window, time, |total| Total::add(total, value.as_deref()));
    }
    while let Some(closed) = sessions.next_final() {
        let (key, total) = (named(&closed.key, closed.window), closed.value.text());
        output.at(closed.time, |output| output.send(&OUT, &key, &Some(total)))?;
    }
    Ok(())
}

fn agrees<const GAP: i64, const GRACE: i64>(random: Random) {
    let topology = |emit| json!({"topology": "sessions", "gap": GAP, "grace": GRACE, "emit": emit});
    agree(|| Part::new().input(LEFT, eager::<GAP, GRACE>), &topology("eager"), random, Alike::AsSessions);
    let random = Random { late: random.late.min(GRACE), ..random };
    agree(|| Part::new().input(LEFT, last::<GAP, GRACE>), &topology("final"), random, Alike::InOrder);
}

#[test]
fn sessions_take_and_merge_what_kafka_streams_does() {
    agrees::<10, 0>(Random::default());
    agrees::<10, 5>(Random { late: 40, ..Random::default() });
    agrees::<4, 30>(Random { late: 30, ..Random::default() });
}
