//! Reads the progress of partition reassignments.

use super::{Cluster, PartitionId};
use crate::error::Error;
use crate::observed::Reassignment;

impl Cluster {
    /// The partitions that are being reassigned, by topic and number.
    pub(crate) async fn progress(&self) -> Result<Vec<Reassignment>, Error> {
        let running = self.reassignments().await?;
        if running.is_empty() {
            return Ok(Vec::new());
        }
        let ids: Vec<PartitionId> = running.keys().map(|place| (place.topic.clone(), place.partition)).collect();
        let sizes = self.replica_sizes(ids).await;
        let of = |(place, running): (krafka::admin::TopicPartition, krafka::admin::PartitionReassignment)| {
            let (adding, removing) = (&running.adding_replicas, &running.removing_replicas);
            let but = |gone: &[i32]| running.replicas.iter().copied().filter(|id| !gone.contains(id)).collect();
            let has = |id: &i32| sizes.get(&(place.topic.clone(), place.partition))?.get(id).copied();
            let whole = running.replicas.iter().filter(|id| !adding.contains(id)).filter_map(has).max();
            let copied = adding.iter().map(|id| has(id).unwrap_or_default().min(whole.unwrap_or_default())).sum();
            Reassignment {
                before: but(adding),
                after: but(removing),
                copied,
                bytes: whole.unwrap_or_default() * adding.len() as u64,
                topic: place.topic,
                partition: place.partition,
            }
        };
        let mut found: Vec<Reassignment> = running.into_iter().map(of).collect();
        found.sort_by(|one, other| (&one.topic, one.partition).cmp(&(&other.topic, other.partition)));
        Ok(found)
    }
}
