//! The address at which other instances of a processor reach this one. It is stored in the metadata of committed
//! offsets.

use std::fmt;
use std::net::{SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::str::FromStr;

use crate::client::config;
use crate::service::settings::{Settings, StateAccess};

/// The host name of an instance, and the address of its HTTP port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InstanceAddress {
    pub(crate) host: String,
    /// `None` if interactive queries are disabled.
    pub(crate) address: Option<String>,
}

impl InstanceAddress {
    /// The address of this instance. `bound` is the local address of its HTTP listener.
    pub(crate) fn of(settings: &Settings, bound: SocketAddr) -> Self {
        let access = settings.http_state();
        let address = || match access {
            StateAccess::On(Some(address)) => address.clone(),
            _ => reachable(settings, bound).to_string(),
        };
        Self { host: config::host_name(), address: access.is_open(bound).then(address) }
    }

    /// The address at which the machine `host` reaches this instance, or the reason why it cannot.
    pub(crate) fn from(&self, host: &str) -> Result<&str, String> {
        let address = self.address.as_deref().ok_or_else(|| {
            format!("the owning instance on `{}` does not allow state queries (TOPOLOGY_HTTP_STATE)", self.host)
        })?;
        let is_local = address.parse().is_ok_and(|address: SocketAddr| address.ip().is_loopback());
        if is_local && self.host != host {
            return Err(format!(
                "the owning instance on `{}` listens only on a loopback address (TOPOLOGY_HTTP_LISTEN)",
                self.host
            ));
        }
        Ok(address)
    }
}

/// Replaces a wildcard address with the local address through which this machine reaches the brokers.
fn reachable(settings: &Settings, bound: SocketAddr) -> SocketAddr {
    if !bound.ip().is_unspecified() {
        return bound;
    }
    let own = || {
        let server = settings.bootstrap_servers().split(',').next()?.trim();
        let server = server.split_once("://").map_or(server, |(_, server)| server);
        let server = server.to_socket_addrs().ok()?.next()?;
        // Connecting a UDP socket only selects its local address; nothing is sent.
        let any = if server.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" };
        let socket = UdpSocket::bind(any).ok()?;
        socket.connect(server).ok()?;
        socket.local_addr().ok()
    };
    own().map_or(bound, |own| SocketAddr::new(own.ip(), bound.port()))
}

impl fmt::Display for InstanceAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.host, self.address.as_deref().unwrap_or("-"))
    }
}

impl FromStr for InstanceAddress {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (host, address) = text.split_once(' ').ok_or(())?;
        Ok(Self { host: host.to_owned(), address: (address != "-").then(|| address.to_owned()) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_used_only_where_it_is_reachable() {
        let address_of = |metadata: &str| {
            metadata.parse::<InstanceAddress>().map(|instance| instance.from("here").map(str::to_owned))
        };
        assert_eq!(address_of("here 127.0.0.1:80"), Ok(Ok("127.0.0.1:80".to_owned())));
        assert_eq!(address_of("there 10.0.0.2:80"), Ok(Ok("10.0.0.2:80".to_owned())));
        // On this machine, that loopback address belongs to another process.
        assert!(address_of("there 127.0.0.1:80").unwrap().unwrap_err().contains("`there`"));
        assert!(address_of("here -").unwrap().unwrap_err().contains("TOPOLOGY_HTTP_STATE"));
        assert_eq!(address_of(""), Err(()));
    }
}
