//! Adds the bootstrap servers again to a client that has lost all of its brokers.
//!
//! librdkafka forgets every broker that a metadata response omits. The response is empty while all brokers are fenced,
//! as after a long pause or an outage of the controllers. The client then has no broker to ask for metadata, and may
//! never reconnect (librdkafka #5301). One thread therefore watches all clients of the process.
#![expect(unsafe_code, reason = "librdkafka is a C library")]

use std::collections::BTreeMap;
use std::ffi::CString;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use std::{io, thread};

use rdkafka::bindings::{rd_kafka_brokers_add, rd_kafka_brokers_learned_ids, rd_kafka_mem_free, rd_kafka_t};
use rdkafka::client::NativeClient;

use super::c_string;
use crate::locked;

/// How often the thread checks the clients.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// How long a client may have no brokers before its bootstrap servers are added again. The delay grows during an
/// outage, because a client that is still bootstrapping has no brokers either, and librdkafka never frees an added
/// list.
const MIN_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_mins(1);

/// The watched clients by their address, or `None` while the thread is not running.
static CLIENTS: Mutex<Option<BTreeMap<usize, WatchedClient>>> = Mutex::new(None);

/// Ends the watch of a client when it is dropped, which must happen before the client is destroyed.
pub(super) struct Watch {
    address: usize,
}

struct WatchedClient {
    client: *mut rd_kafka_t,
    bootstrap_servers: CString,
    /// When the client last had a broker, or was last given its bootstrap servers.
    since: Instant,
    backoff: Duration,
}

// SAFETY: librdkafka locks the broker list of a client.
unsafe impl Send for WatchedClient {}

pub(super) fn watch(client: &NativeClient, bootstrap_servers: &str) -> io::Result<Watch> {
    let mut clients = locked(&CLIENTS);
    if clients.is_none() {
        thread::Builder::new().name("rebootstrap".to_owned()).spawn(check_clients)?;
    }
    let (client, bootstrap_servers) = (client.ptr(), c_string(bootstrap_servers));
    let watched = WatchedClient { client, bootstrap_servers, since: Instant::now(), backoff: MIN_BACKOFF };
    clients.get_or_insert_default().insert(client.addr(), watched);
    Ok(Watch { address: client.addr() })
}

/// Runs until no client is left.
fn check_clients() {
    loop {
        thread::sleep(CHECK_INTERVAL);
        let mut clients = locked(&CLIENTS);
        clients.take_if(|clients| clients.is_empty());
        let Some(clients) = &mut *clients else { return };
        clients.values_mut().for_each(WatchedClient::check);
    }
}

impl WatchedClient {
    fn check(&mut self) {
        if self.knows_a_broker() {
            (self.since, self.backoff) = (Instant::now(), MIN_BACKOFF);
        } else if self.since.elapsed() >= self.backoff {
            // SAFETY: the client is alive, and copies the list. It skips the servers that it still has.
            unsafe { rd_kafka_brokers_add(self.client, self.bootstrap_servers.as_ptr()) };
            (self.since, self.backoff) = (Instant::now(), (self.backoff * 5 / 4).min(MAX_BACKOFF));
        }
    }

    /// Whether the client has a broker from a metadata response. Bootstrap servers do not count.
    fn knows_a_broker(&self) -> bool {
        let mut count: usize = 0;
        // SAFETY: the client is alive. We own the returned array, and free it unread.
        unsafe { rd_kafka_mem_free(self.client, rd_kafka_brokers_learned_ids(self.client, &raw mut count).cast()) };
        count > 0
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(clients) = &mut *locked(&CLIENTS) {
            clients.remove(&self.address);
        }
    }
}
