//! Resolves the `cluster` of an environment.

use std::num::NonZeroU32;

use super::super::fields::{Field, Fields, Subject};
use super::credentials::CredentialsReader;
use super::{security, template};
use crate::diagnostic::Diagnostic;
use crate::findings::Findings;
use crate::grammar::environment::{CLUSTER, EMBEDDED, EXTERNAL, KAFKA};
use crate::grammar::word::Provider;
use crate::internal::ir::{Cluster, Coordination, EmbeddedCluster, ExternalCluster, KafkaCluster};
use crate::source::Spanned;
use crate::syntax::{Kind, Value};

const DEFAULT_VERSION: &str = "4.3.1";
/// The maximum number of embedded brokers. Each broker needs a port, and no test needs more brokers.
const MAX_EMBEDDED_BROKERS: u32 = 100;
/// The maximum number of local Apache Kafka brokers, limited by the reserved ports and by one machine's resources.
const MAX_LOCAL_BROKERS: u32 = 9;
/// The maximum number of brokers in any other cluster. It is far above usual sizes, but catches two extra zeros.
const MAX_BROKERS: u32 = 1000;

/// The keys that imply another provider than `embedded` for a cluster without `provider`.
const OTHER_PROVIDER_KEYS: [(&str, &str); 4] =
    [("version", "kafka"), ("coordination", "kafka"), ("bootstrap_servers", "external"), ("security", "external")];

pub(super) fn default_brokers() -> NonZeroU32 {
    NonZeroU32::MIN.saturating_add(2)
}

pub(super) fn resolve(
    field: &Field<'_>,
    reader: &mut CredentialsReader<'_>,
    findings: &mut Findings,
) -> Option<Cluster> {
    let subject = Subject { noun: CLUSTER.noun, ..field.subject };
    let provider = provider_field(field.value).map(|(key, value)| Field { subject, key, value });
    let Some(provider) = provider else {
        return without_provider(field, findings);
    };
    let Some(provider) = provider.word(findings) else {
        Fields::read(&CLUSTER, subject.name, field.key, field.value, findings);
        return None;
    };
    match provider.value {
        Provider::Embedded => {
            let fields = Fields::read(&EMBEDDED, subject.name, field.key, field.value, findings)?;
            Some(Cluster::Embedded(embedded(&fields, findings)))
        }
        Provider::Kafka => {
            let fields = Fields::read(&KAFKA, subject.name, field.key, field.value, findings)?;
            Some(Cluster::Kafka(kafka(&fields, findings)))
        }
        Provider::External => {
            let fields = Fields::read(&EXTERNAL, subject.name, field.key, field.value, findings)?;
            external(&fields, reader, findings).map(Cluster::External)
        }
    }
}

/// A cluster without `provider` is embedded, unless one of its keys belongs to another provider.
fn without_provider(field: &Field<'_>, findings: &mut Findings) -> Option<Cluster> {
    let fields = Fields::read(&CLUSTER, field.subject.name, field.key, field.value, findings)?;
    if let Some((_, provider)) = OTHER_PROVIDER_KEYS.iter().find(|(key, _)| fields.get(key).is_some()) {
        fields.require("provider", provider, findings);
        return None;
    }
    Some(Cluster::Embedded(embedded(&fields, findings)))
}

fn provider_field(value: Value<'_>) -> Option<(Value<'_>, Value<'_>)> {
    match value.kind() {
        Kind::Mapping(entries) => entries.iter().find(|(key, _)| key.text() == "provider"),
        _ => None,
    }
}

fn embedded(fields: &Fields<'_>, findings: &mut Findings) -> EmbeddedCluster {
    let brokers = fields.get("brokers").and_then(|field| field.count(MAX_EMBEDDED_BROKERS, findings));
    let ephemeral = fields.get("ephemeral").and_then(|field| field.flag(findings));
    EmbeddedCluster {
        brokers: brokers.unwrap_or_else(|| Spanned::new(default_brokers(), fields.place)),
        ephemeral: ephemeral.unwrap_or(false),
    }
}

fn kafka(fields: &Fields<'_>, findings: &mut Findings) -> KafkaCluster {
    let version = fields.get("version").and_then(|field| version(&field, findings));
    let brokers = fields.get("brokers").and_then(|field| field.count(MAX_LOCAL_BROKERS, findings));
    let coordination = fields.get("coordination").and_then(|field| field.word(findings));
    let cluster = KafkaCluster {
        version: version.unwrap_or_else(|| Spanned::new(DEFAULT_VERSION.to_owned(), fields.place)),
        brokers: brokers.unwrap_or_else(|| Spanned::new(default_brokers(), fields.place)),
        coordination: coordination.unwrap_or_else(|| Spanned::new(Coordination::Kraft, fields.place)),
    };
    check_coordination(&cluster, findings);
    cluster
}

fn version(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<String>> {
    const VERSION_RULE: &str = "Each number is at most 65535 and has no leading zeros.";
    let text = field.text("a version such as \"4.3.1\"", findings)?;
    let is_number = |part: &str| part.parse::<u16>().is_ok_and(|number| number.to_string() == part);
    if text.value.split('.').count() == 3 && text.value.split('.').all(is_number) {
        return Some(Spanned::new(text.value.to_owned(), text.location));
    }
    let finding = Diagnostic::error("cluster::version", format!("`{}` is not a Kafka version", text.value));
    findings.push(
        field
            .point(finding, "expected three numbers separated by dots")
            .note(VERSION_RULE)
            .help("write a version such as \"4.3.1\""),
    );
    None
}

fn check_coordination(cluster: &KafkaCluster, findings: &mut Findings) {
    let major = cluster.version.value.split('.').next().and_then(|major| major.parse::<u32>().ok());
    if cluster.coordination.value == Coordination::Zookeeper && major.is_some_and(|major| major >= 4) {
        findings.push(
            Diagnostic::error(
                "cluster::no-zookeeper",
                format!("Kafka {} does not support ZooKeeper", cluster.version.value),
            )
            .label(cluster.coordination.location, "ZooKeeper is selected here")
            .label(cluster.version.location, "the version")
            .note("Kafka 4.0 removed ZooKeeper; 3.9 is the last release series that supports it.")
            .help("write `coordination: kraft`, or `version: \"3.9.1\"`"),
        );
    }
}

fn external(
    fields: &Fields<'_>,
    reader: &mut CredentialsReader<'_>,
    findings: &mut Findings,
) -> Option<ExternalCluster> {
    let servers = fields.require("bootstrap_servers", "[broker.example.com:9092]", findings);
    let servers = servers.and_then(|field| bootstrap_servers(&field, findings));
    let brokers = fields.get("brokers").and_then(|field| field.count(MAX_BROKERS, findings));
    let security = match fields.get("security") {
        Some(field) => security::resolve(&field, reader, findings),
        None => Some(security::plaintext()),
    };
    Some(ExternalCluster { bootstrap_servers: servers?, security: security?, brokers })
}

fn bootstrap_servers(field: &Field<'_>, findings: &mut Findings) -> Option<Spanned<Vec<String>>> {
    const EXPECTED: &str = "a list of `host:port`";
    let items: Vec<Field<'_>> = match field.value.kind() {
        Kind::Scalar(_) => vec![*field],
        _ => field.items(EXPECTED, findings)?.iter().map(|value| Field { value, ..*field }).collect(),
    };
    let mut servers = Vec::new();
    let mut is_valid = true;
    for item in &items {
        let text = item.verbatim("`host:port`", findings);
        let Some(text) = text.filter(|_| template(item, findings).is_some()) else {
            is_valid = false;
            continue;
        };
        for server in text.value.split(',').map(str::trim) {
            // The value of a variable is checked when a command connects.
            if server.contains("${") || ExternalCluster::is_address(server) {
                servers.push(server.to_owned());
            } else {
                is_valid = false;
                report_server(server, item, findings);
            }
        }
    }
    if items.is_empty() {
        field.report_mismatch(EXPECTED, findings);
    }
    (is_valid && !servers.is_empty()).then(|| Spanned::new(servers, field.location()))
}

fn report_server(server: &str, item: &Field<'_>, findings: &mut Findings) {
    let finding = Diagnostic::error("cluster::bootstrap-server", format!("`{server}` is not `host:port`"));
    findings.push(
        item.point(finding, "this address")
            .note("Clients need the address of at least one broker; the port is often 9092.")
            .help("write it as `host:port`"),
    );
}
