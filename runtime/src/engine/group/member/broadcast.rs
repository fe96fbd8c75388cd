//! The polling loop of a broadcast consumer, which assigns itself all partitions and commits nothing.
//!
//! librdkafka assigns partitions only with a `group.id`, and looks up the coordinator of that group. It never joins.

use std::collections::BTreeMap;
use std::time::Instant;

use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::polling::{END_OFFSETS_INTERVAL, POLL_TIMEOUT};
use super::{Client, Member, REQUEST_TIMEOUT};
use crate::client::log_offsets;
use crate::engine::group::assignment::{self, AssignedPartition};
use crate::engine::group::fetch_watch::FetchWatch;
use crate::engine::group::positions::Resolved;
use crate::engine::group::recreated::RecreationWatch;
use crate::engine::policy::Start;
use crate::service::backoff::Backoff;
use crate::service::readiness::Need;
use crate::service::{ServiceError, ShutdownDeadline};

type Partition = (&'static str, i32);

/// The end offsets at the start, of the partitions that have not reached them. The service is ready without any.
struct Backlog(BTreeMap<Partition, i64>);

pub(super) fn poll_until_shutdown(client: &Client, topics: &[&'static str], start: Start) -> Result<(), ServiceError> {
    let member = client.context();
    let Some(mut backlog) = begin(client, topics, start)? else { return Ok(()) };
    let (mut checked, mut refreshed) = (Instant::now(), Instant::now());
    let (mut recreation_watch, mut fetches) = (RecreationWatch::new(client, topics), FetchWatch::new());
    backlog.report(member);
    while !member.shutdown.is_set() {
        poll(client)?;
        if checked.elapsed() >= POLL_TIMEOUT {
            checked = Instant::now();
            backlog.report(member);
            member.report_stuck();
            for (topic, id, requested_at) in recreation_watch.take(&member.readiness) {
                member.observe(&topic, id, requested_at);
            }
            member.resolve_doubts(client);
        }
        if refreshed.elapsed() >= END_OFFSETS_INTERVAL && !member.shutdown.is_set() {
            for topic in topics.iter().take_while(|_| !member.shutdown.is_set()) {
                if let Err(error) = follow_partitions(client, topic) {
                    tracing::debug!(topic, "cannot check for new partitions: {error}");
                }
            }
            backlog.follow_truncations(client);
            member.update_suspended_lag(client);
            fetches.check(client);
            // Wake the tasks, because only a woken task detects a trailing gap or retries a failed seek.
            member.assignment().iter().for_each(|(_, _, owned)| owned.waker.notify_one());
            refreshed = Instant::now();
        }
    }
    let all = member.assignment().remove_all();
    stop_tasks(member, all);
    Ok(())
}

fn poll(client: &Client) -> Result<(), ServiceError> {
    let Some(Err(error)) = client.poll(POLL_TIMEOUT) else { return Ok(()) };
    client.context().handle_poll_error(client, &error).inspect_err(|_| client.context().abandon_all())
}

/// Assigns the partitions that exist at the start. `None` if the service shuts down first.
fn begin(client: &Client, topics: &[&'static str], start: Start) -> Result<Option<Backlog>, ServiceError> {
    let (member, mut backoff) = (client.context(), Backoff::startup());
    while !member.shutdown.is_set() {
        match start_and_end_offsets(client, topics, start) {
            Ok((starts, ends)) => return assign(client, starts).map(|()| Some(ends)).map_err(ServiceError::client),
            Err(error) => {
                let reason = format!("waiting for the offsets of the partitions: {error}");
                if member.readiness.set_waiting(Need::Group, &reason) {
                    tracing::warn!("{reason}");
                }
            }
        }
        let retry_at = Instant::now() + backoff.pause();
        while Instant::now() < retry_at && !member.shutdown.is_set() {
            poll(client)?;
        }
    }
    Ok(None)
}

fn start_and_end_offsets(
    client: &Client,
    topics: &[&'static str],
    start: Start,
) -> KafkaResult<(Vec<(Partition, i64)>, Backlog)> {
    // Fetch the ids first. If a topic is recreated after this, its tasks notice the new id and start over.
    client.context().agree_on_topic_ids(client);
    let mut partitions = Vec::new();
    for topic in topics {
        partitions.extend((0..partition_count(client, topic)?).map(|partition| (*topic, partition)));
    }
    client.context().prefetch.measure_round_trip(|| client.fetch_metadata(topics.first().copied(), REQUEST_TIMEOUT));
    let fetch = |which| log_offsets::fetch(client, &partitions, which, 5 * REQUEST_TIMEOUT);
    let ends = fetch(Offset::End)?;
    let starts = if start == Start::Latest { ends.clone() } else { fetch(Offset::Beginning)? };
    Ok((partitions.iter().copied().zip(starts).collect(), Backlog(partitions.iter().copied().zip(ends).collect())))
}

fn partition_count(client: &Client, topic: &str) -> KafkaResult<i32> {
    let metadata = client.fetch_metadata(Some(topic), REQUEST_TIMEOUT)?;
    let found = metadata.topics().iter().filter(|found| found.name() == topic);
    let last = found.flat_map(|found| found.partitions().iter().map(rdkafka::metadata::MetadataPartition::id)).max();
    last.map(|last| last + 1).ok_or(KafkaError::MetadataFetch(RDKafkaErrorCode::UnknownTopicOrPartition))
}

/// Assigns the new partitions of a topic at offset 0, so that a record which has already expired is a gap.
fn follow_partitions(client: &Client, topic: &'static str) -> KafkaResult<()> {
    let (member, count) = (client.context(), partition_count(client, topic)?);
    let assigned = member.assignment().iter().filter(|own| own.0 == topic).map(|own| own.1 + 1).max().unwrap_or(0);
    if count > assigned {
        return assign(client, (assigned..count).map(|partition| ((topic, partition), 0)).collect());
    }
    // In any other topic, a lower count is stale metadata.
    if count < assigned && member.histories[topic].is_recreated() {
        let mut deleted = TopicPartitionList::new();
        deleted.add_partition_range(topic, count, assigned - 1);
        let removed = member.assignment().remove(&deleted);
        stop_tasks(member, removed);
        client.incremental_unassign(&deleted)?;
    }
    Ok(())
}

/// Starts to read partitions. If the client refuses them, the service stops, because it would miss their records.
fn assign(client: &Client, starts: Vec<(Partition, i64)>) -> KafkaResult<()> {
    let (member, mut list) = (client.context(), TopicPartitionList::new());
    for ((topic, partition), offset) in starts {
        assignment::add_offset(&mut list, topic, partition, offset);
    }
    member.start_tasks(&list, &Resolved::default());
    for (topic, partition, owned) in member.assignment().iter() {
        if let Some(Offset::Offset(start)) = list.find_partition(topic, partition).map(|found| found.offset()) {
            owned.partition_state.advance_to(start);
        }
    }
    client.incremental_assign(&list).inspect_err(|error| member.shutdown.fail(ServiceError::client(error.clone())))?;
    member.metrics.rebalanced();
    tracing::info!("owns {}", member.describe());
    Ok(())
}

fn stop_tasks(member: &Member, mut partitions: Vec<(&'static str, i32, AssignedPartition)>) {
    assignment::finish(&mut partitions, ShutdownDeadline::WORK, &member.clock);
    partitions.iter().for_each(|(topic, partition, _)| member.metrics.forget_lag(topic, *partition));
}

impl Backlog {
    /// Removes the partitions that have caught up, and updates the readiness.
    fn report(&mut self, member: &Member) {
        if !self.0.is_empty() {
            let assignment = member.assignment();
            let behind = assignment.iter().filter_map(|(topic, partition, owned)| {
                let end = *self.0.get(&(topic, partition))?;
                (owned.partition_state.next() < Some(end)).then_some(((topic, partition), end))
            });
            self.0 = behind.collect();
        }
        if let Some(((topic, partition), end)) = self.0.first_key_value() {
            member.readiness.set_waiting(Need::Group, format!("catching up with {topic}[{partition}] to offset {end}"));
        } else if member.readiness.mark_met(Need::Group) {
            tracing::info!("caught up");
        }
    }

    /// Lowers the offsets that a truncated or recreated partition no longer has.
    fn follow_truncations(&mut self, client: &Client) {
        let partitions: Vec<Partition> = self.0.keys().copied().collect();
        let ends = log_offsets::fetch(client, &partitions, Offset::End, REQUEST_TIMEOUT).unwrap_or_default();
        self.0.values_mut().zip(ends).for_each(|(known, end)| *known = end.min(*known));
    }
}
