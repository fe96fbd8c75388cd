//! The certificate and the tokens for one kind of server.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use crate::certificate::CertificateFiles;
use crate::token::TokenCache;
use crate::{Certificate, Error, Token};

/// How a client authenticates to brokers or to a registry, other than with a password. The default has no credentials.
///
/// Clones share their tokens, so that a process asks its identity provider once for all its clients.
#[derive(Clone, Default)]
pub struct Credentials {
    pub(crate) variables: BTreeMap<String, String>,
    pub(crate) ca_file: Option<String>,
    pub(crate) certificate: Option<Arc<CertificateFiles>>,
    pub(crate) tokens: Option<Arc<TokenCache>>,
    pub(crate) extensions: Vec<(String, String)>,
}

impl Credentials {
    /// The variables that give a child process the same credentials. They contain secrets.
    pub fn variables(&self) -> &BTreeMap<String, String> {
        &self.variables
    }

    /// The PEM file of CA certificates, if one is configured.
    pub fn ca_file(&self) -> Option<&str> {
        self.ca_file.as_deref()
    }

    /// Uses these CA certificates for the server, unless others are configured.
    #[must_use]
    pub fn or_ca_file(self, file: Option<&str>) -> Self {
        Self { ca_file: self.ca_file.or_else(|| file.map(str::to_owned)), ..self }
    }

    /// Whether a client certificate is configured.
    pub fn has_certificate(&self) -> bool {
        self.certificate.is_some()
    }

    /// Whether a token source is configured.
    pub fn has_token(&self) -> bool {
        self.tokens.is_some()
    }

    /// Reads the current client certificate, if one is configured. While the files are unusable, as in the middle of a
    /// rotation, this is the previous certificate until it expires.
    pub fn certificate(&self) -> Result<Option<Arc<Certificate>>, Error> {
        self.certificate.as_deref().map(CertificateFiles::current).transpose()
    }

    /// The current token, if a source is configured. The first call blocks until the source responds or times out.
    pub fn token(&self) -> Result<Option<Token>, Error> {
        self.tokens.as_ref().map(TokenCache::current).transpose()
    }

    /// The SASL extensions for brokers, or the HTTP headers for a registry.
    pub fn extensions(&self) -> &[(String, String)] {
        &self.extensions
    }

    /// Appends the token's claims to an `invalid_token` error, because the broker never says which claim is wrong.
    pub fn explain(&self, rejection: &str) -> String {
        let token =
            self.tokens.as_ref().filter(|_| rejection.contains("invalid_token")).and_then(|tokens| tokens.last());
        match token.and_then(|token| token.claims()) {
            Some(claims) => format!("{rejection}; the token has {claims}, which the brokers must expect"),
            None => rejection.to_owned(),
        }
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.variables.keys()).finish()
    }
}
