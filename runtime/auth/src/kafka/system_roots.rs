//! Makes librdkafka find the system's CA certificates if OpenSSL was built for another distribution.
//!
//! OpenSSL looks in a directory that is fixed when it is compiled, such as Debian's `/usr/lib/ssl`. A program that links
//! it statically may run where that directory does not exist.

use std::path::Path;

const LOCATION: &str = "ssl.ca.location";

/// Lets librdkafka search the locations of all common distributions, unless the client has other CA certificates.
pub(super) fn locate(properties: &mut rdkafka::ClientConfig) {
    let is_overridden = ["SSL_CERT_FILE", "SSL_CERT_DIR"].iter().any(|name| std::env::var_os(name).is_some());
    // The text is `OPENSSLDIR: "/usr/lib/ssl"`.
    if let Some(directory) = openssl::version::dir().split('"').nth(1).filter(|_| !is_overridden) {
        probe_unless_in(Path::new(directory), properties);
    }
}

fn probe_unless_in(directory: &Path, properties: &mut rdkafka::ClientConfig) {
    let is_configured = [LOCATION, "ssl.ca.pem"].iter().any(|name| properties.get(name).is_some());
    if !is_configured && !["cert.pem", "certs"].iter().any(|name| directory.join(name).exists()) {
        properties.set(LOCATION, "probe");
    }
}

#[cfg(test)]
mod tests;
