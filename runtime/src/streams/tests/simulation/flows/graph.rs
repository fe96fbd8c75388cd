//! The stages of a random flow, and how events pass from one to the next. The engine and the reference share this.

use crate::DropReason;
use crate::record::error::HandlerError;
use crate::stream::{Join, JoinWindow, SessionWindows, SlidingWindows, SuppressConfig, TimeWindows};
use crate::streams::tests::simulation::event::{Event, mixed};
use crate::streams::tests::simulation::world::World;

pub(super) const MAX_STAGES: usize = 5;
/// All durations are multiples of this unit. A record's time modulo `UNIT` is its index, so no two times are equal.
pub(super) const UNIT: i64 = 64;
/// The maximum lateness of a record.
pub(super) const LATEST: i64 = 60 * UNIT;

/// The operation of a stage. Durations are in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) enum Kind {
    /// Drops the multiples of this number.
    Filter(i64),
    /// Emits two records for each input record.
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
    /// Treats each multiple of 3 as a [`row`] of a table, and joins the other values with that table.
    Lookup(Medium),
    /// As `Lookup`, with a versioned table, whose changes it emits too.
    History(i64, Tombstones),
    /// Sums values, and emits the sum after this delay. The timer repeats while the sum is odd.
    Remind(i64),
    /// Sets one of three named timers with this delay, or cancels it. A firing timer emits its number.
    Alarms(i64),
    /// Adds and retracts many values for each record.
    Collections,
    /// Adds and retracts the rows of a group, and emits -1 when it deletes the group.
    Groups,
    /// As `Groups`, for each window.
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

/// Where a table stores its values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Medium {
    Memory,
    Disk,
}

/// The stages, each with the numbers of its input stages. The source is 0, and the first stage is 1.
#[derive(Clone, Debug, Default)]
pub(super) struct Flow(pub(super) Vec<(Vec<usize>, Kind)>);

pub(super) trait Stage {
    /// Processes an event, and returns the output. Sets `dropped` if the event is dropped or its result may be partial.
    fn process(&mut self, event: &Event, dropped: &mut Option<DropReason>) -> Result<Vec<Event>, HandlerError>;

    /// Commits the changes of the record in flight.
    fn keep(&mut self);

    /// Rolls back the changes of the record in flight.
    fn undo(&mut self);
}

/// The time and the value of an event as a row of a table. Odd values are tombstones, and some rows are much older than their events.
pub(super) fn row(event: &Event) -> (i64, Option<i64>) {
    let age = if event.value % 5 < 2 { 3 * LATEST } else { 0 };
    ((event.time - age).max(0), Some(event.value).filter(|value| value % 2 == 0))
}

/// Receives a stage number and an emitted event, or a dropped event with the reason.
type Observer<'a> = &'a mut dyn FnMut(usize, &Event, Option<DropReason>) -> Result<(), HandlerError>;

/// The key under which the output of a stage, or its drop, is compared.
pub(super) fn label(stage: usize, event: &Event, dropped: Option<DropReason>) -> String {
    format!("{stage} {} {}", dropped.map_or("emitted", DropReason::label), event.key)
}

impl Flow {
    pub(super) fn draw(rng: &World) -> Self {
        let mut flow = Self::default();
        for number in 0..=rng.below(MAX_STAGES - 1) {
            let (mut from, kind) = (from(rng, number), Kind::draw(rng));
            if matches!(kind, Kind::Sliding(..)) {
                from.retain(|number| flow.is_prompt(*number));
                from.resize(from.len().max(1), 0);
            }
            flow.0.push((from, kind));
        }
        if rng.below(2) == 0 {
            // This stage reads the source last, so all other stages have processed a record before it fails.
            flow.0.push((vec![0], Kind::Refuse(7 + units(rng, 4) / UNIT)));
        }
        flow
    }

    /// Whether a stage emits its output without delay, at the time of the source record.
    fn is_prompt(&self, number: usize) -> bool {
        let Some((from, kind)) = number.checked_sub(1).map(|stage| &self.0[stage]) else { return true };
        matches!(kind, Kind::Filter(_) | Kind::Spread | Kind::Sum(_) | Kind::Dedupe(_) | Kind::Lookup(_))
            && from.iter().all(|from| self.is_prompt(*from))
    }

    /// Passes an event to all readers of a stage, and reports the output of each.
    pub(super) fn process(
        &self,
        stages: &mut [impl Stage],
        (from, event): (usize, &Event),
        observe: Observer<'_>,
    ) -> Result<(), HandlerError> {
        for number in (1..=self.0.len()).filter(|number| self.0[number - 1].0.contains(&from)) {
            let mut dropped = None;
            let mut passed = stages[number - 1].process(event, &mut dropped)?;
            if dropped.is_some() {
                observe(number, event, dropped)?;
            }
            // The order of keys that are emitted at once is unspecified.
            passed.sort();
            for event in passed {
                observe(number, &event, None)?;
                self.process(stages, (number, &event), observe)?;
            }
        }
        Ok(())
    }
}

/// The inputs of a stage: one or two existing stages.
fn from(rng: &World, number: usize) -> Vec<usize> {
    let mut from = vec![rng.below(number + 1)];
    if rng.below(5) == 0 {
        from.push(rng.below(number + 1));
    }
    from
}

/// A random duration of at most `max_units` units.
pub(super) fn units(rng: &World, max_units: usize) -> i64 {
    i64::try_from(rng.below(max_units + 1)).unwrap_or_default() * UNIT
}

impl Kind {
    fn draw(rng: &World) -> Self {
        let emit = if rng.below(2) == 0 { Emit::Eager } else { Emit::Final };
        let medium = if rng.below(3) == 0 { Medium::Disk } else { Medium::Memory };
        let (size, grace) = (UNIT + units(rng, 90), units(rng, 2) * units(rng, 20) / UNIT);
        match rng.below(18) {
            0 => Self::Filter(2 + units(rng, 3) / UNIT),
            1 => Self::Spread,
            2 => Self::Sum(medium),
            3 => Self::Dedupe(size),
            4 => Self::Suppress(SuppressConfig { wait: size, most: if rng.below(3) == 0 { 2 } else { 1000 } }),
            5 => {
                Self::Windows(TimeWindows { size, every: if rng.below(4) == 0 { 2 * size } else { size }, grace }, emit)
            }
            6 => Self::Windows(TimeWindows { size, every: (size / 3).max(1), grace }, emit),
            7 => Self::Sessions(SessionWindows { gap: size / 2, grace }, emit),
            // With less grace, windows that a later record starts would miss some late records, as in Kafka Streams.
            8 => Self::Sliding(SlidingWindows { reach: size, grace: LATEST }, emit),
            9 => {
                let join = [Join::Inner, Join::Left, Join::Outer][rng.below(3)];
                Self::Pairs(JoinWindow { before: units(rng, 30), after: size, grace }, join)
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

pub(super) fn stateless(kind: Kind, event: &Event) -> Result<Vec<Event>, HandlerError> {
    let can_be_divided = |by| event.value.rem_euclid(by) == 0;
    match kind {
        Kind::Filter(by) if can_be_divided(by) => Ok(vec![]),
        Kind::Spread => Ok(vec![event.clone(), Event { value: mixed(event.value, 1), ..event.clone() }]),
        Kind::Refuse(by) if can_be_divided(by) => Err(HandlerError::reject("refused")),
        _ => Ok(vec![event.clone()]),
    }
}

/// The drop reason of a record: `Late` if it is too late for the stage, or else `reason` if its result is incomplete.
pub(super) fn late_or(is_late: bool, is_incomplete: bool, reason: DropReason) -> Option<DropReason> {
    is_late.then_some(DropReason::Late).or(is_incomplete.then_some(reason))
}
