//! Reads a client certificate and its key whenever a connection needs them.
//!
//! A server that rejects a certificate sends only a TLS alert, so everything that the client can check is checked here.

#[cfg(feature = "tls")]
mod pem;

use std::sync::{Arc, Mutex};
use std::time::SystemTime;
use std::{fmt, fs};

use humantime::format_rfc3339_seconds as timestamp;

#[cfg(feature = "tls")]
pub(crate) use self::pem::authorities;
use crate::{Error, locked};

/// A client certificate with the private key that matches it.
#[non_exhaustive]
pub struct Certificate {
    /// The certificate and any intermediate certificates, as PEM.
    pub chain: Vec<u8>,
    /// The decrypted key, as PKCS #8 PEM.
    pub key: Vec<u8>,
    /// The subject in the order of RFC 2253, as Kafka writes it: `CN=billing,O=shop`.
    pub subject: String,
    /// When the certificate expires.
    pub expires: SystemTime,
}

/// The files of a client certificate, which another program may replace at any time.
pub(crate) struct CertificateFiles {
    cert_file: String,
    key_file: String,
    #[cfg_attr(not(feature = "tls"), expect(dead_code, reason = "only OpenSSL decrypts keys"))]
    password: Option<String>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The last usable certificate.
    certificate: Option<Arc<Certificate>>,
    /// The contents of the certificate and key files. Decrypting a key is slow by design, so unchanged files are not
    /// parsed again.
    contents: [Vec<u8>; 2],
    /// The last problem that was logged.
    logged: Option<Error>,
}

impl CertificateFiles {
    pub(crate) fn new(cert_file: String, key_file: String, password: Option<String>) -> Self {
        Self { cert_file, key_file, password, state: Mutex::default() }
    }

    /// The certificate in the files, or else the last usable one until it expires.
    pub(crate) fn current(&self) -> Result<Arc<Certificate>, Error> {
        let mut state = locked(&self.state);
        let error = match self.load(&mut state) {
            Ok(certificate) => return Ok(certificate),
            Err(reason) => Error::Certificate { file: self.cert_file.clone(), reason },
        };
        let Some(previous) = state.certificate.clone() else { return Err(error) };
        if state.logged.replace(error.clone()).as_ref() != Some(&error) {
            tracing::warn!(target: "auth", "{error}; using the previous certificate, which is valid until {}", timestamp(previous.expires));
        }
        if previous.expires > SystemTime::now() { Ok(previous) } else { Err(error) }
    }

    fn load(&self, state: &mut State) -> Result<Arc<Certificate>, String> {
        let chain = fs::read(&self.cert_file).map_err(|error| error.to_string())?;
        let key =
            fs::read(&self.key_file).map_err(|error| format!("cannot read the key `{}`: {error}", self.key_file))?;
        let contents = [chain, key];
        let certificate = match &state.certificate {
            Some(certificate) if contents == state.contents => Arc::clone(certificate),
            _ => Arc::new(self.parse(&contents)?),
        };
        if certificate.expires <= SystemTime::now() {
            return Err(format!("it expired at {}", timestamp(certificate.expires)));
        }
        if contents != state.contents {
            tracing::info!(target: "auth", "using the client certificate {certificate}");
        }
        *state = State { certificate: Some(Arc::clone(&certificate)), contents, logged: None };
        Ok(certificate)
    }

    #[cfg(not(feature = "tls"))]
    fn parse(&self, _: &[Vec<u8>; 2]) -> Result<Certificate, String> {
        Err("client certificates need the cargo feature `tls`".to_owned())
    }
}

impl fmt::Debug for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Certificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}`, valid until {}", self.subject, timestamp(self.expires))
    }
}
