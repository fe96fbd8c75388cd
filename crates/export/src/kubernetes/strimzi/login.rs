//! How the users of a Strimzi cluster authenticate, and how that determines their principal names.

use serde_json::{Value, json};
use topology::internal::ir::{Environment, SaslMechanism};
use topology::name::PrincipalName;

use crate::{Error, login, name};

/// The kind of credential that identifies a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::internal::kubernetes) enum Login {
    /// A SCRAM password that Strimzi issues.
    Password,
    /// A certificate that Strimzi issues.
    Certificate,
    /// A token of an identity provider. Strimzi manages only the user's ACLs and quotas.
    Token,
}

impl Login {
    /// The environment's login; `None` if clients do not authenticate. SASL takes precedence over a certificate.
    pub(super) fn of(environment: &Environment) -> Result<Option<Self>, Error> {
        let sasl = login::security(environment).and_then(|security| security.sasl.as_ref());
        let mechanism = match sasl.map(|sasl| sasl.mechanism) {
            Some(SaslMechanism::ScramSha512) => return Ok(Some(Self::Password)),
            Some(SaslMechanism::ScramSha256) => "scram-sha-256",
            Some(SaslMechanism::Plain) => "plain",
            None if login::uses_iam(environment) => "aws-msk-iam",
            None if login::cluster_token(environment).is_some() => return Ok(Some(Self::Token)),
            None => return Ok(environment.authentication.cluster.certificate.as_ref().map(|_| Self::Certificate)),
        };
        Err(Error::UnsupportedMechanism { environment: environment.name.to_string(), mechanism })
    }

    /// Adds `authentication` to the spec of a listener or a user.
    pub(super) fn applied_to(self, mut spec: Value) -> Value {
        match self {
            Self::Password => spec["authentication"] = json!({ "type": "scram-sha-512" }),
            Self::Certificate => spec["authentication"] = json!({ "type": "tls" }),
            Self::Token => {}
        }
        spec
    }

    /// The prefix that turns a `KafkaUser` name into the user name that the brokers see.
    pub(super) fn prefix(self) -> &'static str {
        if self == Self::Certificate { "CN=" } else { "" }
    }

    /// The name of a principal's `KafkaUser` resource.
    pub(in crate::internal::kubernetes) fn user_name(self, principal: &PrincipalName) -> Result<String, Error> {
        let user = principal.as_str().strip_prefix("User:").unwrap_or_default();
        let user = user.strip_prefix(self.prefix()).unwrap_or(user);
        if name::resource(user) == user {
            return Ok(user.to_owned());
        }
        Err(Error::UnsupportedPrincipal(principal.clone()))
    }
}
