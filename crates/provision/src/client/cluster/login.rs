//! Passes a connection's credentials to the client library, and asks a broker for the resulting principal.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use auth::Credentials;
use krafka::__private::protocol::{
    ApiKey, CreatableRenewer, CreateDelegationTokenRequest, CreateDelegationTokenResponse, VersionedDecode,
    VersionedEncode, versions,
};
use krafka::ProxyConfig;
use krafka::auth::{AuthConfig, OAuthBearerToken, TlsConfig, TlsIdentity};
use krafka::error::{ErrorCode, KrafkaError};
use topology::internal::ir::SaslMechanism;

use super::Cluster;
use crate::client::connection::Connection;
use crate::model::error::Error;

/// How often the library reads the client certificate and the CA certificates again.
pub(super) const CERTIFICATE_RELOAD: Duration = Duration::from_secs(5);

/// The token lifetime that is reported to the library, which caches a token and rejects it within 30 s of its expiry.
/// With this value the library consults our cache every two seconds, so short-lived tokens work.
const REPORTED_LIFETIME: Duration = Duration::from_secs(32);

/// The security settings in the library's types; `None` means plaintext. A tunnel, if there is one, provides TLS.
pub(super) fn config(connection: &Connection) -> (Option<AuthConfig>, Option<ProxyConfig>) {
    #[cfg(feature = "tls")]
    if let Some(tunnel) = super::tunnel::Tunnel::of(connection) {
        return (sasl(connection), Some(tunnel.proxy()));
    }
    let auth = match (sasl(connection), connection.security.tls.is_some().then(|| tls(connection))) {
        (Some(sasl), Some(tls)) => Some(sasl.with_tls(tls)),
        (Some(sasl), None) => Some(sasl),
        (None, Some(tls)) => Some(AuthConfig::ssl(tls)),
        (None, None) => None,
    };
    (auth, None)
}

/// Loads the credentials up front, because the library would blame their failures on a broker. Returns the principal
/// that Kafka derives from them by default.
pub(super) async fn prepare(connection: &Connection) -> Result<String, Error> {
    if let Some(file) = connection.ca_file() {
        std::fs::read(file).map_err(|source| Error::Certificates { file: file.to_owned(), source })?;
    }
    let certificate = connection.credentials().certificate()?;
    let name = match (&connection.security.sasl, token(connection.credentials()).await?) {
        (Some(login), _) => login.username.clone(),
        (None, Some(token)) => token.subject().unwrap_or_else(|| "UNKNOWN".to_owned()),
        (None, None) => certificate.map_or_else(|| "ANONYMOUS".to_owned(), |it| it.subject.clone()),
    };
    Ok(format!("User:{name}"))
}

impl Cluster {
    /// The principal of this connection after the brokers' mapping rules, if a broker reveals it.
    ///
    /// Kafka has no request for this, but names the requester when it refuses to create a delegation token. It always
    /// refuses one whose renewer is not of the type `User`.
    pub(crate) async fn reported_principal(&self) -> Option<String> {
        let broker = self.any_broker().await.ok()?;
        let key = ApiKey::CreateDelegationToken;
        let version = broker.negotiate_api_version(
            key,
            versions::CREATE_DELEGATION_TOKEN_MAX,
            versions::CREATE_DELEGATION_TOKEN_MIN,
        )?;
        let renewer = CreatableRenewer { principal_type: "WhoAmI".to_owned(), principal_name: "topology".to_owned() };
        let request = CreateDelegationTokenRequest {
            renewers: vec![renewer],
            max_lifetime_ms: 1,
            owner_principal_type: None,
            owner_principal_name: None,
        };
        let mut bytes =
            broker.send_request(key, version, |buffer| request.encode_versioned(version, buffer)).await.ok()?;
        let response = CreateDelegationTokenResponse::decode_versioned(version, &mut bytes).ok()?;
        // A generic error response names `ANONYMOUS` for every client.
        let is_specific = matches!(
            response.error_code,
            ErrorCode::InvalidPrincipalType | ErrorCode::DelegationTokenRequestNotAllowed
        );
        (is_specific && !response.principal_name.is_empty())
            .then(|| format!("{}:{}", response.principal_type, response.principal_name))
    }
}

fn tls(connection: &Connection) -> TlsConfig {
    let config = match connection.ca_file() {
        Some(file) => TlsConfig::new().with_ca_cert(file),
        None => TlsConfig::new().with_native_roots(),
    };
    let credentials = connection.credentials().clone();
    if !credentials.has_certificate() {
        return config;
    }
    config.with_client_identity_provider(move || {
        let certificate = required(credentials.certificate());
        async move { certificate.map(|it| TlsIdentity::from_pem(it.chain.clone(), it.key.clone())) }
    })
}

fn sasl(connection: &Connection) -> Option<AuthConfig> {
    let credentials = connection.credentials().clone();
    if credentials.has_token() {
        return Some(AuthConfig::sasl_oauthbearer_provider(move || bearer(credentials.clone())));
    }
    let login = connection.security.sasl.as_ref()?;
    let (username, password) = (&login.username, &login.password);
    Some(match login.mechanism {
        SaslMechanism::Plain => AuthConfig::sasl_plain(username, password),
        SaslMechanism::ScramSha256 => AuthConfig::sasl_scram_sha256(username, password),
        SaslMechanism::ScramSha512 => AuthConfig::sasl_scram_sha512(username, password),
    })
}

async fn bearer(credentials: Credentials) -> Result<OAuthBearerToken, KrafkaError> {
    let token = OAuthBearerToken::new(required(token(&credentials).await)?.reveal());
    let expires = (SystemTime::now() + REPORTED_LIFETIME).duration_since(UNIX_EPOCH).unwrap_or_default();
    let token = token.with_lifetime_ms(expires.as_millis().try_into().unwrap_or(i64::MAX));
    Ok(credentials.extensions().iter().fold(token, |token, (name, value)| token.with_extension(name, value)))
}

async fn token(credentials: &Credentials) -> Result<Option<auth::Token>, auth::Error> {
    if !credentials.has_token() {
        return Ok(None);
    }
    let credentials = credentials.clone();
    tokio::task::spawn_blocking(move || credentials.token()).await.unwrap_or(Ok(None))
}

fn required<T>(loaded: Result<Option<T>, auth::Error>) -> Result<T, KrafkaError> {
    loaded
        .map_err(|error| KrafkaError::auth(error.to_string()))?
        .ok_or_else(|| KrafkaError::auth("there are no credentials"))
}
