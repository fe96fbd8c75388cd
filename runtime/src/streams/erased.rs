//! Type-erased state of a sub-topology.
//!
//! The task loop, restoration and standby replicas are most of a processor's code. They see only [`AnyState`], so they
//! are compiled once in this crate, instead of once for each generated sub-topology.

use std::any::Any;
use std::sync::Arc;

use super::query::Query;
use super::state::evolution::StoreSchema;
use super::state::identity::StoreIdentity;
use super::state::store::Store;
use super::sub_topology::{State, Tick};
use super::watermark::stage_state::StoreStages;
use crate::engine::output::Output;
use crate::record::error::HandlerError;
use crate::schema::prefix;

/// The associated functions of a [`State`].
#[derive(Clone, Copy)]
pub(crate) struct StateType {
    create: fn() -> AnyState,
    schemas: fn() -> Vec<StoreSchema>,
    identities: fn() -> Vec<StoreIdentity>,
    pub(crate) is_on_disk: bool,
}

impl StateType {
    pub(crate) fn of<S: State>() -> Self {
        Self {
            create: || AnyState::of(Box::new(S::new())),
            schemas: S::schemas,
            identities: S::identities,
            is_on_disk: S::is_on_disk(),
        }
    }

    pub(crate) fn create(self) -> AnyState {
        (self.create)()
    }

    pub(crate) fn schemas(self) -> Vec<StoreSchema> {
        (self.schemas)()
    }

    pub(crate) fn identities(self) -> Vec<StoreIdentity> {
        (self.identities)()
    }

    pub(crate) fn changelogs(self) -> Vec<&'static str> {
        let mut topics = Vec::new();
        self.create().each(&mut |topic, _| topics.push(topic));
        topics
    }
}

/// A value of any [`State`].
pub(crate) struct AnyState {
    state: Box<dyn DynState>,
    /// The prefixed changelog name of each store. Empty if the environment has no topic prefix.
    changelogs: Vec<&'static str>,
}

impl AnyState {
    fn of(mut state: Box<dyn DynState>) -> Self {
        let mut changelogs = Vec::new();
        if !prefix::PREFIX.is_empty() {
            state.each_store(&mut |declared, _| changelogs.push(prefix::topic(declared)));
        }
        Self { state, changelogs }
    }

    /// A state without stores. It does not allocate.
    pub(crate) fn stateless() -> Self {
        Self::of(Box::new(Stateless))
    }

    /// Visits every store, with the name of its changelog topic.
    #[inline]
    pub(crate) fn each(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        if self.changelogs.is_empty() {
            return self.state.each_store(visit);
        }
        let mut changelogs = self.changelogs.iter();
        self.state
            .each_store(&mut |_, store| visit(changelogs.next().expect("a state always has the same stores"), store));
    }

    /// Advances the stores to the watermarks of their stages.
    #[inline]
    pub(crate) fn advance(&mut self, mut stages: StoreStages<'_>) {
        self.state.advance_stores(&mut stages);
    }

    /// Commits the changes of the record in flight, and notes when each stage is next due.
    #[inline]
    pub(crate) fn keep(&mut self, mut stages: StoreStages<'_>) {
        self.state.keep_stores(&mut stages);
    }

    /// Registers every queryable stage with a query.
    pub(crate) fn show(&self, query: &mut Query) {
        self.state.show_stages(query);
    }

    pub(crate) fn as_any(&mut self) -> &mut dyn Any {
        &mut *self.state
    }

    /// Downcasts to the concrete state type. Panics unless `S` is the type that created this state.
    #[inline]
    pub(crate) fn typed<S: State>(&mut self) -> &mut S {
        let state: &mut dyn Any = &mut *self.state;
        state.downcast_mut().expect("`SubTopology<S>` accepts only functions of `S`")
    }
}

/// A [`Tick`] of any state.
pub(crate) type AnyTick = Arc<dyn Fn(i64, &mut AnyState, &mut Output) -> Result<bool, HandlerError> + Send + Sync>;

pub(crate) fn any_tick<S: State>(tick: Tick<S>) -> AnyTick {
    Arc::new(move |time, state, output| tick(time, state.typed(), output))
}

/// The methods of [`State`], which is not dyn compatible, and the loops over its stores that run for each record.
trait DynState: Any + Send + Sync {
    fn each_store(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store));

    fn advance_stores(&mut self, stages: &mut StoreStages<'_>);

    fn keep_stores(&mut self, stages: &mut StoreStages<'_>);

    fn show_stages(&self, query: &mut Query);
}

impl<S: State> DynState for S {
    fn each_store(&mut self, visit: &mut dyn FnMut(&'static str, &mut dyn Store)) {
        self.each(visit);
    }

    fn advance_stores(&mut self, stages: &mut StoreStages<'_>) {
        let mut index = 0;
        self.each(&mut |_, store| {
            stages.advance(index, store);
            index += 1;
        });
    }

    fn keep_stores(&mut self, stages: &mut StoreStages<'_>) {
        let mut index = 0;
        self.each(&mut |_, store| {
            stages.keep(index, store);
            index += 1;
        });
    }

    fn show_stages(&self, query: &mut Query) {
        self.show(query);
    }
}

pub(crate) struct Stateless;

impl State for Stateless {
    fn new() -> Self {
        Self
    }

    fn each(&mut self, _: &mut dyn FnMut(&'static str, &mut dyn Store)) {}
}
