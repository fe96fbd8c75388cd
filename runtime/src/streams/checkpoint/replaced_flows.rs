//! Records the flows that a migration has replaced, so that an old instance that restarts does not migrate back.
//!
//! The record is in partition 0 of each migrated changelog, and lists the digests of the flows that had stopped at the
//! savepoint.

use std::collections::{BTreeMap, BTreeSet};

use rdkafka::error::KafkaResult;

use super::recovery::Recovery;
use super::rewrite::CheckpointRecord;

/// Earlier releases skip keys with the prefix of checkpoints. The number is the format version.
const KEY: &[u8] = b"\xff\xfftopology-offsets-replaced1";

impl Recovery {
    /// Whether the last migration of any changelog has replaced the flow with this digest. Blocks.
    pub(crate) fn is_replaced(&self, flow: u32) -> KafkaResult<bool> {
        Ok(self.first_partition_values(KEY)?.values().any(|value| lists(value, flow)))
    }

    /// The value of a key with the prefix of checkpoints, in each changelog whose partition 0 has one. Blocks.
    pub(crate) fn first_partition_values(&self, key: &[u8]) -> KafkaResult<BTreeMap<&'static str, Vec<u8>>> {
        let scan = self.read_some(&self.layout.changelogs, |_| false)?;
        let value = |changelog: &&'static str| {
            Some((*changelog, scan.values(changelog, key).find(|it| !it.is_empty())?.to_vec()))
        };
        Ok(self.layout.changelogs.iter().filter_map(value).collect())
    }
}

/// The record that a migration of this changelog has replaced these flows.
pub(crate) fn record(changelog: &'static str, flows: &BTreeSet<u32>) -> CheckpointRecord {
    let digests: Vec<String> = flows.iter().map(u32::to_string).collect();
    CheckpointRecord { changelog, partition: 0, key: KEY.to_vec(), value: Some(digests.join(" ").into_bytes()) }
}

fn lists(value: &[u8], flow: u32) -> bool {
    String::from_utf8_lossy(value).split(' ').any(|digest| digest.parse() == Ok(flow))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::streams::checkpoint::format::OffsetCheckpoint;
    use crate::streams::checkpoint::is_reserved;

    #[test]
    fn format_1_is_neither_state_nor_a_checkpoint() {
        let CheckpointRecord { key, value, .. } = record("changelog", &BTreeSet::from([7, 12]));
        assert_eq!((&key[..], value.as_deref()), (&b"\xff\xfftopology-offsets-replaced1"[..], Some(&b"7 12"[..])));
        assert!(is_reserved(&key) && OffsetCheckpoint::read(b"7 12").is_err());
        assert_eq!([7, 12, 1].map(|flow| lists(b"7 12", flow)), [true, true, false]);
    }
}
