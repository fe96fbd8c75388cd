//! The TLS configuration of a listener: its certificate, client authentication, and a client certificate's principal.

mod name;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    KeyPair, KeyUsagePurpose,
};
use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use tokio_rustls::TlsAcceptor;

use crate::error::TlsError;

pub(crate) use name::principal;

/// The certificate of a listener, and its policy for client certificates.
#[derive(Clone)]
pub struct Tls {
    certificates: String,
    key: String,
    clients: ClientCertificates,
    authority: Option<Arc<CertifiedIssuer<'static, KeyPair>>>,
}

/// Whether clients must present a certificate, like Kafka's `ssl.client.auth`.
///
/// The string holds the trusted CA certificates in PEM format. On a listener without SASL, the certificate's subject is
/// the client's principal.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub enum ClientCertificates {
    /// Clients are not asked for a certificate. This is the default.
    #[default]
    None,
    /// A certificate is optional, but one from an untrusted CA is rejected.
    Requested(String),
    /// A certificate from a trusted CA is required.
    Required(String),
}

impl Tls {
    /// Generates a new CA and a certificate for `localhost` and the loopback addresses. Clients must trust the CA
    /// certificate, which [`authority`](Self::authority) returns.
    ///
    /// # Errors
    ///
    /// Fails if the system cannot provide random numbers.
    pub fn development() -> Result<Self, TlsError> {
        let mut params = CertificateParams::default();
        params.distinguished_name = common_name("topology development authority");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate().map_err(TlsError::Make)?;
        let authority = Arc::new(CertifiedIssuer::self_signed(params, key).map_err(TlsError::Make)?);
        let names = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
        let mut params = CertificateParams::new(names).map_err(TlsError::Make)?;
        params.distinguished_name = common_name("localhost");
        let (certificates, key) = issue(params, ExtendedKeyUsagePurpose::ServerAuth, &authority)?;
        Ok(Self { certificates, key, clients: ClientCertificates::None, authority: Some(authority) })
    }

    /// Uses an existing certificate chain and its private key, both in PEM format.
    pub fn from_pem(certificates: &str, key: &str) -> Self {
        let (certificates, key) = (certificates.to_owned(), key.to_owned());
        Self { certificates, key, clients: ClientCertificates::None, authority: None }
    }

    /// Sets whether clients must present a certificate. Default: [`ClientCertificates::None`].
    pub fn clients(mut self, clients: ClientCertificates) -> Self {
        self.clients = clients;
        self
    }

    /// Returns the certificate of the development CA in PEM format, for a client's trust store.
    pub fn authority(&self) -> Option<String> {
        self.authority.as_ref().map(|authority| authority.pem())
    }

    /// Issues a client certificate from the development CA, and returns it with its key in PEM format. The client's
    /// principal is `User:CN=<name>`.
    ///
    /// # Errors
    ///
    /// Fails if this value was not created by [`development`](Self::development).
    pub fn client_certificate(&self, name: &str) -> Result<(String, String), TlsError> {
        let authority = self.authority.as_ref().ok_or(TlsError::NoAuthority)?;
        let mut params = CertificateParams::default();
        params.distinguished_name = common_name(name);
        issue(params, ExtendedKeyUsagePurpose::ClientAuth, authority)
    }

    pub(crate) fn acceptor(&self) -> Result<TlsAcceptor, TlsError> {
        let provider = provider();
        let builder = rustls::ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(TlsError::Use)?;
        let builder = match self.verifier()? {
            Some(verifier) => builder.with_client_cert_verifier(verifier),
            None => builder.with_no_client_auth(),
        };
        let unread = |source| TlsError::Pem { what: "key", source };
        let key = PrivateKeyDer::from_pem_slice(self.key.as_bytes()).map_err(unread)?;
        let config = builder.with_single_cert(certificates(&self.certificates)?, key).map_err(TlsError::Use)?;
        Ok(TlsAcceptor::from(Arc::new(config)))
    }

    fn verifier(&self) -> Result<Option<Arc<dyn ClientCertVerifier>>, TlsError> {
        let (authorities, required) = match &self.clients {
            ClientCertificates::None => return Ok(None),
            ClientCertificates::Requested(authorities) => (authorities, false),
            ClientCertificates::Required(authorities) => (authorities, true),
        };
        let mut roots = RootCertStore::empty();
        for authority in certificates(authorities)? {
            roots.add(authority).map_err(TlsError::Use)?;
        }
        let provider = provider();
        let builder = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
        let builder = if required { builder } else { builder.allow_unauthenticated() };
        builder.build().map(Some).map_err(TlsError::Clients)
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").field("certificates", &self.certificates).finish_non_exhaustive()
    }
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name);
    distinguished
}

/// Issues a certificate, and returns it with its key in PEM format.
fn issue(
    mut params: CertificateParams,
    purpose: ExtendedKeyUsagePurpose,
    authority: &CertifiedIssuer<'static, KeyPair>,
) -> Result<(String, String), TlsError> {
    params.extended_key_usages = vec![purpose];
    let key = KeyPair::generate().map_err(TlsError::Make)?;
    let certificate = params.signed_by(&key, authority).map_err(TlsError::Make)?;
    Ok((certificate.pem(), key.serialize_pem()))
}

fn certificates(text: &str) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let read: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    read.map_err(|source| TlsError::Pem { what: "certificate", source })
}

#[expect(deprecated, reason = "`aws-lc-rs` would add a large C library to the build")]
fn provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
