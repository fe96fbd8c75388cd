//! Gives each instance an equal share of the tasks of every sub-topology, under the classic protocol.
//!
//! The client's assignor balances only the total of partitions, so one member can get all those that have state. If all
//! inputs have the same partition count, a member therefore subscribes to one of them, the *leader*. It takes the same
//! partitions of the others, the *followers*, by itself.
//!
//! The group knows nothing of that, and assigns a follower at once to a member that subscribes to it, as those of release
//! 0.3.0 do. So a member describes the group in every generation. It has followers, and commits their offsets, only in a
//! generation in which the group has assigned nothing but the leader. Brokers reject the offsets of any other generation.
//!
//! The CLI finds the followers in the offset metadata, which lists all inputs.
//!
//! A member that cannot follow subscribes to all its inputs, which is always safe.
//!
//! * `verdict`: what a description of the group allows.
//! * [`consumer_protocol`]: the same goal under KIP-848, which has no generations.

pub(super) mod consumer_protocol;
mod verdict;

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::Statistics;
use rdkafka::consumer::Consumer as _;
use rdkafka::topic_partition_list::{Offset, TopicPartitionList, TopicPartitionListElem};
use topology_codec::internal::offset_metadata::OffsetMetadata;

use super::member::{Client, Member, REQUEST_TIMEOUT};
use crate::client::{config, group_description};
use crate::librdkafka::GroupMetadata;
use verdict::{Inputs, Subscribers, Verdict};

/// How long a follower may have no owner, before a member that has had it subscribes to it. A handover takes less.
const ORPHAN_TIMEOUT: Duration = Duration::from_secs(15);
/// The same for any other member. In a rollout it has the flow that remains, and should not have to subscribe.
const NEWCOMER_ORPHAN_TIMEOUT: Duration = Duration::from_mins(5);
/// How long the next generation may take. The coordinator can wait for the session of a member that has died.
const REBALANCE_TIMEOUT: Duration = Duration::from_mins(1);
/// After this many rejoins without a verdict, the member subscribes to all inputs.
const MAX_REJOINS: u32 = 3;

/// A member id and a generation.
type Generation = (String, i32);

pub(super) struct Balance {
    inputs: Inputs,
    config: ClientConfig,
    state: Mutex<Following>,
}

#[derive(Default)]
struct Following {
    /// The numbers of the partitions whose followers the member has taken.
    partitions: BTreeSet<i32>,
    /// The last generation up to which no other member can have had them.
    trusted: Option<Generation>,
    /// The last verdict that cannot change.
    known: Option<(Generation, Verdict)>,
    subscribers: Subscribers,
    /// What the member does if no rebalance comes first.
    planned: Option<(Instant, Remedy)>,
    rejoins: u32,
    is_given_up: bool,
}

#[derive(Clone, Copy)]
enum Remedy {
    Rejoin,
    /// Subscribe to all inputs, for this reason.
    GiveUp(&'static str),
}

impl Balance {
    /// `None` unless there are several `topics`, all with the same partition count. Blocks.
    pub(super) fn of(client: &Client, topics: &[&'static str], own: &[&str], config: ClientConfig) -> Option<Self> {
        // Members agree on the leader unless their flows have other sources. Monitors show the consumers of a source.
        let leader = *topics.iter().min_by_key(|topic| (own.contains(topic), **topic))?;
        let followers: Vec<_> = topics.iter().copied().filter(|topic| *topic != leader).collect();
        let count = |topic| Some(config::partition_leaders(client.client(), topic).ok()?.len());
        let partitions = followers.first().and_then(|_| count(leader))?;
        if followers.iter().any(|topic| count(topic) != Some(partitions)) {
            tracing::info!(
                "the inputs have different partition counts, so instances can get unequal shares of the state"
            );
            return None;
        }
        Some(Self { inputs: Inputs { leader, followers, partitions }, config, state: Mutex::default() })
    }

    /// The only topic to subscribe to; `None` once the member subscribes to all inputs.
    pub(super) fn leader(&self) -> Option<&'static str> {
        (!self.state().is_given_up).then_some(self.inputs.leader)
    }

    /// Whether offsets may be committed in this generation. Blocks if it is a new one.
    pub(super) fn may_commit(&self, client: &Client, generation: &Generation) -> bool {
        let mut state = self.state();
        if state.partitions.is_empty() || state.trusted.as_ref() == Some(generation) {
            return true;
        }
        if state.continues_in(generation) && self.verdict(client, &mut state, generation) == Verdict::Exclusive {
            state.trusted = Some(generation.clone());
        }
        state.trusted.as_ref() == Some(generation)
    }

    /// The group starts no rebalance for a new partition of a follower.
    pub(super) fn note_statistics(&self, statistics: &Statistics) {
        let Inputs { leader, followers, partitions } = &self.inputs;
        let known = followers.iter().chain([leader]).filter_map(|topic| statistics.topics.get(*topic));
        let mut counts = known.map(|topic| topic.partitions.keys().filter(|number| **number >= 0).count());
        if counts.any(|count| count != 0 && count != *partitions) {
            self.state().planned =
                Some((Instant::now(), Remedy::GiveUp("the partition count of an input has changed")));
        }
    }

    /// Whether the member must unsubscribe and subscribe again.
    pub(super) fn needs_rejoin(&self) -> bool {
        let mut state = self.state();
        let due = state.planned.take_if(|(due, _)| *due <= Instant::now());
        let Some((_, remedy)) = due.filter(|_| !state.is_given_up) else { return false };
        state.rejoins += 1;
        let reason = match remedy {
            Remedy::Rejoin if state.rejoins <= MAX_REJOINS => return true,
            Remedy::Rejoin => "the group cannot be described",
            Remedy::GiveUp(reason) => reason,
        };
        tracing::warn!("{reason}, so instances can get unequal shares of the state until they are restarted");
        state.is_given_up = true;
        true
    }

    /// Adds the followers to the partitions of a rebalance callback, and revokes those that others may have. Blocks.
    pub(super) fn rebalance(&self, client: &Client, is_assignment: bool, partitions: &mut TopicPartitionList) {
        let member = client.context();
        let mut state = self.state();
        if state.is_given_up && state.partitions.is_empty() {
            return;
        }
        let generation = GroupMetadata::of(client).map(|metadata| metadata.member());
        let generation = generation.filter(|_| is_assignment || !member.is_assignment_lost(client));
        let verdict = generation.as_ref().map_or(Verdict::Unsettled, |it| self.verdict(client, &mut state, it));
        let is_intact = !member.is_assignment_lost(client)
            && match (verdict, &generation) {
                (Verdict::Exclusive, Some(it)) => state.continues_in(it) || self.has_own_offsets(client, &state),
                (Verdict::Shared { .. }, _) => false,
                // The tasks commit nothing until a later generation has a verdict.
                _ => true,
            };
        let changed = numbers(partitions, self.inputs.leader);
        let is_subscriber = is_assignment && partitions.elements().iter().any(|it| it.topic() != self.inputs.leader);
        state.plan(verdict, is_subscriber);
        state.planned.take_if(|_| generation.is_none());

        let mut released = state.partitions.clone();
        released.retain(|number| !is_intact || (!is_assignment && changed.contains(number)));
        // The client rejoins only after the callback, so the last commit of a released task is in this generation.
        state.partitions.retain(|number| !released.contains(number));
        let mut followers = TopicPartitionList::new();
        self.add_followers(&mut followers, &released);
        member.co_partitioning.add_to(&mut followers);
        if !is_intact || verdict != Verdict::Exclusive {
            member.lose(&followers);
        }
        if verdict == Verdict::Exclusive {
            state.trusted = generation;
        }
        if !is_assignment {
            // The remaining followers hold up every commit, for which the revocation would wait in vain.
            if !state.partitions.is_empty() && verdict != Verdict::Exclusive {
                let mut revoked = partitions.clone();
                member.co_partitioning.add_to(&mut revoked);
                member.lose(&revoked);
            }
            return self.add_followers(partitions, &released);
        }
        let mut added = BTreeSet::new();
        if verdict == Verdict::Exclusive && !state.is_given_up {
            let owned = &numbers(&member.assignment().partitions(), self.inputs.leader) | &changed;
            added = &owned - &state.partitions;
            added.retain(|number| usize::try_from(*number).is_ok_and(|number| number < self.inputs.partitions));
            state.partitions.extend(&added);
        }
        drop(state);
        if !released.is_empty() {
            tracing::info!(group = member.group, "giving up the partitions that another member may have been assigned");
            member.revoke(client, &followers);
            member.log_assignment_error("unassign", client.incremental_unassign(&followers));
        }
        self.add_followers(partitions, &added);
    }

    /// Describes the group, unless this generation has a verdict. Blocks.
    fn verdict(&self, client: &Client, state: &mut Following, generation: &Generation) -> Verdict {
        if let Some((_, verdict)) = state.known.as_ref().filter(|(known, _)| known == generation) {
            return *verdict;
        }
        let describe = || group_description::describe(&self.config, client.context().group);
        // A failure costs the member its tasks, and the first broker that it asks may be restarting.
        let group = match describe().or_else(|_| describe()).or_else(|_| describe()) {
            Ok(group) => group,
            Err(error) => {
                tracing::info!("cannot describe the group after a rebalance: {error}");
                return Verdict::Failed;
            }
        };
        if GroupMetadata::of(client).is_none_or(|now| now.member() != *generation) {
            return Verdict::Unsettled;
        }
        let continues = state.continues_in(generation);
        let verdict = self.inputs.judge(&group, (&generation.0, generation.1), &mut state.subscribers, continues);
        if verdict != Verdict::Unsettled {
            (state.known, state.rejoins) = (Some((generation.clone(), verdict)), 0);
        }
        verdict
    }

    /// Whether no other member has committed an offset of a follower during the generations without a verdict. Blocks.
    fn has_own_offsets(&self, client: &Client, state: &Following) -> bool {
        if state.partitions.is_empty() {
            return true;
        }
        let mut followers = TopicPartitionList::new();
        self.add_followers(&mut followers, &state.partitions);
        let Ok(committed) = client.committed_offsets(followers, REQUEST_TIMEOUT) else { return false };
        let member = client.context();
        member.assignment().iter().all(|(topic, partition, owned)| {
            let Some(found) = committed.find_partition(topic, partition) else { return true };
            let Offset::Offset(offset) = found.offset() else { return found.error().is_ok() };
            let address = member.offset_metadata.of_offset((topic, offset), None).address;
            owned.partition_state.next().or(owned.committed) == Some(offset)
                && OffsetMetadata::parse(found.metadata()).address == address
        })
    }

    fn add_followers(&self, list: &mut TopicPartitionList, numbers: &BTreeSet<i32>) {
        for topic in &self.inputs.followers {
            for number in numbers {
                list.add_partition(topic, *number);
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, Following> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Following {
    /// Whether no generation lies between the trusted one and this one.
    fn continues_in(&self, (member, generation): &Generation) -> bool {
        self.trusted.as_ref().is_some_and(|(own, trusted)| own == member && (0..=1).contains(&(generation - trusted)))
    }

    fn plan(&mut self, verdict: Verdict, is_subscriber: bool) {
        let orphans = Remedy::GiveUp("other members leave an input without an owner");
        let planned = match verdict {
            // A static member inherits the partitions of its predecessor, whatever that has subscribed to.
            _ if is_subscriber => Some((Duration::ZERO, Remedy::Rejoin)),
            Verdict::Exclusive | Verdict::Shared { has_orphans: false, .. } => None,
            Verdict::Shared { is_temporary: true, .. } if self.trusted.is_none() => {
                Some((NEWCOMER_ORPHAN_TIMEOUT, orphans))
            }
            Verdict::Shared { .. } => Some((ORPHAN_TIMEOUT, orphans)),
            Verdict::Unsettled => Some((REBALANCE_TIMEOUT, Remedy::Rejoin)),
            Verdict::Failed => Some((Duration::ZERO, Remedy::Rejoin)),
        };
        self.planned = planned.map(|(delay, remedy)| (Instant::now() + delay, remedy));
    }
}

impl Member {
    /// Keeps the tasks of these partitions from committing anything more.
    fn lose(&self, list: &TopicPartitionList) {
        let assignment = self.assignment();
        let listed = assignment.iter().filter(|(topic, partition, _)| list.find_partition(topic, *partition).is_some());
        listed.for_each(|(_, _, owned)| owned.partition_state.lose());
    }
}

fn numbers(list: &TopicPartitionList, topic: &str) -> BTreeSet<i32> {
    list.elements_for_topic(topic).iter().map(TopicPartitionListElem::partition).collect()
}
