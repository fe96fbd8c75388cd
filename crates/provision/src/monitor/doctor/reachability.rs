//! Logs in to every broker, and tells a slow login from a broker that does not respond.
//!
//! A login takes several round trips, and concurrent TLS handshakes and SCRAM hashes compete for the client's CPU. A
//! slow network or a busy client delays all logins alike, so a broker times out only when it falls behind the others.

use std::collections::BTreeMap;

use krafka::__private::protocol::MetadataResponse;
use krafka::error::KrafkaError;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::client::cluster::errors::reason;
use crate::client::cluster::{Cluster, broker};
use crate::client::connection::Connection;
use crate::model::error::Reason;
use crate::monitor::unresponsive::SilentBroker;

/// The brokers that fail, or that are still silent one request timeout after the last response of another.
pub(super) async fn silent(cluster: &Cluster, connection: &Connection) -> Vec<SilentBroker> {
    let mut silent = BTreeMap::new();
    let mut logins = JoinSet::new();
    for broker in krafka::__private::kafka_metadata(&cluster.kafka).brokers() {
        let id = broker.id();
        let server = broker.address().to_owned();
        let login = Box::pin(log_in(server.clone(), connection.clone()));
        logins.spawn(async move { (id, login.await) });
        silent.insert(id, SilentBroker { id: Some(id), server, is_controller: false, reason: Reason::Timeout });
    }
    let mut controller = None;
    let mut deadline = Instant::now() + connection.timeouts.call;
    while let Ok(Some(login)) = timeout_at(deadline, logins.join_next()).await {
        match login.expect("a login neither panics nor is cancelled while it is awaited") {
            (id, Ok(metadata)) => {
                silent.remove(&id);
                controller = Some(metadata.controller_id);
                deadline = Instant::now() + connection.timeouts.request;
            }
            (id, Err(error)) => {
                silent.entry(id).and_modify(|broker| broker.reason = reason(&error));
            }
        }
    }
    silent.into_values().map(|broker| SilentBroker { is_controller: broker.id == controller, ..broker }).collect()
}

async fn log_in(server: String, connection: Connection) -> Result<MetadataResponse, KrafkaError> {
    let open = Box::pin(broker::connect(&server, &connection, connection.timeouts.call)).await?;
    broker::metadata(&open, Vec::new()).await
}
