//! The address at which browsers reach the console through a reverse proxy.
//!
//! It is configured, and never read from `X-Forwarded-*` headers: the page of a DNS rebinding attack can set those.

use std::fmt;
use std::str::FromStr;

use crate::assets;
use crate::ui::Section;

/// The URL of the console behind a reverse proxy, such as `https://ops.example.com/kafka`, or only its path.
///
/// Default: the console is at `/` of whichever host a request names.
///
/// ```
/// # use topology_console::ExternalUrl;
/// let url: ExternalUrl = "https://ops.example.com:443/kafka/".parse()?;
/// assert_eq!(url.to_string(), "https://ops.example.com/kafka/");
/// # Ok::<(), String>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExternalUrl {
    /// As a browser writes it in `Origin`: in lower case, and without a default port.
    origin: Option<String>,
    /// Empty, or a path without a trailing slash. No character of it needs escaping in HTML or in a header.
    prefix: String,
}

impl ExternalUrl {
    /// The scheme, the host and the port, unless only a path was given.
    pub fn origin(&self) -> Option<&str> {
        self.origin.as_deref()
    }

    pub(crate) fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Whether a `Host` header names this URL's host. A proxy may omit the port, or name its own.
    pub(crate) fn has_host(&self, host: &str) -> bool {
        let own = self.origin().and_then(|origin| origin.split_once("://"));
        own.is_some_and(|(_, own)| split_port(own).0.eq_ignore_ascii_case(split_port(host).0))
    }
}

impl FromStr for ExternalUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (origin, path) = match text.split_once("://") {
            Some((scheme, rest)) => {
                let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
                (Some(origin(scheme, authority)?), path)
            }
            None if text.is_empty() || text.starts_with('/') => (None, text),
            None => return Err("it starts with none of `https://`, `http://` and `/`".to_owned()),
        };
        Ok(Self { origin, prefix: prefix(path)? })
    }
}

impl fmt::Display for ExternalUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}/", self.origin().unwrap_or_default(), self.prefix)
    }
}

/// Splits `host:port`, where the port is optional.
pub(crate) fn split_port(authority: &str) -> (&str, Option<&str>) {
    match authority.rsplit_once(':') {
        Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => (host, Some(port)),
        _ => (authority, None),
    }
}

fn origin(scheme: &str, authority: &str) -> Result<String, String> {
    let (scheme, authority) = (scheme.to_ascii_lowercase(), authority.to_ascii_lowercase());
    let default_port: u16 = match scheme.as_str() {
        "http" => 80,
        "https" => 443,
        _ => return Err("its scheme is neither `https` nor `http`".to_owned()),
    };
    let (host, port) = split_port(&authority);
    let is_host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.parse::<std::net::Ipv6Addr>().is_ok(),
        None => !host.is_empty() && host.bytes().all(is_unreserved),
    };
    match port.map_or(Ok(default_port), str::parse) {
        Ok(port) if is_host && port == default_port => Ok(format!("{scheme}://{host}")),
        Ok(port) if is_host => Ok(format!("{scheme}://{host}:{port}")),
        // The text is not repeated, because it may contain a password.
        _ => Err("its scheme is not followed by an ASCII host name or an IP address, with an optional port".to_owned()),
    }
}

fn prefix(path: &str) -> Result<String, String> {
    let prefix = path.strip_suffix('/').unwrap_or(path);
    for (index, segment) in prefix.split('/').skip(1).enumerate() {
        if matches!(segment, "" | "." | "..") {
            return Err("its path has a segment that is empty, `.` or `..`".to_owned());
        }
        if !segment.bytes().all(is_unreserved) {
            return Err("its path may contain only ASCII letters, digits, `/`, `-`, `_`, `.` and `~`".to_owned());
        }
        if index == 0 && is_first_segment(segment) {
            return Err(format!(
                "its path starts with `/{segment}`, as paths of the console do, so the console could not tell whether \
                 the proxy has removed the prefix"
            ));
        }
    }
    Ok(prefix.to_owned())
}

fn is_unreserved(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-_.~".contains(&byte)
}

/// Whether a route's path starts with this segment.
fn is_first_segment(segment: &str) -> bool {
    let sections = Section::MENU.into_iter().flat_map(|(_, sections)| sections).map(|section| section.entry().0);
    let others = ["/actions", "/api", "/follow", "/login", "/metrics", "/search"];
    sections.chain(others).chain(assets::paths()).any(|path| path.strip_prefix('/') == Some(segment))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_normalized_as_browsers_do() {
        for (text, expected) in [
            ("", "/"),
            ("/", "/"),
            ("/ops/Kafka", "/ops/Kafka/"),
            ("HTTPS://Ops.Example.com:443", "https://ops.example.com/"),
            ("http://[::1]:443/console/", "http://[::1]:443/console/"),
        ] {
            assert_eq!(text.parse::<ExternalUrl>().unwrap().to_string(), expected);
        }
    }

    #[test]
    fn unsafe_and_ambiguous_urls_are_refused() {
        let hosts = ["kafka", "ftp://a", "https://", "https://a:b@c", "https://a:99999", "https://a?b", "//a"];
        let paths = ["/a//b", "/a/..", "/a\"b", "/a;b", "/a?b", "/topics", "/api/kafka", "/console.css"];
        for text in hosts.into_iter().chain(paths) {
            assert!(text.parse::<ExternalUrl>().is_err(), "{text}");
        }
    }
}
