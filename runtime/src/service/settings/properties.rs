//! Defines which librdkafka properties users may override, and their canonical names.
//!
//! Some librdkafka properties have two names, and the Rust client applies properties in arbitrary order. If both names
//! were set, either could win, so this crate always uses the canonical name.

use rdkafka::config::ClientConfig;
use rdkafka::error::KafkaError;

pub(crate) fn canonical(property: &str) -> &str {
    match property {
        "metadata.broker.list" => "bootstrap.servers",
        "max.in.flight" => "max.in.flight.requests.per.connection",
        "sasl.mechanisms" => "sasl.mechanism",
        "sasl.oauthbearer.client.credentials.client.id" => "sasl.oauthbearer.client.id",
        "sasl.oauthbearer.client.credentials.client.secret" => "sasl.oauthbearer.client.secret",
        "max.partition.fetch.bytes" => "fetch.message.max.bytes",
        "queue.buffering.max.ms" => "linger.ms",
        "retries" => "message.send.max.retries",
        "compression.codec" => "compression.type",
        "request.required.acks" => "acks",
        "delivery.timeout.ms" => "message.timeout.ms",
        "auto.commit.enable" => "enable.auto.commit",
        other => other,
    }
}

/// Why a property cannot be set to this value, or `None` if it can. `property` must be the canonical name.
pub(super) fn refusal(property: &str, value: &str) -> Option<&'static str> {
    let unless = |allowed: &[&str], why| (!allowed.contains(&value)).then_some(why);
    match property {
        "enable.auto.commit" => unless(&["true"], "no offsets would be committed until the service stops"),
        "enable.auto.offset.store" => Some("offsets are committed only after their records are processed"),
        "enable.idempotence" => unless(&["true"], "without it a retry could write a record twice or out of order"),
        "acks" => unless(&["all", "-1"], "records could be lost when a broker fails"),
        "partitioner" => unless(&["murmur2_random", "murmur2"], "the manifest sets the `partitioner` of each topic"),
        "group.id" => Some("the manifest sets the consumer group"),
        "auto.offset.reset" => Some("the manifest sets where a new group starts (`start`)"),
        "bootstrap.servers" => Some("set TOPOLOGY_BOOTSTRAP_SERVERS"),
        "partition.assignment.strategy" => {
            unless(&["cooperative-sticky"], "the manifest sets the strategy of a consumer (`assignor`)")
        }
        "transactional.id" => {
            Some("it is derived from the group and the instance, so that a restarted instance fences its predecessor")
        }
        "allow.auto.create.topics" => unless(&["false"], "topics are created by `topology apply`"),
        "statistics.interval.ms" => Some("the lag metrics depend on it"),
        _ => None,
    }
}

/// Why librdkafka rejects a property, or `None` if it does not. The value is redacted, because it may be a secret.
pub(super) fn fault(property: &str, value: &str) -> Option<String> {
    match ClientConfig::new().set(property, value).create_native_config() {
        Err(KafkaError::ClientConfig(_, reason, ..)) if reason.contains("OpenSSL") => {
            Some(format!("`{property}` needs the cargo feature `tls` of topology-runtime"))
        }
        Err(KafkaError::ClientConfig(_, reason, ..)) => {
            let reason = reason.replace(&format!("\"{value}\""), "\"***\"");
            Some(format!("librdkafka rejects `{property}`: {reason} (its CONFIGURATION.md lists all values)"))
        }
        Err(error) => Some(error.to_string()),
        Ok(_) => None,
    }
}
