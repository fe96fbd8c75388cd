//! Uses Apicurio Registry, an independent implementation, as an oracle for compatibility checks.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use serde_json::{Value, json};
use topology_tests::apicurio::ApicurioServer;

/// How many requests are in flight at once.
const WORKERS: usize = 4;

/// Two schemas of one format.
#[derive(Clone, Debug)]
pub(crate) struct Pair {
    pub(crate) writer: String,
    pub(crate) reader: String,
}

/// Apicurio's verdict on a pair at the level `BACKWARD`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The reader's schema is a compatible successor of the writer's.
    Accepts,
    /// The reasons for incompatibility, each with its path. Protobuf always has a single generic reason.
    Rejects(Vec<String>),
    /// Apicurio rejected one of the schemas or failed, with this message.
    Fails(String),
}

/// A running registry, which is killed on drop.
pub(crate) struct Apicurio {
    server: ApicurioServer,
    agent: ureq::Agent,
    artifacts: AtomicUsize,
}

/// The shared instance, which runs for as long as a test holds it.
static RUNNING: Mutex<Weak<Apicurio>> = Mutex::new(Weak::new());

impl Apicurio {
    /// The registry that all tests of this run share.
    pub(crate) fn shared() -> Arc<Self> {
        let mut running = RUNNING.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        running.upgrade().unwrap_or_else(|| {
            let started = Arc::new(Self::start());
            *running = Arc::downgrade(&started);
            started
        })
    }

    fn start() -> Self {
        let config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            .timeout_global(Some(Duration::from_mins(1)))
            .max_idle_connections_per_host(WORKERS);
        let this =
            Self { server: ApicurioServer::start(), agent: config.build().into(), artifacts: AtomicUsize::new(0) };
        let (status, response) = this.post("/admin/rules", &json!({"ruleType": "COMPATIBILITY", "config": "BACKWARD"}));
        assert!(status < 300, "{response}");
        this
    }

    /// Returns the verdict on each pair, in order.
    pub(crate) fn verdicts_for(&self, kind: &str, pairs: &[Pair]) -> Vec<Verdict> {
        let next = AtomicUsize::new(0);
        let verdicts: Vec<OnceLock<Verdict>> = pairs.iter().map(|_| OnceLock::new()).collect();
        std::thread::scope(|scope| {
            for _ in 0..WORKERS {
                scope.spawn(|| {
                    while let Some((pair, verdict)) = {
                        let at = next.fetch_add(1, Ordering::Relaxed);
                        pairs.get(at).zip(verdicts.get(at))
                    } {
                        verdict.set(self.verdict_for(kind, pair)).expect("each index is claimed once");
                    }
                });
            }
        });
        verdicts.into_iter().map(|verdict| verdict.into_inner().expect("every pair has a verdict")).collect()
    }

    fn verdict_for(&self, kind: &str, pair: &Pair) -> Verdict {
        let id = format!("pair-{}", self.artifacts.fetch_add(1, Ordering::Relaxed));
        let content = |text: &str| json!({"content": {"content": text, "contentType": content_type(kind)}});
        let first = json!({"artifactId": id, "artifactType": kind, "firstVersion": content(&pair.writer)});
        let (status, response) = self.post("/groups/default/artifacts", &first);
        if status >= 300 {
            return Verdict::Fails(format!("writer: {}", response["title"]));
        }
        let path = format!("/groups/default/artifacts/{id}/versions?dryRun=true");
        let (status, response) = self.post(&path, &content(&pair.reader));
        match (status, response["causes"].as_array()) {
            (200..300, _) => Verdict::Accepts,
            (409, Some(causes)) => Verdict::Rejects(causes.iter().map(cause).collect()),
            _ => Verdict::Fails(format!("reader: {}", response["title"])),
        }
    }

    fn post(&self, path: &str, body: &Value) -> (u16, Value) {
        let response = self.agent.post(format!("{}/apis/registry/v3{path}", self.server.url)).send_json(body);
        let mut response = response.expect("Apicurio Registry answers");
        (response.status().as_u16(), response.body_mut().read_json().unwrap_or_default())
    }
}

fn cause(cause: &Value) -> String {
    format!("{} {}", cause["description"].as_str().unwrap_or_default(), cause["context"].as_str().unwrap_or_default())
}

fn content_type(kind: &str) -> &'static str {
    if kind == "PROTOBUF" { "application/x-protobuf" } else { "application/json" }
}
