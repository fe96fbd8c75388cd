//! A random flow on the engine, built from its stores as generated code builds it.

use std::cell::{Cell, RefCell};
use std::sync::Mutex;

use super::collections::Collections;
use super::graph::{Emit, Flow, Kind, MAX_STAGES, Medium, Stage, Tombstones, label, late_or, row, stateless};
use super::groups::Group;
use crate::DropReason;
use crate::streams::tests::simulation::event::{Event, mixed};
use crate::streams::tests::simulation::*;

pub(super) const PASSED: Topic<Utf8, Long> = Topic::new("passed");
const CHANGELOGS: [&str; MAX_STAGES] =
    ["first-changelog", "second-changelog", "third-changelog", "fourth-changelog", "last-changelog"];
const NAMES: [&str; MAX_STAGES] = ["1", "2", "3", "4", "5"];

/// A stage that is built from the engine's stores.
pub(super) enum EngineStage {
    Stateless(Kind),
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

impl EngineStage {
    pub(super) fn new(kind: Kind) -> Self {
        let table = |medium| if medium == Medium::Disk { Table::new(1).on_disk() } else { Table::new(1) };
        match kind {
            Kind::Filter(_) | Kind::Spread | Kind::Refuse(_) => Self::Stateless(kind),
            Kind::Sum(medium) => Self::Sum(table(medium)),
            Kind::Dedupe(within) => Self::Dedupe(Deduplicate::new(1, within)),
            Kind::Suppress(hold) => Self::Suppress(SuppressBuffer::new(1, hold)),
            Kind::Windows(config, emit) => Self::Windows(Windows::new(1, config), emit),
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
            Kind::Collections if IS_ON_DISK.get() => {
                Self::Collections(Box::new(Incremental::new(Table::new(1)).logging_distinct_on_disk()))
            }
            Kind::Collections => Self::Collections(Box::new(Incremental::new(Table::new(1)).logging_distinct())),
            Kind::Groups => Self::Groups(Box::new(Incremental::new(Table::new(1)))),
            Kind::WindowedGroups(config) => Self::WindowedGroups(Box::new(Incremental::new(Windows::new(1, config)))),
        }
    }

    fn store(&mut self) -> Option<&mut dyn Store> {
        Some(match self {
            Self::Stateless(_) => return None,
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

/// Fires the named timers that are due, and then sets or cancels the timer that the event's value selects.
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

/// Applies a row to a versioned table and emits the change, or looks up a row.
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

impl Stage for EngineStage {
    fn process(&mut self, event: &Event, dropped: &mut Option<DropReason>) -> Result<Vec<Event>, HandlerError> {
        let Event { time, key, value } = event;
        let (time, value) = (*time, *value);
        let emitted = |time, value| Event { time, key: key.clone(), value };
        let add = |sum: &mut i64| *sum = mixed(*sum, value);
        let mut passed = Vec::new();
        match self {
            Self::Stateless(kind) => return stateless(*kind, event),
            Self::Sum(sums) => {
                let (sum, time) = sums.update(key, time, add);
                passed.push(emitted(time, *sum));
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
                    passed.push(emitted(time, mixed(*sum, window.start.0)));
                }
                *dropped = late_or(passed.is_empty(), windows.has_closed(time), DropReason::PartlyLate);
                settle(*emit, &mut passed, || windows.next_final());
            }
            Self::Sessions(sessions, emit) => {
                *dropped = Some(DropReason::Late);
                for window in sessions.of(key, time, |all, one| *all = mixed(*all, one)) {
                    *dropped = sessions.has_closed(window, time).then_some(DropReason::PartlyLate);
                    let (sum, time) = sessions.update(key, window, time, add);
                    passed.push(emitted(time, mixed(*sum, window.start.0)));
                    let merged = std::iter::from_fn(|| sessions.next_merged());
                    passed.extend(merged.map(|gone| emitted(gone.end.0 - 1, -gone.start.0)));
                }
                settle(*emit, &mut passed, || sessions.next_final());
            }
            Self::Sliding(windows, emit) => {
                for window in windows.of(key, time) {
                    let (sum, time) = windows.update(key, window, time, |sum| *sum = sum.wrapping_add(value));
                    passed.push(emitted(time, mixed(*sum, window.start.0)));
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
            Self::Lookup(rows) => passed.push(emitted(time, mixed(value, rows.get(key).copied().unwrap_or(-1)))),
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
                passed.push(emitted(time, collections.result()));
            }
            Self::Groups(store) => {
                let (group, time) = store.update(key, time, |group| group.apply(value));
                let result = group.result();
                if result.is_none() {
                    store.remove(key, time);
                }
                passed.push(emitted(time, result.unwrap_or(-1)));
            }
            Self::WindowedGroups(store) => {
                for window in store.of(time) {
                    let (group, time) = store.update(key, window, time, |group| group.apply(value));
                    let result = group.result();
                    if result.is_none() {
                        store.remove(key, window, time);
                    }
                    passed.push(emitted(time, result.unwrap_or(-1)));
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

/// The flow for threads that have not set their own, such as the thread of a [`Harness`].
pub(super) static SHARED: Mutex<Option<Arc<Flow>>> = Mutex::new(None);

thread_local! {
    /// The flow that is simulated on this thread, because `State::new` takes no arguments.
    pub(super) static DRAWN: RefCell<Arc<Flow>> =
        RefCell::new(SHARED.lock().expect("the lock is not poisoned").clone().unwrap_or_default());
    pub(super) static IS_ON_DISK: Cell<bool> = const { Cell::new(false) };
}

/// The state of a randomly generated flow.
struct Stages(Arc<Flow>, Vec<EngineStage>);

impl State for Stages {
    fn new() -> Self {
        let flow = DRAWN.with_borrow(Arc::clone);
        let stages = flow.0.iter().map(|(_, kind)| EngineStage::new(*kind)).collect();
        Self(flow, stages)
    }

    fn is_on_disk() -> bool {
        IS_ON_DISK.get()
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        for (changelog, stage) in CHANGELOGS.into_iter().zip(&mut self.1) {
            stage.store().into_iter().for_each(|store| visit(changelog, store));
        }
    }
}

fn event(key: &str, value: &i64, Stages(flow, stages): &mut Stages, output: &mut Output) -> Result<(), HandlerError> {
    let event = Event { time: output.time(), key: key.to_owned(), value: *value };
    flow.process(stages, (0, &event), &mut |stage, event, dropped| {
        if let Some(reason) = dropped {
            output.dropped(NAMES[stage - 1], reason);
        }
        output.at(event.time, |output| output.send(&PASSED, &label(stage, event, dropped), &event.value))
    })
}

pub(super) fn drawn() -> Processor {
    processor(SubTopology::<Stages>::new().input(SALES, event)).sink(PASSED)
}
