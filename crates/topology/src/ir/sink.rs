//! How sink connectors consume, which their lag and the status of their groups depend on.

use std::time::Duration;

use super::{Connector, Start, Topology};
use crate::name::GroupId;

/// Kafka's default of `offset.flush.interval.ms`.
const DEFAULT_COMMIT_INTERVAL: Duration = Duration::from_mins(1);

impl Topology {
    /// The sink connectors of the selected environment, each with its consumer group.
    pub fn sinks(&self) -> impl Iterator<Item = (&Connector, GroupId)> {
        self.existing_connectors().filter_map(|connector| Some((connector, connector.consumer_group()?)))
    }

    /// The sink connector that uses a consumer group.
    pub fn sink_of_group(&self, id: &str) -> Option<&Connector> {
        self.sinks().find(|(_, group)| group.as_str() == id).map(|(sink, _)| sink)
    }

    /// Where a sink starts on a partition without a committed offset.
    pub fn sink_start(&self, sink: &Connector) -> Start {
        let own = sink.setting("consumer.override.auto.offset.reset");
        let policy = own.or_else(|| self.worker_property("consumer.auto.offset.reset"));
        if policy.is_some_and(|policy| policy.eq_ignore_ascii_case("latest")) { Start::Latest } else { Start::Earliest }
    }

    /// How often sinks commit their offsets, however fast they consume.
    pub fn sink_commit_interval(&self) -> Duration {
        let declared = self.worker_property("offset.flush.interval.ms").and_then(|text| text.parse::<u32>().ok());
        declared.map_or(DEFAULT_COMMIT_INTERVAL, |milliseconds| Duration::from_millis(milliseconds.into()))
    }
}
