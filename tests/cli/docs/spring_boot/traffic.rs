//! Posts orders to the producer and to the `KafkaTemplate`, and collects the ids of those that get status 200.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::json;
use topology_tests::{poll, registry};

const PATHS: [&str; 2] = ["/orders", "/corrections"];
/// Limits the CPU time of the application.
const REQUEST_INTERVAL: Duration = Duration::from_millis(80);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Its clients end when it is dropped.
pub(super) struct Traffic {
    confirmed: Arc<Mutex<BTreeSet<String>>>,
}

impl Traffic {
    pub(super) fn start(url: &str) -> Self {
        let confirmed = Arc::new(Mutex::new(BTreeSet::<String>::new()));
        for path in PATHS {
            let shared = Arc::downgrade(&confirmed);
            let url = url.to_owned();
            std::thread::spawn(move || {
                for number in 0..u32::MAX {
                    let id = format!("{path}/{number}");
                    let is_confirmed = post(&url, path, &id);
                    match shared.upgrade() {
                        Some(ids) => ids.lock().expect("no client panics").extend(is_confirmed.then_some(id)),
                        None => return,
                    }
                    std::thread::sleep(if is_confirmed { REQUEST_INTERVAL } else { RETRY_INTERVAL });
                }
            });
        }
        Self { confirmed }
    }

    /// Waits until each path has confirmed 20 more orders.
    pub(super) fn wait_for_more(&self) {
        let before = self.confirmed();
        for path in PATHS {
            poll::until(&format!("{path} confirms orders"), 120, || {
                let count = self.confirmed().difference(&before).filter(|id| id.starts_with(path)).count();
                if count >= 20 { Ok(()) } else { Err(format!("only {count}")) }
            });
        }
    }

    pub(super) fn stop(self) -> BTreeSet<String> {
        self.confirmed()
    }

    fn confirmed(&self) -> BTreeSet<String> {
        self.confirmed.lock().expect("no client panics").clone()
    }
}

/// Whether the application has confirmed the order.
pub(super) fn post(url: &str, path: &str, id: &str) -> bool {
    let order = json!({ "id": id, "cents": 25_000 });
    matches!(registry::request("POST", &format!("{url}{path}"), Some(&order)), Ok((200, _)))
}
