//! Speaks Kafka: the only module that knows the client library.
//!
//! It splits and routes requests, waits with bounds, and turns answers into plain values and phrases. It decides
//! nothing. Three habits of the library shape it: requests are not split (the caller batches), a frozen broker costs
//! the request timeout each time it is picked (so timeouts are short), and its list of groups always runs to the
//! deadline (so groups are asked by name).
//!
//! * `answer`: what the cluster said to one item of a request.
//! * `broker`: what only one named broker can answer; `silence`: which of them do not.
//! * `topics`, `configs`, `groups`: what is read and changed of each kind of resource.
//! * `follow`: how far every group is, again and again; `positions`: what that takes of many groups at once.
//! * `pulse`: whether each broker answers, again and again.
//! * `uses`: what would be lost with a topic.
//! * `renames`: how far a topic has been copied to its new name; `copy`: reads and writes its records.
//! * `memory`: what it has been told to remember; `claims`: who has made what.
//! * `access`: who may do what; `clients`: who can log in (`users`), and how much they may use (`quotas`).
//! * `authorizer`: what is hidden from this principal; `validation`: what the controller would reject.
//! * `logs`: how much is in topics; `layout`: which broker has what; `replicas`: gives it to others;
//!   `progress`: how far that is.
//! * `throttles`: how fast replicas are copied; `stakes`: how many records a step can delete.
//! * `usable`: waits until every broker knows of a change.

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
mod broker;
mod silence;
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
mod pulse;
mod usable;

pub(crate) use answer::Answer;
pub(crate) use broker::probe;
pub(crate) use configs::Changed;
pub(crate) use copy::{Destination, Fingerprints, Records};
pub(crate) use follow::Members;
pub(crate) use memory::{Line, Writer, is_refusal, now};
pub(crate) use pulse::Beats;
pub(crate) use replicas::Place;
pub use silence::SilentBroker;
pub(crate) use silence::silent;
pub(crate) use topics::TopicToCreate;
pub(crate) use users::{Credential, CredentialChange};
pub(crate) use validation::Validation;

use answer::reason;

/// The id that clients show to brokers, for their logs and quotas.
const CLIENT_ID: &str = "topology-provision";

/// An open connection to a cluster.
pub(crate) struct Cluster {
    kafka: Kafka,
    admin: Arc<AdminClient>,
    timeouts: Timeouts,
    /// Who this connection is to the authorizer, as far as its login tells.
    principal: String,
}

impl Cluster {
    /// Connects and reads the metadata of every topic.
    pub(crate) async fn connect(connection: &Connection) -> Result<Self, Error> {
        let timeouts = connection.timeouts;
        broker::check_certificates(&connection.security)?;
        let mut builder = Kafka::builder(connection.bootstrap_servers.join(","))
            .client_id(CLIENT_ID)
            .request_timeout(timeouts.request)
            .connect_timeout(timeouts.request);
        if let Some(auth) = broker::auth(&connection.security) {
            builder = builder.security(auth);
        }
        let kafka = match timeout(timeouts.call, builder.connect()).await {
            Ok(Ok(kafka)) => kafka,
            Ok(Err(error)) => return Err(broker::unreachable(connection, Some(&error)).await),
            Err(_) => return Err(broker::unreachable(connection, None).await),
        };
        let admin = Arc::new(kafka.admin().default_api_timeout(timeouts.call));
        Ok(Self { kafka, admin, timeouts, principal: authorizer::principal(&connection.security) })
    }

    /// The id of the cluster.
    pub(crate) fn id(&self) -> String {
        krafka::__private::kafka_metadata(&self.kafka).cluster_id().unwrap_or_default()
    }

    /// How long answers may take.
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

    /// How long one whole operation may take.
    fn call_timeout(&self) -> Duration {
        self.timeouts.call
    }
}

/// The results of a request by the names of its items.
type ItemResults = Result<HashMap<String, Result<(), KrafkaError>>, KrafkaError>;

fn answer_for(name: &str, result: &mut ItemResults) -> Answer {
    Answer::of(result_for(name, result))
}

/// What became of one item of a request: the call's own failure is the result of all.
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
