//! Talks to Kafka. This is the only module that uses the client library.
//!
//! It splits and routes requests, bounds every wait, and converts responses to plain values and phrases. It makes no
//! decisions. Three properties of the library shape it: it does not split requests, so the caller batches them; a
//! frozen broker costs a request timeout each time it is picked, so timeouts are short; and listing groups always runs
//! until the deadline, so groups are requested by name.
//!
//! * `answer`: the response to one item of a request.
//! * `login`: certificates, tokens and the principal; `tunnel`: TLS by OpenSSL.
//! * `broker`: requests to a specific broker; `silence`: unresponsive brokers; `version`: their release.
//! * `topics`, `configs`, `groups`: reads and changes each kind of resource.
//! * `follow`: polls consumer lag; `positions`: fetches the committed offsets of many groups at once.
//! * `liveness`: polls broker liveness.
//! * `uses`: the records and consumers of a topic.
//! * `renames`: the progress of a topic rename; `copy`: copies its records.
//! * `memory`: the topic of ownership and run records; `claims`: the ownership records.
//! * `access`: ACLs; `clients`, `users`, `quotas`: SCRAM users and client quotas.
//! * `authorizer`: what this principal cannot see; `validation`: dry runs of topic changes.
//! * `logs`: topic sizes; `layout`: brokers and their replicas; `replicas`: reassignments; `progress`: their progress.
//! * `throttles`: replication throttles; `stakes`: how many records a step can delete.
//! * `usable`: waits until every broker has seen a change.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use krafka::__private::network::BrokerConnection;
use krafka::Kafka;
use krafka::admin::AdminClient;
use krafka::error::{ErrorCode, KrafkaError};
use tokio::time::timeout;

use crate::connection::{Connection, Timeouts};
use crate::error::Error;

mod answer;
mod login;
#[cfg(feature = "tls")]
mod tunnel;
mod broker;
mod silence;
mod version;
mod topics;
mod configs;
mod groups;
mod positions;
mod follow;
mod uses;
mod renames;
mod copy;
mod memory;
mod claims;
mod access;
mod authorizer;
mod validation;
mod clients;
mod users;
mod quotas;
mod logs;
mod layout;
mod replicas;
mod throttles;
mod stakes;
mod progress;
mod liveness;
mod usable;

pub(crate) use access::Operations;
pub(crate) use answer::ItemResponse;
pub(crate) use broker::probe;
pub(crate) use configs::ConfigChanges;
pub(crate) use copy::{Destination, Fingerprints, Records};
pub(crate) use follow::MemberCache;
pub(crate) use liveness::LivenessProbe;
pub(crate) use memory::{LogEntry, LogWriter, is_unauthorized, now};
pub(crate) use replicas::PartitionId;
pub use silence::SilentBroker;
pub(crate) use silence::silent;
pub(crate) use topics::TopicToCreate;
#[cfg(feature = "tls")]
pub(crate) use tunnel::Tunnel;
pub(crate) use users::{Credential, CredentialChange};
pub(crate) use validation::Validation;

use answer::reason;

/// The `client.id`, which brokers use in their logs and for throttling.
const CLIENT_ID: &str = "topology-provision";

/// An open connection to a cluster.
pub(crate) struct Cluster {
    kafka: Kafka,
    admin: Arc<AdminClient>,
    timeouts: Timeouts,
    /// The principal of this connection, as derived from its credentials.
    pub(crate) principal: String,
    /// Whether the principal depends on the brokers' rules for certificate subjects or token claims.
    may_be_mapped: bool,
}

async fn open(connection: &Connection) -> Result<Kafka, Error> {
    let timeouts = connection.timeouts;
    let has_files = connection.credentials().has_certificate() || connection.ca_file().is_some();
    let (auth, tunnel) = login::config(connection);
    let mut builder = Kafka::builder(connection.bootstrap_servers.join(","))
        .client_id(CLIENT_ID)
        .tls_reload_interval((has_files && tunnel.is_none()).then_some(login::CERTIFICATE_RELOAD))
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
    /// Connects and reads the metadata of every topic.
    pub(crate) async fn connect(connection: &Connection) -> Result<Self, Error> {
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
        Ok(Self {
            kafka,
            admin,
            timeouts,
            principal,
            may_be_mapped: credentials.has_certificate() || credentials.has_token(),
        })
    }

    /// The id of the cluster.
    pub(crate) fn id(&self) -> String {
        krafka::__private::kafka_metadata(&self.kafka).cluster_id().unwrap_or_default()
    }

    pub(crate) fn timeouts(&self) -> Timeouts {
        self.timeouts
    }

    /// The first broker that can be reached.
    async fn any_broker(&self) -> Result<Arc<BrokerConnection>, KrafkaError> {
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

/// The results of a request by the names of its items.
type ItemResults = Result<HashMap<String, Result<(), KrafkaError>>, KrafkaError>;

fn response_for(name: &str, result: &mut ItemResults) -> ItemResponse {
    ItemResponse::of(result_for(name, result))
}

/// The result for one item of a request. If the whole request failed, every item gets that error.
fn result_for(name: &str, result: &mut ItemResults) -> Result<(), KrafkaError> {
    let silent = || Err(KrafkaError::broker(ErrorCode::UnknownServerError, "the controller returned no result for it"));
    match result {
        Ok(items) => items.remove(name).unwrap_or_else(silent),
        Err(error) => Err(error.clone()),
    }
}

pub(crate) fn failed(action: &'static str, error: KrafkaError) -> Error {
    Error::Cluster { action, reason: reason(&error), source: Box::new(error) }
}
