//! Loads the server's TLS certificate and key from PEM files, and reloads them when they change.
//!
//! Certificates are renewed while the server runs, and new connections then use the new certificate. If the changed
//! files are invalid, the error is logged and the previous certificate stays in use.

use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;

use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use thiserror::Error;
use tokio_rustls::TlsAcceptor;

/// The certificate and private key of a server.
#[derive(Clone, Debug)]
pub struct TlsFiles {
    /// The PEM file with the certificate, followed by its chain of intermediate certificates.
    pub certificate: PathBuf,
    /// The PEM file with the private key.
    pub key: PathBuf,
}

/// An error from loading a certificate or private key.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum TlsError {
    /// A file cannot be read, or is not PEM.
    #[error("{} contains no usable {what}", path.display())]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The expected content: `certificate` or `private key`.
        what: &'static str,
        /// The I/O or PEM error.
        #[source]
        source: rustls::pki_types::pem::Error,
    },
    /// The key does not match the certificate, or uses an unsupported algorithm.
    #[error("the certificate {} does not match the key {}", certificate.display(), key.display())]
    Pair {
        /// The path of the certificate.
        certificate: PathBuf,
        /// The path of the key.
        key: PathBuf,
        /// The error from rustls.
        #[source]
        source: rustls::Error,
    },
}

/// A reloadable TLS server configuration.
#[derive(Debug)]
pub struct Tls {
    files: TlsFiles,
    current: RwLock<LoadedConfig>,
}

#[derive(Clone, Debug)]
struct LoadedConfig {
    modified: [Option<SystemTime>; 2],
    config: Arc<ServerConfig>,
}

impl Tls {
    /// Loads the certificate and key.
    pub fn load(files: TlsFiles) -> Result<Self, TlsError> {
        let current = LoadedConfig::read(&files)?;
        Ok(Self { files, current: RwLock::new(current) })
    }

    /// Returns an acceptor with the current certificate.
    pub fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(self.current().config)
    }

    /// Reloads the files if they have changed, and returns whether it did.
    pub fn reload(&self) -> Result<bool, TlsError> {
        if modified(&self.files) == self.current().modified {
            return Ok(false);
        }
        let current = LoadedConfig::read(&self.files)?;
        *self.current.write().unwrap_or_else(PoisonError::into_inner) = current;
        Ok(true)
    }

    fn current(&self) -> LoadedConfig {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl LoadedConfig {
    fn read(files: &TlsFiles) -> Result<Self, TlsError> {
        let modified = modified(files);
        let TlsFiles { certificate, key } = files;
        let chain = certificates(certificate)?;
        let unusable = |source| TlsError::File { path: key.clone(), what: "private key", source };
        let private = PrivateKeyDer::from_pem_file(key).map_err(unusable)?;
        let pair = |source| TlsError::Pair { certificate: certificate.clone(), key: key.clone(), source };
        let provider = auth::internal::crypto_provider();
        let versions = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let mut config =
            versions.map_err(pair)?.with_no_client_auth().with_single_cert(chain, private).map_err(pair)?;
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Self { modified, config: Arc::new(config) })
    }
}

/// Reads the certificates in a PEM file, which must contain at least one.
pub(crate) fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let unusable = |source| TlsError::File { path: path.to_owned(), what: "certificate", source };
    let read = CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    match read.map_err(unusable)? {
        none if none.is_empty() => Err(unusable(rustls::pki_types::pem::Error::NoItemsFound)),
        certificates => Ok(certificates),
    }
}

fn modified(files: &TlsFiles) -> [Option<SystemTime>; 2] {
    [&files.certificate, &files.key].map(|path| std::fs::metadata(path).and_then(|found| found.modified()).ok())
}
