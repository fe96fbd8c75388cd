//! The stop signal of a service: a flag that is set once, never cleared, and shared by all clones.

use std::sync::Arc;

use tokio::sync::watch;

/// A shared flag that can be polled and awaited.
#[derive(Clone, Debug)]
pub(crate) struct StopSignal(Arc<watch::Sender<bool>>);

impl StopSignal {
    pub(crate) fn new() -> Self {
        Self(Arc::new(watch::Sender::new(false)))
    }

    pub(crate) fn set(&self) {
        self.0.send_replace(true);
    }

    pub(crate) fn is_set(&self) -> bool {
        *self.0.borrow()
    }

    /// Resolves when the flag is set, or immediately if it already is. Cancel-safe.
    pub(crate) async fn wait(&self) {
        // `wait_for` fails only when the sender is gone, and `self` holds it.
        self.0.subscribe().wait_for(|stop_signal| *stop_signal).await.ok();
    }
}
