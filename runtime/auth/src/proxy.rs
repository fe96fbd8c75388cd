//! Chooses the proxy of an HTTP client by curl's rules, plus `HTTP_PROXY`. Loopback addresses are reached directly.
//!
//! `ureq` interprets the proxy variables differently, so every client of a registry, an identity provider or a
//! collector is configured here. Requests to the instances of a service never use a proxy.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::{Mutex, OnceLock};

use ureq::config::ConfigBuilder;
use ureq::http::Uri;
use ureq::typestate::AgentScope;
use ureq::{Proxy, ProxyProtocol};

use crate::locked;

const MALFORMED: &str = "it is not a URL such as http://proxy:3128, with a percent-encoded login";

type Reporter = Box<dyn Fn(&str) + Send + Sync>;

static REPORTER: OnceLock<Reporter> = OnceLock::new();
/// The warnings that this process has reported.
static REPORTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// How a server is reached. The default is a direct connection.
#[derive(Clone, Default)]
pub struct Route {
    /// The proxy, and the variable that names it.
    proxy: Option<(Proxy, &'static str)>,
    /// Why the connection is direct although the environment names a proxy.
    unused: Option<Box<str>>,
}

impl Route {
    /// The route to a URL, by the environment of this process. A variable whose proxy cannot be used is ignored, with one warning.
    pub fn to(url: &str) -> Self {
        let (route, warnings) = Self::choose(url, |name| std::env::var(name).ok());
        for warning in warnings.into_iter().filter(|warning| locked(&REPORTED).insert(warning.clone())) {
            if let Some(report) = REPORTER.get() {
                report(&warning);
            } else {
                tracing::warn!("{warning}");
            }
        }
        route
    }

    /// Passes the warnings of this process to `report` instead of the log. Only the first call has an effect.
    pub fn warn_through(report: impl Fn(&str) + Send + Sync + 'static) {
        REPORTER.get_or_init(|| Box::new(report));
    }

    /// Makes a client take this route.
    pub fn configure(&self, config: ConfigBuilder<AgentScope>) -> ConfigBuilder<AgentScope> {
        config.proxy(self.proxy.as_ref().map(|(proxy, _)| proxy.clone()))
    }

    /// Whether there is no proxy.
    pub fn is_direct(&self) -> bool {
        self.proxy.is_none()
    }

    /// Appends a hint to a connection error: the proxy that was used, or why a configured proxy was not used.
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

    /// Returns the route, and a warning for each ignored variable. Warnings omit values, which may contain passwords.
    fn choose(url: &str, lookup: impl Fn(&str) -> Option<String>) -> (Self, Vec<String>) {
        let read = |name: &'static str| Some((name, lookup(name).filter(|value| !value.trim().is_empty())?));
        let first = |names: &[&'static str]| names.iter().copied().find_map(read);
        let url: Uri = url.parse().unwrap_or_default();
        let variables: &[&'static str] = match url.scheme_str() {
            Some("https") => &["https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"],
            // A CGI server sets `HTTP_PROXY` from the request header `Proxy`.
            _ if read("REQUEST_METHOD").is_some() => &["http_proxy", "all_proxy", "ALL_PROXY"],
            // `HTTP_PROXY` is last, so that it never overrides the proxy that curl would choose.
            _ => &["http_proxy", "all_proxy", "ALL_PROXY", "HTTP_PROXY"],
        };
        let (mut route, mut ignored) = (Self::default(), Vec::new());
        let Some(host) = url.host().map(normalized) else { return (route, Vec::new()) };
        let host = numeric_address(&host).map_or(host, |address| address.to_string());
        let exempt = first(&["no_proxy", "NO_PROXY"]).map(|(_, list)| list).unwrap_or_default();
        if is_loopback(&host) || exempt.split([',', ' ', '\t']).any(|entry| covers(&normalized(entry), &host)) {
            return (route, Vec::new());
        }
        for (variable, value) in variables.iter().copied().filter_map(read) {
            match usable(value.trim()) {
                Ok(proxy) => {
                    route.proxy = Some((proxy, variable));
                    break;
                }
                Err(reason) => ignored.push(format!("{variable} is ignored, because {reason}")),
            }
        }
        let unused = ignored.first().cloned().or_else(|| {
            // Earlier releases applied each of these variables to every URL, so explain why it has no effect.
            let (name, _) = first(&["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy"])?;
            Some(format!("{name} does not apply to this URL; set {} to use one", variables[0]))
        });
        route.unused = unused.map(|unused| format!("without a proxy: {unused}").into_boxed_str());
        let instead = route.proxy.as_ref().map_or_else(|| "directly".to_owned(), |(_, name)| format!("through {name}"));
        let warning = |cause: &String| format!("{cause}; connecting {instead}. Set it to an HTTP proxy, or unset it");
        (route, ignored.iter().map(warning).collect())
    }
}

/// Omits the proxy, whose `Debug` output shows the start of its password.
impl std::fmt::Debug for Route {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Route")
            .field("variable", &self.proxy.as_ref().map(|(_, variable)| variable))
            .finish_non_exhaustive()
    }
}

/// The proxy of a variable, or why it cannot be used.
fn usable(value: &str) -> Result<Proxy, &'static str> {
    let proxy = Proxy::new(value).map_err(|_| MALFORMED)?;
    // With an unencoded `/` in the password, the user name would be taken for the host.
    if proxy.uri().path().contains('@') {
        return Err(MALFORMED);
    }
    // `ureq` would silently replace an invalid port with the default port.
    let address = proxy.uri().authority().and_then(|authority| authority.as_str().rsplit(['@', ']']).next());
    let port = address.and_then(|address| address.split_once(':')).map_or("", |(_, port)| port);
    if !port.is_empty() && port.parse::<u16>().is_err() {
        return Err("its port is not a number up to 65535");
    }
    match proxy.protocol() {
        ProxyProtocol::Https if !cfg!(feature = "https") => Err("an https:// proxy needs the cargo feature `tls`"),
        ProxyProtocol::Http | ProxyProtocol::Https => tunnelling(&proxy).map_err(|_| MALFORMED),
        _ => Err("SOCKS is not supported"),
    }
}

/// Makes plain HTTP use `CONNECT` too, so that a response is always that of the server, and never the proxy's own.
fn tunnelling(proxy: &Proxy) -> Result<Proxy, ureq::Error> {
    let mut builder = Proxy::builder(proxy.protocol()).host(proxy.host()).port(proxy.port()).force_tunnel(true);
    if let Some(username) = proxy.username() {
        builder = builder.username(username).password(proxy.password().unwrap_or_default());
    }
    builder.build()
}

fn normalized(host: &str) -> String {
    host.trim().trim_end_matches('.').replace(['[', ']'], "").to_ascii_lowercase()
}

/// An IPv4 address in any form that the resolver accepts, such as `127.1`, `0x7f.0.0.1` or `2130706433`.
fn numeric_address(host: &str) -> Option<Ipv4Addr> {
    let number = |part: &str| match part.strip_prefix("0x") {
        Some(digits) => u32::from_str_radix(digits, 16).ok(),
        None => u32::from_str_radix(part, if part.starts_with('0') { 8 } else { 10 }).ok(),
    };
    let parts: Vec<u32> = host.split('.').map(number).collect::<Option<_>>()?;
    // The last part fills all remaining bytes.
    let (last, leading) = parts.split_last()?;
    let mut octets = last.to_be_bytes();
    for (index, part) in leading.iter().enumerate() {
        if index == 3 || octets[index] != 0 {
            return None;
        }
        octets[index] = u8::try_from(*part).ok()?;
    }
    Some(Ipv4Addr::from(octets))
}

fn is_loopback(host: &str) -> bool {
    match host.parse::<IpAddr>() {
        Ok(address) => address.to_canonical().is_loopback() || address.is_unspecified(),
        Err(_) => host == "localhost" || host.ends_with(".localhost"),
    }
}

/// Whether a `NO_PROXY` entry matches a host. Unlike curl, this also supports `*.example.com` and `10.*`.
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
