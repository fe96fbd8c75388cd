//! The resources that the tasks of a stream processor share.

use std::sync::Arc;

use super::query::dispatch::Queries;
use super::state::changelog::Changelogs;
use super::watermark::ends::Ends;
use crate::engine::application::TaskResources;
use crate::engine::reply::PendingReplies;
use crate::record::time::EventTimeLimit;

/// The resources from which a stream task is built.
#[derive(Clone)]
pub(crate) struct StreamResources {
    pub(crate) engine: TaskResources,
    /// The changelogs from which state is restored.
    pub(crate) changelogs: Changelogs,
    /// The end offsets that decide whether an input is idle.
    pub(crate) ends: Arc<Ends>,
    /// Limits event time on a cluster. A test may use any time.
    pub(crate) horizon: EventTimeLimit,
    pub(crate) queries: Arc<Queries>,
    /// The clients that wait for replies to their commands, if the processor is an aggregate.
    pub(crate) calls: Option<Arc<PendingReplies>>,
}
