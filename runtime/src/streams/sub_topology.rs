//! A sub-topology, as generated code declares it: stages that pass records to each other without a topic in between.
//!
//! The `task` module runs a sub-topology for one partition.

use std::any::Any;
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use super::erased::{AnyState, AnyTick, StateType, any_tick};
use super::query::Query;
use super::state::evolution::StoreSchema;
use super::state::identity::StoreIdentity;
use super::state::store::Store;
use super::watermark::plan::{Watermark, WatermarkStage};
use crate::engine::failure::Attempt;
use crate::engine::output::Output;
use crate::engine::{Failure, RawRecord};
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::schema::topic_schemas::TopicSchemas;

/// The state of a sub-topology for one partition. Generated code implements it.
pub trait State: Send + Sync + 'static {
    /// Creates the empty state.
    fn new() -> Self;

    /// Visits every store, with the name of its changelog topic.
    fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store));

    /// Whether all its stores are on disk, with a cache in memory. Default: they are in memory.
    fn is_on_disk() -> bool {
        false
    }

    /// The schemas of the stores that hold whole rows. Default: none, so values with another schema are not converted.
    fn schemas() -> Vec<StoreSchema> {
        Vec::new()
    }

    /// The identities of its stores. Default: none, so the state of any other flow is accepted.
    fn identities() -> Vec<StoreIdentity> {
        Vec::new()
    }

    /// Registers every queryable stage with a query.
    fn show(&self, _query: &mut Query) {}
}

/// The function that processes each record of a topic.
pub type Step<K, V, S> =
    fn(&<K as Format>::Borrowed, &<V as Format>::Borrowed, &mut S, &mut Output) -> Result<(), HandlerError>;

/// Emits the results that are due at a watermark. Returns whether it emitted any.
pub type Tick<S> = fn(i64, &mut S, &mut Output) -> Result<bool, HandlerError>;

/// A sub-topology: stages that share state and run in one task.
pub struct SubTopology<S> {
    pub(crate) stages: Stages,
    /// Invariant, because the functions of its stages downcast to exactly this type.
    state: PhantomData<fn(S) -> S>,
}

/// A sub-topology without the type of its state.
pub(crate) struct Stages {
    pub(crate) state_type: StateType,
    pub(crate) inputs: Vec<Arc<dyn Input>>,
    pub(crate) watermarks: Vec<WatermarkStage>,
    /// The idle timeout, and the function to call after it if the sub-topology has no watermarks.
    pub(crate) idle: Option<(Duration, Option<AnyTick>)>,
    /// The event topic, if the sub-topology is an event-sourced aggregate.
    pub(crate) events: Option<&'static str>,
    /// The `EventLog` that replays the event topic. Its type is erased, because it belongs to a higher layer.
    pub(crate) past: Option<Box<dyn Any + Send + Sync>>,
}

impl<S: State> SubTopology<S> {
    /// Creates a sub-topology without inputs.
    #[expect(clippy::new_without_default, reason = "a sub-topology without inputs is not a useful default")]
    pub fn new() -> Self {
        let (state_type, inputs, watermarks) = (StateType::of::<S>(), Vec::new(), Vec::new());
        let stages = Stages { state_type, inputs, watermarks, idle: None, events: None, past: None };
        Self { stages, state: PhantomData }
    }

    /// Advances time while no records arrive. `tick` is called every second, and receives the latest event time plus
    /// the wall-clock time since the last record, minus `idle`. Default: only records advance time.
    #[must_use]
    pub fn idle(mut self, idle: Duration, tick: Tick<S>) -> Self {
        self.stages.idle = Some((idle, Some(any_tick(tick))));
        self
    }

    /// Lets a stage follow the watermark of its inputs. Stages are added in the order of the flow.
    #[must_use]
    pub fn watermark(mut self, watermark: Watermark<S>) -> Self {
        self.stages.watermarks.push(watermark.into());
        self
    }

    /// Advances the watermarks with the wall clock once all inputs have been drained for this long. Default: only records advance
    /// them.
    #[must_use]
    pub fn idle_timeout(mut self, timeout: Duration) -> Self {
        self.stages.idle = Some((timeout, None));
        self
    }

    /// Applies `step` to the records of `topic`.
    #[must_use]
    pub fn input<K: Format, V: Format>(mut self, topic: Topic<K, V>, step: Step<K, V, S>) -> Self {
        self.stages.inputs.push(typed_input(topic, step));
        self
    }
}

impl<S> fmt::Debug for SubTopology<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Part").field("SubTopology", &self.stages.inputs.len()).finish()
    }
}

pub(crate) trait Input: Send + Sync {
    fn schemas(&self) -> &TopicSchemas;

    /// Passes a record through the stages.
    fn apply(&self, raw: &RawRecord<'_>, state: &mut AnyState, output: &mut Output) -> Attempt;
}

pub(crate) fn typed_input<K: Format, V: Format, S: State>(topic: Topic<K, V>, step: Step<K, V, S>) -> Arc<dyn Input> {
    Arc::new(TypedInput { topic, schemas: TopicSchemas::of(topic), step })
}

struct TypedInput<K: Format, V: Format, S> {
    topic: Topic<K, V>,
    schemas: TopicSchemas,
    step: Step<K, V, S>,
}

impl<K: Format, V: Format, S: State> Input for TypedInput<K, V, S> {
    fn schemas(&self) -> &TopicSchemas {
        &self.schemas
    }

    fn apply(&self, raw: &RawRecord<'_>, state: &mut AnyState, output: &mut Output) -> Attempt {
        let passed = output.pass(raw, (&self.topic, &self.schemas), |key, value, output| {
            (self.step)(key, value, state.typed(), output)
        });
        if passed.as_ref().is_err_and(|failure| matches!(**failure, Failure::Undecodable { .. }))
            && crate::record::partial_aggregate::is_subtotal(self.topic.name(), raw.value)
        {
            return Err(Failure::of_handler(super::operator::partial_aggregate::unmergeable()));
        }
        passed
    }
}
