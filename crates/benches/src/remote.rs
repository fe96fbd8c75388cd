//! Puts the measured programs behind the network that `--rtt=MS` and `--produce-delay=MS` describe.
//!
//! Without these options there is no proxy. A driver always connects directly to write inputs and to read results.

use std::sync::LazyLock;
use std::time::Duration;

use topology_tests::network::{Delays, Network, Traffic};

use crate::options;

static NETWORK: LazyLock<Option<Network>> = LazyLock::new(|| {
    let delay = |option| Duration::from_millis(options::number(option).unwrap_or_default().into());
    let delays = Delays { round_trip: delay("--rtt"), produce: delay("--produce-delay"), ..Delays::default() };
    (delays != Delays::default()).then(|| Network::new(delays))
});

/// Whether the measured programs connect through a proxy.
pub fn is_enabled() -> bool {
    NETWORK.is_some()
}

/// The bootstrap servers for a measured program. `servers` lists every broker.
pub fn kafka(servers: &str) -> String {
    NETWORK.as_ref().map_or_else(|| servers.to_owned(), |network| network.kafka(servers))
}

/// The URL of a server for a measured program.
pub fn http(url: &str) -> String {
    NETWORK.as_ref().map_or_else(|| url.to_owned(), |network| network.http(url))
}

/// The traffic of the measured programs since the previous call.
pub fn take_traffic() -> Traffic {
    NETWORK.as_ref().map_or_default(Network::take_traffic)
}

/// With `--traffic`, prints the requests and bytes since the previous call.
#[expect(clippy::print_stdout, reason = "a benchmark prints figures")]
pub fn print_traffic(program: &str) {
    if is_enabled() && options::has("--traffic") {
        println!("    {program}: {}", take_traffic());
    }
}
