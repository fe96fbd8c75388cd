//! Spilled collections have the results of plain Rust collections, through rollbacks and restores, at a bounded cost.

use std::collections::{BTreeMap, BTreeSet};

use topology_codec::{Cursor, DecodeError};

use super::*;
use crate::record::nullable::Nullable;
use crate::schema::format::Utf8;
use crate::stream::aggregate::{Collect, Collection, CountDistinct, DistinctRows, MaxOfRows, MinOfRows, Top};
use crate::stream::{SessionWindows, SlidingWindows, TimeWindows};
use crate::streams::state::disk::checkpoint::LocalStore;
use crate::streams::state::disk::tests::{Record, TempDirectory, at, commit, compacted, restore, rng};

macro_rules! accumulator {
    ($name:ident { $($field:ident: $type:ty),* }) => {
        #[derive(Clone, Debug, Default)]
        struct $name { $($field: $type),* }

        impl Accumulator for $name {
            fn collections(&mut self, visit: &mut dyn FnMut(&mut dyn Collection)) {
                $(visit(&mut self.$field);)*
            }
        }

        impl Encode for $name {
            fn encode(&self, out: &mut Vec<u8>) {
                $(self.$field.encode(out);)*
            }
        }

        impl Decode for $name {
            fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
                Ok(Self { $($field: Decode::decode(cursor)?),* })
            }
        }
    };
}

accumulator!(OfStream { distinct: CountDistinct, all: Collect<i64> });
accumulator!(OfRows { low: MinOfRows<String>, high: MaxOfRows<f64>, distinct: DistinctRows, top: Top<i64, 3, true> });
accumulator!(Sets { all: CountDistinct, even: CountDistinct, other: CountDistinct });
accumulator!(List { all: Collect<i64> });

impl OfStream {
    fn add(&mut self, value: i64) {
        self.distinct.add(value);
        self.all.add(value);
    }

    fn merge(&mut self, other: Self) {
        self.distinct.merge(other.distinct);
        self.all.merge(other.all);
    }

    /// Checks the distinct count against the list, and returns the list.
    fn result(&self) -> Vec<i64> {
        let all = self.all.value();
        assert_eq!(self.distinct.value::<i64>(), BTreeSet::from_iter(&all).len() as i64);
        all
    }
}

fn text(value: i64) -> String {
    format!("{value:05}")
}

fn number(value: i64) -> f64 {
    if value % 7 == 0 { f64::NAN } else { value as f64 - 50.0 }
}

impl OfRows {
    fn apply(&mut self, change: &Change<i64>) {
        if let Some(old) = change.old {
            self.low.remove(text(old));
            self.high.remove(number(old));
            self.distinct.remove_nullable(Nullable::Required(old));
            self.top.remove(&(old / 2), old);
        }
        if let Some(new) = change.new {
            self.low.add(text(new));
            self.high.add(number(new));
            self.distinct.add_nullable(Nullable::Required(new));
            self.top.add(&(new / 2), new);
        }
    }

    #[track_caller]
    fn assert_is_of(&self, rows: &[i64]) {
        assert_eq!((!self.low.is_empty()).then(|| self.low.value()), rows.iter().min().copied().map(text));
        let high = rows.iter().copied().map(number).reduce(f64::max);
        assert_eq!(format!("{:?}", (!self.high.is_empty()).then(|| self.high.value())), format!("{high:?}"));
        assert_eq!(self.distinct.value::<i64>(), BTreeSet::from_iter(rows).len() as i64);
        let mut top = rows.to_vec();
        // The Avro encoding of `2n` sorts before that of `2n + 1`.
        top.sort_by_key(|value| (-(value / 2), *value));
        top.truncate(3);
        assert_eq!(self.top.values(), top);
    }
}

/// A store in memory or on disk, with its changelog.
struct Subject<S> {
    new: fn() -> S,
    store: S,
    log: Vec<Record>,
    disk: Option<(Option<LocalStore>, TempDirectory)>,
}

impl<S: Store> Subject<S> {
    fn both(name: &str, new: fn() -> S) -> [Self; 2] {
        [None, Some((None, TempDirectory::new(name, 100_000)))].map(|disk| {
            let mut subject = Self { new, store: new(), log: Vec::new(), disk };
            subject.restart();
            subject
        })
    }

    /// Ends a record, and sometimes commits, writes a checkpoint or restarts. Returns false after a rollback.
    fn settle(&mut self, rng: &mut impl FnMut(i64) -> i64) -> bool {
        if rng(10) == 0 {
            self.store.undo();
            return false;
        }
        self.store.keep();
        if rng(20) == 0 {
            commit(&mut self.store, &mut self.log);
            match (rng(12), &mut self.disk) {
                (0, _) => self.restart(),
                (1, Some((Some(local), _))) => {
                    local.write(&mut self.store, at(self.log.len())).expect("it is writable")
                }
                _ => {}
            }
        }
        true
    }

    fn restart(&mut self) {
        let len = std::mem::replace(&mut self.store, (self.new)()).logged_len();
        let mut next = 0;
        if let Some((local, folder)) = &mut self.disk {
            *local = None;
            let (opened, position) = folder.open(&mut self.store, self.log.len()).expect("it is writable");
            (*local, next) = (Some(opened), position.unwrap_or_default());
        }
        restore(&mut self.store, &self.log[next..]);
        assert_eq!((self.store.logged_len(), compacted(&self.log).len()), (len, len));
    }

    /// Asserts that collections were spilled, and that no element is left.
    fn assert_emptied(mut self) {
        self.store.keep();
        commit(&mut self.store, &mut self.log);
        assert!(self.log.iter().any(|(key, ..)| ElementStore::owns(key)));
        assert_eq!(compacted(&self.log).into_keys().filter(|key| ElementStore::owns(key)).count(), 0);
    }
}

#[test]
fn retractions_match_the_remaining_rows() {
    for mut subject in Subject::both("multisets", || Incremental::new(Table::<Utf8, OfRows>::new(1))) {
        let (mut rng, mut rows) = (rng(1), [Vec::new(), Vec::new()]);
        // The groups grow until they spill, and then shrink until they are empty, twice.
        for step in 0..3000 {
            let (group, is_growing) = (rng(2) as usize, step % 1500 < 500);
            let (key, mut after) = (["a", "ab"][group], rows[group].clone());
            let old = (!after.is_empty() && (!is_growing || rng(3) == 0))
                .then(|| after.remove(rng(after.len() as i64) as usize));
            let change = Change { old, new: (is_growing || (step < 2500 && rng(3) == 0)).then(|| rng(300)), time: 1 };
            after.extend(change.new);
            let updated = subject.store.update_by(key, 1, &change, |stored| stored.apply(&change));
            updated.expect("the group exists").0.assert_is_of(&after);
            subject.store.previous().into_iter().for_each(|previous| previous.assert_is_of(&rows[group]));
            if subject.settle(&mut rng) {
                rows[group] = after;
            }
        }
        subject.assert_emptied();
    }
}

#[test]
fn a_retraction_removes_the_first_equal_value_of_a_list() {
    for mut subject in Subject::both("lists", || Incremental::new(Table::<Utf8, List>::new(1))) {
        let (mut rng, mut list) = (rng(2), Vec::new());
        for _ in 0..600 {
            let (old, new, mut after) = ((rng(3) == 0).then(|| rng(40)), 40 + rng(2) - rng(40), list.clone());
            let old = old.and_then(|old| Some(after.remove(after.iter().position(|value| *value == old)?)));
            after.push(new);
            let (stored, _) = subject.store.update("a", 1, |stored| {
                old.into_iter().for_each(|old| stored.all.remove(old));
                stored.all.add(new);
            });
            assert_eq!(stored.all.value(), after);
            assert_eq!(subject.store.previous().map(|stored| stored.all.value()).unwrap_or_default(), list);
            if subject.settle(&mut rng) {
                list = after;
            }
            assert_eq!(subject.store.get("a").map(|stored| stored.all.value()).unwrap_or_default(), list);
        }
    }
}

impl Sets {
    fn add(&mut self, value: i64, is_even: bool) {
        self.all.add(value);
        if is_even {
            self.even.add(value);
        }
        self.other.add(value / 3);
    }

    fn result(&self) -> [i64; 3] {
        [self.all.value(), self.even.value(), self.other.value()]
    }
}

#[test]
fn logged_distinct_counts_match_plain_sets() {
    let in_memory = Subject::both("logs", || Incremental::new(Table::<Utf8, Sets>::new(1)).logging_distinct());
    let bounded = Subject::both("tables", || Incremental::new(Table::<Utf8, Sets>::new(1)).logging_distinct_on_disk());
    for mut subject in in_memory.into_iter().chain(bounded) {
        let (mut rng, mut plain) = (rng(6), [Sets::default(), Sets::default()]);
        for _ in 0..1500 {
            let group = rng(2) as usize;
            let (key, mut after) = (["a", "ab"][group], plain[group].clone());
            // A key that is deleted and added again reuses the names of its chunks.
            if rng(400) == 0 {
                subject.store.remove(key, 1);
                after = Sets::default();
            }
            let values: Vec<_> = (0..if rng(50) == 0 { 100 } else { 1 }).map(|_| (rng(2000), rng(2) == 0)).collect();
            let add = |sets: &mut Sets| values.iter().for_each(|(value, is_even)| sets.add(*value, *is_even));
            add(&mut after);
            assert_eq!(subject.store.update(key, 1, add).0.result(), after.result());
            if subject.settle(&mut rng) {
                plain[group] = after;
            }
        }
        ["a", "ab"].into_iter().for_each(|key| subject.store.remove(key, 1));
        subject.assert_emptied();
    }
}

#[test]
fn hash_tables_of_format_1_are_continued_and_a_release_refuses_a_log() {
    let (mut released, mut log) = (Incremental::new(Table::<Utf8, Sets>::new(1)), Vec::new());
    let add = |values: std::ops::Range<i64>| |sets: &mut Sets| values.for_each(|value| sets.add(value, value % 2 == 0));
    released.update("spilled", 1, add(0..300));
    released.update("inline", 1, add(0..90));
    released.keep();
    commit(&mut released, &mut log);

    let mut store = Incremental::new(Table::<Utf8, Sets>::new(1)).logging_distinct();
    restore(&mut store, &log);
    assert_eq!(store.update("spilled", 2, add(0..600)).0.result(), [600, 300, 200]);
    let (logged, mut bytes) = (store.update("inline", 2, add(60..120)).0, Vec::new());
    assert_eq!(logged.result(), [120, 60, 40]);
    logged.encode(&mut bytes);
    assert!(Vec::<u64>::decode(&mut Cursor::new(&bytes)).is_err(), "a release must not misread it");

    // During an upgrade, the store writes exactly what a release does.
    let (mut upgrading, mut same) = (Incremental::new(Table::<Utf8, Sets>::new(1)).logging_distinct(), Vec::new());
    upgrading.start_no_new_format();
    upgrading.update("spilled", 1, add(0..300));
    upgrading.update("inline", 1, add(0..90));
    upgrading.keep();
    commit(&mut upgrading, &mut same);
    assert_eq!(BTreeSet::from_iter(same), BTreeSet::from_iter(log));
}

#[test]
fn hopping_windows_have_their_own_values_and_delete_them() {
    let new = || {
        let windows = TimeWindows { size: 800, every: 400, grace: 0 };
        Incremental::new(Windows::<Utf8, OfStream>::new(1, windows)).emitting_final().logging_distinct()
    };
    for mut subject in Subject::both("hops", new) {
        let (mut rng, mut expected, mut results) = (rng(3), BTreeMap::<_, Vec<i64>>::new(), BTreeMap::new());
        let mut finals = |store: &mut Incremental<Windows<Utf8, OfStream>>| {
            while let Some(closed) = store.next_final() {
                results.insert((closed.key, closed.window.start.0), closed.value.result());
            }
        };
        for time in 1000..3000 {
            let (key, value) = (["a", "ab"][rng(2) as usize], rng(600));
            let windows: Vec<Window> = subject.store.of(time).collect();
            for window in &windows {
                subject.store.update(key, *window, time, |stored| stored.add(value));
            }
            finals(&mut subject.store);
            if subject.settle(&mut rng) {
                windows
                    .iter()
                    .for_each(|window| expected.entry((key.to_owned(), window.start.0)).or_default().push(value));
            }
        }
        subject.store.values(b"a", &mut |window, stored, _| {
            assert_eq!(stored.map(OfStream::result).as_ref(), expected.get(&("a".to_owned(), window.start.0)));
        });
        subject.store.pass(9000);
        finals(&mut subject.store);
        assert_eq!(results, expected);
        subject.assert_emptied();
    }
}

#[test]
fn merged_sessions_match_those_of_a_store_that_does_not_spill() {
    const GAP: SessionWindows = SessionWindows { gap: 10, grace: 200 };
    for mut subject in Subject::both("merges", || Incremental::new(Sessions::<Utf8, OfStream>::new(1, GAP))) {
        let (mut rng, mut plain) = (rng(4), Sessions::<Utf8, OfStream>::new(1, GAP));
        // Four bursts of any size, then the records that bridge them, and one that moves the start.
        for round in 1..=4 {
            let bursts = [0, 40, 20, 60].into_iter().flat_map(|time| vec![time; [5, 200, 300][rng(3) as usize]]);
            for time in bursts.collect::<Vec<_>>().into_iter().chain([50, 10, -5, 30, -8]) {
                let (time, value) = (round * 1000 + time, rng(2000));
                let window = subject.store.of("a", time, OfStream::merge).next().expect("it is not late");
                let result = subject.store.update("a", window, time, |stored| stored.add(value)).0.result();
                assert_eq!(plain.of("a", time, OfStream::merge).next(), Some(window));
                assert_eq!(result, plain.update("a", window, time, |stored| stored.add(value)).0.result());
                // In odd rounds, the sessions expire without a final result.
                while let Some(closed) = (round % 2 == 0).then(|| subject.store.next_final()).flatten() {
                    assert_eq!(Some(closed.value.result()), plain.next_final().map(|closed| closed.value.result()));
                }
                if subject.settle(&mut rng) { plain.keep() } else { plain.undo() }
            }
        }
        subject.store.pass(9000);
        subject.assert_emptied();
    }
}

#[test]
fn sliding_windows_match_those_of_a_store_that_does_not_spill() {
    const REACH: SlidingWindows = SlidingWindows { reach: 300, grace: 60 };
    for mut subject in Subject::both("slides", || Incremental::new(Sliding::<Utf8, OfStream>::new(1, REACH))) {
        let (mut rng, mut plain, mut largest) = (rng(5), Sliding::<Utf8, OfStream>::new(1, REACH), 0);
        for step in 0..900 {
            // Records are out of order. Their times are multiples of 25, which limits the number of windows.
            let (time, value) = (1000 + (step - rng(100)) / 25 * 25, rng(2000));
            let windows: Vec<Window> = subject.store.of("a", time).collect();
            assert_eq!(Vec::from_iter(plain.of("a", time)), windows);
            for window in windows {
                let result = subject.store.update("a", window, time, |stored| stored.add(value)).0.result();
                assert_eq!(result, plain.update("a", window, time, |stored| stored.add(value)).0.result());
            }
            while let Some(closed) = plain.next_final() {
                assert_eq!(subject.store.next_final().map(|own| own.value.result()), Some(closed.value.result()));
            }
            subject.store.uncommitted(&mut |_, value, _| largest = largest.max(value.map_or(0, <[u8]>::len)));
            if subject.settle(&mut rng) { plain.keep() } else { plain.undo() }
        }
        assert!(largest < 1200, "a changelog value has {largest} bytes");
        subject.store.pass(9000);
        subject.assert_emptied();
    }
}

#[test]
fn the_changelog_bytes_of_a_record_do_not_grow_with_its_key() {
    let windows = TimeWindows { size: 10, every: 10, grace: 0 };
    let mut stream = Incremental::new(Windows::<Utf8, OfStream>::new(1, windows)).emitting_final();
    let mut rows = Incremental::new(Table::<Utf8, OfRows>::new(1));
    for value in 0..10_000 {
        stream.update("a", Window::new(0, 10), 1, |stored| stored.add(value));
        rows.update("a", 1, |stored| stored.apply(&Change { old: None, new: Some(value), time: 1 }));
        for store in [&mut stream as &mut dyn Store, &mut rows] {
            let mut bytes = 0;
            store.keep();
            store.changes(&mut |key, value, _| bytes += key.len() + value.map_or(0, <[u8]>::len));
            assert!(value < 200 || bytes < 1500, "value {value} has caused {bytes} bytes");
        }
    }
}

#[test]
fn inline_state_of_a_release_spills_at_its_next_update() {
    let (mut released, mut log) = (Table::<Utf8, (Vec<u64>, Vec<i64>)>::new(1), Vec::new());
    let mut count = CountDistinct::default();
    (0..1000_i64).for_each(|value| count.add(value));
    let mut bytes = Vec::new();
    count.encode(&mut bytes);
    let hashes = Vec::decode(&mut Cursor::new(&bytes)).expect("a set that was not settled is an array");
    released.replace("a", 1, Some((hashes, (0..1000).collect())));
    released.keep();
    commit(&mut released, &mut log);

    let mut store = Incremental::new(Table::<Utf8, OfStream>::new(1));
    restore(&mut store, &log);
    assert_eq!(store.update("a", 2, |stored| stored.add(7)).0.result(), Vec::from_iter((0..1000).chain([7])));
    store.keep();
    commit(&mut store, &mut log);
    let (key, value, time) = log.last().expect("the accumulator comes last");
    assert!(value.as_ref().is_some_and(|value| value.len() < 100));
    assert!(released.restore(key, value.as_deref(), *time).is_err(), "a release must not misread it");
}
