//! A mock schema registry that has one schema, and that a test can take down.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use topology_tests::mock_server::{MockServer, Response};

/// The id that the registry returns for every schema.
pub(crate) const ID: u8 = 7;

/// A running mock registry. It responds with 503 until [`set_up`](Self::set_up) is called.
pub(crate) struct MockRegistry {
    server: MockServer,
    is_up: Arc<AtomicBool>,
}

impl MockRegistry {
    pub(crate) fn start() -> Self {
        let is_up = Arc::new(AtomicBool::new(false));
        let state = Arc::clone(&is_up);
        let server = MockServer::start(move |_| {
            let is_up = state.load(Ordering::Relaxed);
            Some(if is_up { Response::new(200, format!(r#"{{"id":{ID}}}"#)) } else { Response::new(503, "{}") })
        });
        Self { server, is_up }
    }

    pub(crate) fn url(&self) -> &str {
        &self.server.url
    }

    pub(crate) fn set_up(&self, is_up: bool) {
        self.is_up.store(is_up, Ordering::Relaxed);
    }
}
