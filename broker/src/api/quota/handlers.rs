//! Handles `DescribeClientQuotas` and `AlterClientQuotas` (KIP-546).

use std::collections::BTreeMap;
use std::net::IpAddr;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::alter_client_quotas_request::EntryData as Alteration;
use kafka_protocol::messages::alter_client_quotas_response::{EntityData as AlteredEntity, EntryData as Altered};
use kafka_protocol::messages::describe_client_quotas_request::ComponentData;
use kafka_protocol::messages::describe_client_quotas_response::{
    EntityData as DescribedEntity, EntryData as Described, ValueData,
};
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
};
use kafka_protocol::protocol::StrBytes;

use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::QuotaEntity;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};
use crate::storage::metadata::change::Change;

fn invalid<T>(message: impl Into<String>) -> Result<T, ApiError> {
    Err(ApiError::new(ResponseError::InvalidRequest, message))
}

/// The filter for one entity type.
enum Component {
    Is(Option<String>),
    Any,
}

/// Handles `DescribeClientQuotas`: lists the quotas of the entities that match a filter.
pub(crate) fn describe_client_quotas(
    machine: &mut Machine,
    cx: &Context,
    request: &DescribeClientQuotasRequest,
) -> Outcome {
    let response = DescribeClientQuotasResponse::default();
    let allowed = cx.is_authorized(machine, Operation::DescribeConfigs, ResourceType::Cluster, CLUSTER);
    let denied = || ApiError::new(ResponseError::ClusterAuthorizationFailed, "");
    let filter = if allowed { filter(&request.components) } else { Err(denied()) };
    let filter = match filter {
        Ok(filter) => filter,
        Err(why) => {
            // Kafka sends no message with an authorization error.
            let message = why.text().filter(|text| !text.is_empty());
            let response = response.with_error_code(why.code()).with_error_message(message);
            return response.with_entries(None).into();
        }
    };
    let matches = |(entity, _): &(&QuotaEntity, _)| {
        (!request.strict || entity.len() == filter.len())
            && filter.iter().all(|(kind, component)| {
                let part = entity.iter().find(|(current, _)| current == kind);
                part.is_some_and(|(_, name)| match component {
                    Component::Is(wanted) => wanted == name,
                    Component::Any => true,
                })
            })
    };
    let entries = machine.metadata.quotas.iter().filter(matches).map(described).collect();
    response.with_entries(Some(entries)).into()
}

fn described((entity, quotas): (&QuotaEntity, &BTreeMap<String, f64>)) -> Described {
    let part = |(kind, name): &(String, Option<String>)| {
        let name = name.clone().map(StrBytes::from_string);
        DescribedEntity::default().with_entity_type(StrBytes::from_string(kind.clone())).with_entity_name(name)
    };
    let value = |(key, value): (&String, &f64)| {
        ValueData::default().with_key(StrBytes::from_string(key.clone())).with_value(*value)
    };
    Described::default().with_entity(entity.iter().map(part).collect()).with_values(quotas.iter().map(value).collect())
}

fn filter(components: &[ComponentData]) -> Result<BTreeMap<String, Component>, ApiError> {
    let mut filter: BTreeMap<String, Component> = BTreeMap::new();
    for component in components {
        let kind = component.entity_type.as_str();
        if kind.is_empty() {
            return invalid("Invalid empty entity type.");
        }
        if filter.contains_key(kind) {
            return invalid(format!("Entity type {kind} cannot appear more than once in the filter."));
        }
        if !["ip", "user", "client-id"].contains(&kind) {
            return Err(ApiError::new(ResponseError::UnsupportedVersion, format!("Unsupported entity type {kind}")));
        }
        let also = |what: &str| invalid(format!("Request specified {what}, but also specified a match string."));
        let part = match (component.match_type, &component._match) {
            (0, Some(name)) => Component::Is(Some(name.to_string())),
            (0, None) => return invalid("Request specified MATCH_TYPE_EXACT, but set match string to null."),
            (1, None) => Component::Is(None),
            (1, Some(_)) => return also("MATCH_TYPE_DEFAULT"),
            (2, None) => Component::Any,
            (2, Some(_)) => return also("MATCH_TYPE_SPECIFIED"),
            (other, _) => return invalid(format!("Unknown match type {other}")),
        };
        filter.insert(kind.to_owned(), part);
    }
    if filter.contains_key("ip") && filter.len() > 1 {
        return invalid(
            "Invalid entity filter component combination. IP filter component should not be used with user or clientId \
             filter component.",
        );
    }
    Ok(filter)
}

/// Handles `AlterClientQuotas`. Each entity succeeds or fails independently.
pub(crate) fn alter_client_quotas(machine: &mut Machine, cx: &Context, request: &AlterClientQuotasRequest) -> Outcome {
    let allowed = cx.is_authorized(machine, Operation::AlterConfigs, ResourceType::Cluster, CLUSTER);
    let mut results: BTreeMap<QuotaEntity, Result<(), ApiError>> = BTreeMap::new();
    let mut changes = Vec::new();
    for entry in &request.entries {
        let entity = entity(entry);
        let result = if !allowed {
            Err(ResponseError::ClusterAuthorizationFailed.into())
        } else if results.contains_key(&entity) || has_duplicate_key(entry) {
            invalid(format!("Ignoring duplicate entity ClientQuotaEntity(entries={})", java_map(&entity)))
        } else {
            validate(machine, &entity, entry).map(|wanted| changes.extend(wanted))
        };
        results.insert(entity, result);
    }
    if !request.validate_only && machine.commit(changes).is_err() {
        return Outcome::Close;
    }
    AlterClientQuotasResponse::default().with_entries(results.into_iter().map(altered).collect()).into()
}

fn altered((entity, result): (QuotaEntity, Result<(), ApiError>)) -> Altered {
    let part = |(kind, name): (String, Option<String>)| {
        let name = name.map(StrBytes::from_string);
        AlteredEntity::default().with_entity_type(StrBytes::from_string(kind)).with_entity_name(name)
    };
    let entry = Altered::default().with_entity(entity.into_iter().map(part).collect());
    match result {
        Ok(()) => entry.with_error_message(None),
        Err(why) => entry.with_error_code(why.code()).with_error_message(why.text()),
    }
}

/// Returns the entity of an alteration. If an entity type appears twice, the last name wins.
fn entity(entry: &Alteration) -> QuotaEntity {
    let name = |name: &Option<StrBytes>| name.as_ref().map(StrBytes::to_string);
    let parts = entry.entity.iter().map(|part| (part.entity_type.to_string(), name(&part.entity_name)));
    parts.collect::<BTreeMap<_, _>>().into_iter().collect()
}

fn has_duplicate_key(entry: &Alteration) -> bool {
    let mut keys: Vec<&str> = entry.ops.iter().map(|op| op.key.as_str()).collect();
    keys.sort_unstable();
    keys.windows(2).any(|pair| pair[0] == pair[1])
}

/// Formats an entity as Java formats a map.
fn java_map(entity: &QuotaEntity) -> String {
    let part = |(kind, name): &(String, Option<String>)| format!("{kind}={}", name.as_deref().unwrap_or("null"));
    format!("{{{}}}", entity.iter().map(part).collect::<Vec<_>>().join(", "))
}

/// Validates an alteration, and returns its metadata changes.
fn validate(machine: &Machine, entity: &QuotaEntity, entry: &Alteration) -> Result<Vec<Change>, ApiError> {
    let keys = keys(entity)?;
    let current = machine.metadata.quotas.get(entity);
    let mut changes = Vec::new();
    for op in &entry.ops {
        let key = op.key.as_str();
        let had = current.and_then(|current| current.get(key)).copied();
        let value = if op.remove { None } else { Some(op.value) };
        if let Some(value) = value {
            check(keys, key, value)?;
        }
        if had != value {
            changes.push(Change::QuotaChanged { entity: entity.clone(), key: key.to_owned(), value });
        }
    }
    Ok(changes)
}

#[derive(Clone, Copy)]
enum Kind {
    Double,
    Long,
    Int,
}

const CLIENT_KEYS: &[(&str, Kind)] = &[
    ("producer_byte_rate", Kind::Long),
    ("consumer_byte_rate", Kind::Long),
    ("request_percentage", Kind::Double),
    ("controller_mutation_rate", Kind::Double),
];
const ADDRESS_KEYS: &[(&str, Kind)] = &[("connection_creation_rate", Kind::Int)];

/// Validates an entity, and returns the quota keys that it supports.
fn keys(entity: &QuotaEntity) -> Result<&'static [(&'static str, Kind)], ApiError> {
    for (kind, name) in entity {
        if !["ip", "user", "client-id"].contains(&kind.as_str()) {
            return invalid(format!("Unhandled client quota entity type: {kind}"));
        }
        if name.as_ref().is_some_and(String::is_empty) {
            return invalid(format!("Empty {kind} not supported"));
        }
    }
    let Some((_, address)) = entity.iter().find(|(kind, _)| kind == "ip") else {
        return if entity.is_empty() { invalid("Invalid empty client quota entity") } else { Ok(CLIENT_KEYS) };
    };
    if entity.len() > 1 {
        return invalid("Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId");
    }
    match address {
        Some(address) if address.parse::<IpAddr>().is_err() && address != "localhost" => {
            invalid(format!("{address} is not a valid IP or resolvable host."))
        }
        _ => Ok(ADDRESS_KEYS),
    }
}

/// The tolerance within which a value counts as an integer.
const EPSILON: f64 = 1e-6;

fn check(keys: &[(&str, Kind)], key: &str, value: f64) -> Result<(), ApiError> {
    let Some((_, kind)) = keys.iter().find(|(current, _)| *current == key) else {
        return invalid(format!("Invalid configuration key {key}"));
    };
    if value <= 0.0 {
        return invalid(format!("Quota {key} must be greater than 0"));
    }
    let (max, named) = match kind {
        Kind::Double => return Ok(()),
        #[expect(clippy::cast_precision_loss, reason = "Kafka also compares with the nearest double")]
        Kind::Long => (i64::MAX as f64, "a LONG"),
        Kind::Int => (f64::from(i32::MAX), "an INT"),
    };
    if value > max {
        return invalid(format!("Proposed value for {key} is too large for {named}."));
    }
    if (value - value.round()).abs() > EPSILON {
        return invalid(format!("{key} cannot be a fractional value."));
    }
    Ok(())
}
