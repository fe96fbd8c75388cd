//! Gives the savepoint algorithm access to the cluster, through the clients of the CLI.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use codec::internal::savepoint::{
    self, GroupTopics, MessageGroup, Partition, ProcessorGroup, Ranges, SavepointError, SavepointNotice,
};
use records::Cluster;
use records::internal::{committed, delete_group, is_denied};
use records::partitions::Partitions;
use records::read::Range;
use schema::internal::CollectMap as _;
use tokio::time::timeout;

use crate::event::{Event, Observer};
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group};
use crate::{interrupt, log};

const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// The group of a processor.
pub(crate) struct GroupClient<'a> {
    context: &'a ClusterContext,
    group: &'a Group,
    observer: &'a dyn Observer,
    topics: GroupTopics,
    offsets: Partitions,
    is_interrupted: &'a dyn Fn() -> bool,
}

struct MessageClient {
    offsets: Partitions,
    cluster: Cluster,
    id: String,
}

impl<'a> GroupClient<'a> {
    pub(crate) fn connect(
        context: &'a ClusterContext,
        group: &'a Group,
        observer: &'a dyn Observer,
        is_interrupted: &'a dyn Fn() -> bool,
    ) -> Result<Self, SavepointError> {
        let offsets = Partitions::connect(&context.cluster, Some(group.id())).map_err(failed)?;
        let all = context.client.topics().map_err(failed)?;
        let topics = GroupTopics::new(group.id(), &all, group.positions.keys().cloned().collect());
        Ok(Self { context, group, observer, topics, offsets, is_interrupted })
    }
}

impl ProcessorGroup for GroupClient<'_> {
    fn topics(&self) -> &GroupTopics {
        &self.topics
    }

    fn messages(&self) -> Result<Box<dyn MessageGroup>, SavepointError> {
        let (cluster, id) = (self.context.cluster.clone(), savepoint::group(self.group.id()));
        let offsets = Partitions::connect(&cluster, Some(&id)).map_err(failed)?;
        Ok(Box::new(MessageClient { offsets, cluster, id }))
    }

    fn has_members(&self) -> Result<bool, SavepointError> {
        Ok(!self.context.group_status(&self.group.owner.group).map_err(failed)?.consumers.is_empty())
    }

    fn unprocessed(&self, partitions: &[Partition]) -> Result<Ranges, SavepointError> {
        let offsets = committed(&self.offsets, partitions).map_err(failed)?;
        let ranges = self.context.client.bounds(partitions).map_err(failed)?.into_iter().map(|(partition, bounds)| {
            let from = offsets.get(&partition).map_or(bounds.first, |(offset, _)| bounds.first.max(*offset));
            (partition, from..bounds.end)
        });
        Ok(ranges.collect_map())
    }

    fn topic_with_record(&self, ranges: &Ranges) -> Result<Option<String>, SavepointError> {
        let ranges = ranges.iter().map(|(id, range)| (id.clone(), Range { from: range.start, to: Some(range.end) }));
        let read = async {
            let mut reader = log::read(&self.context.cluster, ranges.collect_map())?;
            let record = timeout(READ_TIMEOUT, reader.next()).await;
            Ok(record.map_err(|_| Failure::environment("the read of its internal topics has timed out"))??)
        };
        Ok(interrupt::block_on(read).map_err(failed)?.map(|record| record.place.topic))
    }

    fn is_interrupted(&self) -> bool {
        (self.is_interrupted)()
    }

    fn notify(&self, notice: SavepointNotice) {
        self.observer.notify(Event::Notice(&notice.text(self.group.name(), self.group.id())));
    }
}

impl MessageGroup for MessageClient {
    fn read(&self, partitions: &[Partition]) -> Result<BTreeMap<Partition, String>, SavepointError> {
        let found = committed(&self.offsets, partitions).map_err(denied_or_failed)?;
        Ok(found.into_iter().map(|(partition, (_, metadata))| (partition, metadata)).collect_map())
    }

    fn write(&self, offsets: &BTreeMap<Partition, i64>, metadata: &str) -> Result<(), SavepointError> {
        self.offsets.commit_replacing_metadata(offsets, |_| metadata.to_owned()).map(drop).map_err(denied_or_failed)
    }

    fn delete(&self) -> Result<(), SavepointError> {
        let Self { cluster, id, .. } = self;
        let delete = || interrupt::runtime().map_err(failed)?.block_on(delete_group(cluster, id)).map_err(failed);
        // The caller's thread may belong to a runtime.
        thread::scope(|threads| threads.spawn(delete).join()).unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

fn denied_or_failed(error: records::Error) -> SavepointError {
    if is_denied(&error) { SavepointError::Denied } else { failed(error) }
}

pub(crate) fn failed(error: impl Into<Failure>) -> SavepointError {
    SavepointError::Cluster(error.into().problem())
}
