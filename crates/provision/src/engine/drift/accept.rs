//! Accepts drift, by storing the current state of topics and subjects as their baselines.

use std::collections::BTreeSet;

use super::{Drift, Drifted, Inspection};
use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::model::drift::Fate;
use crate::model::error::Error;
use crate::resource::Claimed;
use crate::resource::connector::active_topics::{self, ACTIVE_TOPICS};
use crate::resource::ownership::baseline::entry;
use crate::resource::state::Desired;

/// The result of [`accept`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Acceptance {
    /// The accepted changes. A resource that had no baseline has no changed settings.
    pub accepted: Vec<Drifted>,
    /// The names of which the manifest owns no topic or subject. If there are any, nothing was accepted.
    pub unknown: Vec<String>,
    /// The drift that remains.
    pub remaining: Drift,
}

/// Accepts the current ACLs of the named topics, and the current versions and settings of the named subjects. If `names`
/// is empty, it does so for all that the manifest owns. For a connector with undeclared active topics, it resets their list.
///
/// # Errors
///
/// As for [`drift`](super::drift), and if the ownership topic cannot be written.
pub async fn accept(connection: &Connection, desired: &Desired, names: &BTreeSet<String>) -> Result<Acceptance, Error> {
    let mut inspection = Box::pin(Inspection::of(connection, desired)).await?;
    let owned: BTreeSet<&String> =
        inspection.claims.log.removed(&inspection.nothing).filter_map(|(claimed, _)| claimed.name()).collect();
    let unknown: Vec<String> =
        names.iter().filter(|name| !owned.contains(name) && !desired.connectors.contains_key(*name)).cloned().collect();
    let mut accepted = Vec::new();
    let mut entries = Vec::new();
    let mut connectors = Vec::new();
    for (claimed, check) in &mut inspection.checks {
        if let Claimed::Connector(name) = claimed
            && unknown.is_empty()
            && (names.is_empty() || names.contains(name))
            && check.differences.remove(ACTIVE_TOPICS).is_some()
        {
            connectors.push(name.clone());
        }
        let is_named = names.is_empty() || claimed.name().is_some_and(|name| names.contains(name));
        let Some(current) = check.current.as_ref().filter(|_| is_named && unknown.is_empty()) else { continue };
        entries.push(entry(claimed, Some(current)));
        let settings = std::mem::take(&mut check.differences);
        if check.unreadable.take().is_some() || !settings.is_empty() {
            accepted.push(Drifted { claimed: claimed.clone(), fate: Fate::Changed { settings } });
        }
    }
    active_topics::reset(connection, connectors).await?;
    if !entries.is_empty() {
        Cluster::connect(connection).await?.append(entries, "store the baselines for `drift`").await?;
    }
    Ok(Acceptance { accepted, unknown, remaining: inspection.compare(desired) })
}
