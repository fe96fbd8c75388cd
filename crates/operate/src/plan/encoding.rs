//! Adds a risk for each topic with records whose keys get other bytes or another partitioner, or whose values get
//! another framing.
//!
//! Many such changes have no step, such as a return to an earlier version or a change from `string` to `long`, and an
//! adopted topic has no earlier declaration. The declaration is therefore compared with the records themselves. The
//! risk ends when the newest record has the declared encoding.

mod recent;
mod comparison;
mod partitioner;
pub(crate) mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use provision::internal::{Observed, retain_existing_topics};
use provision::log::LogClient;
use provision::plan::{Change, Notice};
use provision::registry::Client;
use provision::{Connection, Plan};
use schema::internal::CollectMap as _;
use topology::internal::compatibility::{ENCODING_CHANGED, allows_encoding_change};
use topology::internal::ir::{Payload, Service, Side, Topic, Topology};

use self::comparison::{EncodingChange, EncodingComparison};
use self::recent::{Depth, RecentRecords, RecordOutline, TopicTails};
use super::key_versions::PinnedIds;
use super::read::blocking;
use crate::operations::context::key_subject::KeySubject;

/// The keys or the values of an existing topic.
#[derive(Clone, Copy)]
struct Candidate<'t> {
    topic: &'t Topic,
    side: Side,
    /// The topic that has the records, which is the old one before a rename.
    source: &'t str,
}

/// Finds the last records of the topics that [`check`] may need. Runs beside the observation that opens the connection.
pub(super) async fn locate(topology: &Topology, connection: &Connection) -> TopicTails {
    let mut topics: BTreeSet<&str> = decided_sides(topology).into_iter().flat_map(|(topic, _)| names(topic)).collect();
    topics.extend(partitioner::decided_topics(topology).into_iter().map(|topic| topic.name.as_str()));
    let mut topics = topics.into_iter().map(str::to_owned).collect();
    retain_existing_topics(connection, &mut topics).await;
    TopicTails::locate(LogClient::new(connection), &topics, Depth::SHALLOW).await
}

pub(super) async fn check(
    topology: &Topology,
    (observed, pinned, mut tails): (&Observed, &PinnedIds, TopicTails),
    connection: &Connection,
    plan: &mut Plan,
) {
    let mut candidates = candidates(topology, observed, plan);
    let mut placed = partitioner::decided_topics(topology);
    placed.retain(|topic| observed.topics.get(topic.name.as_str()).is_some_and(|found| found.partitions > 1));
    let shallow = tails.read(sources(&candidates, &placed)).await;
    if shallow.is_empty() {
        return;
    }
    if tails.has_timed_out() {
        let unread = shallow.iter().filter(|(_, records)| records.is_empty());
        plan.notices.push(Notice::encodings_not_checked(unread.map(|(topic, _)| topic.clone()).collect()));
    }
    let comparison = comparison(topology, (observed, pinned), connection, plan);
    blocking(|| candidates.retain(|candidate| candidate.is_doubtful(&comparison, &shallow)));
    placed.retain(|topic| partitioner::is_doubtful(topic, observed, &shallow));
    let full = recent::read(&tails.client, sources(&candidates, &placed), Depth::FULL).await;
    let risks = candidates.into_iter().filter_map(|candidate| {
        let records = full.get(candidate.source)?;
        let records = if records.is_empty() { shallow.get(candidate.source)? } else { records };
        let change = comparison.change(candidate.topic, candidate.side, records)?;
        Some((candidate.topic, candidate.side, change.step, candidate.risk(&comparison, &change, records)))
    });
    let moved =
        placed.iter().filter_map(|topic| Some((*topic, Side::Key, None, partitioner::risk(topic, observed, &full)?)));
    let risks: Vec<_> = blocking(|| risks.chain(moved).collect());
    drop(comparison);
    for (topic, side, step, risk) in risks {
        if let Some(step) = step {
            plan.steps[step].risks.push(risk);
        } else if !allows_encoding_change(topology, topic) {
            let risk = format!("{risk} If it is intended, add `allow: {{ {ENCODING_CHANGED}: REASON }}`.");
            plan.notices.push(Notice::encoding_changes(topic.name.as_str(), side, risk));
        }
    }
}

/// The decided sides of existing topics, unless the plan already has a problem with them.
fn candidates<'t>(topology: &'t Topology, observed: &Observed, plan: &Plan) -> Vec<Candidate<'t>> {
    let refused: BTreeSet<&str> = plan.problems.iter().map(|problem| problem.about.as_str()).collect();
    let found = decided_sides(topology).into_iter().filter_map(|(topic, side)| {
        let source = names(topic).find(|name| observed.topics.contains_key(*name))?;
        let is_refused = refused.contains(format!("topic/{}/{}", topic.name, side.as_str()).as_str());
        (!is_refused).then_some(Candidate { topic, side, source })
    });
    found.collect()
}

/// The name of a topic, and then its name before a rename.
fn names(topic: &Topic) -> impl Iterator<Item = &str> {
    [topic.name.as_str()].into_iter().chain(topic.was.as_ref().map(|was| was.value.as_str()))
}

/// The sides whose encoding the manifest decides.
fn decided_sides(topology: &Topology) -> Vec<(&Topic, Side)> {
    let written: BTreeSet<_> = topology.services.iter().flat_map(Service::writes).map(|topic| topic.value).collect();
    let mut found = Vec::new();
    for (id, topic) in topology.topics().filter(|(_, topic)| topic.exists) {
        for side in [Side::Key, Side::Value] {
            // A reader needs the pinned id too, if it partitions other records like those of this topic.
            let is_pinned = side == Side::Key && topic.key_version().is_some();
            let is_decided = match topic.payload(side).value {
                Payload::Bytes => false,
                Payload::Nothing => side == Side::Key && written.contains(&id),
                _ => topic.external.is_none() || written.contains(&id) || is_pinned,
            };
            if is_decided {
                found.push((topic, side));
            }
        }
    }
    found
}

/// The topics to read, for these candidates and for the partitioners of `placed`.
fn sources(candidates: &[Candidate<'_>], placed: &[&Topic]) -> Vec<String> {
    let placed = placed.iter().map(|topic| topic.name.as_str());
    let names: BTreeSet<&str> = candidates.iter().map(|candidate| candidate.source).chain(placed).collect();
    names.into_iter().map(str::to_owned).collect()
}

fn comparison<'a>(
    topology: &'a Topology,
    (observed, pinned): (&'a Observed, &'a PinnedIds),
    connection: &Connection,
    plan: &'a Plan,
) -> EncodingComparison<'a> {
    let registrations = plan.steps.iter().enumerate().filter_map(|(index, step)| match &step.change {
        Change::RegisterSchema(change) => Some((change.subject.as_str(), (index, change))),
        _ => None,
    });
    let client = connection.registry.as_ref().and_then(|endpoint| Client::of(endpoint, connection).ok());
    EncodingComparison {
        topology,
        observed,
        pinned,
        registrations: registrations.collect_map(),
        client,
        subjects: OnceLock::new(),
    }
}

impl Candidate<'_> {
    /// Whether the end of one partition is not enough to rule out a change.
    fn is_doubtful(self, comparison: &EncodingComparison<'_>, shallow: &RecentRecords) -> bool {
        let Self { topic, side, source } = self;
        let Some(records) = shallow.get(source) else { return false };
        // The registry cannot reveal a change to these formats.
        let needs_records =
            topic.is_unframed(side) || matches!(topic.payload(side).value, Payload::Int | Payload::Long);
        let lacks_keys = side == Side::Key
            && topic.key.value != Payload::Nothing
            && records.last().is_some_and(|record| record.payload(side).is_none());
        lacks_keys
            || (needs_records && records.is_empty())
            || (side == Side::Key && comparison.has_earlier_key_version(topic))
            || comparison.change(topic, side, records).is_some()
    }

    /// The setting that gives keys this schema id, if there is one.
    fn pin(self, comparison: &EncodingComparison<'_>, id: u32) -> Option<String> {
        let subject = KeySubject::of(comparison.client.as_ref()?, comparison.topology, self.topic)?;
        let version = subject.version_for(id).ok()??;
        Some(format!("`key_version: {version}`"))
    }

    /// How many keys have each schema id, if they differ although the key has one schema.
    fn mixed_keys(self, comparison: &EncodingComparison<'_>, records: &[RecordOutline]) -> Option<String> {
        if self.side != Side::Key
            || !matches!(self.topic.key.value, Payload::Schema(_))
            || self.topic.is_unframed(Side::Key)
        {
            return None;
        }
        let mut counts: BTreeMap<Option<u32>, usize> = BTreeMap::new();
        for key in records.iter().filter_map(|record| record.payload(Side::Key)) {
            *counts.entry(key.schema_id()).or_default() += 1;
        }
        let shares = counts.iter().map(|(id, count)| match id.map(|id| (id, self.pin(comparison, id))) {
            Some((id, Some(pin))) => format!("{count} with schema id {id} ({pin})"),
            Some((id, None)) => format!("{count} with schema id {id}"),
            None => format!("{count} without a schema id"),
        });
        (counts.len() > 1).then(|| shares.collect::<Vec<_>>().join(", "))
    }

    fn risk(self, comparison: &EncodingComparison<'_>, change: &EncodingChange, records: &[RecordOutline]) -> String {
        if let Some(mixture) = self.mixed_keys(comparison, records) {
            return format!(
                "{} The sampled keys are mixed: {mixture}. No encoding matches them all, so declare the one that the \
                 topic's producers use, or write to a new topic.",
                keys_move(self.topic, &change.cause)
            );
        }
        let pin = change.id.and_then(|id| self.pin(comparison, id));
        let remedy = pin.map_or_else(
            || "declare the encoding of the existing records (`bytes` fits any), or write to a new topic".to_owned(),
            |pin| format!("set {pin} on the topic"),
        );
        let effect = match self.side {
            Side::Key => keys_move(self.topic, &change.cause),
            Side::Value => format!(
                "Values of topic `{}` change their format: {}. Consumers cannot decode both old and new records.",
                self.topic.name, change.cause
            ),
        };
        format!("{effect} To avoid that, {remedy}.")
    }
}

fn keys_move(topic: &Topic, cause: &str) -> String {
    format!(
        "Keys of topic `{}` get other bytes, and can move to other partitions: {cause}. Ordering, compaction and \
         tombstones then treat them as new keys.",
        topic.name
    )
}
