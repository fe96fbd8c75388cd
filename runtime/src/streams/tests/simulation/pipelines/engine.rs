//! A random pipeline on the engine, wired as generated code wires a flow.

use std::cell::RefCell;
use std::ops::Range;

use super::graph::{NAMES, Pipeline, Side, rekeyed};
use super::input::is_closing;
use super::partial::{Listed, grouping};
use crate::DropReason;
use crate::streams::tests::simulation::batch::{Operator, ZONE, row};
use crate::streams::tests::simulation::event::{Event, mixed};
use crate::streams::tests::simulation::*;

pub(super) const MAIN: Topic<Utf8, Long> = Topic::new("main");
pub(super) const SIDE: Topic<Utf8, Long> = Topic::new("side");
/// The output of the first processor of a chain, and the source of the second.
pub(super) const CHAINED: Topic<Utf8, Long> = Topic::new("chained");
/// The records that each stage emits or drops. Each key is prefixed with the name of the stage, and with `emitted` or
/// the label of one of the [`REASONS`].
pub(super) const EMITTED: Topic<Utf8, Long> = Topic::new("emitted");
pub(super) const REASONS: [DropReason; 3] = [DropReason::Late, DropReason::PartlyLate, DropReason::ExpiredPartner];
/// The main input of each sub-topology, unless that is [`CHAINED`].
const INPUTS: [Topic<Utf8, Long>; 3] = [MAIN, Topic::new("first-repartition"), Topic::new("second-repartition")];
const SIDE_REPARTITION: Topic<Utf8, Long> = Topic::new("side-repartition");
const CHANGELOGS: [[&str; 2]; 3] =
    [["a0-changelog", "a1-changelog"], ["b0-changelog", "b1-changelog"], ["c0-changelog", "c1-changelog"]];

thread_local! {
    static PIPELINE: RefCell<Arc<Pipeline>> = RefCell::default();
    pub(super) static IS_ON_DISK: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
    /// How many partial aggregates of a session had several event times.
    pub(super) static SPANS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
}

/// Sets the pipeline that [`first_processor`] and [`second_processor`] run.
pub(super) fn install(pipeline: &Pipeline) {
    PIPELINE.set(Arc::new(pipeline.clone()));
}

/// The output of a stage for one event, and why that event counts as dropped, if it does.
type Processed = (Vec<Event>, Option<DropReason>);

enum Stage {
    Filter(i64),
    Window(Windows<Utf8, i64>),
    Session(Sessions<Utf8, i64>),
    Sliding(Sliding<Utf8, i64>),
    Dedupe(Deduplicate<Utf8>),
    Timeout(Timers<Utf8, i64>, i64),
    Join(Box<StreamJoin<Utf8, i64, i64>>),
    Lookup(Table<Utf8, i64>),
    DelayedLookup(Box<StreamJoin<Utf8, i64, ()>>, VersionedTable<Utf8, i64>),
    ExpiringLookup(Expiring<Table<Utf8, i64>>),
    ExpiringSum(Expiring<Table<Utf8, i64>>),
}

/// The state of sub-topology `L`.
struct Level<const L: usize>(Arc<Pipeline>, Vec<Stage>);

impl<const L: usize> State for Level<L> {
    fn new() -> Self {
        let pipeline = PIPELINE.with_borrow(Arc::clone);
        let grace = pipeline.grace(L);
        let stage = |operator: &Operator| match *operator {
            Operator::Filter(by) => Stage::Filter(by),
            Operator::Window { size, every } => Stage::Window(Windows::new(1, TimeWindows { size, every, grace })),
            Operator::Zoned(size) => {
                Stage::Window(Windows::new(1, TimeWindows { size, every: size, grace }).with_time_zone(ZONE))
            }
            Operator::DelayedLookup(grace) => {
                let buffer = StreamJoin::new(1, JoinWindow { before: 0, after: 0, grace }, Join::Left);
                Stage::DelayedLookup(Box::new(buffer), VersionedTable::new(1, grace))
            }
            Operator::Session(gap) => Stage::Session(Sessions::new(1, SessionWindows { gap, grace })),
            Operator::Sliding(reach) => Stage::Sliding(Sliding::new(1, SlidingWindows { reach, grace })),
            Operator::Dedupe(within) => Stage::Dedupe(Deduplicate::new(1, within)),
            Operator::Timeout(wait) => Stage::Timeout(Timers::new(1), wait),
            Operator::Lookup => Stage::Lookup(Table::new(1)),
            Operator::ExpiringLookup(ttl) => Stage::ExpiringLookup(Expiring::new(Table::new(1), ttl)),
            Operator::ExpiringSum(ttl) => Stage::ExpiringSum(Expiring::new(Table::new(1), ttl)),
            Operator::Join { before, after, is_left, is_right } => {
                let kind = [Join::Inner, Join::Left, Join::Outer][usize::from(is_left) + usize::from(is_right)];
                Stage::Join(Box::new(StreamJoin::new(1, JoinWindow { before, after, grace }, kind)))
            }
        };
        let stages = pipeline.levels[L].iter().map(stage).collect();
        Self(pipeline, stages)
    }

    fn is_on_disk() -> bool {
        IS_ON_DISK.get()
    }

    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        for (changelog, stage) in CHANGELOGS[L].into_iter().zip(&mut self.1) {
            match stage {
                Stage::Filter(_) => {}
                Stage::Window(store) => visit(changelog, store),
                Stage::Session(store) => visit(changelog, store),
                Stage::Sliding(store) => visit(changelog, store),
                Stage::Dedupe(store) => visit(changelog, store),
                Stage::Timeout(store, _) => visit(changelog, store),
                Stage::Join(store) => visit(changelog, &mut **store),
                Stage::Lookup(store) => visit(changelog, store),
                Stage::ExpiringLookup(store) | Stage::ExpiringSum(store) => visit(changelog, store),
                Stage::DelayedLookup(buffer, rows) => {
                    rows.retain_since(buffer.earliest_left());
                    visit(changelog, &mut **buffer);
                    visit("versions-changelog", rows);
                }
            }
        }
    }
}

fn joined(pair: Joined<String, i64, i64>) -> Event {
    Event { time: pair.time, key: pair.key, value: mixed(pair.left.unwrap_or(-1), pair.right.unwrap_or(-1)) }
}

/// Joins the records whose grace period has ended.
fn looked_up(due: impl Iterator<Item = Joined<String, i64, ()>>, rows: &mut VersionedTable<Utf8, i64>) -> Vec<Event> {
    due.map(|Joined { key, left, time, .. }| joined(Joined { right: rows.get(&key, time).copied(), key, left, time }))
        .collect()
}

/// Deletes the sum of a key if it has expired.
fn expired(sums: &mut Expiring<Table<Utf8, i64>>, key: &str, time: i64) -> Option<Event> {
    sums.expire(key, time).map(|(sum, time)| Event { time, key: key.to_owned(), value: sum.wrapping_neg() })
}

/// The result of a record that a join has just processed.
fn matched(
    join: &StreamJoin<Utf8, i64, i64>,
    time: i64,
    pairs: impl Iterator<Item = Joined<String, i64, i64>>,
) -> Processed {
    let expired = join.has_expired(time).then_some(DropReason::ExpiredPartner);
    (pairs.map(joined).collect(), join.was_late().then_some(DropReason::Late).or(expired))
}

impl Stage {
    fn process(&mut self, event: &Event) -> Result<Processed, HandlerError> {
        let (time, key, add) = (event.time, event.key.as_str(), |sum: &mut i64| *sum = sum.wrapping_add(event.value));
        let (windows, has_closed) = match self {
            Self::Filter(by) => return Ok((Vec::from_iter((event.value % *by != 0).then(|| event.clone())), None)),
            Self::Dedupe(seen) => return Ok((Vec::from_iter(seen.is_first(key, time).then(|| event.clone())), None)),
            Self::Lookup(rows) => {
                let value = mixed(event.value, rows.get(key).copied().unwrap_or(-1));
                return Ok((vec![Event { value, ..event.clone() }], None));
            }
            // As a join of tables does, it relies on the watermark to have deleted the expired rows.
            Self::ExpiringLookup(rows) => {
                let value = mixed(event.value, rows.get(key, i64::MAX).copied().unwrap_or(-1));
                return Ok((vec![Event { value, ..event.clone() }], None));
            }
            Self::ExpiringSum(sums) => {
                let (before, value) = (expired(sums, key, time), *sums.update(key, time, add).0);
                let events = [before, Some(Event { value, ..event.clone() }), expired(sums, key, i64::MIN)];
                return Ok((events.into_iter().flatten().collect(), None));
            }
            Self::Join(join) => {
                let pairs = join.left(key, time, event.value);
                return Ok(matched(join, time, pairs));
            }
            Self::Timeout(timers, _) => {
                timers.pass_record(key, time);
                let fired = self.due(time)?;
                let Self::Timeout(timers, wait) = self else { unreachable!("it has just matched") };
                let mut turn = timers.turn::<i64>(key, time);
                turn.value = Some(event.value);
                turn.stage.wake_at(time + *wait);
                timers.put(key, turn);
                return Ok((fired, None));
            }
            Self::DelayedLookup(buffer, rows) => {
                return Ok((looked_up(buffer.left(key, time, event.value), rows), None));
            }
            Self::Window(store) => {
                (store.of(time).map(|window| store.update(key, window, time, add).1).count(), store.has_closed(time))
            }
            Self::Session(store) => {
                let windows = Vec::from_iter(store.of(key, time, |all, one| *all = all.wrapping_add(one)));
                let has_closed = windows.first().is_some_and(|window| store.has_closed(*window, time));
                (windows.into_iter().map(|window| store.update(key, window, time, add).1).count(), has_closed)
            }
            Self::Sliding(store) => (
                store.of(key, time).map(|window| store.update(key, window, time, add).1).count(),
                store.has_closed(time),
            ),
        };
        let dropped = if windows == 0 { Some(DropReason::Late) } else { has_closed.then_some(DropReason::PartlyLate) };
        Ok((self.due(time)?, dropped))
    }

    /// The results that are due at a time.
    fn due(&mut self, time: i64) -> Result<Vec<Event>, HandlerError> {
        let finals: Vec<Final<String, i64>> = match self {
            Self::Window(store) => {
                store.pass(time);
                std::iter::from_fn(|| store.next_final()).collect()
            }
            Self::Session(store) => std::iter::from_fn(|| store.next_final()).collect(),
            Self::Sliding(store) => std::iter::from_fn(|| store.next_final()).collect(),
            Self::Join(pairs) => return Ok(pairs.over(time).into_iter().map(joined).collect()),
            Self::DelayedLookup(buffer, rows) => return Ok(looked_up(buffer.over(time).into_iter(), rows)),
            Self::Timeout(timers, _) => {
                let mut fired = Vec::new();
                timers.pass(time);
                while let Some(due) = timers.next_due()? {
                    let mut turn = timers.turn::<i64>(&due.key, due.time);
                    fired.extend(turn.value.take().map(|value| Event { time: due.time, key: due.key.clone(), value }));
                    timers.put(&due.key, turn);
                }
                return Ok(fired);
            }
            Self::ExpiringLookup(rows) | Self::ExpiringSum(rows) => {
                let deleted =
                    std::iter::from_fn(|| rows.next_due().and_then(|key| expired(rows, &key, time))).collect();
                return Ok(if matches!(self, Self::ExpiringSum(_)) { deleted } else { Vec::new() });
            }
            Self::Filter(_) | Self::Dedupe(_) | Self::Lookup(_) => Vec::new(),
        };
        let event = |last: Final<String, i64>| Event {
            time: last.time,
            key: last.key,
            value: mixed(last.value, last.window.start.0),
        };
        Ok(finals.into_iter().map(event).collect())
    }
}

fn send(topic: &Topic<Utf8, Long>, event: &Event, output: &mut Output) -> Result<(), HandlerError> {
    output.at(event.time, |output| output.send(topic, &event.key, &event.value))
}

fn report(stage: &str, label: &str, event: &Event, output: &mut Output) -> Result<(), HandlerError> {
    send(&EMITTED, &Event { key: format!("{stage} {label} {}", event.key), ..event.clone() }, output)
}

impl<const L: usize> Level<L> {
    /// Gives an event to stage `index`, or to the next sub-topology after the last stage.
    fn enter(&mut self, index: usize, event: &Event, output: &mut Output) -> Result<(), HandlerError> {
        match self.1.get_mut(index).map(|stage| stage.process(event)).transpose()? {
            Some(processed) => self.conclude(index, event, processed, output),
            None if self.0.chain == Some(L + 1) => send(&CHAINED, event, output),
            None if L + 1 < self.0.levels.len() => send(&INPUTS[L + 1], &rekeyed(event), output),
            None => Ok(()),
        }
    }

    fn conclude(
        &mut self,
        index: usize,
        event: &Event,
        (events, dropped): Processed,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        if let Some(reason) = dropped {
            output.dropped(NAMES[L][index], reason);
            report(NAMES[L][index], reason.label(), event, output)?;
        }
        self.emit(index, &events, output)
    }

    fn emit(&mut self, index: usize, events: &[Event], output: &mut Output) -> Result<(), HandlerError> {
        events.iter().try_for_each(|event| {
            report(NAMES[L][index], "emitted", event, output).and_then(|()| self.enter(index + 1, event, output))
        })
    }

    fn main(key: &str, value: &i64, level: &mut Self, output: &mut Output) -> Result<(), HandlerError> {
        let event = Event { time: output.time(), key: key.to_owned(), value: *value };
        if is_closing(key) {
            return Ok(());
        }
        if L == 0 && level.0.side == Some((0, Side::Loop)) {
            send(&SIDE_REPARTITION, &rekeyed(&event), output)?;
        }
        level.enter(0, &event, output)
    }

    /// Receives a record, or a partial aggregate.
    fn combined(
        key: &str,
        value: &Subtotal<i64, Partial<Listed>>,
        level: &mut Self,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        let records = match value {
            Subtotal::One(value) => return Self::main(key, value, level, output),
            Subtotal::Of(partial) => &partial.functions.0,
        };
        assert_eq!(records.iter().map(|(time, _)| *time).max(), Some(output.time()));
        if let Subtotal::Of(Partial { first: Some(first), .. }) = value {
            return level.session(key, (*first, output.time()), records, output);
        }
        records.iter().try_for_each(|(time, value)| output.at(*time, |output| Self::main(key, value, level, output)))
    }

    /// Gives the records of a partial aggregate to the first stage at once.
    fn session(
        &mut self,
        key: &str,
        (first, time): (i64, i64),
        records: &[(i64, i64)],
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        let Stage::Session(store) = &mut self.1[0] else { unreachable!("only a session needs the first time") };
        SPANS.set(SPANS.get() + usize::from(first < time));
        let window = store.of_span(key, (first, time), |all, one| *all = all.wrapping_add(one)).next();
        let has_closed = window.is_some_and(|window| store.has_closed(window, first));
        if let Some(window) = window {
            store
                .update(key, window, time, |sum| records.iter().for_each(|(_, value)| *sum = sum.wrapping_add(*value)));
        }
        for (own, value) in records {
            let partly_late = (has_closed && *own == first).then_some(DropReason::PartlyLate);
            let dropped = if window.is_none() { Some(DropReason::Late) } else { partly_late };
            self.conclude(0, &Event { time: *own, key: key.to_owned(), value: *value }, (Vec::new(), dropped), output)?;
        }
        let due = self.1[0].due(time)?;
        self.emit(0, &due, output)
    }

    fn side(key: &str, value: &i64, level: &mut Self, output: &mut Output) -> Result<(), HandlerError> {
        let (time, index) = (output.time(), level.0.side_stage(L).unwrap_or_default());
        match &mut level.1[index] {
            _ if is_closing(key) => Ok(()),
            Stage::Join(join) => {
                let pairs = join.right(key, time, *value);
                let processed = matched(join, time, pairs);
                level.conclude(index, &Event { time, key: key.to_owned(), value: *value }, processed, output)
            }
            Stage::Lookup(rows) => {
                rows.change(key, time, row(*value));
                Ok(())
            }
            Stage::ExpiringLookup(rows) => {
                rows.change(key, time, row(*value));
                Ok(())
            }
            Stage::DelayedLookup(_, rows) => {
                rows.change(key, time, row(*value));
                Ok(())
            }
            _ => unreachable!("no other stage has a second input"),
        }
    }

    fn fire<const I: usize>(time: i64, level: &mut Self, output: &mut Output) -> Result<bool, HandlerError> {
        let events = level.1[I].due(time)?;
        level.emit(I, &events, output).map(|()| !events.is_empty())
    }

    fn part(pipeline: &Pipeline) -> SubTopology<Self> {
        let mut part = SubTopology::new().input(pipeline.input(L).with_partials::<Listed>(), Self::combined);
        if pipeline.side_stage(L).is_some() {
            part = part.input(pipeline.side_input(), Self::side);
        }
        let fires: [Tick<Self>; 2] = [Self::fire::<0>, Self::fire::<1>];
        for (index, operator) in pipeline.levels[L].iter().enumerate().filter(|_| pipeline.has_watermarks) {
            if !matches!(operator, Operator::Filter(_) | Operator::Lookup) {
                let (Writer { inputs, .. }, Writer { after, .. }) =
                    (pipeline.upstream(L, index + 1), pipeline.upstream(L, index));
                let earlier = pipeline.levels[pipeline.processor_of(L).start..L].iter().flatten();
                let earlier = earlier.chain(&pipeline.levels[L][..index]);
                let delay = earlier.filter_map(|operator| pipeline.delay(L, *operator)).sum();
                let is_table = matches!(operator, Operator::ExpiringLookup(_));
                let inputs = if is_table { [inputs, &[pipeline.side_input().name()]].concat().leak() } else { inputs };
                let fire = (is_table || pipeline.delay(L, *operator).is_some()).then_some(fires[index]);
                let changelog = Some(CHANGELOGS[L][index]);
                part = part.watermark(Watermark {
                    stage: NAMES[L][index],
                    changelog,
                    inputs,
                    delay,
                    after,
                    drops_late: true,
                    fire,
                });
            }
        }
        part
    }
}

impl Pipeline {
    /// The topics that the processor with these levels reads.
    pub(super) fn topics(&self, levels: Range<usize>) -> Vec<&'static str> {
        let side: &[_] = match self.side_in(&levels) {
            None => &[],
            Some(Side::Direct) => &[SIDE],
            Some(Side::Repartitioned) => &[SIDE, SIDE_REPARTITION],
            Some(Side::Loop) => &[SIDE_REPARTITION],
        };
        levels.map(|level| self.input(level)).chain(side.iter().copied()).map(|topic| topic.name()).collect()
    }

    fn input(&self, level: usize) -> Topic<Utf8, Long> {
        if self.chain == Some(level) { CHAINED } else { INPUTS[level] }
    }

    /// The stage of a sub-topology that has the second input.
    fn side_stage(&self, level: usize) -> Option<usize> {
        self.levels[level].iter().position(|operator| matches!(operator, Operator::Join { .. }) || operator.is_lookup())
    }

    fn side_input(&self) -> Topic<Utf8, Long> {
        if matches!(self.side, Some((_, Side::Direct))) { SIDE } else { SIDE_REPARTITION }
    }

    /// The inputs and stages on which the output of the first `count` stages of a sub-topology depends.
    fn upstream(&self, level: usize, count: usize) -> Writer {
        let stages = &self.levels[level][..count];
        let side =
            stages.iter().any(|operator| matches!(operator, Operator::Join { .. })).then(|| self.side_input().name());
        let inputs: Vec<&str> = [self.input(level).name()].into_iter().chain(side).collect();
        let after =
            stages.iter().zip(NAMES[level]).filter_map(|(operator, name)| self.delay(level, *operator).map(|_| name));
        Writer { inputs: inputs.leak(), after: after.collect::<Vec<_>>().leak() }
    }
}

/// The stateless flow of a source that no stage reads directly: it forwards records to the next topic.
fn forward<const TO_SIDE: bool>(key: &str, value: &i64, output: &mut Output) -> Result<(), HandlerError> {
    let is_chained = !TO_SIDE && PIPELINE.with_borrow(|pipeline| pipeline.chain == Some(1));
    if is_closing(key) {
        Ok(())
    } else if is_chained {
        output.send(&CHAINED, key, value)
    } else {
        let key = rekeyed(&Event { time: 0, key: key.to_owned(), value: *value }).key;
        let reader = PIPELINE.with_borrow(|pipeline| {
            pipeline.has_watermarks.then(|| grouping(pipeline.levels[1][0], pipeline.grace(1)))
        });
        match reader.filter(|_| !TO_SIDE).flatten() {
            Some(grouping) => output.combine(&INPUTS[1], (&key, value), (0, grouping), |listed: &mut Listed, time| {
                listed.0.push((time, *value));
            }),
            None => output.send(if TO_SIDE { &SIDE_REPARTITION } else { &INPUTS[1] }, &key, value),
        }
    }
}

pub(super) fn first_processor() -> Processor {
    let pipeline = PIPELINE.with_borrow(Arc::clone);
    with_levels(Processor::new(INFO, "first").sink(CHAINED), &pipeline, &pipeline.processor_of(0))
}

pub(super) fn second_processor() -> Processor {
    let pipeline = PIPELINE.with_borrow(Arc::clone);
    with_levels(Processor::new(INFO, "second"), &pipeline, &pipeline.processor_of(pipeline.levels.len() - 1))
}

fn with_levels(processor: Processor, pipeline: &Pipeline, levels: &Range<usize>) -> Processor {
    let mut processor = levels.clone().fold(processor.exactly_once().sink(EMITTED), |processor, level| match level {
        0 if pipeline.levels[0].is_empty() => processor.flow(MAIN, forward::<false>),
        0 => processor.part(Level::<0>::part(pipeline)),
        1 => processor.part(Level::<1>::part(pipeline)),
        _ => processor.part(Level::<2>::part(pipeline)),
    });
    let hop = |level: usize| (INPUTS[level], pipeline.upstream(level - 1, pipeline.levels[level - 1].len()));
    let mut shuffles: Vec<_> = levels.clone().skip(1).map(hop).collect();
    match pipeline.side_in(levels) {
        Some(Side::Repartitioned) => {
            processor = processor.flow(SIDE, forward::<true>);
            shuffles.push((SIDE_REPARTITION, Writer { inputs: &["side"], after: &[] }));
        }
        Some(Side::Loop) => {
            processor = processor.waits_for(MAIN.name(), &["main"]);
            shuffles.push((SIDE_REPARTITION, Writer { inputs: &["main"], after: &[] }));
        }
        _ => {}
    }
    for (topic, writer) in shuffles {
        processor = processor.repartition(topic);
        if pipeline.has_watermarks {
            processor =
                processor.shuffle(Shuffle { topic: topic.name(), writers: vec![writer].leak(), is_timed: true });
        }
    }
    let mut operators = pipeline.levels[levels.clone()].iter().flatten();
    let has_lookup = operators.any(|operator| operator.is_lookup());
    if has_lookup && pipeline.has_watermarks { processor.table_input(pipeline.side_input().name()) } else { processor }
}
