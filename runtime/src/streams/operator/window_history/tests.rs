//! Changes the windows of a store twice, with records out of order, and compares each result with the input.

use std::collections::BTreeMap;

use topology_codec::internal::migration::{earlier_windows, verdict};
use topology_codec::state_identity::StateIdentity;

use crate::schema::format::Utf8;
use crate::streams::operator::window::TimeWindows;
use crate::streams::operator::windowed::Windows;
use crate::streams::state::store::Store as _;

/// The size, the interval and the offset.
type Shape = (i64, i64, i64);

const SHAPES: [Shape; 6] = [(10, 10, 0), (50, 50, 0), (70, 70, 0), (50, 50, 3), (50, 10, 0), (30, 20, 0)];
const GRACE: i64 = 15;

fn identity((size, every, offset): Shape, emit: &str) -> StateIdentity {
    let window = format!("{size} every {every} + {offset} ");
    let properties = [("its window".to_owned(), window), ("its `emit`".to_owned(), (emit == "final").to_string())];
    StateIdentity { properties: properties.into(), ..StateIdentity::default() }
}

fn migrated(own: &StateIdentity, recorded: &StateIdentity, latest: i64) -> StateIdentity {
    let migration = verdict(own, recorded).unwrap();
    let converted = migration.map(|migration| migration.identity(own, recorded, latest).unwrap());
    own.adopt(converted.as_ref().unwrap_or(recorded)).unwrap()
}

/// Gives each shape this many records.
fn check(phases: [(Shape, i64); 3], emit: &str) {
    let mut recorded = identity(phases[0].0, emit);
    let mut times: Vec<i64> = Vec::new();
    let mut results = BTreeMap::new();
    let mut now = 1000;
    let mut store = Windows::<Utf8, i64>::new(1, TimeWindows { size: 1, every: 1, grace: GRACE });
    for (shape @ (size, every, offset), count) in phases {
        recorded = migrated(&identity(shape, emit), &recorded, times.iter().copied().max().unwrap_or(0));
        let mut restored = Windows::new(1, TimeWindows { size, every, grace: GRACE }).with_offset(offset);
        store.all(&mut |key, value, time| restored.restore(key, value, time).unwrap());
        store = restored;
        store.set_earlier_windows(&earlier_windows(&recorded));
        for _ in 0..count {
            now += 3;
            let time = now - now * 7 % GRACE;
            times.push(time);
            for window in store.of(time) {
                let count = *store.update("a", window, time, |count| *count += 1).0;
                results.extend((emit == "eager").then_some((window, count)));
            }
            while let Some(closed) = store.next_final() {
                assert!((closed.window.end.0 - size..closed.window.end.0).contains(&closed.time));
                assert_eq!(results.insert(closed.window, closed.value).is_some(), emit == "eager");
            }
            store.keep();
        }
    }
    store.pass(10_000);
    results.extend(std::iter::from_fn(|| store.next_final()).map(|closed| (closed.window, closed.value)));
    let bounds: Vec<_> = results.keys().map(|window| window.start.0..window.end.0).collect();
    assert!(bounds.is_sorted_by(|one, next| one.start < next.start && one.end < next.end), "{phases:?}: {bounds:?}");
    for (window, count) in bounds.iter().zip(results.values()) {
        assert_eq!(times.iter().map(|time| i64::from(window.contains(time))).sum::<i64>(), *count, "{phases:?}");
    }
    let are_tumbling = phases.iter().all(|((size, every, _), _)| size == every);
    for time in times {
        let count = bounds.iter().filter(|window| window.contains(&time)).count();
        assert!(count == 1 || (count > 1 && !are_tumbling), "{phases:?}: {time} is in {count} of {bounds:?}");
    }
    assert_eq!(bounds.last().map(|last| last.end - last.start), Some(phases[2].0.0));
}

#[test]
fn each_result_has_the_records_between_its_bounds_and_no_record_is_lost() {
    for (first, second) in SHAPES.iter().flat_map(|first| SHAPES.map(|second| (*first, second))) {
        for (third, count) in SHAPES.iter().flat_map(|third| [0, 7, 31].map(|count| (*third, count))) {
            for emit in ["final", "eager"] {
                check([(first, 12 + count / 2), (second, count), (third, 60)], emit);
            }
        }
    }
}

#[test]
fn format_1_lists_the_earlier_windows_also_of_an_empty_store() {
    for (emit, boundary) in [("final", 1020), ("eager", 1050)] {
        let empty = StateIdentity { is_empty: true, ..identity(SHAPES[1], emit) };
        let identity = migrated(&identity(SHAPES[0], emit), &empty, 1012);
        let list: serde_json::Value = serde_json::from_str(&identity.properties["earlier windows 1"]).unwrap();
        assert_eq!(list, serde_json::json!([[{ "size": 50, "every": 50, "offset": 0 }, boundary]]));
    }
}
