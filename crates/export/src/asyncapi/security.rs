//! Describes how clients authenticate with the brokers, as an AsyncAPI security scheme.

use serde_json::{Value, json};
use topology::internal::ir::{Environment, OidcClient, SaslMechanism, TokenSource};
use topology::template::Template;

use crate::login;
use crate::service::{literal, substituted};

/// The name and definition of an environment's security scheme. AsyncAPI treats a server's schemes as alternatives, so
/// a certificate that is required in addition to SASL appears only in the description.
pub(super) fn scheme(environment: &Environment) -> Option<(String, Value)> {
    let credentials = &environment.authentication.cluster;
    let sasl = login::security(environment)?.sasl.as_ref().map(|sasl| sasl.mechanism);
    let (kind, mut sentences) = match (sasl, login::cluster_token(environment)) {
        (Some(SaslMechanism::Plain), _) => ("plain", Vec::new()),
        (Some(SaslMechanism::ScramSha256), _) => ("scramSha256", Vec::new()),
        (Some(SaslMechanism::ScramSha512), _) => ("scramSha512", Vec::new()),
        (None, Some(token)) => ("oauth2", vec![format!("SASL/OAUTHBEARER with {}.", origin(token))]),
        (None, None) => credentials.certificate.as_ref().map(|_| ("X509", Vec::new()))?,
    };
    let extensions = credentials.extensions.iter();
    sentences.extend(extensions.map(|(name, value)| format!("Send the SASL extension `{name}={}`.", shown(value))));
    if kind != "X509" && credentials.certificate.is_some() {
        sentences.push("A client certificate is required too.".to_owned());
    }
    if sentences.is_empty() {
        return Some((kind.to_owned(), json!({ "type": kind })));
    }
    let mut scheme = json!({ "type": kind, "description": sentences.join(" ") });
    match login::cluster_token(environment) {
        Some(TokenSource::Oidc(client)) => add_flow(&mut scheme, client),
        Some(_) => scheme["flows"] = json!({}),
        None => {}
    }
    Some((format!("{}-{kind}", environment.name), scheme))
}

/// Adds the client-credentials flow and the scopes. The flow is omitted if its URL has variables or a password.
fn add_flow(scheme: &mut Value, client: &OidcClient) {
    let scope = client.scope.as_ref().map_or_default(shown);
    let available: Value = scope.split_whitespace().map(|scope| (scope, "Required by the brokers.")).collect();
    let url = literal(&client.endpoint).filter(|url| topology::mask_passwords(url) == *url);
    let flow = url.map(|url| json!({ "tokenUrl": url, "availableScopes": available }));
    scheme["flows"] = flow.map(|flow| ("clientCredentials", flow)).into_iter().collect();
    scheme["scopes"] = scope.split_whitespace().collect();
}

fn origin(token: &TokenSource) -> String {
    match token {
        TokenSource::Oidc(client) => {
            let audience = client.audience.as_ref().map(|audience| format!(" for the audience `{}`", shown(audience)));
            format!("a token from `{}`{}", shown(&client.endpoint), audience.unwrap_or_default())
        }
        TokenSource::AwsMskIam { region } => format!("an Amazon MSK IAM token for the region `{}`", shown(region)),
        TokenSource::Static(_) | TokenSource::File(_) | TokenSource::Command(_) => "a bearer token".to_owned(),
    }
}

fn shown(template: &Template) -> String {
    topology::mask_passwords(&substituted(template, |name| format!("<{name}>")))
}
