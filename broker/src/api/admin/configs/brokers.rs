//! Validates dynamic broker configs, like Kafka's `DynamicBrokerConfig`.

use kafka_protocol::error::ResponseError;

use super::alter::ConfigOp;
use super::invalid;
use crate::api::machine::{Context, Machine};
use crate::protocol::api_error::ApiError;
use crate::storage::config::definition::{Scope, Type, Update, definitions};
use crate::storage::config::sources::{self, listener_config};
use crate::storage::config::validate::Overrides;

/// The listener configs that can be set as cluster-wide defaults.
const CLUSTER_WIDE_LISTENER_CONFIGS: [&str; 3] =
    ["max.connections", "max.connection.creation.rate", "num.network.threads"];

/// The thread pool sizes. One update may at most double or halve them.
const THREADS: [&str; 5] = [
    "num.io.threads",
    "num.network.threads",
    "num.replica.fetchers",
    "num.recovery.threads.per.data.dir",
    "background.threads",
];

/// Checks that the resource name is the id of the receiving broker, or is empty for the cluster-wide default.
pub(super) fn check_name(cx: &Context, name: &str) -> Result<(), ApiError> {
    if name.is_empty() {
        return Ok(());
    }
    let id: i32 = name.parse().map_err(|_| invalid(format!("Node id must be an integer, but it is: {name}")))?;
    if id == cx.broker {
        return Ok(());
    }
    Err(invalid(format!("Unexpected broker id, expected {}, but received {name}", cx.broker)))
}

/// Checks that `APPEND` and `SUBTRACT` are used only with list configs.
pub(super) fn check_lists(ops: &[ConfigOp]) -> Result<(), ApiError> {
    for op in ops {
        let verb = match op.operation {
            ConfigOp::APPEND => "append",
            ConfigOp::SUBTRACT => "subtract",
            ConfigOp::SET | ConfigOp::DELETE => continue,
            other => return Err(invalid(format!("Unknown operations type {other}"))),
        };
        let message = match definitions(Scope::Broker).get(&op.name) {
            Some(definition) if definition.kind == Type::List => continue,
            Some(_) => format!("Config value {verb} is not allowed for config key: {}", op.name),
            None => format!("Unknown config name: {}", op.name),
        };
        return Err(ApiError::new(ResponseError::InvalidConfig, message));
    }
    Ok(())
}

/// Validates the dynamic configs of one broker, or the cluster-wide defaults if `name` is empty.
///
/// # Errors
///
/// Returns Kafka's error for the first check that fails.
pub(super) fn check(machine: &Machine, broker: i32, name: &str, set: &Overrides) -> Result<(), ApiError> {
    let table = definitions(Scope::Broker);
    let fixed = |name: &&String| table.get(name).is_some_and(|definition| definition.update == Update::ReadOnly);
    reject_names("Cannot update these configs dynamically", set.keys().filter(fixed).collect())?;
    let security = |name: &&String| name.starts_with("ssl.") && is_per_broker(name);
    let message = "These security configs can be dynamically updated only per-listener using the listener prefix";
    reject_names(message, set.keys().filter(security).collect())?;
    for (name, value) in set {
        if let Some(definition) = table.get(listener_config(name).unwrap_or(name)) {
            definition.normalize(value).map_err(invalid)?;
        }
    }
    if name.is_empty() {
        let one_broker = |name: &&String| match listener_config(name) {
            Some(base) => !CLUSTER_WIDE_LISTENER_CONFIGS.contains(&base),
            None => is_per_broker(name),
        };
        let message = "Cannot update these configs at default cluster level, broker id must be specified";
        reject_names(message, set.keys().filter(one_broker).collect())?;
    }
    check_threads(machine, broker, set)?;
    check_cleaner(machine, broker, set)?;
    check_local_retention(machine, broker, set)
}

fn is_per_broker(name: &str) -> bool {
    definitions(Scope::Broker).get(name).is_some_and(|definition| definition.update == Update::PerBroker)
}

fn reject_names(message: &str, names: Vec<&String>) -> Result<(), ApiError> {
    if names.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = names.into_iter().map(String::as_str).collect();
    Err(invalid(format!("{message}: [{}]", names.join(", "))))
}

fn number(set: &Overrides, name: &str) -> Option<i64> {
    set.get(name)?.trim().parse().ok()
}

fn current(machine: &Machine, broker: i32, name: &str) -> i64 {
    let values = sources::of_broker(machine.config(), broker, name);
    values.first().and_then(|values| values.value.trim().parse().ok()).unwrap_or(0)
}

fn check_threads(machine: &Machine, broker: i32, set: &Overrides) -> Result<(), ApiError> {
    for name in THREADS {
        let Some(new) = number(set, name) else { continue };
        let current_value = current(machine, broker, name);
        let failed = format!("Dynamic thread count update validation failed for {name}={new}");
        if new < current_value / 2 {
            return Err(nested(&format!("{failed}, value should be at least half the current value {current_value}")));
        }
        if new > current_value * 2 {
            return Err(nested(&format!(
                "{failed}, value should not be greater than double the current value {current_value}"
            )));
        }
    }
    Ok(())
}

fn check_cleaner(machine: &Machine, broker: i32, set: &Overrides) -> Result<(), ApiError> {
    let value = |name| number(set, name).unwrap_or_else(|| current(machine, broker, name));
    let (buffer, threads) = (value("log.cleaner.dedupe.buffer.size"), value("log.cleaner.threads"));
    if threads > 0 && buffer / threads <= 1 << 20 {
        return Err(invalid(
            "requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.",
        ));
    }
    Ok(())
}

fn check_local_retention(machine: &Machine, broker: i32, set: &Overrides) -> Result<(), ApiError> {
    for (local, whole) in
        [("log.local.retention.ms", "log.retention.ms"), ("log.local.retention.bytes", "log.retention.bytes")]
    {
        let Some(new) = number(set, local) else { continue };
        let bound = number(set, whole).unwrap_or_else(|| match whole {
            "log.retention.ms" => machine.config().topic_default("retention.ms"),
            _ => current(machine, broker, whole),
        });
        if bound != -1 && new > bound {
            let message = format!("Value must not be more than {whole} property value: {bound}");
            return Err(nested(&format!("Invalid value {new} for configuration {local}: {message}")));
        }
    }
    Ok(())
}

/// Kafka wraps the errors of its `Reconfigurable` components in a second `ConfigException`.
fn nested(message: &str) -> ApiError {
    invalid(format!(
        "Invalid value org.apache.kafka.common.config.ConfigException: {message} for configuration Invalid dynamic \
         configuration"
    ))
}

/// While eligible leader replicas (KIP-966) are enabled, `min.insync.replicas` must be a cluster-wide value. Rejects a
/// change of one broker's value, and the removal of the cluster-wide value.
pub(super) fn check_in_sync(
    machine: &Machine,
    name: &str,
    current_value: &Overrides,
    updated: &Overrides,
) -> Result<(), ApiError> {
    const IN_SYNC: &str = "min.insync.replicas";
    if machine.metadata.features.get("eligible.leader.replicas.version").is_none_or(|level| *level < 1) {
        return Ok(());
    }
    let message = if !name.is_empty() && current_value.get(IN_SYNC) != updated.get(IN_SYNC) {
        "Broker-level min.insync.replicas cannot be altered while ELR is enabled."
    } else if name.is_empty() && current_value.contains_key(IN_SYNC) && !updated.contains_key(IN_SYNC) {
        "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
    } else {
        return Ok(());
    };
    Err(ApiError::new(ResponseError::InvalidConfig, message))
}
