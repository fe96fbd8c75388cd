//! A connection to a Kafka cluster, on the client library `krafka`.
//!
//! Its methods split and route requests, bound every wait, and convert responses to plain values. They make no
//! decisions. Three properties of the library shape them: it does not split requests, so the caller batches them; a
//! frozen broker costs a request timeout each time it is picked, so timeouts are short; and listing groups always runs
//! until the deadline, so groups are requested by name.

pub(crate) mod errors;
mod login;
pub(crate) mod shared;
#[cfg(feature = "tls")]
pub(super) mod tunnel;
pub(crate) mod broker;
pub(crate) mod batch;
pub(crate) mod mutation;
pub(crate) mod topics;
pub(crate) mod validation;
mod propagation;
mod offset_metadata;
pub(crate) mod offsets;
pub(crate) mod ownership_log;

use std::sync::Arc;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::Kafka;
use krafka::admin::AdminClient;
use krafka::error::KrafkaError;
use tokio::sync::Mutex;
use tokio::time::timeout;

use self::login::CERTIFICATE_RELOAD;
use self::ownership_log::writer::LogWriter;
use self::shared::SharedCluster;
use super::connection::{Connection, Timeouts};
use crate::model::error::Error;

/// The `client.id`, which brokers use in their logs and for throttling.
const CLIENT_ID: &str = "topology-provision";

#[derive(Clone)]
pub(crate) struct Cluster {
    pub(crate) kafka: Kafka,
    pub(crate) admin: Arc<AdminClient>,
    pub(crate) timeouts: Timeouts,
    /// The principal of this connection, as derived from its credentials.
    pub(crate) principal: String,
    /// Whether the principal depends on the brokers' rules for certificate subjects or token claims.
    pub(crate) may_be_mapped: bool,
    /// The producer for the next [`Self::append`]. One that has failed is not used again.
    idle_writer: Arc<Mutex<Option<LogWriter>>>,
}

impl Cluster {
    /// Connects and reads the metadata of every topic, unless the connection has a recent [`SharedCluster`].
    pub(crate) async fn connect(connection: &Connection) -> Result<Self, Error> {
        if let Some(cluster) = SharedCluster::get(connection) {
            return Ok(cluster);
        }
        let timeouts = connection.timeouts;
        let principal = login::prepare(connection).await?;
        let credentials = connection.credentials();
        let opened = Box::pin(open(connection)).await;
        #[cfg(feature = "tls")]
        let opened = match opened {
            Ok(kafka) => Ok(kafka),
            Err(error) => {
                tunnel::start_after(error, connection).await?;
                Box::pin(open(connection)).await
            }
        };
        let kafka = opened?;
        let admin = Arc::new(kafka.admin().default_api_timeout(timeouts.call));
        let cluster = Self {
            kafka,
            admin,
            timeouts,
            principal,
            may_be_mapped: credentials.has_certificate() || credentials.has_token(),
            idle_writer: Arc::default(),
        };
        SharedCluster::set(connection, &cluster);
        Ok(cluster)
    }

    pub(crate) fn id(&self) -> String {
        krafka::__private::kafka_metadata(&self.kafka).cluster_id().unwrap_or_default()
    }

    pub(crate) fn timeouts(&self) -> Timeouts {
        self.timeouts
    }

    /// The first broker that can be reached.
    pub(crate) async fn any_broker(&self) -> Result<Arc<BrokerConnection>, KrafkaError> {
        let pool = krafka::__private::kafka_pool(&self.kafka);
        let mut failure = KrafkaError::timeout("a broker");
        for broker in krafka::__private::kafka_metadata(&self.kafka).brokers() {
            match pool.get_connection(broker.address()).await {
                Ok(connection) => return Ok(connection),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// The timeout of a whole operation, including retries.
    fn call_timeout(&self) -> Duration {
        self.timeouts.call
    }
}

async fn open(connection: &Connection) -> Result<Kafka, Error> {
    let timeouts = connection.timeouts;
    let has_files = connection.credentials().has_certificate() || connection.ca_file().is_some();
    let (auth, tunnel) = login::config(connection);
    let mut builder = Kafka::builder(connection.bootstrap_servers.join(","))
        .client_id(CLIENT_ID)
        .tls_reload_interval((has_files && tunnel.is_none()).then_some(CERTIFICATE_RELOAD))
        .request_timeout(timeouts.request)
        .connect_timeout(timeouts.request);
    if let Some(auth) = auth {
        builder = builder.security(auth);
    }
    if let Some(tunnel) = tunnel {
        builder = builder.proxy(tunnel);
    }
    match timeout(timeouts.call, builder.connect()).await {
        Ok(Ok(kafka)) => Ok(kafka),
        Ok(Err(error)) => Err(broker::unreachable(connection, Some(&error)).await),
        Err(_) => Err(broker::unreachable(connection, None).await),
    }
}

impl Cluster {
    /// The number of brokers in the cluster's metadata.
    pub(crate) fn broker_count(&self) -> usize {
        krafka::__private::kafka_metadata(&self.kafka).brokers().len()
    }
}
