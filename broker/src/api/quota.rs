//! Describes, alters and enforces client quotas.
//!
//! - [`handlers`]: `DescribeClientQuotas` and `AlterClientQuotas`
//! - [`rate`]: measures recent usage
//! - [`limits`]: finds the quota that applies to a client
//! - [`enforce`]: throttles a client that exceeds its quota, with a throttle time in the response and a muted
//!   connection
//!
//! While no quota is set, the only cost for each request is a check of an empty map.

mod handlers;
pub(crate) mod enforce;
mod limits;
mod rate;
mod throttle;

use std::collections::{BTreeMap, HashMap};

pub(crate) use enforce::{connection_delay, disconnected, mutate};
pub(crate) use handlers::{alter_client_quotas, describe_client_quotas};
pub(crate) use throttle::throttle_time;

use crate::api::machine::{Machine, RequestId};

/// The recent usage of all clients.
#[derive(Debug)]
pub(crate) struct Quotas {
    windows: rate::Windows,
    /// The windows for controller mutations, from `controller.quota.window.*`.
    mutation_windows: rate::Windows,
    rates: HashMap<enforce::QuotaKey, rate::Rate>,
    buckets: HashMap<enforce::QuotaKey, rate::Bucket>,
    /// The parked requests, whose usage is recorded when they complete.
    parked: HashMap<RequestId, enforce::Pending>,
    /// The throttle time for the controller mutations of the current request, in milliseconds.
    mutation_throttle: i64,
}

impl Quotas {
    /// Reads the window configs `quota.window.*` and `controller.quota.window.*`.
    pub(crate) fn new(configs: &BTreeMap<String, String>) -> Self {
        Self {
            windows: rate::Windows::new(configs, "quota"),
            mutation_windows: rate::Windows::new(configs, "controller.quota"),
            rates: HashMap::new(),
            buckets: HashMap::new(),
            parked: HashMap::new(),
            mutation_throttle: 0,
        }
    }
}

/// Drops the rates whose samples have all expired.
pub(crate) fn tick(machine: &mut Machine) {
    let now = machine.now();
    let quotas = &mut machine.quotas;
    quotas.rates.retain(|_, rate| !rate.is_empty(quotas.windows, now));
    if machine.metadata.quotas.is_empty() {
        quotas.buckets.clear();
        quotas.parked.clear();
    }
}
