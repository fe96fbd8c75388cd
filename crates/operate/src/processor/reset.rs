//! Deletes the state of a processor by recreating its internal topics, and resets its offsets.

use provision::internal::Desired;
use records::Point;
use serde::Serialize;
use topology::internal::ir::{Service, Topology};
use topology::name::TopicName;

use super::placement;
use super::reset_effects::ResetEffects;
use crate::failure::Failure;
use crate::offsets::{self, OffsetChange, Offsets, Selection};
use crate::operations::context::{ClusterContext, Group};
use crate::pause::{ChangeOptions, while_inactive};
use crate::{flow_records, interrupt};

/// A reset that has been validated but not applied.
#[derive(Debug)]
pub struct ProcessorReset<'a> {
    context: &'a ClusterContext,
    topology: &'a Topology,
    service: &'a Service,
    group: Group,
    topics: Vec<TopicName>,
    to: Point,
}

/// The report of `topology processors reset`.
#[derive(Debug, Serialize)]
pub struct ResetReport {
    /// The change to the committed offsets.
    #[serde(flatten)]
    pub change: OffsetChange,
    /// The internal topics that are recreated.
    pub emptied: Vec<String>,
}

/// What a reset would lose and repeat.
pub fn reset_effects(reset: &ProcessorReset<'_>) -> Result<ResetEffects, Failure> {
    let offsets = reset.start_offsets(&reset.group)?;
    Ok(ResetEffects::of(reset.context, (reset.topology, reset.service), &reset.group, &offsets))
}

impl<'a> ProcessorReset<'a> {
    /// Prepares a reset that starts the source topics at `to`.
    pub fn new(
        context: &'a ClusterContext,
        topology: &'a Topology,
        service: &'a Service,
        to: Point,
    ) -> Result<Self, Failure> {
        let name = service.name.as_str();
        if service.is_aggregate() {
            return Err(Failure::usage(format!("`{name}` is an aggregate: a reset would execute every command again"))
                .help(format!("`topology aggregates rebuild {name}` rebuilds its state from its events")));
        }
        let topics = topology.flow_topics(service).into_iter().map(|topic| topic.name).collect();
        Ok(Self { context, topology, service, group: context.group(name)?, topics, to })
    }

    /// Reports what [`Self::apply`] would do.
    pub fn plan(&self, options: ChangeOptions<'_>) -> Result<ResetReport, Failure> {
        let offsets = self.start_offsets(&self.group)?;
        placement::check(self.context, (self.topology, self.service), &self.group, &offsets)?;
        Ok(self.report(&self.group, &offsets, options))
    }

    /// Recreates the topics and commits the offsets, while the group is inactive. A dry run only plans.
    pub fn apply(&self, options: ChangeOptions<'_>) -> Result<ResetReport, Failure> {
        let planned = self.plan(options)?;
        if options.dry_run {
            return Ok(planned);
        }
        let (context, desired) = (self.context, Desired::of(self.topology));
        let incomplete = |failure: Failure| {
            failure.help("run the command again before the processor starts: its state and offsets are inconsistent")
        };
        while_inactive(context, &self.group, options, || {
            let replaced = offsets::ReplacedPaths::find(context, &self.group, &self.start_offsets(&self.group)?)?;
            replaced.mark(context, options.observer)?;
            let recreate =
                async { Ok(provision::internal::recreate_topics(&context.connection, &desired, &self.topics).await) };
            interrupt::block_on(recreate)?.map_err(|error| incomplete(error.into()))?;
            let group = context.group(self.service.name.as_str()).map_err(incomplete)?;
            let offsets = self.start_offsets(&group).map_err(incomplete)?;
            offsets::commit(context, &group, &offsets).map_err(incomplete)?;
            flow_records::note_reset(context, self.topology, self.service)?;
            Ok(self.report(&group, &offsets, options))
        })
    }

    /// The offsets to start from: `to` in the source topics, and the log start offset in the internal topics.
    fn start_offsets(&self, group: &Group) -> Result<Offsets, Failure> {
        let mut offsets = Selection::default().resolve(self.context, group, self.to)?;
        for (partition @ (topic, _), position) in &group.positions {
            // Without a committed offset, the processor starts at the first record anyway.
            if position.committed.is_some() && self.topics.iter().any(|name| name.as_str() == topic) {
                offsets.insert(partition.clone(), position.bounds.first);
            }
            // Recommit the offsets of a renamed source topic (`was`), to clear the stages that their metadata lists.
            let mut earlier =
                self.service.reads_as_group().filter_map(|source| self.topology[source.value].was.as_ref());
            if let Some(committed) = position.committed.filter(|_| earlier.any(|was| was.value.as_str() == topic)) {
                offsets.insert(partition.clone(), committed);
            }
        }
        Ok(offsets)
    }

    fn report(&self, group: &Group, offsets: &Offsets, options: ChangeOptions<'_>) -> ResetReport {
        let emptied = self.topics.iter().map(TopicName::to_string).collect();
        ResetReport { change: OffsetChange::new(group, offsets, options), emptied }
    }
}
