//! Publishes the request for a savepoint, and renews it until it is dropped.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use codec::internal::savepoint::{self, Request};
use records::internal::{committed, delete_group, is_denied};
use records::partitions::{PartitionId, Partitions};
use tokio::time::sleep;

use crate::context::{ClusterContext, Group};
use crate::failure::Failure;
use crate::interrupt;

const RENEWAL_INTERVAL: Duration = Duration::from_millis(250);
/// A request that does not change for this long was left by a command that has died.
const ABANDONED_AFTER: Duration = Duration::from_secs(3);

/// A request that the instances follow.
#[derive(Debug)]
pub(super) struct Lease {
    /// The client of the group that carries the messages.
    pub(super) messages: Arc<Partitions>,
    pub(super) request: Request,
    /// `None` withdraws the request.
    requests: Sender<Option<Request>>,
    thread: Option<JoinHandle<()>>,
}

impl Lease {
    /// Requests that the sources stop at once. Returns `None` if the ACLs do not allow that.
    pub(super) async fn acquire(
        context: &ClusterContext,
        group: &Group,
        changelogs: Vec<String>,
    ) -> Result<Option<Self>, Failure> {
        let id = savepoint::group(group.id());
        let messages = Arc::new(Partitions::connect(&context.cluster, Some(&id))?);
        let offsets = changelogs.into_iter().map(|topic| ((topic, 0), 0)).collect();
        let writer = RequestWriter { messages: Arc::clone(&messages), offsets };
        // The time only distinguishes these rounds from those of earlier commands.
        let request = Request { round: records::timestamp::ago(Duration::ZERO), until: None };
        let written = match writer.is_taken().await {
            Ok(true) => {
                return Err(Failure::environment(format!("another command holds a savepoint of `{}`", group.name()))
                    .help("wait until that command has ended, and run this one again; nothing was changed"));
            }
            free => free.and_then(|_| writer.write(&request.to_metadata(0))),
        };
        match written {
            Err(error) if is_denied(&error) => return Ok(None),
            written => written?,
        }
        let (requests, receiver) = mpsc::channel();
        let cluster = context.cluster.clone();
        let thread = thread::spawn(move || {
            writer.renew(request, &receiver);
            // If these steps fail, the lease and the offsets expire. The pause lets the last answers arrive, which
            // would create the group again.
            writer.write("withdrawn").ok();
            thread::sleep(RENEWAL_INTERVAL);
            if let Ok(runtime) = interrupt::runtime() {
                runtime.block_on(delete_group(&cluster, &id)).ok();
            }
        });
        Ok(Some(Self { messages, request, requests, thread: Some(thread) }))
    }

    /// Starts the next round; see [`Request::until`].
    pub(super) fn request(&mut self, until: Option<i64>) {
        self.request = Request { round: self.request.round + 1, until };
        self.requests.send(Some(self.request)).ok();
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.requests.send(None).ok();
        if let Some(thread) = self.thread.take() {
            thread.join().ok();
        }
    }
}

struct RequestWriter {
    messages: Arc<Partitions>,
    /// The offsets whose metadata is the request.
    offsets: BTreeMap<PartitionId, i64>,
}

impl RequestWriter {
    /// Whether another command renews a request.
    async fn is_taken(&self) -> Result<bool, records::Error> {
        let partitions: Vec<PartitionId> = self.offsets.keys().cloned().collect();
        let before = committed(&self.messages, &partitions)?;
        if before.values().all(|(_, metadata)| Request::parse(metadata).is_none()) {
            return Ok(false);
        }
        sleep(ABANDONED_AFTER).await;
        Ok(committed(&self.messages, &partitions)? != before)
    }

    fn renew(&self, mut request: Request, requests: &Receiver<Option<Request>>) {
        for renewal in 1..u64::MAX {
            match requests.recv_timeout(RENEWAL_INTERVAL) {
                Ok(Some(next)) => request = next,
                Err(RecvTimeoutError::Timeout) => {}
                Ok(None) | Err(RecvTimeoutError::Disconnected) => return,
            }
            // The next renewal is the retry.
            self.write(&request.to_metadata(renewal)).ok();
        }
    }

    fn write(&self, metadata: &str) -> Result<(), records::Error> {
        self.messages.commit_replacing_metadata(&self.offsets, |_| metadata.to_owned()).map(drop)
    }
}
