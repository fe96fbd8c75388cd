//! Renders a Docker Compose file with the services, plus Kafka and a registry unless the environment has external ones.
//!
//! * `container`: the services and the console.
//! * `connect`: the Kafka Connect workers and the connectors.
//! * `secrets`: their variables and mounted files.
//! * `upgrade`: the steps from the previous export.

mod container;
mod connect;
mod secrets;
mod upgrade;

use std::collections::BTreeSet;

use codegen::internal::crates::service_crates;
use serde_json::{Map, Value as Json, json};
use topology::internal::ir::{Cluster, Environment, Topology};
use topology::yaml::Document;

use crate::connect::Workers;
use crate::deployment::Deployment;
use crate::image::ImagePattern;
use crate::internal::dockerfile::BuildContext;
use crate::resources::{Resources, TopicSpec};
use crate::service::{self, Value};
use crate::shell::quoted;
use crate::upgrade::{Inventory, outboxes};
use crate::{Credentials, Error, Exported, File, Upgrade, login, name, registration, text};

/// The name of the exported file.
pub const FILE: &str = "compose.yaml";

const KAFKA: &str = "apache/kafka:4.3.1";
/// The host port of the first broker; the others use consecutive ports.
const FIRST_BROKER_PORT: u32 = 19_092;
const REGISTRY: u16 = 8081;
/// The cluster id that the brokers require. It is not a secret.
const CLUSTER_ID: &str = "dG9wb2xvZ3lfY29tcG9zZQ";

const HEADER: &str = "\
Runs the system in containers. Put this file and the output of `topology export dockerfile` next to the manifest, then run:
  docker compose up --build --remove-orphans";
const CONSOLE_NOTE: &str =
    "\nBuild the image of the console first, with the output of `topology export dockerfile --console`.";
const CONNECT_NOTE: &str = "\nThe Connect workers also need the output of `topology export dockerfile --connect`.";

/// The start of the script that creates topics. Each call of `kafka-topics.sh` takes a second, so existing topics are
/// skipped.
const TOPICS: &str = r#"set -eu
topics() {
  /opt/kafka/bin/kafka-topics.sh --bootstrap-server {{broker}}:9092 "$@"
}
known=$(topics --list)
create() {
  echo "$known" | grep -qxF -e "$1" || topics --create --topic "$@"
}
"#;

/// The Compose file under construction.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    resources: &'t Resources,
    image: Option<&'t ImagePattern>,
    credentials: Credentials,
    build: &'t BuildContext,
    /// The number of broker containers.
    brokers: u32,
    workers: Option<Workers<'t>>,
    /// Files mounted into containers.
    configs: Map<String, Json>,
    services: Map<String, Json>,
    volumes: Map<String, Json>,
    /// The ports that are published on the host.
    published: BTreeSet<u32>,
}

/// Renders `compose.yaml`.
pub fn export(deployment: Deployment<'_>, build: &BuildContext) -> Result<Exported, Error> {
    export_over(deployment, build, Upgrade::default())
}

/// Like [`export`], but the warnings include the upgrade steps from a previous export.
pub fn export_over(deployment: Deployment<'_>, build: &BuildContext, upgrade: Upgrade<'_>) -> Result<Exported, Error> {
    let Deployment { topology, environment, resources, image, credentials, console } = deployment;
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    text::check(Deployment { topology, ..deployment })?;
    secrets::check_variable_names(Deployment { topology, ..deployment })?;
    let brokers = match &environment.cluster {
        Cluster::External(_) => 0,
        cluster => service::brokers(cluster),
    };
    let workers = Workers::of(topology, environment);
    let workers = workers.map(|workers| workers.with_connectors(brokers > 0 && workers.are_deployed()));
    let (configs, services, volumes) = (Map::new(), Map::new(), Map::new());
    let mut system = System {
        topology,
        environment,
        resources,
        image,
        credentials,
        build,
        brokers,
        workers,
        configs,
        services,
        volumes,
        published: BTreeSet::new(),
    };
    let (servers, registry) = system.addresses();
    workers.iter().try_for_each(|workers| workers.check((&servers, &registry), &[]))?;
    system.check_secrets(console)?;
    system.kafka();
    system.registry();
    system.kafka_connect();
    let mut warnings = login::notes(Deployment { topology, ..deployment });
    warnings.extend(workers.iter().flat_map(|workers| workers.warnings((&servers, &registry))));
    warnings.extend(service::missing_settings(topology, environment));
    warnings.extend(login::local_registry_note(topology, environment));
    if let Some(console) = console {
        system.console(console);
        warnings.extend(crate::console::acl_note(topology).filter(|_| brokers == 0));
    }
    let crates = service_crates(topology);
    for service in topology.deployed_services() {
        system.service(service, crates.iter().find(|crates| crates.service == service.name));
    }
    let System { configs, services, volumes, .. } = system;
    let mut document = json!({ "name": topology.name.value, "services": services });
    for (section, entries) in [("configs", configs), ("volumes", volumes)] {
        if !entries.is_empty() {
            document[section] = entries.into();
        }
    }
    let needs_apply =
        brokers == 0 || service::has_schemas(topology) && !service::has_local_registry(topology, environment);
    let inventory = needs_apply.then(|| Inventory::of(topology, environment, resources));
    warnings.extend(upgrade::warnings(Deployment { topology, ..deployment }, &document, inventory.as_ref(), upgrade));
    let builds_workers = workers.is_some_and(|workers| workers.are_deployed() && environment.connect.image.is_none());
    let header: String = [Some(HEADER), console.map(|_| CONSOLE_NOTE), builds_workers.then_some(CONNECT_NOTE)]
        .into_iter()
        .flatten()
        .collect();
    let mut file = File::new(FILE, Document::new(document).note("", header).to_string());
    file.text.extend(inventory.as_ref().map(Inventory::comment));
    file.text += &crate::upgrade::Flows::of(topology, environment).comment();
    file.text += &outboxes::comment(topology);
    let skipped = workers.map(|workers| workers.skipped("the brokers or the workers are not part of this file"));
    Ok(Exported { files: vec![file], skipped: skipped.unwrap_or_default(), warnings })
}

/// Escapes Compose's variable interpolation.
fn literal(text: &str) -> String {
    text.replace('$', "$$")
}

/// A label with a script's hash. Compose recreates a container if its labels change, but not if its `configs` do.
fn script_labels(content: &str) -> Json {
    json!({ "topology.content-hash": format!("{:08x}", name::hash(content)) })
}

/// A variable reference that makes Compose fail if the variable is unset.
fn required(variable: &str) -> String {
    format!("${{{variable}:?set it in the environment or in .env}}")
}

impl System<'_> {
    /// The name of an infrastructure container, distinct from all service names.
    fn other(&self, name: &str) -> String {
        service::free_name(self.topology, name)
    }

    /// Publishes a port on the host's loopback interface. If that host port is already published, Docker picks another.
    fn publish(&mut self, port: u32) -> String {
        if self.published.insert(port) { format!("127.0.0.1:{port}:{port}") } else { format!("127.0.0.1::{port}") }
    }

    fn broker(&self, number: u32) -> String {
        self.other(&format!("kafka-{number}"))
    }

    fn bootstrap_servers(&self) -> String {
        match &self.environment.cluster {
            Cluster::External(cluster) => cluster.bootstrap_servers.value.join(","),
            _ => (1..=self.brokers).map(|number| format!("{}:9092", self.broker(number))).collect::<Vec<_>>().join(","),
        }
    }

    /// The bootstrap servers, and the URL of the exported registry.
    fn addresses(&self) -> (String, String) {
        (self.bootstrap_servers(), format!("http://{}:{REGISTRY}", self.other("registry")))
    }

    /// Adds the brokers and the container that creates the topics.
    fn kafka(&mut self) {
        if self.brokers == 0 {
            return;
        }
        let voters: Vec<String> = (1..=service::controllers(self.brokers))
            .map(|number| format!("{number}@{}:9093", self.broker(number)))
            .collect();
        for number in 1..=self.brokers {
            let (name, outside) = (self.broker(number), FIRST_BROKER_PORT + number - 1);
            let broker = json!({
                "image": KAFKA,
                "environment": self.settings(number, &voters.join(",")),
                "ports": [self.publish(outside)],
                "volumes": [format!("{name}:/var/lib/kafka/data")],
                "healthcheck": { "test": ["CMD", "nc", "-z", "localhost", "9092"], "interval": "2s", "retries": 60 },
            });
            self.services.insert(name.clone(), broker);
            self.volumes.insert(name, json!({}));
        }
        let brokers: Map<String, Json> =
            (1..=self.brokers).map(|number| (self.broker(number), json!({ "condition": "service_healthy" }))).collect();
        let name = self.other("topics");
        let script = literal(&self.topics());
        self.configs.insert(name.clone(), json!({ "content": script }));
        let topics = json!({
            "image": KAFKA,
            "command": ["sh", "/topics.sh"],
            "configs": [{ "source": name, "target": "/topics.sh" }],
            "labels": script_labels(&script),
            "depends_on": brokers,
        });
        self.services.insert(name, topics);
    }

    /// The config of a broker. The first brokers are also controllers.
    fn settings(&self, number: u32, voters: &str) -> Json {
        let (replicas, outside) = (self.brokers.min(3), FIRST_BROKER_PORT + number - 1);
        let in_sync = replicas.saturating_sub(1).max(1);
        let (roles, listeners) = if number <= service::controllers(self.brokers) {
            ("broker,controller", "CONTROLLER://:9093,")
        } else {
            ("broker", "")
        };
        json!({
            "CLUSTER_ID": CLUSTER_ID,
            "KAFKA_NODE_ID": number,
            "KAFKA_PROCESS_ROLES": roles,
            "KAFKA_CONTROLLER_QUORUM_VOTERS": voters,
            "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "KAFKA_LISTENERS": format!("INSIDE://:9092,{listeners}OUTSIDE://:{outside}"),
            "KAFKA_ADVERTISED_LISTENERS": format!("INSIDE://{}:9092,OUTSIDE://localhost:{outside}", self.broker(number)),
            "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:PLAINTEXT",
            "KAFKA_INTER_BROKER_LISTENER_NAME": "INSIDE",
            "KAFKA_LOG_DIRS": "/var/lib/kafka/data",
            "KAFKA_AUTO_CREATE_TOPICS_ENABLE": "false",
            "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": replicas,
            "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": replicas,
            "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": in_sync,
        })
    }

    /// A script that creates the missing topics.
    fn topics(&self) -> String {
        let mut script = TOPICS.replace("{{broker}}", &self.broker(1));
        for TopicSpec { name, partitions, replication_factor: replicas, config } in &self.resources.topics {
            let settings: String =
                config.iter().map(|(key, value)| format!(" --config {}", quoted(&format!("{key}={value}")))).collect();
            // The default of these brokers is 1, whereas that of the clusters of `up` is up to 3.
            let replicas = if *replicas == 0 { self.brokers.min(3) } else { *replicas };
            script += &format!("create {name} --partitions {partitions} --replication-factor {replicas}{settings}\n");
        }
        script
    }

    /// Adds the registry and the container that registers the schemas.
    fn registry(&mut self) {
        if !service::has_local_registry(self.topology, self.environment) {
            return;
        }
        let (registry, schemas) = (self.other("registry"), self.other("schemas"));
        let brokers = match Value::bootstrap_servers(&self.bootstrap_servers(), self.environment) {
            Value::Template(template, _) => secrets::interpolated(&template),
            _ => format!("PLAINTEXT://{}", literal(&self.bootstrap_servers()).replace(',', ",PLAINTEXT://")),
        };
        let server = json!({
            "image": service::REGISTRY_IMAGE,
            "environment": {
                "SCHEMA_REGISTRY_HOST_NAME": registry,
                "SCHEMA_REGISTRY_LISTENERS": format!("http://0.0.0.0:{REGISTRY}"),
                "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": brokers,
            },
            "ports": [self.publish(REGISTRY.into())],
            "depends_on": self.after_kafka(),
            "restart": "on-failure",
        });
        let parts = registration::parts(self.topology, self.resources);
        let labels = script_labels(&parts.iter().map(|part| part.text.as_str()).collect::<String>());
        let mut configs = Vec::new();
        for part in parts {
            let source = format!("{schemas}-{}", part.name.replace('.', "-"));
            configs.push(json!({ "source": source, "target": format!("/schemas/{}", part.name) }));
            self.configs.insert(source, json!({ "content": literal(&part.text) }));
        }
        let register = json!({
            "image": registration::IMAGE,
            "command": ["sh", "/schemas/register.sh"],
            "environment": { "REGISTRY": format!("http://{registry}:{REGISTRY}") },
            "configs": configs,
            "labels": labels,
            "depends_on": [registry],
            "restart": "on-failure",
        });
        self.services.insert(registry, server);
        self.services.insert(schemas, register);
    }

    /// The `depends_on` of a container that needs the topics.
    fn after_kafka(&self) -> Json {
        match self.brokers {
            0 => json!({}),
            _ => json!({ self.other("topics"): { "condition": "service_completed_successfully" } }),
        }
    }
}
