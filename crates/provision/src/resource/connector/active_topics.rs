//! Compares the topics that a connector has used, as its workers track them, with those that it declares.
//!
//! A worker lists a topic until the list is reset, so a change of the connector and `drift --accept` reset it. A topic
//! that is still in use returns with its next record.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use topology::internal::ir::{Connector, ConnectorKind, Topology};

use super::client::{ConnectClient, MAX_REQUESTS, path};
use super::model::{DesiredConnector, SetConnector};
use crate::client::connection::Connection;
use crate::client::registry::transport::{Retry, Transport};
use crate::model::config::Override;
use crate::model::error::Error;
use crate::resource::state::{Desired, Observed};

/// The name of the difference in a drift report.
pub(crate) const ACTIVE_TOPICS: &str = "active topics";

#[derive(Deserialize)]
struct ActiveTopics {
    topics: BTreeSet<String>,
}

/// The declared topics of a connector; `None` if its configuration names them all, so that `lint` has compared them.
pub(super) fn expected(topology: &Topology, connector: &Connector) -> Option<BTreeSet<String>> {
    let is_known = match connector.kind {
        ConnectorKind::Source => connector.capture.is_some() || topology.source_model(connector).is_complete,
        ConnectorKind::Sink => connector.setting("topics.regex").is_none(),
    };
    (!is_known).then(|| connector.topics.iter().map(|topic| topology[topic.value].name.to_string()).collect())
}

/// The connectors that have used an existing topic which they do not declare, each with its declared topics and with all of them.
pub(crate) async fn differences(
    connection: &Connection,
    desired: &Desired,
    observed: &Observed,
) -> Result<Vec<(String, Override)>, Error> {
    // An edit of the manifest that is not applied yet is no drift.
    let is_applied = |name: &str, declared: &DesiredConnector| {
        let mut config = declared.config.iter().filter(|(key, _)| *key != Connector::MANIFEST_KEY);
        observed.connect.get(name).is_some_and(|seen| {
            config.all(|(key, value)| seen.definition.setting(key).is_none_or(|it| it == value.written()))
        })
    };
    let applied = desired.connectors.iter().filter(|(name, declared)| is_applied(name, declared));
    let compared: Vec<_> =
        applied.filter_map(|(name, declared)| Some((name.clone(), declared.topics.clone()?))).collect();
    if compared.is_empty() {
        return Ok(Vec::new());
    }
    let Some(client) = ConnectClient::of(connection)? else { return Ok(Vec::new()) };
    let names = compared.iter().map(|(name, _)| name.clone()).collect();
    let mut active = for_each(&client, names, ConnectClient::active_topics).await?;
    for topics in &mut active {
        topics.retain(|topic| observed.topics.contains_key(topic));
    }
    let list =
        |topics: &BTreeSet<String>| format!("[{}]", topics.iter().map(String::as_str).collect::<Vec<_>>().join(", "));
    let differing = compared.into_iter().zip(active).filter(|((_, declared), active)| !active.is_subset(declared));
    let differences = differing.map(|((name, declared), active)| {
        (name, Override { before: Some(list(&declared)), after: Some(list(&(&declared | &active))), default: None })
    });
    Ok(differences.collect())
}

/// Empties the lists of these connectors.
pub(crate) async fn reset(connection: &Connection, names: Vec<String>) -> Result<(), Error> {
    if !names.is_empty()
        && let Some(client) = ConnectClient::of(connection)?
    {
        for_each(&client, names, ConnectClient::reset_active_topics).await?;
    }
    Ok(())
}

/// The connector of a step that may end its use of a topic.
pub(super) fn outdated_by(change: &SetConnector) -> Option<String> {
    let after = change.after.as_ref().filter(|_| !change.adds() && !change.restarts())?;
    (after.kind == ConnectorKind::Source || after.setting("topics.regex").is_some()).then(|| change.connector.clone())
}

/// Sends a request about each connector. Stops at the first failure, since each further batch might wait for its timeout.
async fn for_each<R: Send + 'static>(
    client: &ConnectClient,
    names: Vec<String>,
    request: fn(&ConnectClient, &str) -> Result<R, Error>,
) -> Result<Vec<R>, Error> {
    let mut responses = Vec::new();
    for batch in names.chunks(MAX_REQUESTS) {
        let mut requests = Vec::new();
        for name in batch {
            let client = client.clone();
            let name = name.clone();
            requests.push(move || request(&client, &name));
        }
        for response in Transport::concurrently(MAX_REQUESTS, requests).await {
            responses.push(response?);
        }
    }
    Ok(responses)
}

impl ConnectClient {
    /// The topics that a connector has used; empty if the workers do not track them.
    pub(super) fn active_topics(&self, name: &str) -> Result<BTreeSet<String>, Error> {
        match self.request::<BTreeMap<String, ActiveTopics>>("GET", &path(name, "/topics"), None) {
            Ok(listed) => Ok(listed.into_values().flat_map(|active| active.topics).collect()),
            Err(refusal) if matches!(refusal.status, 200..=499 | 501) => Ok(BTreeSet::new()),
            Err(refusal) => Err(self.error_about(name, "list the topics of", refusal)),
        }
    }

    fn reset_active_topics(&self, name: &str) -> Result<(), Error> {
        let response = self.transport.text("PUT", &path(name, "/topics/reset"), None, Retry::Never);
        response.map(drop).map_err(|refusal| self.error_about(name, "reset the active topics of", refusal))
    }
}
