//! Randomly generated flows: stateful stages of any kind, in sequence and in parallel.
//!
//! Each stage exists twice: built from the engine's stores as generated code builds it, and in the
//! [`plain`](super::plain) reference implementation. The output of every stage is written, so a difference shows in the
//! stage where it starts. So is every drop, with its reason.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use super::collections::Collections;
use super::groups::Group;
use super::world::World;
use super::*;
use crate::DropReason;
use plain::Plain;

const PASSED: Topic<Utf8, Long> = Topic::new("passed");
const CHANGELOGS: [&str; MOST] =
    ["first-changelog", "second-changelog", "third-changelog", "fourth-changelog", "last-changelog"];
const NAMES: [&str; MOST] = ["1", "2", "3", "4", "5"];
/// How many stages a flow has at most.
const MOST: usize = 5;
/// All durations are multiples of this. The remainder of a record's time is its number, so no two times are equal.
const UNIT: i64 = 64;
/// How late a record can be.
const LATEST: i64 = 60 * UNIT;
/// How many flows are simulated, and how many only compared.
const FLOWS: u64 = 25;
const COMPARED: u64 = 100;

/// A record between stages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) time: i64,
    pub(super) key: String,
    pub(super) value: i64,
}

/// What a stage does. Lengths are in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    /// Drops the multiples of this number.
    Filter(i64),
    /// Emits two records for each.
    Spread,
    /// Fails for the multiples of this number.
    Refuse(i64),
    Sum(Medium),
    Dedupe(i64),
    Suppress(SuppressConfig),
    Windows(TimeWindows, Emit),
    Sessions(SessionWindows, Emit),
    Sliding(SlidingWindows, Emit),
    /// Joins even values with odd ones.
    Pairs(JoinWindow, Join),
    /// Treats every third value as a [`row`], and joins the others with it.
    Lookup(Medium),
    /// As `Lookup`, with a versioned table, whose changes it emits too.
    History(i64, Tombstones),
    /// Sums values, and emits the sum after this time, and once more if it is odd.
    Remind(i64),
    /// Sets one of three named timers to fire after this time, or cancels it, and emits its number when it fires.
    Alarms(i64),
    /// Adds and retracts many values for each record.
    Collections,
    /// Adds and retracts the rows of a group, and emits -1 when it deletes the group.
    Groups,
    /// The same in each window.
    WindowedGroups(TimeWindows),
}

/// Whether the time of a tombstone orders it among the versions of its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tombstones {
    Timed,
    Untimed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Emit {
    Eager,
    Final,
}

/// Where a table has its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Medium {
    Memory,
    Disk,
}

/// Stages, each with the numbers of those that it reads. The source is 0, and the first stage 1.
#[derive(Clone, Debug, Default)]
struct Flow(Vec<(Vec<usize>, Kind)>);

/// A running stage.
pub(super) trait Stage {
    /// Processes an event, and returns its output. Sets `dropped` if it drops the event, or may lack what belongs to it.
    fn pass(&mut self, event: &Event, dropped: &mut Option<DropReason>) -> Result<Vec<Event>, HandlerError>;

    /// Commits the changes of the record in flight.
    fn keep(&mut self);

    /// Rolls back the changes of the record in flight.
    fn undo(&mut self);
}

/// Combines two values without collisions.
pub(super) fn mixed(value: i64, other: i64) -> i64 {
    value.wrapping_mul(1_000_003).wrapping_add(other)
}

/// The time and the value of an event as a row of a table. Odd values are tombstones, and some rows are much older than their events.
pub(super) fn row(event: &Event) -> (i64, Option<i64>) {
    let age = if event.value % 5 < 2 { 3 * LATEST } else { 0 };
    ((event.time - age).max(0), Some(event.value).filter(|value| value % 2 == 0))
}

/// Receives the number of a stage with an event that it emits, or with one that it drops and the reason.
type Observer<'a> = &'a mut dyn FnMut(usize, &Event, Option<DropReason>) -> Result<(), HandlerError>;

/// The key under which the output of a stage, or its drop, is compared.
fn label(stage: usize, event: &Event, dropped: Option<DropReason>) -> String {
    format!("{stage} {} {}", dropped.map_or("emitted", DropReason::label), event.key)
}

impl Flow {
    fn draw(dice: &World) -> Self {
        let mut flow = Self::default();
        for number in 0..=dice.below(MOST - 1) {
            let (mut from, kind) = (from(dice, number), Kind::draw(dice));
            if matches!(kind, Kind::Sliding(..)) {
                from.retain(|number| flow.is_prompt(*number));
                from.resize(from.len().max(1), 0);
            }
            flow.0.push((from, kind));
        }
        if dice.below(2) == 0 {
            // The last one that reads the source: all others have seen the record by then.
            flow.0.push((vec![0], Kind::Refuse(7 + units(dice, 4) / UNIT)));
        }
        flow
    }

    /// Whether a stage emits nothing later than the time of the source.
    fn is_prompt(&self, number: usize) -> bool {
        let Some((from, kind)) = number.checked_sub(1).map(|stage| &self.0[stage]) else { return true };
        matches!(kind, Kind::Filter(_) | Kind::Spread | Kind::Sum(_) | Kind::Dedupe(_) | Kind::Lookup(_))
            && from.iter().all(|from| self.is_prompt(*from))
    }

    /// Passes an event to all readers of a stage, and reports the output of each.
    fn pass(
        &self,
        stages: &mut [impl Stage],
        (from, event): (usize, &Event),
        see: Observer<'_>,
    ) -> Result<(), HandlerError> {
        for number in (1..=self.0.len()).filter(|number| self.0[number - 1].0.contains(&from)) {
            let mut dropped = None;
            let mut passed = stages[number - 1].pass(event, &mut dropped)?;
            if dropped.is_some() {
                see(number, event, dropped)?;
            }
            // The order of keys that are emitted at once is unspecified.
            passed.sort();
            for event in passed {
                see(number, &event, None)?;
                self.pass(stages, (number, &event), see)?;
            }
        }
        Ok(())
    }
}

/// The inputs of a stage: one or two existing stages.
fn from(dice: &World, number: usize) -> Vec<usize> {
    let mut from = vec![dice.below(number + 1)];
    if dice.below(5) == 0 {
        from.push(dice.below(number + 1));
    }
    from
}

/// A random duration, at most this long.
fn units(dice: &World, most: usize) -> i64 {
    i64::try_from(dice.below(most + 1)).unwrap_or_default() * UNIT
}

impl Kind {
    fn draw(dice: &World) -> Self {
        let emit = if dice.below(2) == 0 { Emit::Eager } else { Emit::Final };
        let medium = if dice.below(3) == 0 { Medium::Disk } else { Medium::Memory };
        let (size, grace) = (UNIT + units(dice, 90), units(dice, 2) * units(dice, 20) / UNIT);
        match dice.below(18) {
            0 => Self::Filter(2 + units(dice, 3) / UNIT),
            1 => Self::Spread,
            2 => Self::Sum(medium),
            3 => Self::Dedupe(size),
            4 => Self::Suppress(SuppressConfig { wait: size, most: if dice.below(3) == 0 { 2 } else { 1000 } }),
            5 => Self::Windows(
                TimeWindows { size, every: if dice.below(4) == 0 { 2 * size } else { size }, grace },
                emit,
            ),
            6 => Self::Windows(TimeWindows { size, every: (size / 3).max(1), grace }, emit),
            7 => Self::Sessions(SessionWindows { gap: size / 2, grace }, emit),
            // With less, windows that begin with a record that comes later lack some late ones, here as in Kafka Streams.
            8 => Self::Sliding(SlidingWindows { reach: size, grace: LATEST }, emit),
            9 => {
                let join = [Join::Inner, Join::Left, Join::Outer][dice.below(3)];
                Self::Pairs(JoinWindow { before: units(dice, 30), after: size, grace }, join)
            }
            10 => Self::Lookup(medium),
            11 => Self::History(size, Tombstones::Timed),
            12 => Self::Alarms(size),
            13 => Self::Collections,
            14 => Self::History(size, Tombstones::Untimed),
            15 => Self::Groups,
            16 => Self::WindowedGroups(TimeWindows { size, every: size, grace }),
            _ => Self::Remind(size),
        }
    }
}

/// A stage that is built from the engine's stores.
enum Made {
    Free(Kind),
    Sum(Table<Utf8, i64>),
    Dedupe(Deduplicate<Utf8>),
    Suppress(SuppressBuffer<Utf8, i64>),
    Windows(Windows<Utf8, i64>, Emit),
    Sessions(Sessions<Utf8, i64>, Emit),
    Sliding(Sliding<Utf8, i64>, Emit),
    Pairs(Box<StreamJoin<Utf8, i64, i64>>),
    Lookup(Table<Utf8, i64>),
    History(VersionedTable<Utf8, i64>),
    Remind(Timers<Utf8, i64>, i64),
    Alarms(Timers<Utf8, i64>, i64),
    Collections(Box<Incremental<Table<Utf8, Collections>>>),
    Groups(Box<Incremental<Table<Utf8, Group>>>),
    WindowedGroups(Box<Incremental<Windows<Utf8, Group>>>),
}

impl Made {
    fn new(kind: Kind) -> Self {
        let table = |medium| if medium == Medium::Disk { Table::new(1).on_disk() } else { Table::new(1) };
        match kind {
            Kind::Filter(_) | Kind::Spread | Kind::Refuse(_) => Self::Free(kind),
            Kind::Sum(medium) => Self::Sum(table(medium)),
            Kind::Dedupe(within) => Self::Dedupe(Deduplicate::new(1, within)),
            Kind::Suppress(hold) => Self::Suppress(SuppressBuffer::new(1, hold)),
            Kind::Windows(pace, emit) => Self::Windows(Windows::new(1, pace), emit),
            Kind::Sessions(gap, emit) => Self::Sessions(Sessions::new(1, gap), emit),
            Kind::Sliding(reach, emit) => Self::Sliding(Sliding::new(1, reach), emit),
            Kind::Pairs(within, join) => Self::Pairs(Box::new(StreamJoin::new(1, within, join))),
            Kind::Lookup(medium) => Self::Lookup(table(medium)),
            Kind::History(history, Tombstones::Timed) => Self::History(VersionedTable::new(1, history)),
            Kind::History(history, Tombstones::Untimed) => {
                Self::History(VersionedTable::new(1, history).with_untimed_tombstones())
            }
            Kind::Remind(wait) => Self::Remind(Timers::new(1), wait),
            Kind::Alarms(wait) => Self::Alarms(Timers::new(1), wait),
            Kind::Collections => Self::Collections(Box::new(Incremental::new(Table::new(1)))),
            Kind::Groups => Self::Groups(Box::new(Incremental::new(Table::new(1)))),
            Kind::WindowedGroups(pace) => Self::WindowedGroups(Box::new(Incremental::new(Windows::new(1, pace)))),
        }
    }

    fn store(&mut self) -> Option<&mut dyn Store> {
        Some(match self {
            Self::Free(_) => return None,
            Self::Sum(store) | Self::Lookup(store) => store,
            Self::Dedupe(store) => store,
            Self::Suppress(store) => store,
            Self::Windows(store, _) => store,
            Self::Sessions(store, _) => store,
            Self::Sliding(store, _) => store,
            Self::Pairs(store) => &mut **store,
            Self::History(store) => store,
            Self::Remind(store, _) | Self::Alarms(store, _) => store,
            Self::Collections(store) => &mut **store,
            Self::Groups(store) => &mut **store,
            Self::WindowedGroups(store) => &mut **store,
        })
    }
}

/// The output of a stateless stage for an event.
pub(super) fn free(kind: Kind, event: &Event) -> Result<Vec<Event>, HandlerError> {
    let can_be_divided = |by| event.value.rem_euclid(by) == 0;
    match kind {
        Kind::Filter(by) if can_be_divided(by) => Ok(vec![]),
        Kind::Spread => Ok(vec![event.clone(), Event { value: mixed(event.value, 1), ..event.clone() }]),
        Kind::Refuse(by) if can_be_divided(by) => Err(HandlerError::reject("refused")),
        _ => Ok(vec![event.clone()]),
    }
}

/// One call of the reminder function: it updates the state of the key, and may emit.
fn remind(timers: &mut Timers<Utf8, i64>, (key, time): (&str, i64), value: Option<i64>, wait: i64) -> Vec<Event> {
    let mut turn = timers.turn::<i64>(key, time);
    let sum = turn.value.unwrap_or_default().wrapping_add(value.unwrap_or_default());
    turn.value = Some(sum);
    if value.is_none() {
        turn.stage.send(sum);
    }
    match value {
        None if sum % 2 == 0 => turn.value = None,
        Some(_) if turn.stage.wakes_at().is_some() => {}
        _ => turn.stage.wake_at(time + wait),
    }
    timers.put(key, turn).map(|value| Event { time, key: key.to_owned(), value }).collect()
}

/// Fires the named timers that are due, and sets or cancels the one that the event names.
fn alarms(timers: &mut Timers<Utf8, i64>, event: &Event, wait: i64) -> Result<Vec<Event>, HandlerError> {
    let mut fired = Vec::new();
    timers.pass(event.time);
    while let Some(timers::Due { key, time }) = timers.next_due()? {
        let turn = timers.turn::<()>(&key, time);
        let value = turn.stage.fired_timer().unwrap_or_default().parse()?;
        timers.put(&key, turn);
        fired.push(Event { time, key, value });
    }
    let mut turn = timers.turn::<()>(&event.key, event.time);
    let name = event.value.rem_euclid(3).to_string();
    if event.value % 5 == 0 {
        turn.stage.cancel_named_timer(&name);
    } else {
        turn.stage.set_named_timer(&name, event.time + wait);
    }
    timers.put(&event.key, turn);
    Ok(fired)
}

/// Applies a row to a versioned table and emits the change, or looks one up.
fn history(rows: &mut VersionedTable<Utf8, i64>, event: &Event, dropped: &mut Option<DropReason>) -> Option<Event> {
    let value = if event.value % 3 == 0 {
        let (time, row) = row(event);
        let change = rows.change(&event.key, time, row);
        *dropped = (change.is_none() && rows.has_expired(&event.key, time)).then_some(DropReason::ExpiredRow);
        change.map(|change| mixed(change.old.unwrap_or(-1), change.new.unwrap_or(-1)))?
    } else {
        *dropped = rows.has_expired(&event.key, event.time).then_some(DropReason::ExpiredPartner);
        mixed(event.value, rows.get(&event.key, event.time).copied().unwrap_or(-1))
    };
    Some(Event { value, ..event.clone() })
}

/// The drop of a record that is too late for the stage, or else of one that it processes without all that belongs to it.
pub(super) fn late_or(is_late: bool, is_incomplete: bool, reason: DropReason) -> Option<DropReason> {
    is_late.then_some(DropReason::Late).or(is_incomplete.then_some(reason))
}

impl Stage for Made {
    fn pass(&mut self, event: &Event, dropped: &mut Option<DropReason>) -> Result<Vec<Event>, HandlerError> {
        let Event { time, key, value } = event;
        let (time, value) = (*time, *value);
        let told = |time, value| Event { time, key: key.clone(), value };
        let add = |sum: &mut i64| *sum = mixed(*sum, value);
        let mut passed = Vec::new();
        match self {
            Self::Free(kind) => return free(*kind, event),
            Self::Sum(sums) => {
                let (sum, time) = sums.update(key, time, add);
                passed.push(told(time, *sum));
            }
            Self::Dedupe(seen) => {
                passed.extend(seen.is_first(key, time).then(|| event.clone()));
                *dropped = (!passed.is_empty() && seen.has_expired(time)).then_some(DropReason::ExpiredKey);
            }
            Self::Suppress(held) => {
                held.put(key, time, Some(value));
                let due = std::iter::from_fn(|| held.next_due());
                passed.extend(due.map(|due| Event { time: due.time, key: due.key, value: due.value.unwrap_or(0) }));
            }
            Self::Windows(windows, emit) => {
                for window in windows.of(time) {
                    let (sum, time) = windows.update(key, window, time, add);
                    passed.push(told(time, mixed(*sum, window.start.0)));
                }
                *dropped = late_or(passed.is_empty(), windows.has_closed(time), DropReason::PartlyLate);
                settle(*emit, &mut passed, || windows.next_final());
            }
            Self::Sessions(sessions, emit) => {
                *dropped = Some(DropReason::Late);
                for window in sessions.of(key, time, |all, one| *all = mixed(*all, one)) {
                    *dropped = sessions.has_closed(window, time).then_some(DropReason::PartlyLate);
                    let (sum, time) = sessions.update(key, window, time, add);
                    passed.push(told(time, mixed(*sum, window.start.0)));
                    let merged = std::iter::from_fn(|| sessions.next_merged());
                    passed.extend(merged.map(|gone| told(gone.end.0 - 1, -gone.start.0)));
                }
                settle(*emit, &mut passed, || sessions.next_final());
            }
            Self::Sliding(windows, emit) => {
                for window in windows.of(key, time) {
                    let (sum, time) = windows.update(key, window, time, |sum| *sum = sum.wrapping_add(value));
                    passed.push(told(time, mixed(*sum, window.start.0)));
                }
                *dropped = late_or(passed.is_empty(), windows.has_closed(time), DropReason::PartlyLate);
                settle(*emit, &mut passed, || windows.next_final());
            }
            Self::Pairs(join) => {
                let pairs = if value % 2 == 0 { join.left(key, time, value) } else { join.right(key, time, value) };
                *dropped = late_or(join.was_late(), join.has_expired(time), DropReason::ExpiredPartner);
                passed.extend(pairs.map(|pair| {
                    let value = mixed(pair.left.unwrap_or(-1), pair.right.unwrap_or(-1));
                    Event { time: pair.time, key: pair.key, value }
                }));
            }
            Self::Lookup(rows) if value % 3 == 0 => {
                let (time, row) = row(event);
                rows.change(key, time, row);
            }
            Self::Lookup(rows) => passed.push(told(time, mixed(value, rows.get(key).copied().unwrap_or(-1)))),
            Self::History(rows) => passed.extend(history(rows, event, dropped)),
            Self::Remind(timers, wait) => {
                timers.pass(time);
                while let Some(due) = timers.next_due()? {
                    passed.extend(remind(timers, (&due.key, due.time), None, *wait));
                }
                passed.extend(remind(timers, (key, time), Some(value), *wait));
            }
            Self::Alarms(timers, wait) => return alarms(timers, event, *wait),
            Self::Collections(store) => {
                let (collections, time) = store.update(key, time, |collections| collections.apply(value));
                passed.push(told(time, collections.result()));
            }
            Self::Groups(store) => {
                let (group, time) = store.update(key, time, |group| group.apply(value));
                let result = group.result();
                if result.is_none() {
                    store.remove(key, time);
                }
                passed.push(told(time, result.unwrap_or(-1)));
            }
            Self::WindowedGroups(store) => {
                for window in store.of(time) {
                    let (group, time) = store.update(key, window, time, |group| group.apply(value));
                    let result = group.result();
                    if result.is_none() {
                        store.remove(key, window, time);
                    }
                    passed.push(told(time, result.unwrap_or(-1)));
                }
                *dropped = passed.is_empty().then_some(DropReason::Late);
            }
        }
        Ok(passed)
    }

    fn keep(&mut self) {
        self.store().into_iter().for_each(Store::keep);
    }

    fn undo(&mut self) {
        self.store().into_iter().for_each(Store::undo);
    }
}

/// Replaces updates with final results, if the stage emits those.
fn settle(emit: Emit, passed: &mut Vec<Event>, next_final: impl FnMut() -> Option<Final<String, i64>>) {
    if emit == Emit::Final {
        passed.clear();
        passed.extend(std::iter::from_fn(next_final).map(|closed| {
            let value = mixed(closed.value, closed.window.start.0);
            Event { time: closed.time, key: closed.key, value }
        }));
    }
}

/// The flow of threads that have none of their own, as that of a [`Harness`].
static SHARED: Mutex<Option<Arc<Flow>>> = Mutex::new(None);

thread_local! {
    /// The flow that is simulated on this thread, because `State::new` takes no arguments.
    static DRAWN: RefCell<Arc<Flow>> = RefCell::new(SHARED.lock().expect("nothing panics with it").clone().unwrap_or_default());
    /// Whether all its stores are on disk.
    static IS_ON_DISK: Cell<bool> = const { Cell::new(false) };
}

/// The state of a flow that was drawn.
struct Stages(Arc<Flow>, Vec<Made>);

impl State for Stages {
    fn new() -> Self {
        let flow = DRAWN.with_borrow(Arc::clone);
        let stages = flow.0.iter().map(|(_, kind)| Made::new(*kind)).collect();
        Self(flow, stages)
    }

    fn is_on_disk() -> bool {
        IS_ON_DISK.get()
    }

    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        for (changelog, stage) in CHANGELOGS.into_iter().zip(&mut self.1) {
            stage.store().into_iter().for_each(|store| see(changelog, store));
        }
    }
}

fn event(key: &str, value: &i64, Stages(flow, stages): &mut Stages, output: &mut Output) -> Result<(), HandlerError> {
    let event = Event { time: output.time(), key: key.to_owned(), value: *value };
    flow.pass(stages, (0, &event), &mut |stage, event, dropped| {
        if let Some(reason) = dropped {
            output.dropped(NAMES[stage - 1], reason);
        }
        output.at(event.time, |output| output.send(&PASSED, &label(stage, event, dropped), &event.value))
    })
}

/// Records that come late, at once, or after a pause.
fn input(dice: &World) -> Vec<OwnedRecord> {
    let mut time = 0;
    let mut records = Vec::new();
    for number in 0..RECORDS {
        time += if dice.below(15) == 0 { units(dice, 200) } else { units(dice, 12) };
        let late = if dice.below(4) == 0 { units(dice, 60).min(LATEST) } else { 0 };
        for partition in partitions() {
            // No key is in two partitions.
            let key = ["tea", "rice", ""][dice.below(3)].to_owned() + &"@".repeat(partition as usize);
            records.push(OwnedRecord {
                partition,
                timestamp: i64::try_from(number).ok().map(|number| (time - late).max(0) + number),
                key: Some(key.into_bytes()),
                value: Some(units(dice, 40).wrapping_div(UNIT).to_be_bytes().to_vec()),
                ..OwnedRecord::default()
            });
        }
    }
    records
}

/// The output and the drops of each stage, by [`label`].
type Passed = BTreeMap<String, Vec<(i64, i64)>>;

/// The output of a flow when each record is processed once, in order.
fn passed<S: Stage>(flow: &Flow, input: &[OwnedRecord], new: fn(Kind) -> S) -> Passed {
    let mut all = Passed::new();
    for partition in partitions() {
        let mut stages: Vec<S> = flow.0.iter().map(|(_, kind)| new(*kind)).collect();
        for record in input.iter().filter(|record| record.partition == partition) {
            let (mut passed, (time, key, value)) = (Vec::new(), read(record));
            let outcome = flow.pass(&mut stages, (0, &Event { time, key, value }), &mut |stage, event, dropped| {
                passed.push((label(stage, event, dropped), (event.time, event.value)));
                Ok(())
            });
            if outcome.is_ok() {
                passed.into_iter().for_each(|(key, event)| all.entry(key).or_default().push(event));
            }
            stages.iter_mut().for_each(|stage| if outcome.is_ok() { stage.keep() } else { stage.undo() });
        }
    }
    all
}

/// Asserts that two outputs are equal, and reports the first stage that differs.
fn agree(flow: &Flow, found: &Passed, expected: &Passed) {
    let keys = expected.keys().chain(found.keys());
    let differing = keys.filter(|key| found.get(*key) != expected.get(*key)).min();
    let [found, expected] = [found, expected].map(|all| differing.and_then(|key| all.get(key)));
    assert_eq!(found, expected, "stage and key `{}` of {flow:?}", differing.map_or("", |key| key));
}

#[test]
fn stages_equal_their_reference() {
    with_seeds(COMPARED, |seed| {
        let dice = World::new(seed);
        let (flow, input) = (Flow::draw(&dice), input(&dice));
        agree(&flow, &passed(&flow, &input, Made::new), &passed(&flow, &input, Plain::new));
    });
}

fn drawn() -> Processor {
    processor(SubTopology::<Stages>::new().input(SALES, event)).sink(PASSED)
}

#[test]
fn drop_counters_equal_the_losses_of_the_reference() {
    with_seeds(FLOWS, |seed| {
        let dice = World::new(seed);
        let (flow, mut input) = (Arc::new(Flow::draw(&dice)), input(&dice));
        input.retain(|record| record.partition == 0);
        *SHARED.lock().expect("nothing panics with it") = Some(Arc::clone(&flow));
        DRAWN.set(Arc::clone(&flow));
        let mut harness = Harness::from(drawn());
        for (time, key, value) in input.iter().map(read) {
            harness.send_at(time, &SALES, &key, &value);
        }
        let mut expected = BTreeMap::<String, usize>::new();
        for (label, events) in passed(&flow, &input, Plain::new) {
            if let [stage, reason, _] = label.split(' ').collect::<Vec<_>>()[..]
                && reason != "emitted"
            {
                *expected.entry(format!(r#"{{stage="{stage}",reason="{reason}"}}"#)).or_default() += events.len();
            }
        }
        let metrics = harness.metrics();
        let series =
            metrics.lines().filter_map(|line| line.strip_prefix("topology_records_dropped_total")?.split_once(' '));
        let series = series.filter(|(labels, _)| !labels.contains("skipped"));
        let found: BTreeMap<_, _> =
            series.map(|(labels, count)| (labels.to_owned(), count.parse().unwrap_or(0))).collect();
        assert_eq!(found, expected, "{flow:?}");
    });
}

/// Asserts that the flow of a seed has the same output in the simulation as in the reference.
fn check(seed: u64, world: World, service: fn() -> Processor) {
    let dice = World::new(seed);
    let (flow, input) = (Arc::new(Flow::draw(&dice)), input(&dice));
    DRAWN.set(Arc::clone(&flow));
    let simulation =
        Simulation { input: of_sales(input.clone()), ..Simulation::of(Arc::new(world), service, &[SALES.name()]) };
    let mut found = Passed::new();
    for record in outputs(simulation.run(&[PASSED.name()])).take(&PASSED) {
        found.entry(record.key).or_default().push((record.timestamp.unwrap_or_default(), record.value));
    }
    agree(&flow, &found, &passed(&flow, &input, Plain::new));
}

#[test]
fn any_flow_equals_a_sequential_run() {
    with_seeds(FLOWS, |seed| check(seed, World::new(seed), drawn));
}

#[test]
fn any_flow_on_disk_equals_a_sequential_run() {
    IS_ON_DISK.set(true);
    with_seeds(FLOWS, |seed| check(seed, World::new(seed), drawn));
}

/// Tasks resume from their checkpoints, and from stores that they have left to a standby replica.
#[test]
fn any_flow_on_disk_resumes_from_local_state() {
    IS_ON_DISK.set(true);
    let faults = &[Fault::Kill, Fault::Revocation, Fault::Compaction];
    with_seeds(FLOWS, |seed| check(seed, World::new(seed).with_only(faults), || drawn().standby()));
}

/// Changelogs are applied to stores that have been active.
#[test]
fn any_flow_resumes_from_a_standby_replica() {
    let faults = &[Fault::Revocation, Fault::Compaction];
    with_seeds(FLOWS, |seed| check(seed, World::new(seed).with_only(faults), || drawn().standby()));
}
