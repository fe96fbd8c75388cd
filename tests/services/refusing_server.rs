//! An HTTP server or proxy that records each request and refuses it, with the request's headers in the error.

use std::sync::{Arc, Mutex};

use serde_json::json;
use topology_tests::mock_server::{MockServer, Request, Response};
use topology_tests::poll;

/// The secret that no output may contain. The server's redirects have it in their query string.
pub(crate) const MARKER: &str = "s3cret-marker";

pub(crate) struct RefusingServer {
    /// `host:port`.
    pub(crate) address: String,
    requests: Arc<Mutex<String>>,
}

impl RefusingServer {
    pub(crate) fn start(status: u16) -> Self {
        let requests = Arc::<Mutex<String>>::default();
        let recorded = Arc::clone(&requests);
        let server = MockServer::start(move |Request { head, .. }| {
            recorded.lock().expect("the lock is not poisoned").push_str(head);
            let is_trace = head.contains("/v1/traces");
            let body = if is_trace { json!({}) } else { json!({ "error_code": status, "message": head }) };
            Some(Response::new(status, body.to_string()).header("Location", &format!("/login?token={MARKER}")))
        });
        Self { address: server.address.to_string(), requests }
    }

    /// The heads of the requests since the last call.
    pub(crate) fn take(&self) -> String {
        std::mem::take(&mut self.requests.lock().expect("the lock is not poisoned"))
    }

    /// Waits for a request whose head contains all of `parts`.
    #[track_caller]
    pub(crate) fn wait_for(&self, parts: &[&str]) {
        poll::until(&format!("a request has {parts:?}"), 60, || {
            let heads = self.take();
            let found = heads.split("\r\n\r\n").any(|head| parts.iter().all(|part| head.contains(part)));
            if found { Ok(()) } else { Err(heads) }
        });
    }
}
