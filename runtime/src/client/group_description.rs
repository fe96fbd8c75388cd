//! Describes a consumer group with a client of its own, for the reason that [`describe_group`] gives.

use std::time::Duration;

use auth::kafka::ClientConfig;
use rdkafka::admin::AdminClient;
use rdkafka::error::KafkaResult;

use super::standalone::QuietContext;
use crate::librdkafka::{GroupDescription, describe_group};
use crate::service::closing;

const TIMEOUT: Duration = Duration::from_secs(5);

/// Asks the coordinator. `config` must have no consumer properties. Blocks.
pub(crate) fn describe(config: &ClientConfig, group: &str) -> KafkaResult<GroupDescription> {
    let mut config = config.clone();
    config.set("socket.timeout.ms", "60000").set("statistics.interval.ms", "0");
    let admin = config.create_with_context::<_, AdminClient<QuietContext>>(QuietContext)?;
    let description = describe_group(admin.inner(), group, TIMEOUT);
    closing::drop_in_background(admin);
    description
}
