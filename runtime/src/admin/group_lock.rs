//! Locks a consumer group by becoming its only member, so that no instance processes records meanwhile.

use std::time::{Duration, Instant};

use auth::kafka::{Authenticated, ClientConfig};
use rdkafka::consumer::{BaseConsumer, Consumer as _};

use super::driver::{error, interrupted};
use crate::client::standalone::QuietContext;
use crate::librdkafka::GroupMetadata;
use crate::service::{ServiceError, Shutdown};

/// How long to wait for all partitions. Killed members stay in the group until their session times out.
const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_TIMEOUT: Duration = Duration::from_millis(10);

/// A group's only member. Once its partitions are reassigned, brokers reject commits made with `metadata`.
pub(super) struct GroupLock {
    pub(super) metadata: GroupMetadata,
    /// Leaves the group when dropped.
    _client: Authenticated<BaseConsumer<QuietContext>>,
}

impl GroupLock {
    /// Joins the group, and blocks until all `partitions` of `topics` are assigned to this member.
    pub(super) fn join(
        config: &ClientConfig,
        topics: &[&str],
        partitions: usize,
        shutdown: &Shutdown,
    ) -> Result<Self, ServiceError> {
        let mut config = config.clone();
        // This consumer discards the records that it fetches, and does not poll while the state is written.
        config.set("queued.min.messages", "1").set("queued.max.messages.kbytes", "1");
        config.set("max.poll.interval.ms", "3600000");
        let client: Authenticated<BaseConsumer<QuietContext>> =
            config.create_with_context(QuietContext).map_err(ServiceError::client)?;
        client.subscribe(topics).map_err(ServiceError::client)?;
        let started = Instant::now();
        while started.elapsed() < JOIN_TIMEOUT && !shutdown.is_set() {
            client.poll(POLL_TIMEOUT);
            let has_all = client.assignment().is_ok_and(|owned| owned.count() == partitions);
            if let Some(metadata) = GroupMetadata::of(&client).filter(|_| has_all) {
                return Ok(Self { metadata, _client: client });
            }
        }
        if shutdown.is_set() {
            return Err(interrupted());
        }
        let help = "stop all instances, and run the command again; nothing was changed";
        Err(error("the consumer group still has other members", help))
    }
}
