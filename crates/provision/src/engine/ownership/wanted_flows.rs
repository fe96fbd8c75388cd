//! Writes the record of a [wanted flow](crate::resource::ownership::wanted_flows).

use crate::client::cluster::Cluster;
use crate::client::connection::Connection;
use crate::model::error::Error;
use crate::resource::ownership::wanted_flows::entry;

/// Stores the digest of the wanted flow of a group.
///
/// # Errors
///
/// If the ownership topic cannot be written.
pub async fn store_wanted_digest(connection: &Connection, group: &str, digest: &str) -> Result<(), Error> {
    let cluster = Box::pin(Cluster::connect(connection)).await?;
    Box::pin(cluster.append(vec![entry(group, digest)], "record a flow")).await
}
