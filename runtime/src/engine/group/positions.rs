//! The offsets at which assigned partitions continue.
//!
//! The client would ask for them itself. But a position that a transaction may still move is answered with "not yet", and when the
//! group rebalances meanwhile, librdkafka (2.16, `rd_kafka_assignment_apply_offsets`) takes that for "none" and reads the partition
//! from its beginning. So the member asks, and gives the client offsets. It takes part in no rebalance until it has them: for as
//! long as brokers leave the transaction of a dead process open, or the group's coordinator is away.
//!
//! Every member has to know the offsets, to notice a gap before the first record. A stateful processor also recovers missing ones.

use std::thread;
use std::time::Duration;

use rdkafka::consumer::Consumer as _;
use rdkafka::error::{KafkaResult, RDKafkaErrorCode};
use rdkafka::topic_partition_list::{Offset, TopicPartitionList};

use super::checkpointer::GroupOffset;
use super::member::Client;
use crate::service::Shutdown;
use crate::service::readiness::Need;

/// How long one question may take, and the pause before the next.
const PATIENCE: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(50);

/// Gives each partition its committed position, or its beginning. Blocks until it has them, or the service ends.
pub(super) fn fill(client: &Client, partitions: &mut TopicPartitionList, ending: &Shutdown) {
    let member = client.context();
    while partitions.count() > 0 && !ending.is_set() {
        let Err(error) = try_to_fill(client, partitions) else { return };
        let cause = match error.rdkafka_error_code() {
            // The client asks again by itself until its time is up.
            Some(RDKafkaErrorCode::UnstableOffsetCommit | RDKafkaErrorCode::OperationTimedOut) => {
                "a transaction with them is still open, or the group's coordinator is away".to_owned()
            }
            _ => error.to_string(),
        };
        let reason = format!("waiting for the positions of partitions: {cause}");
        if member.readiness.waits(Need::Group, &reason) {
            tracing::warn!(group = member.group, "{reason}");
        }
        thread::sleep(PAUSE);
    }
}

/// Where the position of a single partition is refused for good, the client asks again and says why.
fn try_to_fill(client: &Client, partitions: &mut TopicPartitionList) -> KafkaResult<()> {
    let mut offsets = Vec::new();
    for told in client.committed_offsets(partitions.clone(), PATIENCE)?.elements() {
        match told.error() {
            Err(error) if error.rdkafka_error_code() == Some(RDKafkaErrorCode::UnstableOffsetCommit) => {
                return Err(error);
            }
            Err(_) => partitions.set_partition_offset(told.topic(), told.partition(), Offset::Stored)?,
            Ok(()) => offsets.push(GroupOffset::of(&told)),
        }
    }
    if let Some(checkpointer) = &client.context().checkpointer {
        checkpointer.recover(&mut offsets)?;
    }
    for GroupOffset { topic, partition, offset, .. } in offsets {
        partitions.set_partition_offset(&topic, partition, offset.map_or(Offset::Beginning, Offset::Offset))?;
    }
    Ok(())
}
