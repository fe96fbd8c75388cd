//! Finds records that a changed flow would strand in an internal topic that it no longer reads.
//!
//! The source offsets of a record in a repartition, subscription or response topic are already committed, so the record
//! is never processed again. Unread records are a problem that blocks the plan. An empty topic that running instances
//! still use is a notice, and so is any topic that they will drain for a migration.

use provision::claims::TopicUse;
use provision::internal::{Desired, Observed};
use provision::plan::{Notice, Problem};
use provision::{Connection, Plan};
use records::partitions::PartitionId;
use schema::internal::CollectMap as _;
use topology::internal::ir::{FlowTopic, Service, Stage, Topology};
use topology::name::GroupId;

use super::PlanRequest;
use super::migration::{is_on_new_path, needs_conversion};
use super::state::refuse_new_paths;
use crate::log::backlog;

/// The suffixes of the internal topics that carry records from one sub-topology to another.
pub(crate) const SUFFIXES: [&str; 3] = codec::internal::savepoint::INTERNAL_SUFFIXES;

/// An internal topic that exists on the cluster, but that its processor's flow no longer has.
struct Abandoned<'a> {
    topic: &'a str,
    partitions: u32,
    service: &'a Service,
    group: &'a GroupId,
    /// The stage that the topic is named after.
    stage: &'a str,
    suffix: &'static str,
}

/// The unread records of an abandoned topic.
enum Backlog {
    /// At least one data record is unread. The number is the lag, which also counts markers and watermarks.
    Unread(i64),
    /// No unread data yet, but instances with the old flow are running.
    InUse,
    Empty,
}

/// Makes the plans of a request accept the unread records that running instances will drain at a savepoint.
pub fn for_migration(mut request: PlanRequest<'_>) -> PlanRequest<'_> {
    request.is_for_migration = true;
    request
}

/// Adds a problem or a notice for each abandoned topic that may lose records, unless that loss is accepted.
pub(super) async fn check(
    request: &PlanRequest<'_>,
    (desired, observed): (&Desired, &Observed),
    connection: &Connection,
    plan: &mut Plan,
) {
    let topology = request.topology;
    let deletion = desired.claimant.as_ref().and_then(|claimant| claimant.deletion.as_ref());
    let is_accepted = |topic: &String| deletion.is_some_and(|deletion| deletion.accepted.contains(topic));
    let all = observed.topics.iter().filter(|(name, _)| !is_accepted(name));
    let all = all.filter_map(|(name, topic)| Abandoned::of(name, topic.partitions, topology));
    let all: Vec<Abandoned<'_>> =
        all.filter(|it| desired.topics.keys().all(|name| name.as_str() != it.topic)).collect();
    if all.is_empty() {
        return;
    }
    let topics = all.iter().map(|abandoned| (abandoned.topic.to_owned(), abandoned.partitions)).collect_map();
    let uses = provision::status::uses(connection, &topics).await.map_err(|error| error.to_string());
    for abandoned in &all {
        let is_drained = request.is_for_migration || waits_for_migration(plan, (topology, abandoned.service));
        let backlog = match &uses {
            Ok(uses) if is_drained && uses.get(abandoned.topic).is_some_and(|it| abandoned.is_in_use(it)) => {
                Ok(Backlog::InUse)
            }
            Ok(uses) => abandoned.backlog(&uses.get(abandoned.topic).cloned().unwrap_or_default(), connection).await,
            Err(why) => Err(why.clone()),
        };
        let (processor, topic) = (abandoned.service.name.to_string(), abandoned.topic.to_owned());
        let help = abandoned.help(abandoned.successor(&all, topology, observed));
        match backlog {
            Ok(Backlog::Unread(offsets)) => plan.problems.push(abandoned.problem(offsets, &help)),
            Ok(Backlog::InUse) => plan.notices.push(Notice::AbandonedTopicInUse { processor, topic, help }),
            Ok(Backlog::Empty) => {}
            Err(why) => plan.notices.push(Notice::AbandonedTopicNotChecked { processor, topic, why, help }),
        }
    }
}

/// Whether the new version of a processor cannot be deployed without a migration.
fn waits_for_migration(plan: &Plan, (topology, service): (&Topology, &Service)) -> bool {
    needs_conversion(plan, service) || (is_on_new_path(plan, service) && refuse_new_paths(topology, plan).is_err())
}

impl<'a> Abandoned<'a> {
    /// Finds the processor whose group id is the longest prefix of the topic's name. `None` if the topic is not named
    /// like an internal topic.
    fn of(topic: &'a str, partitions: u32, topology: &'a Topology) -> Option<Self> {
        let (name, suffix) = SUFFIXES.into_iter().find_map(|suffix| Some((topic.strip_suffix(suffix)?, suffix)))?;
        let owners = topology.processors().filter_map(|(service, processor)| {
            let group = &processor.reading.group;
            let stage = name.strip_prefix(group.as_str())?.strip_prefix('-')?;
            Some(Self { topic, partitions, service, group, stage, suffix })
        });
        owners.min_by_key(|abandoned| abandoned.stage.len())
    }

    fn is_in_use(&self, usage: &TopicUse) -> bool {
        usage.readers.iter().any(|reader| reader.group == self.group.as_str() && reader.members > 0)
    }

    async fn backlog(&self, usage: &TopicUse, connection: &Connection) -> Result<Backlog, String> {
        let ours = usage.readers.iter().find(|reader| reader.group == self.group.as_str());
        // A topic whose name matches a longer group id belongs to that group, which may be from another manifest:
        // `shop-report` must not claim the topics of `shop-report-daily`.
        let is_owner = |group: &str| group.len() > self.group.as_str().len() && self.topic.starts_with(group);
        if ours.is_none() && usage.readers.iter().any(|reader| is_owner(&reader.group)) {
            return Ok(Backlog::Empty);
        }
        let partitions = (0..).take(self.partitions as usize).map(|number| (self.topic.to_owned(), number));
        let partitions: Vec<PartitionId> = partitions.collect();
        Ok(match backlog::unread(self.group, &partitions, connection).await? {
            Some(offsets) => Backlog::Unread(offsets),
            None if self.is_in_use(usage) => Backlog::InUse,
            None => Backlog::Empty,
        })
    }

    /// The stage that replaces this topic's stage, if exactly one topic with this suffix is abandoned and one is new.
    fn successor(&self, all: &[Self], topology: &Topology, observed: &Observed) -> Option<&Stage> {
        let alike = all.iter().filter(|other| (other.group, other.suffix) == (self.group, self.suffix));
        let is_new = |topic: &FlowTopic| {
            topic.name.as_str().ends_with(self.suffix) && !observed.topics.contains_key(topic.name.as_str())
        };
        let new: Vec<FlowTopic> = topology.flow_topics(self.service).into_iter().filter(is_new).collect();
        let ([topic], 1) = (new.as_slice(), alike.count()) else { return None };
        Some(self.service.processor()?.stage(topic.role.stage()))
    }

    fn help(&self, successor: Option<&Stage>) -> String {
        let (old, processor) = (self.stage, self.service.processor());
        let rename = match processor.zip(successor).and_then(|(processor, stage)| processor.was_for(stage, old)) {
            Some((was, stage)) => format!("write `was: {was}` on stage `{stage}`, or "),
            None if processor.is_some_and(|processor| !processor.queries.is_empty()) => String::new(),
            None => format!("write `was: {old}` on the stage that replaces it, or "),
        };
        format!(
            "{rename}deploy the edit with `topology migrate {}` or `topology up` while the old flow is running",
            self.service.name
        )
    }

    fn problem(&self, offsets: i64, help: &str) -> Problem {
        let Self { topic, service, .. } = self;
        Problem {
            about: format!("topic/{topic}"),
            what: format!(
                "processor `{}` would no longer read topic `{topic}`, which has unread records (lag {offsets})",
                service.name
            ),
            why: "Their source offsets are already committed, so the new flow would never process them.".into(),
            help: format!("{help}; to discard the records, run `topology apply --delete --accept-loss {topic}`"),
            details: Vec::new(),
        }
    }
}
