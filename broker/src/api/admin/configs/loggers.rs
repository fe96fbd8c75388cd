//! Log levels, which Kafka exposes as broker configs that do not survive a restart (KIP-412).
//!
//! This broker logs nothing under these names. They exist so that tools which change a log level keep working.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;

use super::alter::ConfigOp;
use super::invalid;
use crate::api::machine::{Context, Machine};
use crate::protocol::api_error::ApiError;

/// The loggers that operators commonly adjust.
const LOGGERS: [&str; 8] = [
    "kafka.authorizer.logger",
    "kafka.controller",
    "kafka.log.LogCleaner",
    "kafka.network.RequestChannel$",
    "kafka.request.logger",
    "kafka.server.KafkaApis",
    "root",
    "state.change.logger",
];

const LEVELS: [&str; 6] = ["DEBUG", "ERROR", "FATAL", "INFO", "TRACE", "WARN"];

/// The overridden levels, by broker and logger.
pub(crate) type Levels = BTreeMap<(i32, &'static str), &'static str>;

/// Returns every logger of a broker with its effective level.
pub(super) fn levels(machine: &Machine, broker: i32) -> Vec<(&'static str, &'static str)> {
    let root = machine.admin.levels.get(&(broker, "root")).copied().unwrap_or("INFO");
    let level = |name: &'static str| (name, machine.admin.levels.get(&(broker, name)).copied().unwrap_or(root));
    LOGGERS.into_iter().map(level).collect()
}

/// Sets and removes log levels. If any operation is invalid, returns Kafka's error for it and applies none.
pub(super) fn alter(
    machine: &mut Machine,
    cx: &Context,
    name: &str,
    ops: &[ConfigOp],
    validate_only: bool,
) -> Result<(), ApiError> {
    let id: i32 = name.parse().map_err(|_| invalid(format!("Node id must be an integer, but it is: {name}")))?;
    if id != cx.broker {
        return Err(invalid(format!("Unexpected node id. Expected {}, but received {name}", cx.broker)));
    }
    let mut levels = machine.admin.levels.clone();
    for op in ops {
        let verb = match op.operation {
            ConfigOp::SET | ConfigOp::DELETE => "",
            ConfigOp::APPEND => "APPEND",
            ConfigOp::SUBTRACT => "SUBTRACT",
            other => return Err(invalid(format!("Unknown log4j operation {other}"))),
        };
        if !verb.is_empty() {
            return Err(invalid(format!("{verb} operation is not allowed for the BROKER_LOGGER resource")));
        }
        let Some(logger) = LOGGERS.into_iter().find(|known| *known == op.name) else {
            return Err(config(format!("Logger {} does not exist!", op.name)));
        };
        if op.operation == ConfigOp::DELETE {
            if logger == "root" {
                return Err(invalid("Removing the log level of the root logger is not allowed"));
            }
            levels.remove(&(id, logger));
            continue;
        }
        let level = op.value.as_deref().unwrap_or_default();
        let Some(level) = LEVELS.into_iter().find(|known| *known == level) else {
            return Err(config(format!(
                "Cannot set the log level of {logger} to {level} as it is not a supported log level. Valid log levels \
                 are {}",
                LEVELS.join(", ")
            )));
        };
        levels.insert((id, logger), level);
    }
    if !validate_only {
        machine.admin.levels = levels;
    }
    Ok(())
}

fn config(message: String) -> ApiError {
    ApiError::new(ResponseError::InvalidConfig, message)
}
