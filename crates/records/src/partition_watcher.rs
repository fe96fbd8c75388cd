//! Detects partitions that are added to a topic while it is read.
//!
//! The client does not report new partitions, so a thread polls the metadata over a separate connection. The thread
//! exits soon after its receiver is dropped.

use std::collections::BTreeSet;
use std::thread;
use std::time::Duration;

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::cluster::{Cluster, Error};
use crate::partitions::{PartitionId, Partitions};

/// The interval between metadata requests.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Receives the partitions that are added to a topic.
#[derive(Debug)]
pub(crate) struct PartitionWatcher(UnboundedReceiver<PartitionId>);

impl PartitionWatcher {
    /// Starts watching `topic` for partitions that are not in `known`.
    pub(crate) fn start(cluster: &Cluster, topic: &str, known: BTreeSet<i32>) -> Result<Self, Error> {
        let (partitions, topic) = (Partitions::connect(cluster, None)?, topic.to_owned());
        let (sender, receiver) = unbounded_channel();
        thread::spawn(move || watch(&partitions, &topic, known, &sender));
        Ok(Self(receiver))
    }

    /// Waits for the next new partition. Cancellation safe.
    pub(crate) async fn next(&mut self) -> PartitionId {
        match self.0.recv().await {
            Some(partition) => partition,
            None => std::future::pending().await,
        }
    }
}

fn watch(partitions: &Partitions, topic: &str, mut known: BTreeSet<i32>, sender: &UnboundedSender<PartitionId>) {
    while !sender.is_closed() {
        // A failed request is retried at the next poll. The reader reports connection errors itself.
        for partition in partitions.of(topic).ok().flatten().unwrap_or_default() {
            if known.insert(partition) {
                sender.send((topic.to_owned(), partition)).ok();
            }
        }
        thread::sleep(POLL_INTERVAL);
    }
}
