//! Validates the configs of a topic, a group or a client metrics subscription as a whole.
//!
//! The checks run in Kafka's order, and each function returns Kafka's error for the first check that fails.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;

use super::definition::{Scope, definitions};
use super::{ClusterConfig, check};
use crate::protocol::api_error::ApiError;

/// The configs that a resource overrides.
pub(crate) type Overrides = BTreeMap<String, String>;

/// The maximum length of a value in Kafka's metadata log.
const MAX_VALUE_LENGTH: usize = 32_767;

pub(crate) fn topic(config: ClusterConfig<'_>, set: &Overrides) -> Result<(), ApiError> {
    check_names(Scope::Topic, set, "Unknown topic config name: ")?;
    values(Scope::Topic, set)?;
    let number = |name: &str| {
        let value = set.get(name).map(|value| value.trim().parse::<i64>());
        let default = || config.topic_default(name);
        value.and_then(Result::ok).unwrap_or_else(default)
    };
    let (min, max) = (number("min.compaction.lag.ms"), number("max.compaction.lag.ms"));
    if min > max {
        return Err(invalid(format!(
            "conflict topic config setting min.compaction.lag.ms ({min}) > max.compaction.lag.ms ({max})"
        )));
    }
    let remote = set.get("remote.storage.enable").is_some_and(|value| value.trim().eq_ignore_ascii_case("true"));
    if remote && !config.broker_bool("remote.log.storage.system.enable") {
        return Err(invalid(
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.",
        ));
    }
    Ok(())
}

/// Validates a group's configs, including the bounds that broker configs set for them.
pub(crate) fn group(config: ClusterConfig<'_>, set: &Overrides) -> Result<(), ApiError> {
    check_names(Scope::Group, set, "Unknown group config name: ")?;
    values(Scope::Group, set)?;
    let value = |name: &str| {
        let own = set.get(name).and_then(|value| value.trim().parse::<i64>().ok());
        own.unwrap_or_else(|| config.broker_i64(&format!("group.{name}")))
    };
    for name in BOUNDED {
        let (kind, rest) = name.split_once('.').unwrap_or((name, ""));
        for (end, broken) in [("min", i64::lt as fn(&i64, &i64) -> bool), ("max", i64::gt)] {
            let bound = format!("group.{kind}.{end}.{rest}");
            if definitions(Scope::Broker).get(&bound).is_some() && broken(&value(name), &config.broker_i64(&bound)) {
                let message = if end == "min" { "greater than or equal to" } else { "less than or equal to" };
                return Err(invalid(format!("{name} must be {message} {bound}")));
            }
        }
    }
    if value("streams.num.standby.replicas") > config.broker_i64("group.streams.max.standby.replicas") {
        let message = "streams.num.standby.replicas must be less than or equal to group.streams.max.standby.replicas";
        return Err(invalid(message));
    }
    for kind in ["consumer", "share", "streams"] {
        let (session, heartbeat) = (format!("{kind}.session.timeout.ms"), format!("{kind}.heartbeat.interval.ms"));
        if value(&session) <= value(&heartbeat) {
            return Err(invalid(format!("{session} must be greater than {heartbeat}")));
        }
    }
    Ok(())
}

/// The group configs that have bounds in the broker's configs, in the order in which Kafka checks them.
const BOUNDED: [&str; 12] = [
    "consumer.heartbeat.interval.ms",
    "consumer.session.timeout.ms",
    "consumer.assignment.interval.ms",
    "share.heartbeat.interval.ms",
    "share.session.timeout.ms",
    "share.record.lock.duration.ms",
    "share.delivery.count.limit",
    "share.partition.max.record.locks",
    "share.assignment.interval.ms",
    "streams.heartbeat.interval.ms",
    "streams.session.timeout.ms",
    "streams.assignment.interval.ms",
];

pub(crate) fn client_metrics(set: &Overrides) -> Result<(), ApiError> {
    for (name, value) in set {
        match name.as_str() {
            "interval.ms" => {
                let interval: i64 = definitions(Scope::ClientMetrics)
                    .get(name)
                    .map_or(Ok(String::new()), |definition| definition.normalize(value))
                    .map_err(invalid)?
                    .parse()
                    .unwrap_or(0);
                if !(100..=3_600_000).contains(&interval) {
                    let message = format!(
                        "Invalid value {value} for interval.ms, interval must be between 100 and 3600000 (1 hour)"
                    );
                    return Err(ApiError::new(ResponseError::InvalidRequest, message));
                }
            }
            "match" => check::list(value).into_iter().try_for_each(matches)?,
            "metrics" => {}
            _ => {
                let message = format!("Unknown client metrics configuration: {name}");
                return Err(ApiError::new(ResponseError::InvalidRequest, message));
            }
        }
    }
    values(Scope::ClientMetrics, set)
}

/// The client attributes that a subscription can match on (KIP-714).
const SELECTORS: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

fn matches(pattern: &str) -> Result<(), ApiError> {
    let reject = |message: String| Err(ApiError::new(ResponseError::InvalidConfig, message));
    match pattern.split_once('=') {
        Some((name, value)) if !value.contains('=') => {
            if SELECTORS.contains(&name.trim()) && regex_lite::Regex::new(value.trim()).is_ok() {
                Ok(())
            } else {
                reject(format!("Illegal client matching pattern: {pattern}"))
            }
        }
        _ => reject(format!("Illegal client matching pattern: {pattern}")),
    }
}

fn check_names(scope: Scope, set: &Overrides, message: &str) -> Result<(), ApiError> {
    let unknown = set.keys().find(|name| definitions(scope).get(name).is_none());
    unknown.map_or(Ok(()), |name| Err(invalid(format!("{message}{name}"))))
}

fn values(scope: Scope, set: &Overrides) -> Result<(), ApiError> {
    for definition in definitions(scope).iter() {
        if let Some(value) = set.get(definition.name) {
            definition.normalize(value).map_err(invalid)?;
        }
    }
    Ok(())
}

/// Checks that a value fits in Kafka's metadata log.
pub(crate) fn length(value: &str) -> Result<(), ApiError> {
    if value.len() <= MAX_VALUE_LENGTH {
        return Ok(());
    }
    Err(invalid(format!(
        "The configuration value cannot be added because it exceeds the maximum value size of {MAX_VALUE_LENGTH} bytes."
    )))
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(ResponseError::InvalidConfig, message)
}
