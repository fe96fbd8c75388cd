//! Resolves the `security` of an external cluster.

use super::super::fields::{Field, Fields};
use super::credentials::{CERTIFICATE, CredentialsReader, conceal_secrets, refuse};
use super::template;
use crate::findings::Findings;
use crate::grammar::environment::SECURITY;
use crate::grammar::word::Mechanism;
use crate::internal::ir::{Sasl, SaslMechanism, Security, SecurityProtocol, TokenSource};
use crate::source::Spanned;

const SASL: [&str; 6] = ["mechanism", "username", "password", "token", "extensions", "region"];

pub(super) fn plaintext() -> Security {
    Security { protocol: SecurityProtocol::Plaintext, sasl: None, ca_file: None }
}

pub(super) fn resolve(
    field: &Field<'_>,
    reader: &mut CredentialsReader<'_>,
    findings: &mut Findings,
) -> Option<Security> {
    let fields = Fields::read(&SECURITY, field.subject.name, field.key, field.value, findings)?;
    conceal_secrets(&fields, findings);
    let protocol = match fields.get("protocol") {
        Some(field) => field.word::<SecurityProtocol>(findings)?.value,
        None => SecurityProtocol::Plaintext,
    };
    reader.read_ca_file(&fields, findings);
    let ca_file = reader.credentials.ca_file.as_ref().map(|file| file.written().to_owned());
    if matches!(protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl) {
        reader.read_certificate(&fields, findings);
    } else {
        // Earlier releases accepted a `ca_file` without TLS, so it is ignored rather than reported.
        reader.credentials.ca_file = None;
        refuse(&fields, &CERTIFICATE, "the protocol `ssl` or `sasl_ssl`", findings);
    }
    let mut security = Security { protocol, sasl: None, ca_file };
    if matches!(protocol, SecurityProtocol::Plaintext | SecurityProtocol::Ssl) {
        refuse(&fields, &SASL, "the protocol `sasl_ssl` or `sasl_plaintext`", findings);
        return Some(security);
    }
    let example = if fields.get("token").is_some() { "oauthbearer" } else { "scram-sha-512" };
    let mechanism = fields.require("mechanism", example, findings)?.word::<Mechanism>(findings)?;
    refuse_other_mechanisms(&fields, mechanism.value, findings);
    match mechanism.value {
        Mechanism::Password(mechanism) => security.sasl = Some(password(mechanism, &fields, findings)?),
        Mechanism::OAuthBearer => {
            reader.read_token(&fields.require("token", "{ file: token.jwt }", findings)?, findings);
            if let Some(extensions) = fields.get("extensions") {
                reader.read_extensions(&extensions, findings);
            }
        }
        Mechanism::AwsMskIam => {
            let region = template(&fields.require("region", "eu-west-1", findings)?, findings)?;
            reader.credentials.token = Some(Spanned::new(TokenSource::AwsMskIam { region }, mechanism.location));
        }
    }
    Some(security)
}

fn password(mechanism: SaslMechanism, fields: &Fields<'_>, findings: &mut Findings) -> Option<Sasl> {
    let [username, password] = [("username", "\"${KAFKA_USERNAME}\""), ("password", "\"${KAFKA_PASSWORD}\"")]
        .map(|(key, example)| template(&fields.require(key, example, findings)?, findings));
    Some(Sasl { mechanism, username: username?, password: password? })
}

fn refuse_other_mechanisms(fields: &Fields<'_>, mechanism: Mechanism, findings: &mut Findings) {
    if !matches!(mechanism, Mechanism::Password(_)) {
        refuse(fields, &["username", "password"], "the mechanism `plain` or a SCRAM mechanism", findings);
    }
    if mechanism != Mechanism::OAuthBearer {
        refuse(fields, &["token", "extensions"], "the mechanism `oauthbearer`", findings);
    }
    if mechanism != Mechanism::AwsMskIam {
        refuse(fields, &["region"], "the mechanism `aws-msk-iam`", findings);
    }
}
