//! Translates an environment's authentication to the properties of librdkafka and of Confluent's registry clients.
//!
//! A setting that needs code, such as running a token command, becomes a note. See `java` for the Java clients.

mod java;

use topology::internal::ir::{Registry, TokenSource};

use super::{ClientSettings, Property};
use crate::login;

const CLUSTER: &str = "TOPOLOGY_";
const REGISTRY: &str = "TOPOLOGY_SCHEMA_REGISTRY_";
const TLS_FILES: [(&str, &str); 3] = [
    ("ssl.ca.location", "SSL_CA_FILE"),
    ("ssl.certificate.location", "SSL_CERT_FILE"),
    ("ssl.key.location", "SSL_KEY_FILE"),
];

/// The settings with which a client authenticates.
#[derive(Default)]
pub(super) struct LoginSettings {
    pub(super) properties: Vec<Property>,
    /// The secret properties, each with the variable that holds it.
    pub(super) secrets: Vec<Property>,
    /// Instructions that cannot be expressed as properties.
    pub(super) notes: Vec<String>,
}

impl LoginSettings {
    fn set(&mut self, property: &'static str, value: impl Into<String>) {
        self.properties.push((property, value.into()));
    }

    fn secret(&mut self, property: &'static str, prefix: &str, variable: &str) {
        self.secrets.push((property, format!("{prefix}{variable}")));
    }
}

impl ClientSettings<'_> {
    pub(super) fn librdkafka_login(&self) -> LoginSettings {
        let mut settings = LoginSettings::default();
        if let Some(sasl) = login::security(self.environment).and_then(|security| security.sasl.as_ref()) {
            settings.set("sasl.mechanism", login::mechanism(sasl.mechanism));
            settings.secret("sasl.username", CLUSTER, "SASL_USERNAME");
            settings.secret("sasl.password", CLUSTER, "SASL_PASSWORD");
        }
        settings.properties.extend(self.values(CLUSTER, &TLS_FILES));
        if self.has_key_password(CLUSTER) {
            settings.secret("ssl.key.password", CLUSTER, "SSL_KEY_PASSWORD");
        }
        let Some(token) = login::cluster_token(self.environment) else { return settings };
        settings.set("sasl.mechanism", "OAUTHBEARER");
        if is_standard_oidc(token) {
            let properties = [
                ("sasl.oauthbearer.token.endpoint.url", "OAUTH_TOKEN_ENDPOINT"),
                ("sasl.oauthbearer.client.id", "OAUTH_CLIENT_ID"),
                ("sasl.oauthbearer.scope", "OAUTH_SCOPE"),
                ("sasl.oauthbearer.extensions", "SASL_EXTENSIONS"),
            ];
            settings.set("sasl.oauthbearer.method", "oidc");
            settings.properties.extend(self.values(CLUSTER, &properties));
            settings.secret("sasl.oauthbearer.client.secret", CLUSTER, "OAUTH_CLIENT_SECRET");
        } else {
            settings.notes.push(self.callback_note("an OAUTHBEARER token refresh callback", CLUSTER, token));
        }
        settings
    }

    /// The settings of the registry client used with librdkafka. Secrets have the prefix `schema.registry.`.
    pub(super) fn registry_login(&self) -> LoginSettings {
        let mut settings = self.registry_token();
        settings.properties.extend(self.values(REGISTRY, &TLS_FILES));
        if self.has_registry_password() {
            settings.secret("schema.registry.username", REGISTRY, "USERNAME");
            settings.secret("schema.registry.password", REGISTRY, "PASSWORD");
        }
        if self.has_key_password(REGISTRY) {
            settings.secret("schema.registry.ssl.key.password", REGISTRY, "SSL_KEY_PASSWORD");
        }
        settings
    }

    /// The registry's token and header settings, whose names are the same in all of Confluent's registry clients.
    fn registry_token(&self) -> LoginSettings {
        let mut settings = LoginSettings::default();
        match login::registry_token(self.environment) {
            Some(TokenSource::Static(_)) => {
                settings.set("bearer.auth.credentials.source", "STATIC_TOKEN");
                settings.secret("schema.registry.bearer.auth.token", REGISTRY, "OAUTH_TOKEN");
            }
            Some(token) if is_standard_oidc(token) => {
                let properties = [
                    ("bearer.auth.issuer.endpoint.url", "OAUTH_TOKEN_ENDPOINT"),
                    ("bearer.auth.client.id", "OAUTH_CLIENT_ID"),
                    ("bearer.auth.scope", "OAUTH_SCOPE"),
                ];
                settings.set("bearer.auth.credentials.source", "OAUTHBEARER");
                settings.properties.extend(self.values(REGISTRY, &properties));
                settings.secret("schema.registry.bearer.auth.client.secret", REGISTRY, "OAUTH_CLIENT_SECRET");
            }
            Some(token) => {
                settings.notes.push(self.callback_note("a bearer token provider for the registry", REGISTRY, token));
            }
            None => {}
        }
        let is_https = self.registry_url.is_some_and(|url| url.starts_with("https://"));
        let shared_ca =
            self.value(CLUSTER, "SSL_CA_FILE").filter(|_| is_https && self.value(REGISTRY, "SSL_CA_FILE").is_none());
        settings.notes.extend(
            shared_ca
                .map(|file| format!("If {file} signs the registry's certificate, its client must trust that too.")),
        );
        let has_source = !settings.properties.is_empty();
        for (name, value) in pairs(self.value(REGISTRY, "HEADERS")) {
            match name.to_lowercase().as_str() {
                "target-sr-cluster" if has_source => settings.set("bearer.auth.logical.cluster", value),
                "confluent-identity-pool-id" if has_source => settings.set("bearer.auth.identity.pool.id", value),
                _ => settings.notes.push(format!("Send the header `{name}: {value}` to the registry.")),
            }
        }
        settings
    }

    /// The note for tokens that the application must obtain in code.
    fn callback_note(&self, callback: &str, prefix: &str, token: &TokenSource) -> String {
        let value = |name| self.value(prefix, name).unwrap_or_default();
        let action = match token {
            TokenSource::Static(_) => format!("returns the environment variable {prefix}OAUTH_TOKEN"),
            TokenSource::File(_) => format!("reads {}", value("OAUTH_TOKEN_FILE")),
            TokenSource::Command(_) => format!("runs {}", value("OAUTH_TOKEN_COMMAND")),
            TokenSource::AwsMskIam { .. } => format!("calls the MSK IAM signer of AWS for {}", value("AWS_REGION")),
            TokenSource::Oidc(_) => format!(
                "requests the audience {} from {}, with the variables {prefix}OAUTH_* of the dotenv format",
                value("OAUTH_AUDIENCE"),
                value("OAUTH_TOKEN_ENDPOINT")
            ),
        };
        let extensions =
            self.value(prefix, "SASL_EXTENSIONS").map(|pairs| format!(", and sends the extensions {pairs}"));
        format!(
            "These settings do not log in by themselves: set {callback} that {action}{}.",
            extensions.unwrap_or_default()
        )
    }

    fn has_registry_password(&self) -> bool {
        matches!(self.environment.registry, Registry::External { credentials: Some(_), .. })
    }

    fn has_key_password(&self, prefix: &str) -> bool {
        let name = format!("{prefix}SSL_KEY_PASSWORD");
        self.environment.authentication.variables().iter().any(|variable| variable.name == name)
    }

    fn value(&self, prefix: &str, variable: &str) -> Option<&str> {
        self.authentication.get(&format!("{prefix}{variable}")).map(String::as_str)
    }

    /// The properties whose variables have a value.
    fn values(&self, prefix: &str, properties: &[(&'static str, &str)]) -> Vec<Property> {
        properties
            .iter()
            .filter_map(|(name, variable)| Some((*name, self.value(prefix, variable)?.to_owned())))
            .collect()
    }
}

/// Whether clients can request the token with their built-in OIDC support, which has no property for an audience.
fn is_standard_oidc(token: &TokenSource) -> bool {
    matches!(token, TokenSource::Oidc(client) if client.audience.is_none())
}

/// The entries of `name=value,name=value`.
fn pairs(list: Option<&str>) -> impl Iterator<Item = (&str, &str)> {
    list.unwrap_or_default().split(',').filter_map(|pair| pair.split_once('='))
}
