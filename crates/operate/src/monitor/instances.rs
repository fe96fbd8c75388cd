//! Finds the instances of services, among the processes of `topology up` and at configured addresses.
//!
//! Host names are resolved on every call, because the pods behind a headless Service come and go.

use std::collections::BTreeSet;
use std::net::{SocketAddr, ToSocketAddrs as _};
use std::str::FromStr;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use launch::proc::identity::Identity;
use launch::state::{ProcessRecord, State};
use topology::internal::ir::{Port, Topology};

/// How long host names may take to resolve.
const RESOLVE_TIMEOUT: Duration = Duration::from_secs(2);

/// A service and the `host:port` of its HTTP endpoint. The host name may resolve to several instances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceAddress {
    service: String,
    authority: String,
}

impl ServiceAddress {
    /// The name of the service.
    pub fn service(&self) -> &str {
        &self.service
    }
}

/// Parses `NAME=http://HOST:PORT`. The error does not quote the text, which may contain a password.
impl FromStr for ServiceAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_name = |name: &str| !name.is_empty() && !name.contains([':', '/', '@']);
        let (service, url) = text.split_once('=').filter(|(name, _)| is_name(name)).ok_or("it names no service")?;
        let authority = url.strip_prefix("http://").unwrap_or(url);
        if authority.contains('@') {
            return Err("it contains credentials; the token of the services is read from `TOPOLOGY_HTTP_TOKEN`");
        }
        if authority.contains("://") {
            return Err("services serve only `http://`");
        }
        let authority = authority.trim_end_matches('/').trim_end_matches("/metrics");
        if authority.contains(['/', '?', '#']) {
            return Err("it has a path; the endpoints of a service are at the root");
        }
        match authority.rsplit_once(':') {
            Some((host, port)) if !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0) => {
                Ok(Self { service: service.trim().to_owned(), authority: authority.to_owned() })
            }
            _ => Err("it needs a host and a port from 1 to 65535"),
        }
    }
}

/// Where instances are looked up.
#[derive(Clone, Copy, Debug)]
pub struct Directory<'a> {
    /// The manifest.
    pub topology: &'a Topology,
    /// The state of `topology up`, if it runs the environment.
    pub state: Option<&'a State>,
    /// The configured addresses. For the services that they name, the processes of `topology up` are ignored.
    pub addresses: &'a [ServiceAddress],
}

/// An instance, or a host name that did not resolve.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) service: String,
    pub(super) instance: String,
    pub(super) address: String,
    pub(super) started_at: Option<u64>,
    pub(super) problem: Option<String>,
    /// Whether the instance is that of the service's host.
    pub(super) is_guest: bool,
}

impl Directory<'_> {
    /// The instances of the selected services, without duplicates.
    pub(super) fn targets(&self, is_selected: impl Fn(&str) -> bool) -> Vec<Target> {
        let configured: Vec<_> = self.addresses.iter().filter(|address| is_selected(&address.service)).collect();
        let processes = self.state.into_iter().flat_map(|state| state.processes.values());
        let mut targets: Vec<Target> = processes.filter_map(|process| self.supervised(process)).collect();
        targets.retain(|target| {
            is_selected(&target.service) && configured.iter().all(|address| address.service != target.service)
        });
        targets.extend(resolve_all(&configured));
        let guests: Vec<Target> = targets.iter().flat_map(|host| self.guests(host)).collect();
        targets.extend(guests.into_iter().filter(|guest| is_selected(&guest.service)));
        let mut known = BTreeSet::new();
        targets.retain(|target| known.insert((target.service.clone(), target.address.clone())));
        targets
    }

    /// The services that share the process, and so the address, of an instance.
    fn guests(&self, instance: &Target) -> Vec<Target> {
        let host = self.topology.services.iter().find(|service| service.name.as_str() == instance.service);
        let guests = host.into_iter().flat_map(|host| self.topology.guests(host));
        guests.map(|guest| Target { service: guest.name.to_string(), is_guest: true, ..instance.clone() }).collect()
    }

    /// The target for a running process of a service that serves the runtime's metrics.
    fn supervised(&self, process: &ProcessRecord) -> Option<Target> {
        let name = process.service.as_deref().filter(|_| process.identity.is_some_and(Identity::is_alive))?;
        self.topology.services.iter().find(|service| service.name.as_str() == name && service.serves_metrics())?;
        let port = process.ports.iter().find(|port| port.label == Port::HTTP)?;
        Some(Target {
            service: name.to_owned(),
            instance: process.name.clone(),
            address: format!("127.0.0.1:{}", port.number),
            started_at: process.started_at,
            problem: None,
            is_guest: false,
        })
    }
}

/// Resolves the names concurrently. The system's resolver has no timeout, so a slow lookup is abandoned on its thread.
fn resolve_all(addresses: &[&ServiceAddress]) -> Vec<Target> {
    let start = |address: &&ServiceAddress| {
        let ((sender, receiver), authority) = (mpsc::channel(), address.authority.clone());
        thread::spawn(move || drop(sender.send(resolve(&authority))));
        receiver
    };
    let lookups: Vec<_> = addresses.iter().map(start).collect();
    let deadline = Instant::now() + RESOLVE_TIMEOUT;
    let mut targets = Vec::new();
    for (ServiceAddress { service, authority }, lookup) in addresses.iter().copied().zip(lookups) {
        let target = |address: String, problem| Target {
            service: service.clone(),
            instance: address.clone(),
            address,
            started_at: None,
            problem,
            is_guest: false,
        };
        let found = lookup.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        match found.unwrap_or_else(|_| Err("the lookup timed out".to_owned())) {
            Ok(found) => targets.extend(found.iter().map(|address| target(address.to_string(), None))),
            Err(why) => targets.push(target(authority.clone(), Some(format!("the host name does not resolve: {why}")))),
        }
    }
    targets
}

fn resolve(authority: &str) -> Result<Vec<SocketAddr>, String> {
    Ok(one_family(authority.to_socket_addrs().map_err(|error| error.to_string())?.collect()))
}

/// Keeps one address family, because a dual-stack instance has an address in each and must not count twice.
fn one_family(mut addresses: Vec<SocketAddr>) -> Vec<SocketAddr> {
    if addresses.iter().any(SocketAddr::is_ipv4) {
        addresses.retain(SocketAddr::is_ipv4);
    }
    addresses.sort_unstable();
    addresses
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_address_of_one_family_is_an_instance() {
        let parse = |texts: &[&str]| texts.iter().map(|text| text.parse().unwrap()).collect::<Vec<SocketAddr>>();
        let both = parse(&["[::1]:80", "127.0.0.2:80", "127.0.0.1:80"]);
        assert_eq!(one_family(both), parse(&["127.0.0.1:80", "127.0.0.2:80"]));
        assert_eq!(one_family(parse(&["[::1]:80"])), parse(&["[::1]:80"]));
    }
}
