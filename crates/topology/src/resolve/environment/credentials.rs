//! Resolves the keys for certificates and tokens, which a cluster's `security` and a `registry` share.

use super::super::fields::{Field, Fields};
use super::template;
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::environment::TOKEN;
use crate::internal::ir::{ClientCertificate, ClientCredentials, OidcClient, Registry, TokenSource};
use crate::secret::{UrlLogin, is_written_secret, literal_text};
use crate::source::Spanned;
use crate::syntax::Kind;
use crate::template::Template;

/// The keys of a client certificate.
pub(super) const CERTIFICATE: [&str; 3] = ["cert_file", "key_file", "key_password"];
/// The keys that only an `endpoint` uses.
const OIDC: [&str; 4] = ["client_id", "client_secret", "scope", "audience"];

/// Collects the credentials of one server.
pub(super) struct CredentialsReader<'a> {
    /// The directory of the file that is being read, relative to the manifest.
    directory: &'a str,
    pub(super) credentials: ClientCredentials,
}

impl<'a> CredentialsReader<'a> {
    pub(super) fn new(directory: &'a str) -> Self {
        Self { directory, credentials: ClientCredentials::default() }
    }

    pub(super) fn read_ca_file(&mut self, fields: &Fields<'_>, findings: &mut Findings) {
        self.credentials.ca_file = fields.get("ca_file").and_then(|field| self.path(&field, findings));
    }

    pub(super) fn read_certificate(&mut self, fields: &Fields<'_>, findings: &mut Findings) {
        if CERTIFICATE.iter().all(|key| fields.get(key).is_none()) {
            return;
        }
        let [cert_file, key_file] = [("cert_file", "client.pem"), ("key_file", "client.key")]
            .map(|(key, example)| self.path(&fields.require(key, example, findings)?, findings));
        let key_password = fields.get("key_password").and_then(|field| template(&field, findings));
        self.credentials.certificate = cert_file.zip(key_file).map(|(cert_file, key_file)| ClientCertificate {
            cert_file,
            key_file,
            key_password,
        });
    }

    pub(super) fn read_token(&mut self, field: &Field<'_>, findings: &mut Findings) {
        let source = match field.value.kind() {
            Kind::Scalar(_) => template(field, findings).map(TokenSource::Static),
            _ => Fields::read(&TOKEN, field.subject.name, field.key, field.value, findings)
                .and_then(|fields| self.source(&fields, findings)),
        };
        self.credentials.token = source.map(|source| Spanned::new(source, field.key.location()));
    }

    /// Reads SASL `extensions` (RFC 7628, section 3.1) or HTTP `headers`.
    pub(super) fn read_extensions(&mut self, field: &Field<'_>, findings: &mut Findings) {
        let (reserved, others, rule) = match field.key_name() {
            "headers" => ("authorization", "-_0123456789", "A name consists of letters, digits, `-` and `_`"),
            _ => ("auth", "", "A name consists of letters"),
        };
        for entry in field.named_entries(findings).unwrap_or_default() {
            if is_written_secret(entry.key_name(), entry.value.text()) {
                findings.conceal(entry.value.location());
            }
            let (name, Some(value)) = (entry.key_name(), template(&entry, findings)) else { continue };
            let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphabetic() || others.contains(c));
            let is_value = value.written().chars().all(|c| c != ',' && (' '..='~').contains(&c));
            if is_name && is_value && !name.eq_ignore_ascii_case(reserved) {
                self.credentials.extensions.push((name.to_owned(), value));
                continue;
            }
            findings.push(
                Diagnostic::error("cluster::token", format!("`{name}` cannot be sent in `{}`", field.key_name()))
                    .label(entry.key.location(), "this entry")
                    .note(format!("{rule}, and is not `{reserved}`. A value is printable ASCII without commas."))
                    .help("correct or remove the entry"),
            );
        }
    }

    fn source(&self, fields: &Fields<'_>, findings: &mut Findings) -> Option<TokenSource> {
        conceal_secrets(fields, findings);
        let sources: Vec<Field<'_>> =
            ["endpoint", "file", "command"].iter().filter_map(|key| fields.get(key)).collect();
        let [source] = sources.as_slice() else {
            let count = if sources.is_empty() { "no source" } else { "several sources" };
            findings.push(
                Diagnostic::error("cluster::token", format!("{} has {count}", fields.subject))
                    .label(fields.place, "this token")
                    .help("write exactly one of `endpoint`, `file` and `command`"),
            );
            return None;
        };
        if source.key_name() == "endpoint" {
            return oidc(source, fields, findings).map(Box::new).map(TokenSource::Oidc);
        }
        refuse(fields, &OIDC, "an `endpoint`", findings);
        match source.key_name() {
            "file" => self.path(source, findings).map(TokenSource::File),
            _ => command(source, findings).map(TokenSource::Command),
        }
    }

    fn path(&self, field: &Field<'_>, findings: &mut Findings) -> Option<Template> {
        let path = template(field, findings)?;
        let written = path.written();
        if written.is_empty() {
            return field.mismatch("the path of a file", findings);
        }
        if self.directory.is_empty() || written.starts_with('/') || written.starts_with("${") {
            return Some(path);
        }
        Some(Template::new(format!("{}/{written}", self.directory), path.location()))
    }
}

fn oidc(endpoint: &Field<'_>, fields: &Fields<'_>, findings: &mut Findings) -> Option<OidcClient> {
    let [client_id, client_secret] = [("client_id", "shop"), ("client_secret", "\"${CLIENT_SECRET}\"")]
        .map(|(key, example)| template(&fields.require(key, example, findings)?, findings));
    let [scope, audience] = ["scope", "audience"].map(|key| template(&fields.get(key)?, findings));
    let url = template(endpoint, findings)?;
    if !url.written().starts_with("${") && !Registry::is_url(url.written()) {
        return endpoint.mismatch("an `https://` URL", findings);
    }
    let url = match UrlLogin::find(url.written()) {
        Some(login) => {
            findings.push(unused_login(endpoint, "`client_id` and `client_secret`"));
            Template::new(login.removed_from(url.written()), url.location())
        }
        None => url,
    };
    Some(OidcClient { endpoint: url, client_id: client_id?, client_secret: client_secret?, scope, audience })
}

/// The warning for a URL that contains a user name and password although other credentials are used.
pub(super) fn unused_login(url: &Field<'_>, others: &str) -> Diagnostic {
    let finding = Diagnostic::warning("cluster::written-password", "the manifest contains a password in plain text");
    url.point(finding, "visible to anyone who can read this file")
        .help(format!("remove the login from the URL: clients send {others} instead"))
}

/// Reads a token command. Its arguments cannot contain variables, because any user of the machine could read their
/// values in the process list.
fn command(field: &Field<'_>, findings: &mut Findings) -> Option<Vec<String>> {
    const EXPECTED: &str = "a list of a program and its arguments";
    let items = field.items(EXPECTED, findings)?;
    let words = items.iter().map(|value| Some(Field { value, ..*field }.text("a string", findings)?.value.to_owned()));
    let words: Vec<String> = words.collect::<Option<_>>()?;
    if words.is_empty() { field.mismatch(EXPECTED, findings) } else { Some(words) }
}

/// Hides the secrets that are written literally in a mapping from all diagnostics.
pub(super) fn conceal_secrets(fields: &Fields<'_>, findings: &mut Findings) {
    for field in ["password", "key_password", "client_secret", "token"].iter().filter_map(|key| fields.get(key)) {
        if matches!(field.value.kind(), Kind::Scalar(scalar) if literal_text(&scalar.text).next().is_some()) {
            findings.conceal(field.value.location());
        }
    }
}

/// Reports each of `keys` that is present. They have no effect without the setting that `needed` describes.
pub(super) fn refuse(fields: &Fields<'_>, keys: &[&str], needed: &str, findings: &mut Findings) {
    for field in keys.iter().filter_map(|key| fields.get(key)) {
        let message = format!("`{}` of {} needs {needed}", field.key_name(), field.subject);
        findings.push(
            Diagnostic::error("cluster::unused-credentials", message)
                .label(field.key.location(), "never sent")
                .help(format!("use {needed}, or remove this key")),
        );
    }
}
