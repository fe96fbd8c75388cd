//! The two setups of this suite: registries on a cluster that the test controls, and a registry with its own cluster.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use serde_json::json;
use tempfile::TempDir;
use topology_tests::binary::{self, Outcome};
use topology_tests::cluster::Cluster;
use topology_tests::registry::Registry;
use topology_tests::{poll, ports};

use crate::client::{Request, Response};
use crate::security;

/// A minimal container has no CA certificates, and a registry that does not use TLS must not need any.
const NO_CA_CERTIFICATES: [(&str, &str); 2] = [("SSL_CERT_FILE", "/nonexistent"), ("SSL_CERT_DIR", "/nonexistent")];

/// Starts a registry without the system's CA certificates, and waits until it is ready.
pub(crate) fn start_registry(servers: &str, flags: &[&str]) -> Registry {
    let registry = spawn_registry(servers, flags);
    registry.wait_ready();
    registry
}

/// Like [`start_registry`], without waiting.
pub(crate) fn spawn_registry(servers: &str, flags: &[&str]) -> Registry {
    Registry::spawn_at(ports::free_address(), servers, flags, &NO_CA_CERTIFICATES)
}

/// Waits until a registry that serves TLS is ready. The client trusts only the CA certificate in `authority`.
pub(crate) fn wait_ready_over_tls(registry: &Registry, authority: &Path) {
    let port = registry.address.port();
    poll::until("the registry is ready", 60, || match security::status("/health/ready", authority, port) {
        Ok(200) => Ok(()),
        other => Err(format!("{other:?}\n{}", registry.log())),
    });
}

pub(crate) fn record(name: &str) -> String {
    json!({ "type": "record", "name": name, "fields": [{ "name": "a", "type": ["null", "int"], "default": null }] })
        .to_string()
}

/// A registry on a cluster of one in-memory broker. Its methods use the raw HTTP client, and accept any status.
#[derive(Debug)]
pub(crate) struct Standalone {
    pub(crate) address: SocketAddr,
    registry: Registry,
    cluster: Arc<(Cluster, TempDir)>,
}

/// The registry that concurrent tests share. It runs as long as one of them holds it.
pub(crate) fn shared() -> Arc<Standalone> {
    static SHARED: Mutex<Weak<Standalone>> = Mutex::new(Weak::new());
    let mut shared = SHARED.lock().unwrap_or_else(PoisonError::into_inner);
    shared.upgrade().unwrap_or_else(|| {
        let registry = Arc::new(Standalone::start(&[]));
        *shared = Arc::downgrade(&registry);
        registry
    })
}

impl Standalone {
    /// Starts a cluster and a registry with these flags, and waits until the registry is ready.
    pub(crate) fn start(flags: &[&str]) -> Self {
        Self::listening(flags).ready()
    }

    /// Like [`start`](Self::start), but waits only until the registry listens, because the flags may enable TLS.
    pub(crate) fn listening(flags: &[&str]) -> Self {
        let data = tempfile::tempdir().expect("a temporary directory");
        Self::on(Arc::new((Cluster::in_memory(data.path()), data)), flags)
    }

    /// Starts a second registry on the same cluster, and waits until it is ready.
    pub(crate) fn start_peer(&self, flags: &[&str]) -> Self {
        Self::on(Arc::clone(&self.cluster), flags).ready()
    }

    fn on(cluster: Arc<(Cluster, TempDir)>, flags: &[&str]) -> Self {
        let registry = Registry::spawn(&cluster.0.servers, flags);
        registry.wait_listening();
        Self { address: registry.address, registry, cluster }
    }

    fn ready(self) -> Self {
        poll::until("the registry is ready", 60, || match self.get("/health/ready") {
            ready if ready.status == 200 => Ok(()),
            not_ready => Err(not_ready.body),
        });
        self
    }

    pub(crate) fn servers(&self) -> &str {
        &self.cluster.0.servers
    }

    pub(crate) fn url(&self) -> &str {
        &self.registry.url
    }

    /// Runs `topology` in a directory, against this registry and its cluster.
    pub(crate) fn run(&self, folder: &Path, args: &[&str]) -> Outcome {
        let variables = [("TOPOLOGY_BOOTSTRAP_SERVERS", self.servers()), ("TOPOLOGY_SCHEMA_REGISTRY_URL", self.url())];
        binary::run_with(folder, args, &variables)
    }

    pub(crate) fn resident_megabytes(&self) -> u64 {
        self.registry.process.resident_megabytes()
    }

    #[track_caller]
    pub(crate) fn get(&self, path: &str) -> Response {
        Request::new("GET", path).send(self.address)
    }

    #[track_caller]
    pub(crate) fn post(&self, path: &str, body: &str) -> Response {
        Request::new("POST", path).json(body).send(self.address)
    }
}
