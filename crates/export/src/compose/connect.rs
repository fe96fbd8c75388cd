//! Renders the Kafka Connect workers, and the container that creates the connectors.

use serde_json::{Value as Json, json};
use topology::internal::ir::{Connect, SaslMechanism, SecurityProtocol};

use super::container::add_resources;
use super::{KAFKA, System, literal, script_labels};
use crate::connect::{PORT, Workers, reference};
use crate::internal::client::java_escaped;
use crate::internal::dockerfile;
use crate::login::{self, FileKind, LoginFile};
use crate::registration;

/// The script that creates the connectors, in its container.
pub(super) const SCRIPT: &str = "/connectors/create.sh";
const PROPERTIES: &str = "/connect.properties";

/// The prefixes of the clients of a worker, each of which needs the login.
const CLIENTS: [&str; 4] = ["", "admin.", "consumer.", "producer."];

impl System<'_> {
    /// Adds the workers and their connectors, as far as the export has them.
    pub(super) fn kafka_connect(&mut self) {
        let Some(workers) = self.workers.filter(|workers| workers.are_deployed()) else { return };
        let (name, properties) = (Connect::PROCESS, literal(&self.worker_properties(workers)));
        let mut container = json!({
            "image": workers.image(self.image),
            "command": ["/opt/kafka/bin/connect-distributed.sh", PROPERTIES],
            "configs": [{ "source": name, "target": PROPERTIES }],
            "labels": script_labels(&properties),
        });
        if self.environment.connect.image.is_none() {
            container["build"] = self.worker_build();
        }
        self.connect(&mut container, &workers.client());
        // The default directory of the logs is not writable in Strimzi's image.
        container["environment"]["LOG_DIR"] = "/tmp/logs".into();
        if workers.count() > 1 {
            container["deploy"]["replicas"] = workers.count().into();
            container["ports"] = json!([format!("127.0.0.1::{PORT}")]);
        } else {
            container["ports"] = json!([self.publish(PORT.into())]);
        }
        add_resources(&mut container, &self.environment.connect.workload);
        container["stop_grace_period"] = "1m".into();
        container["restart"] = "unless-stopped".into();
        self.configs.insert(name.to_owned(), json!({ "content": properties }));
        self.services.insert(name.to_owned(), container);
        if workers.has_connectors {
            self.connectors(workers);
        }
    }

    fn worker_build(&self) -> Json {
        let build = dockerfile::connect::context(self.topology, self.build);
        let version = self.environment.connect.version.as_ref();
        json!({
            "context": build.context,
            "dockerfile": literal(&build.project.join(dockerfile::connect::NAME).to_string_lossy()),
            "args": { "BASE": version.map_or_else(|| KAFKA.to_owned(), |version| format!("apache/kafka:{}", version.value)) },
        })
    }

    fn connectors(&mut self, workers: Workers<'_>) {
        let (service, (brokers, registry)) = (self.other("connectors"), self.addresses());
        let mut files = vec![("create.sh".to_owned(), include_str!("connectors.sh").to_owned())];
        let mut command = vec!["sh".to_owned(), SCRIPT.to_owned()];
        for connector in self.topology.existing_connectors() {
            let config = json!(workers.connector_config(connector, (&brokers, &registry)));
            files.push((format!("{}.json", connector.name), format!("{config:#}\n")));
            command.push(connector.name.to_string());
        }
        let labels = script_labels(&files.iter().map(|(_, text)| text.as_str()).collect::<String>());
        let mut configs = Vec::new();
        for (file, text) in files {
            let source = format!("{service}-{file}");
            configs.push(json!({ "source": source, "target": format!("/connectors/{file}") }));
            self.configs.insert(source, json!({ "content": literal(&text) }));
        }
        let container = json!({
            "image": registration::IMAGE,
            "command": command,
            "environment": { "CONNECT": url() },
            "configs": configs,
            "labels": labels,
            "depends_on": [Connect::PROCESS],
        });
        self.services.insert(service, container);
    }

    fn worker_properties(&self, workers: Workers<'_>) -> String {
        let (brokers, registry) = self.addresses();
        let [configs, offsets, statuses] = self.topology.worker_topics();
        let mut properties = workers.properties((&brokers, &registry));
        let derived = [
            ("bootstrap.servers", workers.bootstrap_servers((&brokers, &registry))),
            ("group.id", self.topology.worker_group()),
            ("config.storage.topic", configs),
            ("offset.storage.topic", offsets),
            ("status.storage.topic", statuses),
            ("listeners", format!("http://:{PORT}")),
            ("plugin.path", "/opt/kafka/plugins".to_owned()),
        ];
        properties.extend(derived.map(|(key, value)| (key.to_owned(), value)));
        for (key, value) in self.worker_login() {
            for client in CLIENTS {
                properties.entry(format!("{client}{key}")).or_insert_with(|| value.clone());
            }
        }
        properties.iter().map(|(key, value)| format!("{}={}\n", escaped_key(key), java_escaped(value))).collect()
    }

    /// The properties with which a Java client logs in. Config providers read the password and the key.
    fn worker_login(&self) -> Vec<(&'static str, String)> {
        let Some(security) = login::security(self.environment) else { return Vec::new() };
        let protocol = match security.protocol {
            SecurityProtocol::Plaintext => return Vec::new(),
            SecurityProtocol::Ssl => "SSL",
            SecurityProtocol::SaslPlaintext => "SASL_PLAINTEXT",
            SecurityProtocol::SaslSsl => "SASL_SSL",
        };
        let mut properties = vec![("security.protocol", protocol.to_owned())];
        if let Some(sasl) = &security.sasl {
            let module = if sasl.mechanism == SaslMechanism::Plain { "plain.Plain" } else { "scram.Scram" };
            let [username, password] = ["TOPOLOGY_SASL_USERNAME", "TOPOLOGY_SASL_PASSWORD"].map(reference);
            let class = format!("org.apache.kafka.common.security.{module}LoginModule");
            properties.push(("sasl.mechanism", login::mechanism(sasl.mechanism).to_owned()));
            properties.push((
                "sasl.jaas.config",
                format!(r#"{class} required username="{username}" password="{password}";"#),
            ));
        }
        let content = |file: &LoginFile| format!("${{directory:{}:{}}}", file.directory(), file.name());
        for file in login::files(&login::cluster(self.environment, "")) {
            properties.extend(match file.kind {
                FileKind::Ca => {
                    vec![("ssl.truststore.type", "PEM".to_owned()), ("ssl.truststore.location", file.path())]
                }
                FileKind::Certificate => {
                    vec![("ssl.keystore.type", "PEM".to_owned()), ("ssl.keystore.certificate.chain", content(file))]
                }
                FileKind::Key => vec![("ssl.keystore.key", content(file))],
                FileKind::Token => Vec::new(),
            });
        }
        properties
    }
}

/// The URL of the workers for the other containers.
pub(super) fn url() -> String {
    format!("http://{}:{PORT}", Connect::PROCESS)
}

/// Escapes a key for `java.util.Properties`.
fn escaped_key(key: &str) -> String {
    let escaped =
        |character| if " :=#!".contains(character) { format!("\\{character}") } else { String::from(character) };
    java_escaped(key).chars().map(escaped).collect()
}
