//! Handles `DescribeConfigs`, `AlterConfigs`, `IncrementalAlterConfigs` and `ListConfigResources`.
//!
//! - [`describe`]: reports effective values and their sources
//! - [`alter`]: changes the overrides of a resource
//! - [`brokers`]: validates dynamic broker configs
//! - [`loggers`]: log levels, which Kafka exposes as broker configs

pub(crate) mod describe;
pub(crate) mod alter;
pub(crate) mod brokers;
pub(crate) mod loggers;

use kafka_protocol::error::ResponseError;
use kafka_protocol::messages::list_config_resources_response::ConfigResource as Listed;
use kafka_protocol::messages::{ListConfigResourcesRequest, ListConfigResourcesResponse};
use kafka_protocol::protocol::StrBytes;

use crate::api::machine::{Context, Machine, Outcome};
use crate::protocol::api_error::ApiError;
use crate::storage::metadata::ConfigResource;
use crate::storage::metadata::acl::{CLUSTER, Operation, ResourceType};

/// The resource types of `ListConfigResources`, in the order of Kafka's response.
const KINDS: [i8; 5] = [
    ConfigResource::GROUP,
    ConfigResource::CLIENT_METRICS,
    ConfigResource::BROKER_LOGGER,
    ConfigResource::BROKER,
    ConfigResource::TOPIC,
];

/// Handles `ListConfigResources`: lists the resources that have or can have configs.
pub(crate) fn list_config_resources(
    machine: &mut Machine,
    cx: &Context,
    request: ListConfigResourcesRequest,
) -> Outcome {
    let reject = |error: ResponseError| ListConfigResourcesResponse::default().with_error_code(error.code()).into();
    if !cx.is_authorized(machine, Operation::DescribeConfigs, ResourceType::Cluster, CLUSTER) {
        return reject(ResponseError::ClusterAuthorizationFailed);
    }
    let kinds = match (cx.version, request.resource_types) {
        (0, _) => vec![ConfigResource::CLIENT_METRICS],
        (_, kinds) if kinds.is_empty() => KINDS.to_vec(),
        (_, kinds) => kinds,
    };
    if kinds.iter().any(|kind| !KINDS.contains(kind)) {
        return reject(ResponseError::UnsupportedVersion);
    }
    let listed = |kind: i8| {
        let named = move |name: String| {
            Listed::default().with_resource_name(StrBytes::from_string(name)).with_resource_type(kind)
        };
        names(machine, kind).into_iter().map(named)
    };
    let resources = KINDS.into_iter().filter(|kind| kinds.contains(kind)).flat_map(listed).collect();
    ListConfigResourcesResponse::default().with_config_resources(resources).into()
}

fn names(machine: &Machine, kind: i8) -> Vec<String> {
    match kind {
        ConfigResource::TOPIC => machine.metadata.topics().map(|topic| topic.name.clone()).collect(),
        ConfigResource::BROKER | ConfigResource::BROKER_LOGGER => {
            machine.metadata.brokers.keys().map(ToString::to_string).collect()
        }
        _ => {
            machine.metadata.configs.keys().filter(|known| known.kind == kind).map(|known| known.name.clone()).collect()
        }
    }
}

/// Returns the ACL resource that protects a config resource, and the error for a denied request.
fn acl_resource(kind: i8, name: &str) -> (ResourceType, &str, ResponseError) {
    match kind {
        ConfigResource::TOPIC => (ResourceType::Topic, name, ResponseError::TopicAuthorizationFailed),
        ConfigResource::GROUP => (ResourceType::Group, name, ResponseError::GroupAuthorizationFailed),
        _ => (ResourceType::Cluster, CLUSTER, ResponseError::ClusterAuthorizationFailed),
    }
}

fn is_kind(kind: i8) -> bool {
    KINDS.contains(&kind)
}

fn invalid(message: impl Into<String>) -> ApiError {
    ApiError::new(ResponseError::InvalidRequest, message)
}
