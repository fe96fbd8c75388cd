//! The thread that fetches the request for a savepoint from the cluster, and publishes the answers of the tasks.
//!
//! A request counts only while the command renews it, so a command that dies cannot leave the processor paused.
//! `codec::internal::savepoint` has the messages, and `watermark::sequencer::savepoint` explains where sources stop.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_codec::internal::savepoint::{self, ABANDONED_AFTER, Instruction, LEASE, Request};

use super::cleanup::Cleanup;
use super::{Presence, SavepointExchange, Statuses};
use crate::client::config::consumer_config;
use crate::client::log_offsets;
use crate::client::standalone::{QuietContext, StandaloneConsumer, for_bulk_reads};
use crate::librdkafka::partitions::offset_metadata;
use crate::service::{Service, ServiceError, Shutdown};

/// How often the instruction is fetched while there is none, and while there is one.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
const ACTIVE_INTERVAL: Duration = Duration::from_millis(50);
/// The pause after the ACLs have denied access. Brokers log each denial.
const DENIED_INTERVAL: Duration = Duration::from_mins(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Follows the instructions at the offset of `topic` until the service ends. `flow` is the digest of its flow.
pub(crate) fn spawn(
    exchange: SavepointExchange,
    (topic, flow): (&'static str, u32),
    group: &str,
    service: &Service,
) -> Result<Arc<SavepointExchange>, ServiceError> {
    let exchange = Arc::new(exchange);
    let config = message_config(for_bulk_reads(consumer_config(service, group)));
    let follower =
        RequestFollower { exchange: Arc::clone(&exchange), topic, flow, shutdown: service.shutdown().clone() };
    let thread = thread::Builder::new().name("savepoint".to_owned());
    thread.spawn(move || follower.run(&config)).map_err(ServiceError::Threads)?;
    Ok(exchange)
}

/// Changes the configuration of a processor's group into that of the group that carries the messages.
pub(crate) fn message_config(mut config: ClientConfig) -> ClientConfig {
    let group = savepoint::group(config.get("group.id").unwrap_or_default());
    config.set("group.id", &group);
    for membership in ["group.instance.id", "group.protocol", "group.remote.assignor"] {
        config.remove(membership);
    }
    config
}

struct RequestFollower {
    exchange: Arc<SavepointExchange>,
    topic: &'static str,
    flow: u32,
    shutdown: Shutdown,
}

impl RequestFollower {
    fn run(&self, config: &ClientConfig) {
        while let Err(error) = QuietContext::consumer(config).and_then(|client| self.follow(&client, config)) {
            tracing::debug!("cannot follow the requests for a savepoint: {error}");
            self.obey(Instruction::Continue);
            if !self.sleep(DENIED_INTERVAL) {
                return;
            }
        }
    }

    /// Runs until the service ends or access is denied.
    fn follow(&self, client: &StandaloneConsumer, config: &ClientConfig) -> KafkaResult<()> {
        let mut lease = RequestLease::default();
        let mut answers = Answers::default();
        let mut cleanup = Cleanup::default();
        let mut has_answered = false;
        loop {
            while let Some(event) = client.poll(Duration::ZERO) {
                event.map(drop).or_else(fail_if_denied)?;
            }
            match offset_metadata(client, &[(self.topic, 0)], REQUEST_TIMEOUT) {
                Ok(mut found) => {
                    let metadata = found.pop().flatten().unwrap_or_default();
                    let is_deleted = metadata.is_empty();
                    match lease.observe(metadata) {
                        false => cleanup.run_if_due(client, &self.exchange.inputs, config),
                        // An answer that arrives after the deletion creates the group again.
                        true if is_deleted && !has_answered => cleanup.cancel(),
                        true => cleanup.postpone(),
                    }
                }
                Err(error) => fail_if_denied(error)?,
            }
            let instruction = lease.take_instruction();
            self.obey(instruction);
            let mut changed = self.exchange.statuses().clone();
            changed.retain(|partition, status| {
                matches!(instruction, Instruction::Pause(request) if request.round == status.round)
                    && answers.published.get(partition) != Some(&*status)
            });
            has_answered = !changed.is_empty();
            if has_answered {
                cleanup.postpone();
                answers.publish(client, changed, self.flow).or_else(fail_if_denied)?;
            } else if instruction.is_final() {
                answers.offsets.clear();
            }
            if !self.sleep(if instruction.is_final() { IDLE_INTERVAL } else { ACTIVE_INTERVAL }) {
                return Ok(());
            }
        }
    }

    fn obey(&self, instruction: Instruction) {
        let SavepointExchange { presence, has_joined, .. } = &*self.exchange;
        presence.send_if_modified(|presence| {
            let next = match (*presence, instruction) {
                (Presence::Retired, Instruction::Retire(flow)) if flow == Some(self.flow) => Presence::Returning,
                (Presence::Retired, _) | (_, Instruction::Claim) => *presence,
                (_, Instruction::Retire(flow)) if flow != Some(self.flow) && has_joined.load(Ordering::Relaxed) => {
                    Presence::Retired
                }
                (_, Instruction::Leave) => Presence::Absent,
                (Presence::Absent, _) | (_, Instruction::Retire(_)) => Presence::Returning,
                (unchanged, _) => unchanged,
            };
            std::mem::replace(presence, next) != next
        });
        let is_absent = matches!(*presence.borrow(), Presence::Absent | Presence::Retired);
        self.announce(match instruction {
            // The tasks stay paused until their partitions are revoked.
            _ if is_absent => Some(Request { round: 0, until: None }),
            Instruction::Pause(request) => Some(request),
            _ => None,
        });
    }

    fn announce(&self, request: Option<Request>) {
        let before = *self.exchange.request.borrow();
        match (before, request) {
            _ if before == request => return,
            (None, _) => tracing::info!("pausing the sources for a savepoint"),
            (_, None) => tracing::info!("resuming the sources: the savepoint is no longer requested"),
            _ => {}
        }
        self.exchange.request.send_replace(request);
    }

    /// Returns whether the service still runs.
    fn sleep(&self, duration: Duration) -> bool {
        let start = Instant::now();
        while start.elapsed() < duration && !self.shutdown.is_set() {
            thread::sleep(duration.min(2 * ACTIVE_INTERVAL));
        }
        !self.shutdown.is_set()
    }
}

/// The last instruction, and until when it counts. No clocks of two machines are compared.
#[derive(Default)]
struct RequestLease {
    metadata: Option<String>,
    current: Option<(Instruction, Instant)>,
}

impl RequestLease {
    /// Returns whether the metadata has changed.
    fn observe(&mut self, metadata: String) -> bool {
        let instruction = Instruction::parse(&metadata);
        let duration = match &self.metadata {
            Some(known) if *known == metadata => return false,
            Some(_) => LEASE,
            // A command may have left the first metadata long ago. If it still runs, joining would make it fail.
            None if instruction == Some(Instruction::Leave) => ABANDONED_AFTER,
            None => Duration::ZERO,
        };
        self.current = instruction.map(|instruction| (instruction, Instant::now() + duration));
        self.metadata = Some(metadata);
        true
    }

    /// Returns a final instruction only once, because it does not apply to an instance that joins afterwards.
    fn take_instruction(&mut self) -> Instruction {
        let current = self.current.filter(|(_, expiry)| Instant::now() < *expiry);
        self.current = current.filter(|(instruction, _)| !instruction.is_final());
        current.map_or(Instruction::Continue, |(instruction, _)| instruction)
    }
}

/// The answers that this instance has committed.
#[derive(Default)]
struct Answers {
    published: Statuses,
    /// The end offsets at the start of the savepoint. They matter only to lag monitors.
    offsets: BTreeMap<(&'static str, i32), i64>,
}

impl Answers {
    fn publish(&mut self, client: &StandaloneConsumer, statuses: Statuses, flow: u32) -> KafkaResult<()> {
        let unknown: Vec<_> = statuses.keys().copied().filter(|id| !self.offsets.contains_key(id)).collect();
        let ends = log_offsets::fetch(client, &unknown, Offset::End, REQUEST_TIMEOUT).unwrap_or_default();
        self.offsets.extend(unknown.into_iter().zip(ends));
        let mut list = TopicPartitionList::new();
        for (id @ (topic, partition), status) in &statuses {
            let mut element = list.add_partition(topic, *partition);
            element.set_offset(Offset::Offset(*self.offsets.entry(*id).or_default()))?;
            element.set_metadata(status.to_metadata(flow));
        }
        client.commit(&list, CommitMode::Sync)?;
        self.published.extend(statuses);
        Ok(())
    }
}

fn fail_if_denied(error: KafkaError) -> KafkaResult<()> {
    if error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed) {
        return Err(error);
    }
    tracing::debug!("cannot check for a savepoint now: {error}");
    Ok(())
}
