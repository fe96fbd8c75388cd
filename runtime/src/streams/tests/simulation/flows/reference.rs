//! The reference implementation of stages: each stores all its input, and scans all of it.
//!
//! The engine cannot know whether an expired entry would have affected a record, so it counts every record at risk as
//! dropped. The reference retains expired entries, and asserts that every real loss is among the counted records.

use std::collections::BTreeMap;

use super::graph::{Emit, Kind, Stage, Tombstones, late_or, row, stateless};
use super::*;
use crate::DropReason;
use crate::streams::tests::simulation::event::mixed;

pub(super) struct ReferenceStage {
    kind: Kind,
    /// The latest time that it has seen.
    now: i64,
    /// The stored entries; their meaning depends on the kind of stage.
    seen: Vec<Seen>,
    /// The entries that the engine no longer has.
    expired: Vec<Seen>,
    /// Why the last event counts as dropped.
    dropped: Option<DropReason>,
    /// `now`, `seen` and `expired` before the record in flight.
    before: (i64, Vec<Seen>, Vec<Seen>),
}

/// An entry of a key, with its time range.
#[derive(Clone, Debug)]
struct Seen {
    key: String,
    first: i64,
    last: i64,
    value: i64,
    /// Whether it was matched or removed.
    is_done: bool,
}

impl ReferenceStage {
    pub(super) fn new(kind: Kind) -> Self {
        Self {
            kind,
            now: i64::MIN,
            seen: Vec::new(),
            expired: Vec::new(),
            dropped: None,
            before: (i64::MIN, Vec::new(), Vec::new()),
        }
    }

    /// Removes the chosen entries, the earliest first.
    fn take(&mut self, is_chosen: impl Fn(&Seen) -> bool) -> Vec<Seen> {
        let mut taken: Vec<Seen> = self.seen.extract_if(.., |seen| is_chosen(seen)).collect();
        taken.sort_by_key(|seen| seen.first);
        taken
    }

    /// As [`take`](Self::take), and records the entries as expired.
    fn expire(&mut self, is_chosen: impl Fn(&Seen) -> bool) -> Vec<Seen> {
        let taken = self.take(is_chosen);
        self.expired.extend(taken.clone());
        taken
    }

    /// Asserts that an event counts as dropped if an expired entry of its key satisfies `belongs`.
    fn assert_counted(&self, event: &Event, belongs: impl Fn(&Seen) -> bool) {
        let lost = self.expired.iter().find(|seen| seen.key == event.key && belongs(seen));
        assert!(lost.is_none() || self.dropped.is_some(), "{event:?} misses {lost:?} uncounted in {:?}", self.kind);
    }

    fn last(&self, key: &str) -> Option<&Seen> {
        self.seen.iter().rfind(|seen| seen.key == key)
    }
}

impl Seen {
    fn of(event: &Event) -> Self {
        let Event { time, key, value } = event.clone();
        Self { key, first: time, last: time, value, is_done: false }
    }

    fn into_event(self, value: i64) -> Event {
        Event { time: self.last, key: self.key, value }
    }
}

/// The output for windows that have changed or closed.
fn emitted(emit: Emit, changed: Vec<Event>, over: Vec<Seen>) -> Vec<Event> {
    let is_final = emit == Emit::Final;
    let over = over.into_iter().map(|window| {
        let value = mixed(window.value, window.first);
        window.into_event(value)
    });
    if is_final { over.collect() } else { changed }
}

impl Stage for ReferenceStage {
    fn process(&mut self, event: &Event, dropped: &mut Option<DropReason>) -> Result<Vec<Event>, HandlerError> {
        let Event { time, key, value } = event;
        let (time, value) = (*time, *value);
        let before = self.now;
        self.now = self.now.max(time);
        let now = self.now;
        let passed = match self.kind {
            Kind::Filter(_) | Kind::Spread | Kind::Refuse(_) => stateless(self.kind, event)?,
            Kind::Sum(_) => {
                let mut sum = self.last(key).cloned().unwrap_or(Seen { value: 0, ..Seen::of(event) });
                (sum.value, sum.last) = (mixed(sum.value, value), sum.last.max(time));
                self.seen.push(sum.clone());
                vec![Event { time: sum.last, key: key.clone(), value: sum.value }]
            }
            Kind::Dedupe(within) => {
                let is_near = |seen: &Seen| seen.key == *key && (seen.first - time).abs() <= within;
                if self.seen.iter().any(is_near) {
                    return Ok(vec![]);
                }
                self.seen.push(Seen::of(event));
                self.dropped = (time < now - within).then_some(DropReason::ExpiredKey);
                self.assert_counted(event, is_near);
                vec![event.clone()]
            }
            Kind::Suppress(hold) => {
                let first = self.take(|seen| seen.key == *key).first().map_or(time, |seen| seen.first);
                self.seen.push(Seen { first, ..Seen::of(event) });
                let mut into_event = self.take(|seen| seen.first + hold.wait <= now);
                self.seen.sort_by_key(|seen| seen.first);
                let too_many = self.seen.len().saturating_sub(hold.most);
                into_event.extend(self.seen.drain(..too_many));
                into_event.into_iter().map(|seen| seen.clone().into_event(seen.value)).collect()
            }
            Kind::Alarms(wait) => {
                let (fired, name) = (self.take(|timer| timer.first <= now), value.rem_euclid(3));
                self.take(|timer| timer.key == *key && timer.value == name);
                self.seen.extend(
                    (value % 5 != 0).then(|| Seen::of(&Event { time: time + wait, key: key.clone(), value: name })),
                );
                fired.into_iter().map(|timer| timer.clone().into_event(timer.value)).collect()
            }
            Kind::Collections => {
                self.seen.push(Seen::of(event));
                let own = self.seen.iter().filter(|seen| seen.key == *key);
                let time = own.clone().map(|seen| seen.last).fold(time, i64::max);
                vec![Event { time, key: key.clone(), value: collections::reference(own.map(|seen| seen.value)) }]
            }
            Kind::Groups => vec![plain_group(self, event, 0)],
            Kind::WindowedGroups(TimeWindows { size, grace, .. }) => {
                let start = time - time % size;
                self.dropped = (start + size + grace <= now).then_some(DropReason::Late);
                if self.dropped.is_some() { vec![] } else { vec![plain_group(self, event, start)] }
            }
            Kind::Windows(config, emit) => plain_windows(self, event, config, emit),
            Kind::Sessions(gap, emit) => plain_sessions(self, event, gap, emit),
            Kind::Sliding(reach, emit) => plain_sliding(self, (event, before), reach, emit),
            Kind::Pairs(within, join) => plain_pairs(self, event, within, join),
            Kind::Lookup(_) if value % 3 == 0 => {
                self.seen.push(Seen { is_done: row(event).1.is_none(), ..Seen::of(event) });
                vec![]
            }
            Kind::Lookup(_) => {
                let row = self.last(key).filter(|row| !row.is_done).map_or(-1, |row| row.value);
                vec![Event { value: mixed(value, row), ..event.clone() }]
            }
            Kind::History(history, tombstones) => {
                // Only rows advance the stream time of a versioned table.
                self.now = before;
                let horizon = before.saturating_sub(history);
                if value % 3 == 0 {
                    plain_version(self, event, horizon, tombstones)
                } else {
                    plain_lookup(self, event, horizon)
                }
            }
            Kind::Remind(wait) => plain_reminders(self, event, wait),
        };
        *dropped = self.dropped.take();
        Ok(passed)
    }

    fn keep(&mut self) {
        let now = self.now;
        match self.kind {
            Kind::Dedupe(within) => drop(self.expire(|seen| seen.first < now - 2 * within)),
            Kind::History(history, _) => {
                // A row expires once the next version reaches the horizon, and a last tombstone once it does so itself.
                let (horizon, all) = (now.saturating_sub(history), self.seen.clone());
                let later = |old: &Seen| {
                    all.iter().filter(|new| new.key == old.key && new.first > old.first).map(|new| new.first).min()
                };
                self.expire(|old| later(old).or(old.is_done.then_some(old.first)).is_some_and(|end| end <= horizon));
            }
            _ => {}
        }
        self.before = (self.now, self.seen.clone(), self.expired.clone());
    }

    fn undo(&mut self) {
        (self.now, self.seen, self.expired) = self.before.clone();
    }
}

/// The entries of a group are its records since it was last empty. `start` is the start of its window.
fn plain_group(plain: &mut ReferenceStage, event: &Event, start: i64) -> Event {
    plain.seen.push(Seen { first: start, ..Seen::of(event) });
    let is_own = |seen: &Seen| seen.key == event.key && seen.first == start;
    let own = plain.seen.iter().filter(|seen| is_own(seen));
    let time = own.clone().map(|seen| seen.last).fold(event.time, i64::max);
    let result = groups::reference(own.map(|seen| seen.value));
    if result.is_none() {
        plain.take(is_own);
    }
    Event { time, key: event.key.clone(), value: result.unwrap_or(-1) }
}

/// The version of a key that is valid at a time.
fn version<'s>(versions: impl IntoIterator<Item = &'s Seen>, key: &str, time: i64) -> Option<&'s Seen> {
    versions
        .into_iter()
        .filter(|version| version.key == key && version.first <= time)
        .max_by_key(|version| version.first)
}

/// Applies a row or a tombstone to a versioned table. Emits the change if it is the latest of its key.
fn plain_version(plain: &mut ReferenceStage, event: &Event, horizon: i64, tombstones: Tombstones) -> Vec<Event> {
    let ((mut time, new), key) = (row(event), &event.key);
    let latest = version(&plain.seen, key, i64::MAX).cloned();
    if let Some(latest) = latest.as_ref().filter(|_| tombstones == Tombstones::Untimed) {
        if new.is_none() {
            time = time.max(latest.first);
        } else if latest.is_done {
            plain.take(|version| version.key == *key && version.first > time);
        }
    }
    let own = Seen { first: time, is_done: new.is_none(), ..Seen::of(event) };
    if version(&plain.seen, key, time).is_none() && version(&plain.seen, key, horizon).is_some() {
        plain.dropped = Some(DropReason::ExpiredRow);
        plain.expired.push(own);
        return vec![];
    }
    plain.now = plain.now.max(time);
    plain.take(|version| version.key == *key && version.first == time);
    plain.seen.push(own);
    if plain.seen.iter().any(|version| version.key == *key && version.first > time) {
        return vec![];
    }
    plain.expired.retain(|version| version.key != *key || version.first < time);
    let old = latest.filter(|old| !old.is_done).map_or(-1, |old| old.value);
    vec![Event { value: mixed(old, new.unwrap_or(-1)), ..event.clone() }]
}

fn plain_lookup(plain: &mut ReferenceStage, event: &Event, horizon: i64) -> Vec<Event> {
    let found = version(&plain.seen, &event.key, event.time);
    if found.is_none() {
        plain.dropped = (event.time < horizon).then_some(DropReason::ExpiredPartner);
        let valid = version(&plain.expired, &event.key, event.time).filter(|row| !row.is_done);
        plain.assert_counted(event, |_| valid.is_some());
    }
    let row = found.filter(|row| !row.is_done).map_or(-1, |row| row.value);
    vec![Event { value: mixed(event.value, row), ..event.clone() }]
}

fn plain_windows(plain: &mut ReferenceStage, event: &Event, config: TimeWindows, emit: Emit) -> Vec<Event> {
    let (now, time) = (plain.now, event.time);
    let is_over = |start: i64| start + config.size + config.grace <= now;
    let over = plain.take(|window| is_over(window.first));
    let mut changed = Vec::new();
    let starts = (0..=time).step_by(config.every as usize).filter(|start| start + config.size > time);
    plain.dropped = late_or(starts.clone().all(is_over), starts.clone().any(is_over), DropReason::PartlyLate);
    for start in starts.filter(|start| !is_over(*start)) {
        let mut window = plain.take(|window| window.first == start && window.key == event.key).pop().unwrap_or(Seen {
            first: start,
            value: 0,
            ..Seen::of(event)
        });
        (window.value, window.last) = (mixed(window.value, event.value), window.last.max(time));
        plain.seen.push(window.clone());
        changed.push(window.clone().into_event(mixed(window.value, start)));
    }
    emitted(emit, changed, over)
}

fn plain_sessions(
    plain: &mut ReferenceStage,
    event: &Event,
    SessionWindows { gap, grace }: SessionWindows,
    emit: Emit,
) -> Vec<Event> {
    let (open, time) = (plain.now - grace - gap, event.time);
    let is_near = |of: &Seen| of.key == event.key && of.last >= open && of.first - gap <= time && time <= of.last + gap;
    let near = plain.take(is_near);
    let first = near.first().map_or(time, |near| near.first.min(time));
    let last = near.last().map_or(time, |near| near.last.max(time));
    plain.dropped = late_or(last < open, first == time && time < plain.now - grace, DropReason::PartlyLate);
    plain.assert_counted(event, |closed| first == time && closed.first - gap <= time && time <= closed.last + gap);
    let mut changed = Vec::new();
    if last >= open {
        let is_same = near.len() == 1 && (near[0].first, near[0].last) == (first, last);
        let values = near.iter().map(|near| near.value);
        let value = mixed(values.reduce(mixed).unwrap_or(0), event.value);
        plain.seen.push(Seen { first, last, value, ..Seen::of(event) });
        changed.push(Event { time: last, key: event.key.clone(), value: mixed(value, first) });
        changed.extend(near.into_iter().filter(|_| !is_same).map(|gone| {
            let value = -gone.first;
            gone.into_event(value)
        }));
    }
    let over = plain.expire(|session| session.last < open);
    emitted(emit, changed, over)
}

/// The sliding windows over these records that start in a range. A window exists if it ends with a record, or if it
/// starts right after a record and contains another.
fn sliding(records: &[Seen], reach: i64, starts: std::ops::Range<i64>) -> BTreeMap<(String, i64), Seen> {
    let mut windows = BTreeMap::new();
    for record in records {
        for start in
            [(record.first - reach).max(0), record.first + 1].into_iter().filter(|start| starts.contains(start))
        {
            let is_in = |other: &&Seen| other.key == record.key && (start..=start + reach).contains(&other.first);
            let Some(last) = records.iter().filter(is_in).map(|other| other.first).max() else { continue };
            let value = records.iter().filter(is_in).fold(0_i64, |sum, other| sum.wrapping_add(other.value));
            windows.insert((record.key.clone(), start), Seen { first: start, last, value, ..record.clone() });
        }
    }
    windows
}

fn plain_sliding(
    plain: &mut ReferenceStage,
    (event, before): (&Event, i64),
    reach: SlidingWindows,
    emit: Emit,
) -> Vec<Event> {
    let SlidingWindows { reach, grace } = reach;
    let open = |now: i64| now.saturating_sub(grace).saturating_sub(reach);
    let over = sliding(&plain.seen, reach, open(before)..open(plain.now));
    let old = sliding(&plain.seen, reach, open(plain.now)..i64::MAX);
    plain.dropped =
        late_or(event.time < open(plain.now), (event.time - reach).max(0) < open(plain.now), DropReason::PartlyLate);
    if event.time >= open(plain.now) {
        plain.seen.push(Seen::of(event));
    }
    let new = sliding(&plain.seen, reach, open(plain.now)..i64::MAX);
    let is_in = |start: i64| (start..=start + reach).contains(&event.time);
    let is_changed = |(key, start): &(String, i64)| *key == event.key && is_in(*start);
    let changed = new.into_iter().filter(|(window_key, _)| is_changed(window_key) || !old.contains_key(window_key));
    let changed = changed.map(|((_, start), window)| window.clone().into_event(mixed(window.value, start))).collect();
    emitted(emit, changed, over.into_values().collect())
}

fn plain_pairs(plain: &mut ReferenceStage, event: &Event, within: JoinWindow, join: Join) -> Vec<Event> {
    let JoinWindow { before, after, grace } = within;
    let (now, time, is_left) = (plain.now, event.time, event.value % 2 == 0);
    let is_left_one = |seen: &Seen| seen.value % 2 == 0;
    let is_over = |seen: &Seen| seen.first < now - grace - if is_left_one(seen) { after } else { before };
    let is_emitted = |seen: &Seen| !seen.is_done && (join == Join::Outer || join == Join::Left && is_left_one(seen));
    let alone = |seen: Seen| {
        let value = if is_left_one(&seen) { mixed(seen.value, -1) } else { mixed(-1, seen.value) };
        seen.into_event(value)
    };
    let mut passed: Vec<Event> = plain.expire(is_over).into_iter().filter(is_emitted).map(alone).collect();
    let mut own = Seen::of(event);
    let (from, to) = if is_left { (time - before, time + after) } else { (time - after, time + before) };
    plain.dropped = late_or(is_over(&own), time < now - grace, DropReason::ExpiredPartner);
    plain.assert_counted(event, |other| is_left_one(other) != is_left && (from..=to).contains(&other.first));
    for other in &mut plain.seen {
        if other.key == event.key && is_left_one(other) != is_left && (from..=to).contains(&other.first) {
            (other.is_done, own.is_done) = (true, true);
            let (left, right) = if is_left { (own.value, other.value) } else { (other.value, own.value) };
            passed.push(Event { time: time.max(other.first), key: event.key.clone(), value: mixed(left, right) });
        }
    }
    if !is_over(&own) {
        plain.seen.push(own);
    } else if is_emitted(&own) {
        passed.push(alone(own));
    }
    passed
}

/// The entry of a key holds its sum, and the time at which to emit it.
fn plain_reminders(plain: &mut ReferenceStage, event: &Event, wait: i64) -> Vec<Event> {
    let mut passed = Vec::new();
    while let Some(next) = plain.seen.iter().filter(|seen| seen.first <= plain.now).map(|seen| seen.first).min() {
        let due = plain.take(|seen| seen.first == next);
        for seen in due {
            passed.push(Event { time: next, key: seen.key.clone(), value: seen.value });
            if seen.value % 2 != 0 {
                plain.seen.push(Seen { first: next + wait, ..seen });
            }
        }
    }
    match plain.seen.iter_mut().find(|seen| seen.key == event.key) {
        Some(seen) => seen.value = seen.value.wrapping_add(event.value),
        None => plain.seen.push(Seen { first: event.time + wait, ..Seen::of(event) }),
    }
    passed
}
