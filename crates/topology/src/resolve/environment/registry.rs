//! Resolves the `registry` of an environment.

use super::super::fields::{Field, Fields};
use super::credentials::{CERTIFICATE, CredentialsReader, conceal_secrets, refuse, unused_login};
use super::template;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::environment::REGISTRY;
use crate::internal::ir::{ExternalCluster, Registry, SecurityProtocol};
use crate::secret::login::decoded;
use crate::secret::{UrlLogin, has_password};
use crate::source::Spanned;
use crate::syntax::Kind;
use crate::template::Template;

/// Reads the registry. A broken registry is replaced by the local one, so that no check reports it as missing.
pub(super) fn resolve(field: &Field<'_>, reader: &mut CredentialsReader<'_>, findings: &mut Findings) -> Registry {
    match field.value.kind() {
        Kind::Scalar(scalar) if scalar.text == "none" => return Registry::Absent,
        Kind::Scalar(scalar) if scalar.text == "local" => return Registry::Local,
        Kind::Mapping(_) => {}
        _ => {
            field.report_mismatch("`local`, `none` or a mapping with `url`", findings);
            return Registry::Local;
        }
    }
    let fields = Fields::read(&REGISTRY, field.subject.name, field.key, field.value, findings);
    fields.and_then(|fields| external_registry(&fields, reader, findings)).unwrap_or(Registry::Local)
}

/// Reports `registry: local` on a secured cluster. The local registry stores its schemas in the cluster, and cannot
/// authenticate to it. Nothing is reported if `local` is only the fallback for a broken registry.
pub(super) fn check_local(field: &Field<'_>, cluster: &ExternalCluster, findings: &mut Findings) {
    let is_written = matches!(field.value.kind(), Kind::Scalar(scalar) if scalar.text == "local");
    if !is_written || cluster.security.protocol == SecurityProtocol::Plaintext {
        return;
    }
    let message = format!("{} has a local registry on a secured cluster", field.subject);
    findings.push(
        field
            .point(Diagnostic::error("registry::secured-cluster", message), "`up` would start this registry")
            .label(cluster.bootstrap_servers.location, "the cluster, whose `security` is not `plaintext`")
            .note("The registry that `up` starts cannot connect with TLS or SASL in this version.")
            .help("use an external registry: `registry: { url: \"https://HOST\" }`"),
    );
}

/// Reads a `url` with its login.
pub(super) fn external_registry(
    fields: &Fields<'_>,
    reader: &mut CredentialsReader<'_>,
    findings: &mut Findings,
) -> Option<Registry> {
    let url = fields.require("url", "https://registry.example.com", findings);
    let url = url.and_then(|field| url_of(&field, findings));
    conceal_secrets(fields, findings);
    if url.as_ref().is_some_and(|url| url.value.starts_with("http://")) {
        refuse(fields, &[&["ca_file"][..], &CERTIFICATE].concat(), "an `https://` URL", findings);
    } else {
        reader.read_ca_file(fields, findings);
        reader.read_certificate(fields, findings);
    }
    if let Some(headers) = fields.get("headers") {
        reader.read_extensions(&headers, findings);
    }
    let mut credentials = None;
    if let Some(token) = fields.get("token") {
        reader.read_token(&token, findings);
        refuse(fields, &["username", "password"], "a registry without `token`", findings);
    } else if fields.get("username").or_else(|| fields.get("password")).is_some() {
        let username = fields.require("username", "\"${REGISTRY_USERNAME}\"", findings);
        let password = fields.require("password", "\"${REGISTRY_PASSWORD}\"", findings);
        let username = username.and_then(|field| template(&field, findings));
        let password = password.and_then(|field| template(&field, findings));
        credentials = Some((username?, password?));
    }
    let mut url = url?;
    if let Some(login) = UrlLogin::find(&url.value) {
        if credentials.is_some() || fields.get("token").is_some() {
            findings.push(unused_login(&fields.get("url")?, "`token`, or `username` and `password`,"));
        } else {
            let [user, password] = [login.user, login.password].map(|text| Template::new(decoded(text), url.location));
            credentials = Some((user, password));
        }
        url.value = login.removed_from(&url.value);
    }
    if has_password(&url.value) {
        let finding =
            Diagnostic::warning("cluster::written-password", "the manifest contains a password in plain text");
        findings.push(
            finding
                .label(url.location, "in a parameter that is never sent")
                .help("remove the parameters from the URL, and use `headers`, `token`, or `username` and `password`"),
        );
        url.value = url.value.split(['?', '&', ';']).next().unwrap_or_default().trim_end_matches('/').to_owned();
    }
    Some(Registry::External { url, credentials })
}

fn url_of(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    let text = field.verbatim("a URL", findings)?;
    template(field, findings)?;
    // The value of a variable is checked when a command connects.
    if !text.value.starts_with("${") && !Registry::is_url(text.value) {
        let message = format!("`{}` of {} is not an HTTP URL", field.key_name(), field.subject);
        let finding = Diagnostic::error("registry::url", message);
        findings.push(field.point(finding, "this address").help("write it as `https://HOST` or `http://HOST:PORT`"));
        return None;
    }
    Some(Spanned::new(text.value.trim_end_matches('/').to_owned(), text.location))
}
