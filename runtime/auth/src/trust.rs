//! Reads a file of CA certificates whenever a connection needs it, because operators renew it in place.

use std::sync::{Arc, Mutex};
use std::time::SystemTime;
use std::{fmt, fs};

use crate::{Error, locked};

/// A PEM file of CA certificates, which another program may replace at any time.
#[derive(Debug)]
pub struct TrustFile {
    path: String,
    last: Mutex<Option<Arc<[u8]>>>,
}

/// A trusted CA certificate.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Authority {
    /// The subject in the order of RFC 2253.
    pub subject: String,
    /// When the certificate expires.
    pub expires: SystemTime,
}

impl TrustFile {
    /// Stores the path, without reading the file yet.
    pub fn new(path: &str) -> Self {
        Self { path: path.to_owned(), last: Mutex::default() }
    }

    /// The contents of the file, or its last complete contents while it is missing, empty or truncated.
    pub fn current(&self) -> Result<Arc<[u8]>, Error> {
        let read = fs::read(&self.path).map_err(|error| error.to_string()).and_then(complete);
        let mut last = locked(&self.last);
        match read {
            Ok(pem) => {
                if last.as_ref().is_some_and(|last| **last != *pem) {
                    tracing::info!(target: "auth", "using the changed CA certificates in `{}`", self.path);
                }
                Ok(Arc::clone(last.insert(pem.into())))
            }
            Err(reason) => last.clone().ok_or_else(|| Error::Authorities { file: self.path.clone(), reason }),
        }
    }

    /// The certificates in the file; none if it cannot be read, or without the cargo feature `tls`.
    pub fn authorities(&self) -> Vec<Authority> {
        #[cfg(feature = "tls")]
        if let Ok(pem) = self.current() {
            return crate::certificate::authorities(&pem);
        }
        Vec::new()
    }
}

fn complete(pem: Vec<u8>) -> Result<Vec<u8>, String> {
    let text = String::from_utf8_lossy(&pem);
    if !text.contains("CERTIFICATE-----") {
        return Err("it contains no PEM certificate".to_owned());
    }
    let is_closed =
        text.rsplit_once("-----END ").is_some_and(|(_, rest)| rest.contains("-----") && !rest.contains("-----BEGIN"));
    if is_closed { Ok(pem) } else { Err("its last PEM certificate is truncated".to_owned()) }
}

impl fmt::Display for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tense = if self.expires > SystemTime::now() { "valid until" } else { "expired at" };
        write!(f, "`{}`, {tense} {}", self.subject, humantime::format_rfc3339_seconds(self.expires))
    }
}
