//! Has a group to itself for a while, so that nobody handles records for it.

use std::time::{Duration, Instant};

use rdkafka::config::{ClientConfig, FromClientConfigAndContext as _};
use rdkafka::consumer::Consumer as _;

use super::ended;
use crate::librdkafka::GroupMetadata;
use crate::service::{ServiceError, Shutdown};
use crate::streams::state::restore::{QuietContext, StandaloneConsumer};

/// How long it may take to get all partitions: members that were killed are in the group for so long.
const PATIENCE: Duration = Duration::from_secs(60);
/// How long the client is waited for at a time.
const POLL: Duration = Duration::from_millis(100);

/// The only member. Brokers refuse what is committed with its `place` once the group has given its partitions to others.
pub(super) struct GroupLock {
    pub(super) place: GroupMetadata,
    /// Leaves the group when it goes.
    _client: StandaloneConsumer,
}

impl GroupLock {
    /// Joins a group that reads these topics, which have so many partitions together. Blocks.
    pub(super) fn join(
        config: &ClientConfig,
        topics: &[&str],
        partitions: usize,
        ending: &Shutdown,
    ) -> Result<Self, ServiceError> {
        let mut config = config.clone();
        // It gets records, and looks at none. Nor does it poll while others work.
        config.set("queued.min.messages", "1").set("queued.max.messages.kbytes", "1");
        config.set("max.poll.interval.ms", "3600000");
        let client =
            StandaloneConsumer::from_config_and_context(&config, QuietContext).map_err(ServiceError::client)?;
        client.subscribe(topics).map_err(ServiceError::client)?;
        let began = Instant::now();
        while began.elapsed() < PATIENCE && !ending.is_set() {
            client.poll(POLL);
            let has_all = client.assignment().is_ok_and(|owned| owned.count() == partitions);
            if let Some(place) = GroupMetadata::of(&client).filter(|_| has_all) {
                return Ok(Self { place, _client: client });
            }
        }
        if ending.is_set() {
            return Err(ended());
        }
        Err(ServiceError::Record {
            record: "somebody else is in the group".to_owned(),
            help: "stop all instances, and run the command again; nothing was changed".to_owned(),
        })
    }
}
