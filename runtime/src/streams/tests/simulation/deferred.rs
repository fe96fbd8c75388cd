//! Deferred updates: each commit has one change for each key, with the time, the headers and the position of its last record.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::sales::{input, of_sales, read};
use super::*;

const CHANGES: Topic<Utf8, Utf8> = Topic::new("changes");
/// Every update of this shop fails.
const CLOSED: &str = "shop-0";

/// Emits the old and the new total. Fails for some sales after their update has been deferred.
fn change(key: &str, value: &i64, state: &mut SalesState, output: &mut Output) -> Result<(), HandlerError> {
    let (_, time) = state.totals.update(key, output.time(), |revenue| revenue.total.add(*value));
    output.defer::<Utf8, _, _>(
        (0, key, time),
        state,
        |state| state.totals.previous().map_or(0, |revenue| revenue.total.value()),
        |key, old, state, output| {
            assert_ne!(key, CLOSED);
            let new = state.totals.get(key).map_or(0, |revenue| revenue.total.value());
            output.send(&CHANGES, key, &format!("{old} {new}"))
        },
    )?;
    if *value == 3 { Err(HandlerError::reject("three is one too many")) } else { Ok(()) }
}

#[test]
fn deferred_changes_add_up_to_those_of_single_records() {
    let [seeds, without_failure, deferring] = [0; 3].map(AtomicUsize::new);
    with_seeds(SEEDS, |seed| {
        let mut sales = input();
        // After a failed update, a process no longer defers any.
        sales.retain(|sale| seed % 3 == 0 || read(sale).1 != CLOSED);
        sales.iter_mut().for_each(|sale| sale.headers = vec![(b"at".to_vec(), Some(read(sale).0.to_string().into()))]);
        let (mut expected, mut times) = (BTreeMap::new(), BTreeMap::new());
        for (time, shop, value) in sales.iter().map(read).filter(|(_, shop, value)| shop != CLOSED && *value != 3) {
            let total: &mut i64 = expected.entry(shop.clone()).or_default();
            *total += value;
            times.insert((shop, *total), time);
        }

        let service = || processor(SubTopology::new().input(SALES, change)).sink(CHANGES);
        let simulation = Simulation { input: of_sales(sales), ..Simulation::new(seed, service, &[SALES.name()]) };
        let changes = simulation.run(&[CHANGES.name()]).remove(CHANGES.name()).unwrap_or_default();
        seeds.fetch_add(1, Ordering::Relaxed);
        if seed % 3 != 0 {
            without_failure.fetch_add(1, Ordering::Relaxed);
            deferring.fetch_add(usize::from(changes.len() < times.len()), Ordering::Relaxed);
        }
        let (mut totals, mut latest) = (BTreeMap::new(), BTreeMap::new());
        for OwnedRecord { partition, key, value, timestamp, headers, .. } in changes {
            let [shop, change] = [key, value].map(|bytes| String::from_utf8(bytes.unwrap_or_default()).unwrap());
            let (old, new) = change.split_once(' ').expect("it has two totals");
            let [old, new] = [old, new].map(|total| total.parse::<i64>().expect("it is a number"));
            assert_eq!(totals.insert(shop.clone(), new).unwrap_or_default(), old, "{shop}");
            let source = shop["shop-".len()..].parse::<usize>().expect("it is a number") % PARTITIONS;
            let time = times[&(shop, new)];
            assert_eq!((timestamp, headers), (Some(time), vec![(b"at".to_vec(), Some(time.to_string().into()))]));
            assert!(latest.insert((source, partition), time) < Some(time), "the change at {time} is out of order");
        }
        assert_eq!(totals, expected);
    });
    // Not every schedule puts two updates of a key into one batch, so a seed that is repeated alone is exempt.
    let [seeds, without_failure, deferring] = [seeds, without_failure, deferring].map(AtomicUsize::into_inner);
    assert!(seeds == 1 || 2 * deferring > without_failure, "{deferring} of {without_failure} seeds deferred an update");
}
