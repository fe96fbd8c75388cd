//! The stop signal of a service: a flag that is set once, never cleared, and shared by all clones.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::watch;

/// A shared flag that can be polled and awaited.
#[derive(Clone, Debug)]
pub(crate) struct StopSignal(Arc<StopFlag>);

#[derive(Debug)]
struct StopFlag {
    /// Tasks poll the flag for each record, and reading the channel would take a lock.
    is_set: AtomicBool,
    channel: watch::Sender<bool>,
}

impl StopSignal {
    pub(crate) fn new() -> Self {
        Self(Arc::new(StopFlag { is_set: AtomicBool::new(false), channel: watch::Sender::new(false) }))
    }

    pub(crate) fn set(&self) {
        self.0.is_set.store(true, Ordering::Release);
        self.0.channel.send_replace(true);
    }

    pub(crate) fn is_set(&self) -> bool {
        self.0.is_set.load(Ordering::Acquire)
    }

    /// Resolves when the flag is set, or immediately if it already is. Cancel-safe.
    pub(crate) async fn wait(&self) {
        // `wait_for` fails only when the sender is gone, and `self` holds it.
        self.0.channel.subscribe().wait_for(|stop_signal| *stop_signal).await.ok();
    }
}
