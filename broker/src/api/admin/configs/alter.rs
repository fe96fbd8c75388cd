//! Handles `AlterConfigs` and `IncrementalAlterConfigs`. Computes the new overrides of each resource, validates them as
//! a whole, and commits the differences.

use std::collections::{BTreeMap, HashSet};

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse as Incremental;
use kafka_protocol::messages::{
    AlterConfigsRequest, AlterConfigsResponse, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::{acl_resource, brokers, invalid, is_kind, loggers};
use crate::api::admin::topic_name;
use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::config::check;
use crate::storage::config::definition::{Scope, Type, definitions};
use crate::storage::config::validate::{self, Overrides};
use crate::storage::metadata::ConfigResource;
use crate::storage::metadata::acl::Operation;
use crate::storage::metadata::change::Change;

/// An operation on one config, like Kafka's `AlterConfigOp`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ConfigOp {
    pub(super) name: String,
    pub(super) operation: i8,
    pub(super) value: Option<String>,
}

impl ConfigOp {
    pub(super) const SET: i8 = 0;
    pub(super) const DELETE: i8 = 1;
    pub(super) const APPEND: i8 = 2;
    pub(super) const SUBTRACT: i8 = 3;
}

/// What happens to the overrides that a request does not mention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AlterMode {
    /// They are retained, as in `IncrementalAlterConfigs`.
    Incremental,
    /// They are removed, as in `AlterConfigs`.
    Replace,
}

/// The requested operations on one resource.
struct ResourceUpdate {
    kind: i8,
    name: StrBytes,
    ops: Vec<ConfigOp>,
}

/// Handles `AlterConfigs`, which replaces all overrides of each resource.
pub(crate) fn alter_configs(machine: &mut Machine, cx: &Context, request: AlterConfigsRequest) -> Outcome {
    let requested: Vec<ResourceUpdate> = (request.resources.into_iter())
        .map(|resource| ResourceUpdate {
            kind: resource.resource_type,
            name: resource.resource_name,
            ops: (resource.configs.into_iter()).map(|c| op(&c.name, ConfigOp::SET, c.value.as_ref())).collect(),
        })
        .collect();
    let results = alter(machine, cx, &requested, AlterMode::Replace, request.validate_only);
    let reply = |(requested, result): (ResourceUpdate, Result<(), ApiError>)| {
        let response = AlterConfigsResourceResponse::default()
            .with_resource_type(requested.kind)
            .with_resource_name(requested.name)
            .with_error_message(None);
        match result {
            Ok(()) => response,
            Err(why) => response.with_error_code(why.code()).with_error_message(error_message(&why)),
        }
    };
    let responses = requested.into_iter().zip(results).map(reply).collect();
    AlterConfigsResponse::default().with_responses(responses).into()
}

/// Handles `IncrementalAlterConfigs`, which changes individual overrides.
pub(crate) fn incremental_alter_configs(
    machine: &mut Machine,
    cx: &Context,
    request: IncrementalAlterConfigsRequest,
) -> Outcome {
    let requested: Vec<ResourceUpdate> = (request.resources.into_iter())
        .map(|resource| ResourceUpdate {
            kind: resource.resource_type,
            name: resource.resource_name,
            ops: (resource.configs.into_iter()).map(|c| op(&c.name, c.config_operation, c.value.as_ref())).collect(),
        })
        .collect();
    let results = alter(machine, cx, &requested, AlterMode::Incremental, request.validate_only);
    let reply = |(requested, result): (ResourceUpdate, Result<(), ApiError>)| {
        let response = Incremental::default()
            .with_resource_type(requested.kind)
            .with_resource_name(requested.name)
            .with_error_message(None);
        match result {
            Ok(()) => response,
            Err(why) => response.with_error_code(why.code()).with_error_message(error_message(&why)),
        }
    };
    let responses = requested.into_iter().zip(results).map(reply).collect();
    IncrementalAlterConfigsResponse::default().with_responses(responses).into()
}

fn op(name: &StrBytes, operation: i8, value: Option<&StrBytes>) -> ConfigOp {
    ConfigOp { name: name.to_string(), operation, value: value.map(ToString::to_string) }
}

fn error_message(why: &ApiError) -> Option<StrBytes> {
    why.text().filter(|text| !text.is_empty())
}

fn alter(
    machine: &mut Machine,
    cx: &Context,
    requested: &[ResourceUpdate],
    mode: AlterMode,
    validate_only: bool,
) -> Vec<Result<(), ApiError>> {
    let mut times: BTreeMap<(i8, &str), usize> = BTreeMap::new();
    for one in requested {
        *times.entry((one.kind, one.name.as_str())).or_default() += 1;
    }
    let mut changes = Vec::new();
    let mut results = Vec::new();
    for one in requested {
        let planned = if times[&(one.kind, one.name.as_str())] > 1 {
            Err(invalid("Each resource must appear at most once."))
        } else {
            plan(machine, cx, one, mode, validate_only)
        };
        results.push(planned.map(|mut planned| changes.append(&mut planned)));
    }
    if !validate_only && !changes.is_empty() && machine.commit(changes).is_err() {
        return requested.iter().map(|_| Err(ResponseError::KafkaStorageError.into())).collect();
    }
    results
}

fn plan(
    machine: &mut Machine,
    cx: &Context,
    requested: &ResourceUpdate,
    mode: AlterMode,
    validate_only: bool,
) -> Result<Vec<Change>, ApiError> {
    let mut names = HashSet::new();
    if !requested.ops.iter().all(|op| names.insert(&op.name)) {
        return Err(invalid("Error due to duplicate config keys"));
    }
    let nulls = requested.ops.iter().filter(|op| op.operation != ConfigOp::DELETE && op.value.is_none());
    let nulls: Vec<&str> = nulls.map(|op| op.name.as_str()).collect();
    if !nulls.is_empty() {
        return Err(invalid(format!("Null value not supported for : {}", nulls.join(", "))));
    }
    let known =
        is_kind(requested.kind) && (requested.kind != ConfigResource::BROKER_LOGGER || mode == AlterMode::Incremental);
    if !known {
        return Err(invalid(format!("Unknown resource type {}", requested.kind)));
    }
    let allowed = |machine: &Machine| {
        let (guarded, name, denied) = acl_resource(requested.kind, &requested.name);
        if cx.is_authorized(machine, Operation::AlterConfigs, guarded, name) {
            Ok(())
        } else {
            Err(ApiError::from(denied))
        }
    };
    if requested.kind == ConfigResource::BROKER_LOGGER {
        allowed(machine)?;
        loggers::alter(machine, cx, &requested.name, &requested.ops, validate_only)?;
        return Ok(Vec::new());
    }
    let resource = ConfigResource { kind: requested.kind, name: requested.name.to_string() };
    let current_value = machine.metadata.configs.get(&resource).cloned().unwrap_or_default();
    if requested.kind == ConfigResource::BROKER {
        brokers::check_name(cx, &resource.name)?;
        brokers::check_lists(&requested.ops)?;
        brokers::check(machine, cx.broker, &resource.name, &after(&current_value, requested, mode)?)?;
    }
    allowed(machine)?;
    let updated = after(&current_value, requested, mode)?;
    check(machine, &resource, &current_value, &updated)?;
    Ok(difference(&resource, &current_value, &updated))
}

fn after(current_value: &Overrides, requested: &ResourceUpdate, mode: AlterMode) -> Result<Overrides, ApiError> {
    let mut updated = if mode == AlterMode::Replace { Overrides::new() } else { current_value.clone() };
    for op in &requested.ops {
        let value = op.value.as_deref().unwrap_or_default();
        match op.operation {
            ConfigOp::SET => {
                validate::length(value)?;
                updated.insert(op.name.clone(), value.to_owned());
            }
            ConfigOp::DELETE => {
                updated.remove(&op.name);
            }
            ConfigOp::APPEND | ConfigOp::SUBTRACT => {
                let list = joined(current_value.get(&op.name), requested.kind, op)?;
                validate::length(&list)?;
                updated.insert(op.name.clone(), list);
            }
            _ => return Err(ApiError::new(ResponseError::UnknownServerError, "")),
        }
    }
    Ok(updated)
}

/// Appends elements to a list config, or subtracts them from it. A config without an override starts from its default.
fn joined(current_value: Option<&String>, kind: i8, op: &ConfigOp) -> Result<String, ApiError> {
    let definition = match kind {
        ConfigResource::TOPIC => definitions(Scope::Topic).get(&op.name),
        ConfigResource::BROKER => definitions(Scope::Broker).get(&op.name),
        ConfigResource::GROUP => definitions(Scope::Group).get(&op.name),
        _ => None,
    };
    let Some(definition) = definition.filter(|definition| definition.kind == Type::List) else {
        let verb = if op.operation == ConfigOp::APPEND { "APPEND" } else { "SUBTRACT" };
        let message = format!("Can't {verb} to key {} because its type is not LIST.", op.name);
        return Err(ApiError::new(ResponseError::InvalidConfig, message));
    };
    let current_value = current_value.map_or(definition.default.unwrap_or_default(), String::as_str);
    let mut items = check::list(current_value);
    for item in op.value.as_deref().unwrap_or_default().split(',') {
        if op.operation == ConfigOp::SUBTRACT {
            items.retain(|known| *known != item);
        } else if !items.contains(&item) {
            items.push(item);
        }
    }
    Ok(items.join(","))
}

fn check(
    machine: &Machine,
    resource: &ConfigResource,
    current_value: &Overrides,
    updated: &Overrides,
) -> Result<(), ApiError> {
    match resource.kind {
        ConfigResource::TOPIC => {
            if resource.name.is_empty() {
                return Err(invalid("Default topic resources are not allowed."));
            }
            topic_name::check(&resource.name)?;
            validate::topic(machine.config(), updated)?;
            if machine.metadata.topic(&resource.name).is_none() {
                let message = format!("The topic '{}' does not exist.", resource.name);
                return Err(ApiError::new(ResponseError::UnknownTopicOrPartition, message));
            }
            Ok(())
        }
        ConfigResource::GROUP if resource.name.is_empty() => Err(invalid("Default group resources are not allowed.")),
        ConfigResource::GROUP => validate::group(machine.config(), updated),
        ConfigResource::CLIENT_METRICS if resource.name.is_empty() => Err(invalid("Subscription name can't be empty")),
        ConfigResource::CLIENT_METRICS => validate::client_metrics(updated),
        _ => brokers::check_in_sync(machine, &resource.name, current_value, updated),
    }
}

fn difference(resource: &ConfigResource, current_value: &Overrides, updated: &Overrides) -> Vec<Change> {
    let change = |key: &String, value: Option<&String>| Change::ConfigChanged {
        resource: resource.clone(),
        key: key.clone(),
        value: value.cloned(),
    };
    let removed = current_value.keys().filter(|key| !updated.contains_key(*key)).map(|key| change(key, None));
    let new = updated.iter().filter(|(key, value)| current_value.get(*key) != Some(value));
    removed.chain(new.map(|(key, value)| change(key, Some(value)))).collect()
}
