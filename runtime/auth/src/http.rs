//! HTTP clients that present the current certificate and token.

use std::fmt;
use std::sync::{Arc, Mutex};

use ureq::Agent;
use ureq::config::ConfigBuilder;
use ureq::http::request::Builder;
use ureq::typestate::AgentScope;

use crate::{Certificate, Credentials, Error, locked};

type AgentConfig = ConfigBuilder<AgentScope>;

/// The connections to one server. It trusts the system's CA certificates and those of the credentials.
pub struct HttpClient {
    url: String,
    credentials: Credentials,
    config: Box<dyn Fn() -> AgentConfig + Send + Sync>,
    /// The agent, with the certificate that it presents.
    current: Mutex<Option<(Agent, Option<Arc<Certificate>>)>>,
}

impl HttpClient {
    /// A client for the server at `url`. `config` has the settings other than TLS.
    pub fn new(url: &str, credentials: Credentials, config: impl Fn() -> AgentConfig + Send + Sync + 'static) -> Self {
        Self { url: url.to_owned(), credentials, config: Box::new(config), current: Mutex::default() }
    }

    /// The agent for the next request. It is replaced when the client certificate changes.
    pub fn agent(&self) -> Result<Agent, Error> {
        let certificate = self.credentials.certificate()?;
        let mut current = locked(&self.current);
        if let Some((agent, presented)) = &*current
            && presented.as_ref().map(Arc::as_ptr) == certificate.as_ref().map(Arc::as_ptr)
        {
            return Ok(agent.clone());
        }
        let agent = agent((self.config)(), &self.url, self.credentials.ca_file(), certificate.as_deref())?;
        *current = Some((agent.clone(), certificate));
        Ok(agent)
    }

    /// Removes the token from a message of the server, which may echo it.
    pub fn redact(&self, message: &str) -> String {
        match self.credentials.tokens.as_ref().and_then(|tokens| tokens.last()) {
            Some(token) => message.replace(token.reveal(), "***"),
            None => message.to_owned(),
        }
    }

    /// Starts a request with the configured headers, and with the token or else `authorization`. May wait for a token.
    pub fn request(&self, authorization: Option<&str>) -> Result<Builder, Error> {
        let bearer = self.credentials.token()?.map(|token| format!("Bearer {}", token.reveal()));
        let authorization = bearer.as_deref().or(authorization).map(|value| ("Authorization", value));
        let headers = self.credentials.extensions.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        Ok(headers.chain(authorization).fold(Builder::new(), |request, (name, value)| request.header(name, value)))
    }
}

#[cfg(not(feature = "https"))]
pub(crate) fn agent(config: AgentConfig, _: &str, _: Option<&str>, _: Option<&Certificate>) -> Result<Agent, Error> {
    Ok(config.build().into())
}

#[cfg(feature = "https")]
pub(crate) fn agent(
    config: AgentConfig,
    url: &str,
    ca_file: Option<&str>,
    certificate: Option<&Certificate>,
) -> Result<Agent, Error> {
    use ureq::tls::{self, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig};

    fn certificates(pem: &[u8]) -> Vec<tls::Certificate<'static>> {
        tls::parse_pem(pem)
            .map_while(Result::ok)
            .filter_map(|item| if let PemItem::Certificate(found) = item { Some(found) } else { None })
            .collect()
    }

    if url.starts_with("http://") {
        return Ok(config.build().into());
    }
    let mut roots = Vec::new();
    if let Some(file) = ca_file {
        let unusable = |reason: String| Error::Authorities { file: file.to_owned(), reason };
        roots = certificates(&std::fs::read(file).map_err(|error| unusable(error.to_string()))?);
        if roots.is_empty() {
            return Err(unusable("it contains no PEM certificate".to_owned()));
        }
    }
    roots.extend(
        rustls_native_certs::load_native_certs().certs.iter().map(|der| tls::Certificate::from_der(der).to_owned()),
    );
    let identity = certificate.map(|certificate| {
        let key = PrivateKey::from_pem(&certificate.key).expect("OpenSSL has written the key as PEM");
        ClientCert::new_with_certs(&certificates(&certificate.chain), key)
    });
    let tls = TlsConfig::builder().root_certs(RootCerts::Specific(Arc::new(roots))).client_cert(identity).build();
    Ok(config.tls_config(tls).build().into())
}

impl fmt::Debug for HttpClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpClient").field("url", &self.url).finish_non_exhaustive()
    }
}
