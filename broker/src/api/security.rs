//! Authentication with SASL, and authorization with ACLs.

pub(crate) mod acl;
pub(crate) mod authorizer;
mod jaas;
pub(crate) mod sasl;
pub(crate) mod scram;

use std::collections::BTreeMap;
use std::time::Duration;

use authorizer::Authorizer;
use sasl::SaslSettings;

use crate::storage::config::Settings;

/// The security settings from the static configs.
#[derive(Debug)]
pub(crate) struct Security {
    pub(crate) authorizer: Authorizer,
    /// The delay before a failed authentication is reported: `connection.failed.authentication.delay.ms`.
    pub(crate) failure_delay: Duration,
    /// The SASL settings, by listener name.
    sasl: BTreeMap<String, SaslSettings>,
}

impl Security {
    pub(crate) fn new(settings: &Settings) -> Self {
        let configs = &settings.configs;
        let delay = configs.get("connection.failed.authentication.delay.ms").and_then(|text| text.trim().parse().ok());
        let sasl = settings.sasl_listeners.iter();
        Self {
            authorizer: Authorizer::new(configs),
            failure_delay: Duration::from_millis(delay.unwrap_or(100)),
            sasl: sasl.map(|name| (name.clone(), SaslSettings::new(configs, name, &settings.users))).collect(),
        }
    }

    /// Returns the SASL settings of a listener, or `None` if it does not use SASL.
    pub(crate) fn sasl(&self, listener: &str) -> Option<&SaslSettings> {
        self.sasl.get(listener)
    }
}

/// An authenticated identity, such as `User:alice`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Principal {
    pub(crate) kind: String,
    pub(crate) name: String,
}

impl Principal {
    /// Returns the principal of an unauthenticated client.
    pub(crate) fn anonymous() -> Self {
        Self::user("ANONYMOUS")
    }

    pub(crate) fn user(name: &str) -> Self {
        Self { kind: "User".to_owned(), name: name.to_owned() }
    }

    /// Parses a principal of the form `User:alice`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (kind, name) = text.split_once(':')?;
        Some(Self { kind: kind.to_owned(), name: name.to_owned() })
    }
}

impl std::fmt::Display for Principal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.kind, self.name)
    }
}
