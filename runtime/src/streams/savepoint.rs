//! The thread that fetches the request for a savepoint from the cluster, and publishes the answers of the tasks.
//!
//! A request counts only while the command renews it, so a command that dies cannot leave the processor paused.
//! `codec::internal::savepoint` has the messages, and `watermark::sequencer::savepoint` explains where sources stop.

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use auth::kafka::ClientConfig;
use rdkafka::consumer::{CommitMode, Consumer as _};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};
use topology_codec::internal::savepoint::{self, LEASE, Request};

use super::checkpoint::Layout;
use super::watermark::plan::Declared;
use crate::client::standalone::{QuietContext, StandaloneConsumer};
use crate::engine::savepoint::{SavepointExchange, Statuses};
use crate::librdkafka::partitions::offset_metadata;
use crate::service::{ServiceError, Shutdown};

/// How often the request is fetched while there is none, and while there is one.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
const ACTIVE_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after the ACLs have denied access. Brokers log each denial.
const DENIED_INTERVAL: Duration = Duration::from_mins(1);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

/// Follows the requests until the service ends. Returns `None` for a flow that has no internal topic to drain.
pub(crate) fn spawn(
    layout: Layout,
    declared: &Declared,
    config: &ClientConfig,
    shutdown: &Shutdown,
) -> Result<Option<Arc<SavepointExchange>>, ServiceError> {
    let Some(changelog) = layout.changelogs.first().copied().filter(|_| !layout.internal.is_empty()) else {
        return Ok(None);
    };
    // Each shuffle can wait for an idle input twice: in the task that writes it, and in the task that reads it.
    let waits = u32::try_from(2 * declared.shuffles.len()).unwrap_or(u32::MAX);
    let delay = Duration::from_millis(declared.limits.producer_delay.unsigned_abs()).saturating_mul(waits);
    let exchange = Arc::new(SavepointExchange::new(layout.inputs, layout.internal, delay));
    let group = savepoint::group(config.get("group.id").unwrap_or_default());
    let mut config = config.clone();
    config.set("group.id", &group);
    for membership in ["group.instance.id", "group.protocol", "group.remote.assignor"] {
        config.remove(membership);
    }
    let follower = RequestFollower { exchange: Arc::clone(&exchange), changelog, shutdown: shutdown.clone() };
    let thread = thread::Builder::new().name("savepoint".to_owned());
    thread.spawn(move || follower.run(&config)).map_err(ServiceError::Threads)?;
    Ok(Some(exchange))
}

struct RequestFollower {
    exchange: Arc<SavepointExchange>,
    /// The topic whose offset has the request.
    changelog: &'static str,
    shutdown: Shutdown,
}

impl RequestFollower {
    fn run(&self, config: &ClientConfig) {
        while let Err(error) = QuietContext::consumer(config).and_then(|client| self.follow(&client)) {
            tracing::debug!("cannot follow the requests for a savepoint: {error}");
            self.announce(None);
            if !self.sleep(DENIED_INTERVAL) {
                return;
            }
        }
    }

    /// Runs until the service ends or access is denied.
    fn follow(&self, client: &StandaloneConsumer) -> KafkaResult<()> {
        let mut lease = RequestLease::default();
        let mut published = Statuses::new();
        loop {
            while let Some(event) = client.poll(Duration::ZERO) {
                event.map(drop).or_else(fail_if_denied)?;
            }
            match offset_metadata(client, &[(self.changelog, 0)], REQUEST_TIMEOUT) {
                Ok(mut found) => lease.observe(found.pop().flatten().unwrap_or_default()),
                Err(error) => fail_if_denied(error)?,
            }
            let request = lease.request();
            self.announce(request);
            let mut changed = self.exchange.statuses().clone();
            changed.retain(|partition, status| {
                request.is_some_and(|request| request.round == status.round)
                    && published.get(partition) != Some(&*status)
            });
            match publish(client, &changed) {
                Ok(()) => published.extend(changed),
                Err(error) => fail_if_denied(error)?,
            }
            if !self.sleep(if request.is_some() { ACTIVE_INTERVAL } else { IDLE_INTERVAL }) {
                return Ok(());
            }
        }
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
            thread::sleep(ACTIVE_INTERVAL);
        }
        !self.shutdown.is_set()
    }
}

/// The last request, and when it was seen to change. No clocks of two machines are compared.
#[derive(Default)]
struct RequestLease {
    metadata: Option<String>,
    /// `None` for the first metadata, which a command may have left long ago.
    renewed: Option<Instant>,
}

impl RequestLease {
    fn observe(&mut self, metadata: String) {
        if self.metadata.as_ref().is_some_and(|known| *known != metadata) {
            self.renewed = Some(Instant::now());
        }
        self.metadata = Some(metadata);
    }

    fn request(&self) -> Option<Request> {
        self.renewed.filter(|renewed| renewed.elapsed() < LEASE)?;
        Request::parse(self.metadata.as_ref()?)
    }
}

fn publish(client: &StandaloneConsumer, statuses: &Statuses) -> KafkaResult<()> {
    let mut list = TopicPartitionList::new();
    for ((topic, partition), status) in statuses {
        let mut element = list.add_partition(topic, *partition);
        element.set_offset(Offset::Offset(0))?;
        element.set_metadata(status.to_metadata());
    }
    if statuses.is_empty() { Ok(()) } else { client.commit(&list, CommitMode::Sync) }
}

fn fail_if_denied(error: KafkaError) -> KafkaResult<()> {
    if error.rdkafka_error_code() == Some(RDKafkaErrorCode::GroupAuthorizationFailed) {
        return Err(error);
    }
    tracing::debug!("cannot check for a savepoint now: {error}");
    Ok(())
}
