//! Detects a log that was truncated below a live tail, and has grown past its position before the next fetch.
//!
//! Only a new leader truncates records that a consumer has seen, and it writes with a new epoch. So when the epoch
//! changes, the tail checks that the last offset which it read before still has its old one.

use std::time::Duration;

use provision::log::{FetchPosition, LogError, Visibility};
use tokio::time::timeout;

use super::LogScan;

/// A check that takes longer is repeated later, so that it does not hold up the tail.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// A broker returns a whole batch, whatever the limit.
const CHECK_BYTES: i32 = 1024;

/// Offsets that a tail has read in one partition, each with its leader epoch.
#[derive(Default)]
pub(super) struct Epochs {
    last: Option<(i64, i32)>,
    /// The last offset of each earlier epoch that has not been checked yet.
    unchecked: Vec<(i64, i32)>,
}

impl Epochs {
    pub(super) fn advance(&mut self, offset: i64, epoch: i32) {
        self.unchecked.extend(self.last.replace((offset, epoch)).filter(|(_, previous)| *previous != epoch));
    }

    /// Completes the next check, and returns whether the offset was overwritten. `found` is `None` if it was deleted.
    fn check(&mut self, found: Option<i32>) -> bool {
        self.unchecked.pop().zip(found).is_some_and(|((_, epoch), found)| epoch != found)
    }
}

impl LogScan {
    /// Fails a partition whose log no longer has what was read from it.
    pub(crate) async fn check_epochs(&mut self) {
        for partition in &mut self.partitions {
            let (Some(&(offset, _)), Some(leader)) = (partition.epochs.unchecked.last(), partition.leader) else {
                continue;
            };
            let position = [FetchPosition { partition: partition.id.clone(), offset, max_bytes: CHECK_BYTES }];
            let fetch = self.client.fetch(leader, &position, Visibility::All, CHECK_BYTES);
            let Ok(response) = timeout(CHECK_TIMEOUT, fetch).await else { return };
            let found = match response.ok().and_then(|mut partitions| partitions.pop()) {
                Some(Ok(fetched)) => fetched.epoch_at(offset),
                Some(Err(LogError::OutOfRange)) => None,
                _ => continue,
            };
            if partition.epochs.check(found) {
                partition.abandon(LogError::Permanent(format!(
                    "partition {} was truncated or recreated: offset {offset} has been written again since the tail \
                     read it; start the tail again",
                    partition.id.1
                )));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_epoch_is_a_truncation_only_if_it_has_replaced_what_was_read() {
        for (found, is_truncated) in [(Some(1), false), (None, false), (Some(2), true)] {
            let mut epochs = Epochs::default();
            for (offset, epoch) in [(4, 1), (9, 1), (12, 2), (15, 2)] {
                epochs.advance(offset, epoch);
            }
            assert_eq!(epochs.unchecked, [(9, 1)]);
            assert_eq!((epochs.check(found), epochs.unchecked.len()), (is_truncated, 0));
        }
    }
}
