//! Renders the authentication of KEDA's Kafka scaler. It uses the service's credentials, which may describe the group.

use serde_json::{Value as Json, json};
use topology::internal::ir::{SaslMechanism, SecurityProtocol, Service, TokenSource};

use super::super::System;
use super::super::pod::append;
use super::super::secrets::{Provider, Source};
use crate::Error;
use crate::login::{self, Client};
use crate::service::{self, Variable};

impl System<'_> {
    /// The part of the environment's authentication that the scaler does not support.
    pub(super) fn unsupported_by_keda(&self) -> Option<&'static str> {
        let mut extensions = self.environment.authentication.cluster.extensions.iter();
        match login::cluster_token(self.environment)? {
            TokenSource::Static(_) => Some("a fixed token"),
            TokenSource::File(_) => Some("a token file"),
            TokenSource::Command(_) => Some("a token command"),
            TokenSource::Oidc(client) if client.audience.is_some() => Some("an `audience`"),
            TokenSource::Oidc(_) => extensions
                .any(|(_, value)| service::substituted(value, |_| String::new()).contains('='))
                .then_some("an extension that contains `=`"),
            TokenSource::AwsMskIam { region } => region.variables().next().map(|_| "a `region` from a variable"),
        }
    }

    /// Adds the protocol and the mechanism to the metadata of a trigger.
    pub(super) fn add_security(&self, metadata: &mut Json) {
        let Some(security) = login::security(self.environment) else { return };
        if matches!(security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl) {
            metadata["tls"] = "enable".into();
        }
        let token = login::cluster_token(self.environment);
        metadata["sasl"] = match security.sasl.as_ref().map(|sasl| sasl.mechanism) {
            Some(SaslMechanism::Plain) => "plaintext".into(),
            Some(SaslMechanism::ScramSha256) => "scram_sha256".into(),
            Some(SaslMechanism::ScramSha512) => "scram_sha512".into(),
            None if token.is_some() => "oauthbearer".into(),
            None => return,
        };
        if let Some(TokenSource::AwsMskIam { region }) = token {
            metadata["saslTokenProvider"] = "aws_msk_iam".into();
            metadata["awsRegion"] = service::literal(region).into();
        }
    }

    /// The spec of a service's `TriggerAuthentication`, if it needs one.
    pub(super) fn authentication(&self, service: &Service) -> Result<Option<Json>, Error> {
        let (client, mut spec) = (Client::of(self.topology, service), Json::Null);
        for Variable { name, value } in self.variables(&client)? {
            let Some(parameter) = parameter(&name) else { continue };
            let Some(Source { provider, name, key }) = self.source(Some(&client), &value)? else {
                // KEDA accepts no literal here, so the parameter is read from the container's environment.
                append(&mut spec["env"], json!({ "parameter": parameter, "name": name, "containerName": "service" }));
                continue;
            };
            let list = if provider == Provider::ConfigMap { "configMapTargetRef" } else { "secretTargetRef" };
            append(&mut spec[list], json!({ "parameter": parameter, "name": name, "key": key }));
        }
        if login::uses_iam(self.environment) {
            spec["podIdentity"] = json!({ "provider": "aws", "identityOwner": "workload" });
        }
        Ok(Some(spec).filter(Json::is_object))
    }
}

/// The scaler's parameter for a variable of the service.
fn parameter(variable: &str) -> Option<&'static str> {
    Some(match variable.strip_prefix("TOPOLOGY_")? {
        "SASL_USERNAME" | "OAUTH_CLIENT_ID" => "username",
        "SASL_PASSWORD" | "OAUTH_CLIENT_SECRET" => "password",
        "SSL_CA_FILE" => "ca",
        "SSL_CERT_FILE" => "cert",
        "SSL_KEY_FILE" => "key",
        "SSL_KEY_PASSWORD" => "keyPassword",
        "OAUTH_TOKEN_ENDPOINT" => "oauthTokenEndpointUri",
        // KEDA splits scopes at commas and joins them with spaces, so a list with spaces is sent unchanged.
        "OAUTH_SCOPE" => "scopes",
        "SASL_EXTENSIONS" => "oauthExtensions",
        _ => return None,
    })
}
