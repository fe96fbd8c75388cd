//! A stream processor without a group: for tests, replays and the simulation.

use std::sync::Arc;

use crate::client::producer::Producer;
use crate::engine::application::{OfflineApplication, TaskResources};
use crate::engine::reply::PendingReplies;
use crate::eventsourcing::event_log::EventLog;
use crate::processor::Processor;
use crate::record::time::EventTimeLimit;
use crate::schema::topic_schemas::TopicSchemas;
use crate::service::metrics::Metrics;
use crate::streams::operator::global_table::Globals;
use crate::streams::resources::StreamResources;
use crate::streams::state::changelog::{Changelogs, MemoryChangelogs};
use crate::streams::watermark::ends::Ends;

/// The settings that differ between a test, a replay and a simulation.
pub(crate) struct OfflineConfig {
    /// `None` for in-memory changelogs.
    pub(crate) changelogs: Option<Changelogs>,
    pub(crate) horizon: EventTimeLimit,
    /// How many bytes a task buffers for each partition of a shuffle.
    pub(crate) buffer: usize,
}

impl OfflineConfig {
    pub(crate) const TEST: Self = Self { changelogs: None, horizon: EventTimeLimit::UNLIMITED, buffer: usize::MAX };
}

/// A stream processor whose caller runs its tasks.
pub(crate) struct OfflineProcessor {
    pub(crate) application: OfflineApplication,
    pub(crate) state: OfflineState,
}

/// The state that the tasks of an [`OfflineProcessor`] share.
pub(crate) struct OfflineState {
    /// The content of the changelogs, and their names.
    pub(crate) memory_changelogs: MemoryChangelogs,
    pub(crate) changelogs: Vec<&'static str>,
    /// The changelogs whose values include the entry's age at write time.
    pub(crate) dated: Vec<&'static str>,
    pub(crate) globals: Arc<Globals>,
    pub(crate) past: Option<EventLog>,
    pub(crate) calls: Arc<PendingReplies>,
    pub(crate) ends: Arc<Ends>,
    pub(crate) metrics: Arc<Metrics>,
}

impl Processor {
    /// Builds the routes without a cluster. `connect` creates the producer for the processor's output topics.
    pub(crate) fn into_offline(
        self,
        connect: impl FnOnce(&[TopicSchemas]) -> Producer,
        config: OfflineConfig,
    ) -> OfflineProcessor {
        let Self { application, streams, .. } = self;
        let state = OfflineState {
            memory_changelogs: MemoryChangelogs::default(),
            changelogs: streams.changelogs,
            dated: streams.dated,
            globals: Arc::new(Globals(streams.globals)),
            past: streams.past,
            calls: Arc::new(PendingReplies::for_tests()),
            ends: Arc::new(Ends::new(streams.event_time, config.buffer)),
            metrics: Metrics::new(),
        };
        let mut application = application.into_offline(connect, |engine| StreamResources {
            engine: TaskResources {
                metrics: Arc::clone(&state.metrics),
                global_tables: Some(Arc::clone(&state.globals) as _),
                ..engine
            },
            changelogs: config.changelogs.unwrap_or_else(|| Changelogs::Memory(state.memory_changelogs.clone())),
            ends: Arc::clone(&state.ends),
            horizon: config.horizon,
            queries: Arc::default(),
            calls: streams.commands.is_some().then(|| Arc::clone(&state.calls)),
        });
        application.schemas.extend(state.side_inputs().cloned());
        OfflineProcessor { application, state }
    }
}

impl OfflineState {
    /// The topics that are read outside the group: global tables, and the events of an aggregate.
    pub(crate) fn side_inputs(&self) -> impl Iterator<Item = &TopicSchemas> {
        self.globals.0.iter().map(|table| &table.schemas).chain(self.past.iter().map(|past| &past.schemas))
    }
}
