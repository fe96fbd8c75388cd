//! The login of the Kafka clients that Debezium creates itself, for signals and the schema history.
//!
//! They inherit nothing from the worker. They log in as the connector's producer does, because that principal has their ACLs.

use super::{Capture, Expansion};
use crate::internal::ir::{Cluster, ConfigText, Environment, SaslMechanism, SecurityProtocol, Topology};

impl Capture {
    /// The prefix of the properties of each of those clients.
    pub(crate) fn clients(&self) -> &'static [&'static str] {
        const ALL: &[&str] =
            &["signal.consumer.", "schema.history.internal.consumer.", "schema.history.internal.producer."];
        if self.history.is_some() { ALL } else { &ALL[..1] }
    }
}

pub(super) fn expand(topology: &Topology, capture: &Capture, config: &mut Expansion) {
    let environment = topology.selected.map(|index| &topology.environments[index]);
    // The first value of a property applies.
    let of_workers = environment.into_iter().flat_map(|it| ["producer.", ""].map(|start| (start, &it.connect.config)));
    let layers = [("producer.override.", &config.config)].into_iter().chain(of_workers);
    let mut properties: Vec<(String, String)> = Vec::new();
    for (start, entries) in layers {
        let entries = entries.iter().filter_map(|(key, entry)| Some((key.strip_prefix(start)?, &entry.value.value)));
        properties.extend(entries.map(|(key, text)| (key.to_owned(), text.written().to_owned())));
    }
    let servers = properties.iter().find(|(key, _)| key == "bootstrap.servers").map(|(_, servers)| servers.clone());
    // Another listener may have another protocol.
    if let Some(environment) = environment.filter(|_| servers.is_none()) {
        properties.extend(of_cluster(environment).into_iter().map(|(key, value)| (key.to_owned(), value)));
    }
    let servers = servers.unwrap_or_else(|| format!("${{{}}}", ConfigText::BOOTSTRAP_SERVERS));
    config.add("signal.kafka.bootstrap.servers", &servers);
    if capture.history.is_some() {
        config.add("schema.history.internal.kafka.bootstrap.servers", &servers);
    }
    properties.retain(|(key, _)| ["security.", "sasl.", "ssl."].iter().any(|start| key.starts_with(start)));
    for client in capture.clients() {
        for (key, value) in &properties {
            config.add(&format!("{client}{key}"), value);
        }
    }
}

/// The properties that follow from `cluster.security`. Only exported workers are known to have a password in a variable.
fn of_cluster(environment: &Environment) -> Vec<(&'static str, String)> {
    let Cluster::External(cluster) = &environment.cluster else { return Vec::new() };
    let protocol = match cluster.security.protocol {
        SecurityProtocol::Plaintext => return Vec::new(),
        SecurityProtocol::Ssl => "SSL",
        SecurityProtocol::SaslPlaintext => "SASL_PLAINTEXT",
        SecurityProtocol::SaslSsl => "SASL_SSL",
    };
    let mut properties = vec![("security.protocol", protocol.to_owned())];
    let Some(sasl) = &cluster.security.sasl else { return properties };
    let (mechanism, module) = match sasl.mechanism {
        SaslMechanism::Plain => ("PLAIN", "plain.Plain"),
        SaslMechanism::ScramSha256 => ("SCRAM-SHA-256", "scram.Scram"),
        SaslMechanism::ScramSha512 => ("SCRAM-SHA-512", "scram.Scram"),
    };
    properties.push(("sasl.mechanism", mechanism.to_owned()));
    if environment.connect.image.is_some() {
        let options = r#"username="${env:TOPOLOGY_SASL_USERNAME}" password="${env:TOPOLOGY_SASL_PASSWORD}""#;
        let login = format!("org.apache.kafka.common.security.{module}LoginModule required {options};");
        properties.push(("sasl.jaas.config", login));
    }
    properties
}
