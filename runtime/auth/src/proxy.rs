//! Chooses the proxy of an HTTP client by curl's rules, and never one for the loopback interface.
//!
//! `ureq` reads the same variables by rules of its own, so every client of a registry, an identity provider or a collector is
//! configured here. Requests to the instances of a service never use a proxy.

use std::net::IpAddr;

use ureq::config::ConfigBuilder;
use ureq::http::Uri;
use ureq::typestate::AgentScope;
use ureq::{Proxy, ProxyProtocol};

use crate::{Error, Url};

const MALFORMED: &str = "it is not a URL such as http://proxy:3128, with a percent-encoded login";

/// How a server is reached. The default is a direct connection.
#[derive(Clone, Debug, Default)]
pub struct Route {
    /// The proxy, and the variable that names it.
    proxy: Option<(Proxy, &'static str)>,
    /// Why the connection is direct although the environment names a proxy.
    unused: Option<Box<str>>,
}

impl Route {
    /// The route to a URL, by the environment of this process. Fails if its proxy cannot be used.
    pub fn to(url: &str) -> Result<Self, Error> {
        Self::choose(url, |name| std::env::var(name).ok())
    }

    /// Makes a client take this route.
    pub fn configure(&self, config: ConfigBuilder<AgentScope>) -> ConfigBuilder<AgentScope> {
        config.proxy(self.proxy.as_ref().map(|(proxy, _)| proxy.clone()))
    }

    /// Whether there is no proxy.
    pub fn is_direct(&self) -> bool {
        self.proxy.is_none()
    }

    /// Adds the proxy and its variable, or a variable that does not apply, to the reason why a request got no response.
    pub fn explain(&self, reason: impl std::fmt::Display) -> String {
        match (&self.proxy, &self.unused) {
            (Some((proxy, variable)), _) => {
                format!("{reason} (through the proxy {}:{}, from {variable})", proxy.host(), proxy.port())
            }
            (None, Some(unused)) => format!("{reason} ({unused})"),
            (None, None) => reason.to_string(),
        }
    }

    /// Whether the connection to the proxy itself uses TLS.
    pub fn has_tls(&self) -> bool {
        self.proxy.as_ref().is_some_and(|(proxy, _)| proxy.protocol() == ProxyProtocol::Https)
    }

    fn choose(url: &str, lookup: impl Fn(&str) -> Option<String>) -> Result<Self, Error> {
        let first = |names: &[&'static str]| {
            names.iter().find_map(|name| Some((*name, lookup(name).filter(|value| !value.trim().is_empty())?)))
        };
        let url: Uri = url.parse().unwrap_or_default();
        let variables: &[&str] = match url.scheme_str() {
            Some("https") => &["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"],
            // A CGI server sets `HTTP_PROXY` from the request header `Proxy`, so curl ignores it.
            _ => &["http_proxy", "all_proxy", "ALL_PROXY"],
        };
        let Some(host) = url.host().map(normalized) else { return Ok(Self::default()) };
        let exempt = first(&["no_proxy", "NO_PROXY"]).map(|(_, list)| list).unwrap_or_default();
        if is_loopback(&host) || exempt.split([',', ' ', '\t']).any(|entry| covers(&normalized(entry), &host)) {
            return Ok(Self::default());
        }
        let Some((variable, value)) = first(variables) else {
            // Released versions used any of these for every URL.
            let unused = first(&["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy"]).map(|(name, _)| {
                format!("without a proxy: {name} does not apply to this URL; set {} to use one", variables[0])
            });
            return Ok(Self { proxy: None, unused: unused.map(String::into_boxed_str) });
        };
        let address = Url::from(value.trim()).to_string();
        let reason = match Proxy::new(value.trim()) {
            // With an unencoded `/` in the password, the user name would be taken for the host.
            Ok(proxy) if proxy.uri().path().contains('@') => MALFORMED,
            Ok(proxy) if proxy.protocol() == ProxyProtocol::Https && !cfg!(feature = "https") => {
                "an https:// proxy needs the cargo feature `tls`"
            }
            Ok(proxy) if matches!(proxy.protocol(), ProxyProtocol::Http | ProxyProtocol::Https) => {
                return Ok(Self { proxy: Some((proxy, variable)), unused: None });
            }
            Ok(_) => "SOCKS is not supported",
            Err(_) => MALFORMED,
        };
        Err(Error::Proxy { proxy: address, variable, host, reason })
    }
}

fn normalized(host: &str) -> String {
    host.trim().trim_end_matches('.').replace(['[', ']'], "").to_ascii_lowercase()
}

fn is_loopback(host: &str) -> bool {
    match host.parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
        Err(_) => host == "localhost" || host.ends_with(".localhost"),
    }
}

/// Whether an entry of `NO_PROXY` applies to a host. Unlike curl, it also accepts `*.example.com` and `10.*`.
fn covers(entry: &str, host: &str) -> bool {
    if let Some(prefix) = entry.strip_suffix('*') {
        return host.starts_with(prefix);
    }
    if let Ok(address) = host.parse() {
        return contains(entry, address).unwrap_or(false);
    }
    let domain = entry.trim_start_matches(['*', '.']);
    !domain.is_empty() && host.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// Whether an address is in a CIDR range, or equals a single address.
fn contains(range: &str, address: IpAddr) -> Option<bool> {
    let (network, length) = range.split_once('/').map_or((range, None), |(network, length)| (network, Some(length)));
    let (difference, bits) = match (network.parse().ok()?, address) {
        (IpAddr::V4(network), IpAddr::V4(address)) => (u128::from(network.to_bits() ^ address.to_bits()), 32_u32),
        (IpAddr::V6(network), IpAddr::V6(address)) => (network.to_bits() ^ address.to_bits(), 128),
        _ => return None,
    };
    let host_bits = bits.checked_sub(length.map_or(Some(bits), |length| length.parse().ok())?)?;
    Some(difference.checked_shr(host_bits).unwrap_or(0) == 0)
}

#[cfg(test)]
mod tests;
