//! Counts requests, bytes and sequential round trips.
//!
//! A proxy cannot see which response a request has waited for, so it assumes that it was any earlier one: the depth of a
//! request is one more than the greatest depth of the requests that were answered before it was sent.

use std::collections::BTreeMap;
use std::fmt;

/// The traffic of a [`Network`](super::Network), as its clients see it.
#[derive(Clone, Debug, Default)]
pub struct Traffic {
    /// The number of requests by Kafka API or HTTP method, such as `Fetch` or `GET`.
    pub requests: BTreeMap<String, u64>,
    /// The bytes of the responses by Kafka API or HTTP method.
    pub received_by_api: BTreeMap<String, u64>,
    /// The number of new connections.
    pub connections: u64,
    /// The bytes of all requests.
    pub sent_bytes: u64,
    /// The bytes of all responses.
    pub received_bytes: u64,
    /// The longest chain of requests and new connections in which each starts after the previous one has completed.
    /// Concurrent requests count once, provided that the client sends them within one round-trip time.
    pub round_trips: u64,
}

impl Traffic {
    /// The number of requests of a Kafka API or an HTTP method.
    pub fn count(&self, api: &str) -> u64 {
        self.requests.get(api).copied().unwrap_or_default()
    }
}

impl fmt::Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} round trips, {} connections, ", self.round_trips, self.connections)?;
        write!(f, "{} kB sent, {} kB received", self.sent_bytes / 1000, self.received_bytes / 1000)?;
        for (api, count) in &self.requests {
            write!(f, "; {count} {api}")?;
            if let Some(bytes @ 10_000..) = self.received_by_api.get(api).copied() {
                write!(f, " ({} kB)", bytes / 1000)?;
            }
        }
        Ok(())
    }
}

#[derive(Debug, Default)]
pub(super) struct Counters {
    traffic: Traffic,
    completed_depth: u64,
}

impl Counters {
    pub(super) fn take(&mut self) -> Traffic {
        std::mem::take(&mut self.traffic)
    }

    /// Counts a new connection, and returns its depth.
    pub(super) fn connect(&mut self) -> u64 {
        self.traffic.connections += 1;
        self.completed_depth + 1
    }

    /// Counts a request, and returns its depth.
    pub(super) fn request(&mut self, api: &str) -> u64 {
        *self.traffic.requests.entry(api.to_owned()).or_default() += 1;
        self.completed_depth + 1
    }

    pub(super) fn complete(&mut self, depth: u64) {
        let added = depth.saturating_sub(self.completed_depth);
        self.completed_depth += added;
        self.traffic.round_trips += added;
    }

    pub(super) fn send(&mut self, bytes: usize) {
        self.traffic.sent_bytes += bytes as u64;
    }

    pub(super) fn receive(&mut self, api: &str, bytes: usize) {
        self.traffic.received_bytes += bytes as u64;
        *self.traffic.received_by_api.entry(api.to_owned()).or_default() += bytes as u64;
    }
}
