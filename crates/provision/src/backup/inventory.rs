//! Lists what `topology import` needs besides the resources of a cluster.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::client::registry::Client;
use crate::client::registry::wire::{Config, Refusal, SchemaVersion};
use crate::model::error::Error;
use crate::resource::ownership::ClaimLog;

/// The settings and the versions of each subject and alias.
pub type SubjectInventory = BTreeMap<String, (Config, Vec<SchemaVersion>)>;

/// Reads the subjects in the context of the client's URL, or else in all contexts. Unlike an archive, it has no modes,
/// which saves a request for each subject.
pub fn subjects(client: &Client) -> Result<SubjectInventory, Refusal> {
    let has_contexts = !client.several_contexts()?.is_empty();
    client.every_subject(if has_contexts { ":*:" } else { "" })
}

/// The names of the consumer groups and the manifests that this principal can see.
pub async fn applications(connection: &Connection) -> Result<BTreeSet<String>, Error> {
    let cluster = Cluster::connect(connection).await?;
    let mut names = cluster.group_names().await?;
    if let ClaimLog::Told(claims) = cluster.claims("").await?.log {
        names.extend(claims.values().map(|claim| claim.manifest.clone()));
    }
    Ok(names)
}
