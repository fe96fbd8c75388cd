//! The resources that the tasks of a stream processor share.

use std::sync::Arc;

use super::query::dispatch::Queries;
use super::state::changelog::Changelogs;
use super::watermark::ends::Ends;
use crate::engine::application::TaskResources;
use crate::engine::reply::PendingReplies;
use crate::record::time::EventTimeLimit;

#[derive(Clone)]
pub(crate) struct StreamResources {
    pub(crate) engine: TaskResources,
    pub(crate) changelogs: Changelogs,
    /// The end offsets that decide whether an input is idle.
    pub(crate) ends: Arc<Ends>,
    /// Rejects event times that are too far in the future. Tests may have no limit.
    pub(crate) horizon: EventTimeLimit,
    pub(crate) queries: Arc<Queries>,
    /// The clients that wait for replies to their commands, if the processor is an aggregate.
    pub(crate) calls: Option<Arc<PendingReplies>>,
}
