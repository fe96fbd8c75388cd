//! Places the replicas of new partitions. Leaders rotate over racks and brokers, and replicas spread over as many racks
//! as possible.

use std::collections::BTreeMap;

use kafka_protocol::error::ResponseError;

use crate::api::machine::Machine;
use crate::protocol::api_error::ApiError;

/// The brokers of one rack.
#[derive(Debug, Default)]
struct Rack {
    alive: Vec<i32>,
    down: Vec<i32>,
}

/// The brokers of the cluster, by rack.
#[derive(Debug)]
pub(crate) struct Placement {
    racks: Vec<Rack>,
    brokers: usize,
}

impl Placement {
    pub(crate) fn of(machine: &Machine) -> Self {
        let mut racks: BTreeMap<Option<&str>, Rack> = BTreeMap::new();
        for broker in machine.metadata.brokers.values() {
            let rack = racks.entry(broker.rack.as_deref()).or_default();
            if broker.alive { &mut rack.alive } else { &mut rack.down }.push(broker.id);
        }
        Self { racks: racks.into_values().collect(), brokers: machine.metadata.brokers.len() }
    }

    /// Assigns replicas to new partitions, starting at the round-robin position `start`. The first replica of each
    /// partition is its preferred leader, and is a live broker.
    ///
    /// # Errors
    ///
    /// Fails if there are fewer brokers than replicas, or no broker is alive.
    pub(crate) fn place(&self, start: usize, partitions: usize, factor: usize) -> Result<Vec<Vec<i32>>, ApiError> {
        let reject = |why: String| {
            let message = format!("Unable to replicate the partition {factor} time(s): {why}");
            Err(ApiError::new(ResponseError::InvalidReplicationFactor, message))
        };
        if self.racks.iter().all(|rack| rack.alive.is_empty()) {
            return reject("All brokers are currently fenced, or have all their log directories cordoned.".to_owned());
        }
        if factor > self.brokers {
            return reject(format!(
                "The target replication factor of {factor} cannot be reached because only {} broker(s) are registered \
                 or some brokers have all their log directories cordoned.",
                self.brokers
            ));
        }
        Ok((0..partitions).map(|partition| self.replicas(start.wrapping_add(partition), factor)).collect())
    }

    fn replicas(&self, turn: usize, factor: usize) -> Vec<i32> {
        let mut replicas = round_robin(self.racks.iter().map(|rack| &rack.alive).collect(), turn);
        replicas.extend(round_robin(self.racks.iter().map(|rack| &rack.down).collect(), turn));
        replicas.truncate(factor);
        replicas
    }
}

/// Orders brokers by taking one from each rack in turn. As `turn` grows, the first rack rotates, and after each full
/// cycle so does the first broker in each rack.
fn round_robin(mut racks: Vec<&Vec<i32>>, turn: usize) -> Vec<i32> {
    racks.retain(|rack| !rack.is_empty());
    let (count, max) = (racks.len(), racks.iter().map(|rack| rack.len()).max().unwrap_or(0));
    let mut brokers = Vec::new();
    for round in 0..max {
        for step in 0..count {
            let rack = racks[(turn + step) % count];
            if round < rack.len() {
                brokers.push(rack[(turn / count + round) % rack.len()]);
            }
        }
    }
    brokers
}
