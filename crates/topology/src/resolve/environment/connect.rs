//! Resolves the `connect` of an environment. Its URL and login have the keys of a registry's.

use super::super::fields::{Field, Fields};
use super::super::{connector, implementation, workload};
use super::credentials::{CERTIFICATE, CredentialsReader, conceal_secrets, refuse};
use super::registry::external_registry;
use crate::findings::Findings;
use crate::grammar::environment::CONNECT;
use crate::internal::ir::{Cluster, Connect, ConnectProvider, Registry};
use crate::source::Spanned;

/// The limit for `workers`, which is far more than a Connect cluster has.
const MAX_WORKERS: u32 = 1000;

/// Reads the Connect cluster. A broken one is replaced by a local one, so that no check reports it as missing.
pub(super) fn resolve(
    field: Option<Field<'_>>,
    cluster: Option<&Cluster>,
    reader: &mut CredentialsReader<'_>,
    findings: &mut Findings,
) -> Connect {
    let is_external = matches!(cluster, Some(Cluster::External(_)));
    let Some(field) = field else {
        let provider = if is_external { ConnectProvider::Absent } else { ConnectProvider::Local };
        return Connect { provider, ..Connect::default() };
    };
    let Some(fields) = Fields::read(&CONNECT, field.subject.name, field.key, field.value, findings) else {
        return Connect::default();
    };
    let provider = if is_external || fields.get("url").is_some() {
        let url = fields.require("url", "https://connect.example.com", findings);
        match url.and_then(|_| external_registry(&fields, reader, findings)) {
            Some(Registry::External { url, credentials }) => ConnectProvider::External { url, credentials },
            _ => ConnectProvider::Local,
        }
    } else {
        conceal_secrets(&fields, findings);
        let login = ["username", "password", "token", "headers", "ca_file"];
        refuse(&fields, &[&login[..], &CERTIFICATE].concat(), "a `url`", findings);
        ConnectProvider::Local
    };
    let workload = workload::resolve(&fields, findings);
    workload::check(&workload, findings);
    Connect {
        declared: Some(field.key.location()),
        provider,
        version: fields.get("version").and_then(|field| version(&field, findings)),
        image: fields.get("image").and_then(|field| implementation::image(&field, findings)),
        workers: fields.get("workers").and_then(|field| field.count(MAX_WORKERS, findings)),
        workload,
        principal: fields.get("principal").and_then(|field| field.name("principal", findings)),
        config: connector::config(&fields, findings),
    }
}

fn version(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    const EXPECTED: &str = "a version such as `\"4.3.1\"`";
    let text = field.text(EXPECTED, findings)?;
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    if text.value.split('.').count() != 3 || !text.value.split('.').all(is_number) {
        return field.mismatch(EXPECTED, findings);
    }
    Some(Spanned::new(text.value.to_owned(), text.location))
}
