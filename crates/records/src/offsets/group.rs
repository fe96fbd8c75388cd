//! Reads and deletes the offsets of a group whose metadata carries messages.

use std::collections::BTreeMap;

use auth::kafka::Authenticated;
use rdkafka::admin::{AdminClient, AdminOptions};
use rdkafka::consumer::Consumer as _;
use rdkafka::error::KafkaError;
use rdkafka::{Offset, TopicPartitionList};

use crate::cluster::{Cluster, Error, ErrorCollector, REQUEST_TIMEOUT};
use crate::partitions::{PartitionId, Partitions};

/// The committed offset and its metadata, for each of these partitions in which the client's group has one.
pub fn committed(
    group: &Partitions,
    partitions: &[PartitionId],
) -> Result<BTreeMap<PartitionId, (i64, String)>, Error> {
    let failed = |error| group.errors.error("return the committed offsets", error);
    let mut request = TopicPartitionList::with_capacity(partitions.len());
    for (topic, partition) in partitions {
        request.add_partition(topic, *partition);
    }
    let mut found = BTreeMap::new();
    for element in group.client.committed_offsets(request, REQUEST_TIMEOUT).map_err(failed)?.elements() {
        element.error().map_err(failed)?;
        if let Offset::Offset(offset) = element.offset() {
            found.insert((element.topic().to_owned(), element.partition()), (offset, element.metadata().to_owned()));
        }
    }
    Ok(found)
}

/// Whether the principal lacks an ACL on a group, or on the topic of an offset.
pub fn is_denied(error: &Error) -> bool {
    error.is_group_unauthorized() || error.is_unauthorized()
}

/// Deletes a group without members, and its offsets.
pub async fn delete_group(cluster: &Cluster, group: &str) -> Result<(), Error> {
    let errors = ErrorCollector::default();
    let failed = |error| errors.error(format!("delete group `{group}`"), error);
    let admin: Authenticated<AdminClient<ErrorCollector>> =
        cluster.config().create_with_context(errors.clone()).map_err(failed)?;
    let options = AdminOptions::new().request_timeout(Some(REQUEST_TIMEOUT));
    let results = admin.delete_groups(&[group], &options).await.map_err(failed)?;
    results.into_iter().try_for_each(|result| result.map(drop).map_err(|(_, code)| failed(KafkaError::AdminOp(code))))
}
