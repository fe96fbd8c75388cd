//! Adapts a service to the consumer rebalance protocol (KIP-848), which `group.protocol=consumer` selects.
//!
//! Brokers then set the timeouts and the assignor. Any assignor preserves co-partitioning, because a member subscribes
//! to only one topic of each co-partitioned set.

use auth::kafka::ClientConfig;
use rdkafka::error::RDKafkaErrorCode;

use super::settings::{Settings, SettingsError};

const PROPERTY: &str = "group.protocol";
const SESSION_TIMEOUT: &str = "set `consumer.session.timeout.ms` in the group's configuration on the cluster";

/// The properties that librdkafka rejects under the consumer protocol, each with its replacement.
const CLASSIC_ONLY: [(&str, &str); 4] = [
    ("session.timeout.ms", SESSION_TIMEOUT),
    ("heartbeat.interval.ms", "set `consumer.heartbeat.interval.ms` in the group's configuration on the cluster"),
    ("partition.assignment.strategy", "set TOPOLOGY_KAFKA_GROUP_REMOTE_ASSIGNOR"),
    ("group.protocol.type", "unset it"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupProtocol {
    Classic,
    Consumer,
}

impl GroupProtocol {
    pub(crate) fn of(settings: &Settings) -> Self {
        let is_consumer =
            settings.kafka().any(|(name, value)| name == PROPERTY && value.eq_ignore_ascii_case("consumer"));
        if is_consumer { Self::Consumer } else { Self::Classic }
    }

    /// Reports the variables that the selected protocol does not support.
    pub(super) fn conflicts(settings: &Settings) -> SettingsError {
        let mut problems = SettingsError::default();
        if Self::of(settings) == Self::Classic {
            return problems;
        }
        let mut refuse = |variable: &str, help: &str| {
            problems.add(variable, &format!("not supported with TOPOLOGY_KAFKA_GROUP_PROTOCOL=consumer; {help}"));
        };
        for (property, help) in CLASSIC_ONLY {
            if settings.kafka().any(|(name, _)| name == property) {
                refuse(&format!("TOPOLOGY_KAFKA_{}", property.to_ascii_uppercase().replace('.', "_")), help);
            }
        }
        if settings.rejoin_within().is_some() {
            let help = format!("give each instance a TOPOLOGY_KAFKA_GROUP_INSTANCE_ID, and {SESSION_TIMEOUT}");
            refuse("TOPOLOGY_REJOIN_WITHIN", &help);
        }
        problems
    }

    /// Removes the runtime's defaults that do not apply to this protocol.
    pub(crate) fn adapt(self, config: &mut ClientConfig) {
        if self == Self::Consumer {
            for (property, _) in CLASSIC_ONLY {
                config.remove(property);
            }
        }
    }

    /// Appends help to a group member's fatal error, if the consumer protocol caused the error.
    pub(crate) fn explain(self, code: RDKafkaErrorCode, reason: String) -> String {
        let help = match code {
            _ if self == Self::Classic => return reason,
            RDKafkaErrorCode::UnsupportedVersion | RDKafkaErrorCode::UnsupportedFeature => {
                "the cluster does not support the consumer rebalance protocol (KIP-848), which needs Apache Kafka 4.0 \
                 and the feature `group.version=1`; unset TOPOLOGY_KAFKA_GROUP_PROTOCOL"
            }
            RDKafkaErrorCode::GroupIdNotFound => {
                "the cluster cannot convert the group while it has members of the classic protocol; stop all \
                 instances before you change TOPOLOGY_KAFKA_GROUP_PROTOCOL"
            }
            RDKafkaErrorCode::UnreleasedInstanceId => {
                "another member has this TOPOLOGY_KAFKA_GROUP_INSTANCE_ID. If that member has crashed, the id is \
                 released after the group's session timeout"
            }
            RDKafkaErrorCode::UnsupportedAssignor => {
                "set TOPOLOGY_KAFKA_GROUP_REMOTE_ASSIGNOR to one of the brokers' `group.consumer.assignors`"
            }
            _ => return reason,
        };
        format!("{reason}\n  help: {help}")
    }
}
