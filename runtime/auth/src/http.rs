//! HTTP clients that present the current certificate and token.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ureq::Agent;
use ureq::config::ConfigBuilder;
use ureq::http::request::Builder;
use ureq::typestate::AgentScope;

use crate::{Certificate, Credentials, Error, Route, TrustFile, locked};

type AgentConfig = ConfigBuilder<AgentScope>;

/// A secret shorter than this is redacted only as a whole word, because it could match part of an ordinary word.
const MIN_REDACTED_BYTES: usize = 8;
/// A header whose name contains one of these words is secret, as in the manifest. The values of other headers are
/// redacted only if they have at least `MIN_REDACTED_BYTES`.
const SECRET_HEADERS: [&str; 10] =
    ["auth", "cookie", "credential", "jwt", "key", "pass", "secret", "session", "signature", "token"];

/// An HTTP client for one server. It trusts the system's CA certificates and those of the credentials.
pub struct HttpClient {
    url: String,
    route: Route,
    credentials: Credentials,
    trust: Option<TrustFile>,
    config: Box<dyn Fn() -> AgentConfig + Send + Sync>,
    current: Mutex<Option<CurrentAgent>>,
    /// The last `Authorization` header that a caller has passed.
    authorization: Mutex<String>,
}

/// An agent, with the certificates that it presents and trusts.
struct CurrentAgent {
    agent: Agent,
    certificate: Option<Arc<Certificate>>,
    trusted: Option<Arc<[u8]>>,
}

impl HttpClient {
    /// Creates a client for `url`, which must have no login. `config` returns all settings except TLS and the proxy.
    pub fn new(url: &str, credentials: Credentials, config: impl Fn() -> AgentConfig + Send + Sync + 'static) -> Self {
        let route = Route::to(url);
        let trust = trust_file(url, &route, credentials.ca_file());
        let (current, authorization) = (Mutex::default(), Mutex::default());
        Self { url: url.to_owned(), route, credentials, trust, config: Box::new(config), current, authorization }
    }

    /// The agent for the next request. It is replaced when the client certificate or the CA certificates change.
    pub fn agent(&self) -> Result<Agent, Error> {
        let certificate = self.credentials.certificate()?;
        let trusted = self.trust.as_ref().map(TrustFile::current).transpose()?;
        let mut current = locked(&self.current);
        if let Some(current) = &*current
            && current.certificate.as_ref().map(Arc::as_ptr) == certificate.as_ref().map(Arc::as_ptr)
            && current.trusted == trusted
        {
            return Ok(current.agent.clone());
        }
        let agent = agent((self.config)(), (&self.url, &self.route), trusted.as_deref(), certificate.as_deref());
        *current = Some(CurrentAgent { agent: agent.clone(), certificate, trusted });
        Ok(agent)
    }

    /// How the server is reached.
    pub fn route(&self) -> Route {
        self.route.clone()
    }

    /// Removes the token, the password and the values of headers from a message of the server, which may echo them.
    pub fn redact(&self, message: &str) -> String {
        let token = self.credentials.tokens.as_ref().and_then(|tokens| tokens.last());
        let authorization = locked(&self.authorization).clone();
        let sent = authorization.split_once(' ').map_or("", |(_, sent)| sent);
        let login = String::from_utf8(BASE64_STANDARD.decode(sent).unwrap_or_default()).unwrap_or_default();
        let password = login.split_once(':').map_or("", |(_, password)| password);
        let headers = self.credentials.extensions.iter().filter(|(name, value)| {
            value.len() >= MIN_REDACTED_BYTES || SECRET_HEADERS.iter().any(|word| name.to_lowercase().contains(word))
        });
        let others = [sent, password].into_iter().chain(headers.map(|(_, value)| value.as_str()));
        let secrets = token.iter().map(crate::Token::reveal).chain(others).filter(|secret| !secret.is_empty());
        secrets.fold(message.to_owned(), |message, secret| without(&message, secret))
    }

    /// Starts a request with the configured headers. A token overrides `authorization`. May wait for the token.
    pub fn request(&self, authorization: Option<&str>) -> Result<Builder, Error> {
        authorization.unwrap_or_default().clone_into(&mut locked(&self.authorization));
        let bearer = self.credentials.token()?.map(|token| format!("Bearer {}", token.reveal()));
        let authorization = bearer.as_deref().or(authorization).map(|value| ("Authorization", value));
        let headers = self.credentials.extensions.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        Ok(headers.chain(authorization).fold(Builder::new(), |request, (name, value)| request.header(name, value)))
    }
}

fn without(message: &str, secret: &str) -> String {
    let (mut redacted, mut copied) = (String::new(), 0);
    for (start, _) in message.match_indices(secret) {
        let (before, after) = (&message[..start], &message[start + secret.len()..]);
        let is_word = !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric);
        if is_word || secret.len() >= MIN_REDACTED_BYTES {
            redacted.extend([&message[copied..start], "***"]);
            copied = start + secret.len();
        }
    }
    redacted + &message[copied..]
}

/// Configures a client for a service instance or the console. It bypasses proxies, and does not treat 4xx and 5xx
/// responses as errors.
pub fn direct_client(timeout: Option<Duration>) -> AgentConfig {
    Agent::config_builder().timeout_global(timeout).http_status_as_error(false).proxy(None)
}

/// The file of CA certificates, if a connection on this route uses TLS.
pub(crate) fn trust_file(url: &str, route: &Route, ca_file: Option<&str>) -> Option<TrustFile> {
    ca_file.filter(|_| has_tls(url, route)).map(TrustFile::new)
}

fn has_tls(url: &str, route: &Route) -> bool {
    !url.starts_with("http://") || route.has_tls()
}

#[cfg(not(feature = "https"))]
pub(crate) fn agent(
    config: AgentConfig,
    (_, route): (&str, &Route),
    _: Option<&[u8]>,
    _: Option<&Certificate>,
) -> Agent {
    route.configure(config).build().into()
}

#[cfg(feature = "https")]
pub(crate) fn agent(
    config: AgentConfig,
    (url, route): (&str, &Route),
    trusted: Option<&[u8]>,
    certificate: Option<&Certificate>,
) -> Agent {
    use ureq::tls::{self, ClientCert, PemItem, PrivateKey, RootCerts};

    fn certificates(pem: &[u8]) -> Vec<tls::Certificate<'static>> {
        tls::parse_pem(pem)
            .map_while(Result::ok)
            .filter_map(|item| if let PemItem::Certificate(found) = item { Some(found) } else { None })
            .collect()
    }

    let config = route.configure(config);
    if !has_tls(url, route) {
        return config.build().into();
    }
    let mut roots = certificates(trusted.unwrap_or_default());
    roots.extend(
        rustls_native_certs::load_native_certs().certs.iter().map(|der| tls::Certificate::from_der(der).to_owned()),
    );
    let identity = certificate.map(|certificate| {
        let key = PrivateKey::from_pem(&certificate.key).expect("OpenSSL has written the key as PEM");
        ClientCert::new_with_certs(&certificates(&certificate.chain), key)
    });
    let tls = tls_builder().root_certs(RootCerts::Specific(Arc::new(roots))).client_cert(identity).build();
    config.tls_config(tls).build().into()
}

/// Starts a TLS configuration with the [provider](crypto_provider) of this process.
#[cfg(feature = "https")]
pub fn tls_builder() -> ureq::tls::TlsConfigBuilder {
    ureq::tls::TlsConfig::builder().unversioned_rustls_crypto_provider(crypto_provider())
}

/// The cryptography provider that the application has installed, or else `ring`.
#[cfg(feature = "https")]
#[expect(deprecated, reason = "`aws-lc-rs` would add a large C library to the build of each service")]
pub fn crypto_provider() -> Arc<rustls::crypto::CryptoProvider> {
    let installed = rustls::crypto::CryptoProvider::get_default().cloned();
    installed.unwrap_or_else(|| Arc::new(rustls::crypto::ring::default_provider()))
}

impl fmt::Debug for HttpClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpClient").field("url", &self.url).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::{Agent, Credentials, HttpClient};
    use crate::Server;

    #[test]
    fn a_short_secret_is_removed_as_a_whole_word() {
        let headers = |name: &str| name.ends_with("HEADERS").then(|| "X-Api-Key=red,X-Team=sales".to_owned());
        let credentials = Credentials::read(Server::Registry, headers).unwrap();
        let client = HttpClient::new("http://localhost", credentials, Agent::config_builder);
        assert_eq!(client.redact("bad credentials red for sales"), "bad credentials *** for sales");
    }
}
