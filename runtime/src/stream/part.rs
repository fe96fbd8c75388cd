//! A part of a flow: the stages that a record passes without a topic in between, and what they keep.
//!
//! Each partition has a task of its own, which owns its state: nothing is shared, and nothing is locked. What the state has
//! changed by is committed with the offsets of the records that changed it and with all that they led to, in one transaction.

use std::fmt;
use std::future::pending;
use std::marker::PhantomData;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use super::calls::{Answer, Terms};
use super::changelog::{Changelogs, Changes};
use super::copies::{Copies, Copy, Here};
use super::forgotten;
use super::key::Key;
use super::past::Past;
use super::queries::Pending;
use super::query::Query;
use super::restore::{self, Marks, Waiting};
use super::store::Store;
use super::subtotal;
use crate::context::Context;
use crate::error::{HandlerError, SendError};
use crate::format::{Bytes, Format, Nullable};
use crate::group::bench::Room;
use crate::group::lane::Lane;
use crate::group::supply::Records;
use crate::group::worker::Tools;
use crate::group::{Failure, Handle, Raw};
use crate::metrics::Metrics;
use crate::native::{Earlier, Outgoing};
use crate::output::Output;
use crate::panics;
use crate::producer::Tally;
use crate::reader::Fittings;
use crate::schemas::TopicSchemas;
use crate::service::ServiceError;
use crate::time::{self, Horizon};
use crate::topic::Topic;

/// What a part of a flow keeps for one partition. Generated code implements it.
pub trait State: Send + Sync + 'static {
    /// What there is before the first record.
    fn new() -> Self;

    /// Shows every store, with the topic that holds its changes.
    fn each(&mut self, see: &mut dyn FnMut(&'static str, &mut dyn Store));

    /// Shows every stage that can be asked for what it keeps.
    fn show(&self, _query: &mut Query) {}
}

/// What is done with each record of a topic.
pub type Step<K, V, S> =
    fn(&<K as Format>::Borrowed, &<V as Format>::Borrowed, &mut S, &mut Output) -> Result<(), HandlerError>;

/// What is done when a time has come without a record. Says whether anything was due.
pub type Tick<S> = fn(i64, &mut S, &mut Output) -> Result<bool, HandlerError>;

/// A part of a flow with state.
pub struct Part<S> {
    pub(crate) inputs: Vec<Arc<dyn Input<S>>>,
    /// After how long without records time passes all the same, and what follows from that.
    pub(crate) idle: Option<(Duration, Tick<S>)>,
    /// The topic of its events, if it decides about commands.
    pub(crate) events: Option<&'static str>,
    pub(crate) past: Option<Past>,
}

impl<S: State> Part<S> {
    /// One that reads nothing yet.
    #[expect(clippy::new_without_default, reason = "a part that reads nothing is no default")]
    pub fn new() -> Self {
        Self { inputs: Vec::new(), idle: None, events: None, past: None }
    }

    /// Lets time pass without records: `tick` is called every second with the time of the latest record, plus how long ago the last
    /// one came, less `idle`. Default: time passes with records only.
    #[must_use]
    pub fn idle(mut self, idle: Duration, tick: Tick<S>) -> Self {
        self.idle = Some((idle, tick));
        self
    }

    /// Applies `step` to the records of `topic`.
    #[must_use]
    pub fn input<K: Format, V: Format>(mut self, topic: Topic<K, V>, step: Step<K, V, S>) -> Self {
        self.inputs.push(Arc::new(Read { topic, schemas: TopicSchemas::of(topic), step, state: PhantomData }));
        self
    }

    /// Applies `step` to the events of an aggregate when its history is gone through again. A running service does not read them.
    #[must_use]
    pub fn past<K: Key, V: Key>(self, topic: Topic<K, V>, step: Step<K, V, S>) -> Self {
        self.past_as(topic, step, |event| event)
    }

    /// The same where old events read as others: people are shown what `today` makes of each.
    #[must_use]
    pub fn past_as<K: Key, V: Key>(
        mut self,
        topic: Topic<K, V>,
        step: Step<K, V, S>,
        today: fn(V::Value) -> V::Value,
    ) -> Self {
        let read = Read { topic, schemas: TopicSchemas::of(topic), step, state: PhantomData };
        self.past = Some(Past::of::<S, K, V>(Arc::new(read), today));
        self
    }

    /// The topics that hold the changes of its stores.
    pub(crate) fn changelogs() -> Vec<Topic<Bytes, Nullable<Bytes>>> {
        let mut topics = Vec::new();
        S::new().each(&mut |topic, _| topics.push(Topic::new(topic)));
        topics
    }
}

impl<S> fmt::Debug for Part<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Part").field("inputs", &self.inputs.len()).finish()
    }
}

/// One of the topics that a part reads.
pub(crate) trait Input<S>: Send + Sync {
    fn schemas(&self) -> &TopicSchemas;

    /// Passes a record through the stages.
    fn apply(&self, raw: &Raw<'_>, state: &mut S, output: &mut Output) -> Result<(), Failure>;
}

struct Read<K: Format, V: Format, S> {
    topic: Topic<K, V>,
    schemas: TopicSchemas,
    step: Step<K, V, S>,
    state: PhantomData<fn() -> S>,
}

impl<K: Format, V: Format, S: State> Input<S> for Read<K, V, S> {
    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn apply(&self, raw: &Raw<'_>, state: &mut S, output: &mut Output) -> Result<(), Failure> {
        let passed = raw.lend(&self.topic, &self.schemas, |key, value| (self.step)(key, value, state, output));
        if matches!(passed, Err(Failure::Undecodable { .. })) && subtotal::is_left_over(self.topic.name(), raw.value) {
            tracing::warn!(
                topic = self.topic.name(),
                offset = raw.offset,
                "a subtotal is passed over: the flow has no stage any more that adds it up"
            );
            return Ok(());
        }
        passed?.map_err(Failure::Handler)
    }
}

/// Runs a part.
pub(super) struct Stages<S> {
    /// Its number among those of the processor.
    pub(super) part: usize,
    pub(super) inputs: Vec<Arc<dyn Input<S>>>,
    pub(super) idle: Option<(Duration, Tick<S>)>,
    pub(super) events: Option<&'static str>,
    pub(super) fittings: Fittings,
    /// What other instances keep, if this one stands by.
    pub(super) copies: Option<Arc<Copies<S>>>,
}

/// What the task of a partition has.
pub(crate) struct Desk<S> {
    state: S,
    output: Output,
    /// The time of the latest record.
    latest: i64,
    sizes: Sizes,
    /// What the state contained when it had come back.
    marks: Marks,
    /// Tells whoever follows other instances that this partition is none of theirs.
    here: Option<Here<S>>,
    /// There until then.
    waiting: Option<Waiting>,
    /// What is asked from outside, once the state is there, and the first query that was taken from there.
    queries: Option<UnboundedReceiver<Pending>>,
    asked: Option<Pending>,
}

/// What `/metrics` says of the stores of a partition, for as long as the partition is here.
struct Sizes {
    metrics: Arc<Metrics>,
    told: Vec<(&'static str, i32)>,
}

impl Sizes {
    fn tell(&mut self, changelog: &'static str, partition: i32, keys: usize) {
        if !self.told.contains(&(changelog, partition)) {
            self.told.push((changelog, partition));
        }
        self.metrics.set_keys(changelog, partition, Some(keys));
    }
}

impl Drop for Sizes {
    fn drop(&mut self) {
        self.told.iter().for_each(|(changelog, partition)| self.metrics.set_keys(changelog, *partition, None));
    }
}

impl<S: State> Stages<S> {
    fn input(&self, raw: &Raw<'_>) -> &Arc<dyn Input<S>> {
        &self.inputs[raw.input]
    }

    /// The time of the latest record, as far as state that has come back tells it. A test has a task for each record, and remembers.
    fn latest(&self, state: &mut S, partition: i32) -> i64 {
        let mut latest = i64::MIN;
        state.each(&mut |_, store| latest = latest.max(store.now().unwrap_or(i64::MIN)));
        match &self.fittings.changelogs {
            Changelogs::Memory(memory) => memory.latest(self.part, partition, |known| known.unwrap_or(latest)),
            Changelogs::Cluster(_) => latest,
        }
    }

    /// Up to where a changelog was written since this was last called.
    fn written(&self, changelog: &'static str, partition: i32) -> i64 {
        self.fittings.producer.as_ref().and_then(|producer| producer.take_end(changelog, partition)).unwrap_or_default()
    }
}

impl<S: State> Handle for Stages<S> {
    type Scratch = Desk<S>;

    fn scratch(&self) -> Desk<S> {
        let sizes = Sizes { metrics: Arc::clone(&self.fittings.metrics), told: Vec::new() };
        let waiting = Waiting::begin(&self.fittings.changelogs);
        let (mut output, marks) = (self.fittings.output(), Marks::new());
        let mut state = S::new();
        let mut has_clock = false;
        state.each(&mut |_, store| has_clock |= store.has_clock());
        if has_clock && matches!(self.fittings.changelogs, Changelogs::Cluster(_)) {
            output.horizon = Horizon::TOMORROW;
        }
        Desk { state, output, latest: i64::MIN, sizes, marks, here: None, waiting, queries: None, asked: None }
    }

    fn schemas(&self) -> &TopicSchemas {
        self.inputs[0].schemas()
    }

    fn topic(&self, input: usize) -> &'static str {
        self.inputs[input].schemas().topic
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn keeps(&self) -> bool {
        true
    }

    fn publish(&self, desk: &mut Desk<S>) {
        desk.output.tell_counts();
    }

    async fn begin(&self, desk: &mut Desk<S>, lane: &Lane, tools: &Tools) -> Result<(), ServiceError> {
        let (partition, sizes) = (lane.partition(), &mut desk.sizes);
        let (here, copy) = self.copies.as_ref().map(|copies| copies.take(partition)).unzip();
        desk.here = here;
        desk.marks = restore::restore(&self.fittings.changelogs, copy.flatten(), &mut desk.state, lane, tools).await?;
        if let (Changelogs::Cluster(cluster), Some(events)) = (&self.fittings.changelogs, self.events) {
            forgotten::check(cluster, events, &mut desk.state, lane).await?;
        }
        desk.latest = self.latest(&mut desk.state, partition);
        desk.waiting = None;
        for (topic, _) in &desk.marks {
            self.written(topic, partition);
        }
        desk.state.each(&mut |topic, store| sizes.tell(topic, partition, store.len()));
        if !lane.is_halted() {
            desk.queries = Some(self.fittings.queries.open(self.part, partition));
        }
        Ok(())
    }

    async fn asked(&self, desk: &mut Desk<S>) {
        let Some(queries) = desk.queries.as_mut().filter(|_| desk.asked.is_none()) else { return pending().await };
        desk.asked = queries.recv().await;
        if desk.asked.is_none() {
            // Another task answers for the partition by now.
            desk.queries = None;
            pending().await
        }
    }

    fn answer(&self, desk: &mut Desk<S>) {
        let Some(queries) = &mut desk.queries else { return };
        while let Some(asked) = desk.asked.take().or_else(|| queries.try_recv().ok()) {
            let mut query = Query::new(asked.wanted());
            // What a stage passes on is made by expressions of the flow.
            let shown = catch_unwind(AssertUnwindSafe(|| desk.state.show(&mut query)));
            asked.answer(shown.map(|()| query.into_answer()).map_err(|payload| panics::message(&*payload)));
        }
    }

    fn move_out(&self, desk: &mut Desk<S>, partition: i32, room: &Room) {
        desk.state.each(&mut |changelog, store| {
            store.move_out(room.values);
            store.settle(&mut || Some(room.folder.join(format!("{changelog}-{partition}"))));
        });
    }

    async fn finish(&self, desk: &mut Desk<S>, partition: i32, tally: &mut Tally) -> Result<(), ServiceError> {
        if let Changelogs::Memory(memory) = &self.fittings.changelogs {
            memory.latest(self.part, partition, |_| desk.latest);
        }
        let Some(producer) = &self.fittings.producer else { return Ok(()) };
        let mut changes = Changes::default();
        let (mut topics, sizes, mut fault) = (Vec::new(), &mut desk.sizes, None);
        desk.state.each(&mut |topic, store| {
            topics.push(topic);
            sizes.tell(topic, partition, store.len());
            store.changes(&mut |key, value, time| changes.push(topics.len() - 1, key, value, time));
            fault = fault.take().or_else(|| store.take_fault());
        });
        if let Some(fault) = fault {
            return Err(ServiceError::Disk(fault));
        }
        let numbers: Result<Vec<usize>, SendError> = topics.into_iter().map(|topic| producer.number(topic)).collect();
        let numbers = numbers.map_err(ServiceError::Lost)?;
        for change in changes.iter() {
            let record = Outgoing {
                topic: numbers[change.store],
                partition: Some(partition),
                key: Some(change.key),
                value: change.value,
                timestamp: Some(change.time),
                headers: &[],
                earlier: Earlier::Stays,
            };
            producer.write_for(&record, tally).await.map_err(ServiceError::Lost)?;
        }
        Ok(())
    }

    fn leave(&self, desk: Desk<S>, partition: i32) {
        let Changelogs::Cluster(cluster) = &self.fittings.changelogs else { return };
        let mut marks = desk.marks;
        for (topic, mark) in &mut marks {
            mark.next = mark.next.max(self.written(topic, partition));
        }
        let copy = Copy { state: desk.state, marks };
        let copy = match desk.here {
            Some(here) => here.leave(copy),
            None => Some(copy),
        };
        if let (Some(Copy { state, marks }), Some(snapshots)) = (copy, &cluster.snapshots) {
            snapshots.write(state, partition, marks);
        }
    }

    fn given_up(&self, raw: &Raw<'_>, failure: &Failure, tally: &mut Tally) {
        let Some(calls) = &self.fittings.calls else { return };
        let promise = calls.promise(Terms::of(raw), Answer::failed(failure.to_string()));
        promise.into_iter().for_each(|promise| tally.promise(promise));
    }

    fn look_ahead(&self, records: &Records, desk: &mut Desk<S>) {
        desk.output.intake.look_ahead(records, |input| self.inputs[input].schemas());
    }

    fn passes_time(&self) -> bool {
        self.idle.is_some()
    }

    async fn pass_time(&self, quiet: Duration, desk: &mut Desk<S>, tally: &mut Tally) -> Result<bool, Failure> {
        let Desk { state, output, latest, .. } = desk;
        let Some((idle, tick)) = self.idle.filter(|_| *latest > i64::MIN) else { return Ok(false) };
        let time = latest.saturating_add(time::milliseconds(quiet)).saturating_sub(time::milliseconds(idle));
        output.clear();
        let outcome = match catch_unwind(AssertUnwindSafe(|| tick(time, state, output))) {
            Ok(Ok(is_due)) => output.write(None, tally).await.map(|()| is_due),
            Ok(Err(error)) => Err(Failure::Handler(error)),
            Err(payload) => Err(Failure::Handler(HandlerError::reject(panics::message(&*payload)))),
        };
        // Clocks go on only with something to commit: a quiet topic leads to no transactions, and no record is late for nothing.
        let is_due = matches!(outcome, Ok(true));
        state.each(&mut |_, store| if is_due { store.keep() } else { store.undo() });
        outcome
    }

    async fn handle(&self, raw: &Raw<'_>, _: &Context, desk: &mut Desk<S>, tally: &mut Tally) -> Result<(), Failure> {
        let Desk { state, output, latest, .. } = desk;
        output.intake.take(raw, self.input(raw).schemas()).await?;
        output.begin(raw);
        output.horizon.check(output.time()).map_err(Failure::Handler)?;
        if self.fittings.calls.is_some() {
            output.command(raw);
        }
        let outcome = match catch_unwind(AssertUnwindSafe(|| self.input(raw).apply(raw, state, output))) {
            Ok(Ok(())) => match output.write(Some(raw), tally).await {
                Err(Failure::Undelivered(error @ SendError::Refused { .. })) if self.fittings.calls.is_some() => {
                    state.each(&mut |_, store| store.undo());
                    output.refuse(&error);
                    Ok(())
                }
                written => written,
            },
            Ok(Err(failure)) => Err(failure),
            Err(payload) => Err(Failure::Handler(HandlerError::reject(panics::message(&*payload)))),
        };
        let outcome = outcome.map_err(|failure| of_timer(state, failure));
        let is_done = outcome.is_ok();
        if is_done {
            *latest = output.time_of_record().max(*latest);
        }
        for stage in output.left_out().iter().filter(|_| is_done) {
            if self.fittings.metrics.late(stage) {
                tracing::warn!(
                    stage,
                    time = output.time(),
                    "a record came after its windows were over and is left out; `/metrics` counts those that follow, and \
                     more `grace` lets windows wait for them"
                );
            }
        }
        state.each(&mut |_, store| if is_done { store.keep() } else { store.undo() });
        if let (true, Some(calls), Some(answer)) = (is_done, &self.fittings.calls, output.take_answer()) {
            if let Some(reason) = answer.reason() {
                self.fittings.metrics.refused();
                tracing::debug!(topic = self.topic(raw.input), offset = raw.offset, "a command is refused: {reason}");
            }
            calls.note(raw, &answer);
            calls.promise(output.terms(), answer).into_iter().for_each(|promise| tally.promise(promise));
        }
        outcome
    }
}

/// The failure of a record, or that of the timer that rang before it.
fn of_timer<S: State>(state: &mut S, failure: Failure) -> Failure {
    let mut rings = None;
    state.each(&mut |changelog, store| rings = rings.or(store.rings().map(|time| (changelog, time))));
    match rings {
        Some((changelog, time)) => Failure::Timer { changelog, time, cause: Box::new(failure) },
        None => failure,
    }
}
