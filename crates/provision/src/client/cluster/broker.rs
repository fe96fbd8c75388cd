//! Sends requests to a specific broker, to check whether that broker is ready.

use std::collections::BTreeMap;
use std::time::Duration;

use krafka::__private::network::{BrokerConnection, ConnectionConfig};
use krafka::__private::protocol::{
    ApiKey, ConfigResourceType, DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResponse,
    MetadataRequest, MetadataResponse, VersionedDecode, VersionedEncode, versions,
};
use krafka::error::KrafkaError;
use schema::internal::CollectMap as _;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::errors::reason;
use super::topics::DYNAMIC_TOPIC_CONFIG;
use super::{CLIENT_ID, login};
use crate::client::connection::Connection;
use crate::model::error::{Attempt, Error, Reason};

/// The timeout for finding out why each bootstrap server is unreachable.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(2);

/// Checks that each bootstrap server responds, and reports a controller and at least `brokers` live brokers.
pub(crate) async fn probe(connection: &Connection, brokers: usize, limit: Duration) -> Result<(), String> {
    let mut failures = each_server(connection, limit, move |metadata| {
        let known = metadata.brokers.len();
        if known < brokers {
            return Err(Reason::Other(format!("reports {known} of {brokers} brokers")));
        }
        if metadata.controller_id < 0 {
            return Err(Reason::Other("reports no controller yet".into()));
        }
        Ok(())
    })
    .await;
    if failures.is_empty() {
        return Ok(());
    }
    failures.sort_by(|one, other| one.server.cmp(&other.server));
    Err(failures.iter().map(Attempt::to_string).collect::<Vec<_>>().join("; "))
}

/// The error for a failed connection, with the cause at each bootstrap server.
pub(super) async fn unreachable(connection: &Connection, error: Option<&KrafkaError>) -> Error {
    let mut attempts = each_server(connection, DIAGNOSIS_TIMEOUT, |_| Ok(())).await;
    attempts.sort_by(|one, other| one.server.cmp(&other.server));
    if attempts.is_empty() {
        // The servers respond by now, or the client failed on its settings before it tried an address.
        let reason = error.map_or(Reason::Timeout, reason);
        attempts.push(Attempt { server: connection.bootstrap_servers.join(", "), reason });
    }
    for attempt in &mut attempts {
        #[cfg(feature = "tls")]
        if let Some(reason) = super::tunnel::Tunnel::of(connection).and_then(|tunnel| tunnel.failure(&attempt.server)) {
            attempt.reason = reason;
        }
        if let Reason::Authentication(rejection) = &mut attempt.reason {
            *rejection = connection.credentials().explain(rejection);
        }
    }
    Error::Unreachable { attempts }
}

/// Requests metadata from all bootstrap servers concurrently, and returns the failures.
async fn each_server(
    connection: &Connection,
    limit: Duration,
    check: impl Fn(&MetadataResponse) -> Result<(), Reason> + Clone + Send + 'static,
) -> Vec<Attempt> {
    let mut tasks = JoinSet::new();
    for server in connection.bootstrap_servers.iter().cloned() {
        let config = config(connection, limit);
        let check = check.clone();
        tasks.spawn(async move {
            let response = match timeout(limit, Box::pin(fetch_metadata(&server, config))).await {
                Ok(response) => response.map_err(|error| reason(&error)),
                Err(_) => Err(Reason::Timeout),
            };
            response.and_then(|metadata| check(&metadata)).err().map(|reason| Attempt { server, reason })
        });
    }
    tasks.join_all().await.into_iter().flatten().collect()
}

pub(crate) async fn connect(
    server: &str,
    connection: &Connection,
    limit: Duration,
) -> Result<BrokerConnection, KrafkaError> {
    let mut config = config(connection, limit)?;
    config.init_tls().await?;
    BrokerConnection::connect(server, config).await
}

/// Requests metadata from one server, over a temporary connection.
async fn fetch_metadata(
    server: &str,
    config: Result<ConnectionConfig, KrafkaError>,
) -> Result<MetadataResponse, KrafkaError> {
    let mut config = config?;
    config.init_tls().await?;
    let connection = BrokerConnection::connect(server, config).await?;
    let response = metadata(&connection, Vec::new()).await;
    connection.close().await;
    response
}

fn config(connection: &Connection, limit: Duration) -> Result<ConnectionConfig, KrafkaError> {
    let mut builder = ConnectionConfig::builder().client_id(CLIENT_ID).connect_timeout(limit).request_timeout(limit);
    let (auth, tunnel) = login::config(connection);
    if let Some(auth) = auth {
        builder = builder.auth(auth);
    }
    if let Some(tunnel) = tunnel {
        builder = builder.proxy(tunnel);
    }
    builder.build()
}

/// Requests one broker's metadata of the cluster and of these topics.
pub(crate) async fn metadata(
    connection: &BrokerConnection,
    topics: Vec<&str>,
) -> Result<MetadataResponse, KrafkaError> {
    request_metadata(connection, &MetadataRequest::for_topics(topics)).await
}

/// Requests one broker's metadata of the cluster and of every topic.
pub(crate) async fn all_metadata(connection: &BrokerConnection) -> Result<MetadataResponse, KrafkaError> {
    request_metadata(connection, &MetadataRequest::all_topics()).await
}

async fn request_metadata(
    connection: &BrokerConnection,
    request: &MetadataRequest,
) -> Result<MetadataResponse, KrafkaError> {
    let version = connection
        .negotiate_api_version(ApiKey::Metadata, versions::METADATA_MAX, versions::METADATA_MIN)
        .unwrap_or(versions::METADATA_MIN);
    let mut response =
        connection.send_request(ApiKey::Metadata, version, |buffer| request.encode_versioned(version, buffer)).await?;
    MetadataResponse::decode_versioned(version, &mut response)
}

/// The config overrides of a topic as one broker reports them; `None` if the broker does not know the topic.
pub(super) async fn overrides(
    connection: &BrokerConnection,
    topic: &str,
) -> Result<Option<BTreeMap<String, String>>, KrafkaError> {
    let version = connection
        .negotiate_api_version(ApiKey::DescribeConfigs, versions::DESCRIBE_CONFIGS_MAX, versions::DESCRIBE_CONFIGS_MIN)
        .unwrap_or(versions::DESCRIBE_CONFIGS_MIN);
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResourceType::Topic,
            resource_name: topic.to_owned(),
            config_names: None,
        }],
        include_synonyms: false,
        include_documentation: false,
    };
    let mut response = connection
        .send_request(ApiKey::DescribeConfigs, version, |buffer| request.encode_versioned(version, buffer))
        .await?;
    let response = DescribeConfigsResponse::decode_versioned(version, &mut response)?;
    let known = response.results.into_iter().find(|result| result.error_code.is_ok());
    Ok(known.map(|result| {
        let set = result.configs.into_iter().filter(|entry| entry.config_source == DYNAMIC_TOPIC_CONFIG);
        set.filter_map(|entry| Some((entry.name, entry.value?))).collect_map()
    }))
}
