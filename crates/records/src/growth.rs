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

/// How often the cluster is asked.
const INTERVAL: Duration = Duration::from_secs(2);

/// The partitions that a topic gets from now on.
#[derive(Debug)]
pub(crate) struct Growth(UnboundedReceiver<PartitionId>);

impl Growth {
    /// `known` are those that it has.
    pub(crate) fn of(cluster: &Cluster, topic: &str, known: BTreeSet<i32>) -> Result<Self, Error> {
        let (partitions, topic) = (Partitions::connect(cluster, None)?, topic.to_owned());
        let (sender, receiver) = unbounded_channel();
        thread::spawn(move || watch(&partitions, &topic, known, &sender));
        Ok(Self(receiver))
    }

    /// The next one. Cancel-safe.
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
        thread::sleep(INTERVAL);
    }
}
