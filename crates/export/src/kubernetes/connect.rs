//! Renders Strimzi's `KafkaConnect` for the workers, and a `KafkaConnector` for each connector.
//!
//! The workers of a `KafkaConnect` named `shop` have the address `shop-connect-api`, so the environment's URL identifies
//! an existing resource.

use serde_json::{Value as Json, json};
use topology::internal::ir::{Connector, Millicores, SecurityProtocol, Workload};
use topology::yaml::Document;

use super::strimzi::API;
use super::{Content, Namespace, System};
use crate::connect::{PORT, Workers, reference, unsupported};
use crate::internal::dockerfile::connect::is_too_old;
use crate::login::{self, Client, FileKind};
use crate::service::{SecretScope, Value, Variable};
use crate::{Error, name};

/// The port on which Strimzi serves metrics.
const METRICS_PORT: &str = "9404";

/// The config providers that Strimzi adds.
const PROVIDERS: [&str; 4] = ["strimzienv", "strimzifile", "strimzidir", "strimzisecrets"];

/// The prefixes of the worker properties that Strimzi ignores, and the exceptions to them.
const IGNORED: [&str; 8] = [
    "ssl.",
    "sasl.",
    "security.",
    "listeners",
    "rest.",
    "consumer.interceptor.classes",
    "producer.interceptor.classes",
    "prometheus.metrics.reporter.",
];
const HONOURED: [&str; 4] =
    ["ssl.endpoint.identification.algorithm", "ssl.cipher.suites", "ssl.protocol", "ssl.enabled.protocols"];

/// The `KafkaConnect` of an environment, which the export may or may not define.
#[derive(Clone, Debug)]
pub(super) struct KafkaConnect<'t> {
    pub(super) workers: Workers<'t>,
    name: String,
    namespace: Option<String>,
}

impl<'t> KafkaConnect<'t> {
    pub(super) fn of(workers: Workers<'t>, system: &System<'_>) -> Result<Self, Error> {
        let own = system.placement.namespace.map(|namespace| namespace.as_str().to_owned());
        let address = workers.url().and_then(|url| service_at(&url));
        let workers = workers.with_connectors(system.kafka.is_some() && (workers.are_deployed() || address.is_some()));
        let (name, namespace) = address.unwrap_or_else(|| (name::cluster(&name::system(system.topology)), None));
        if let Some(other) = namespace.as_ref().filter(|other| workers.are_deployed() && Some(*other) != own.as_ref()) {
            return Err(unsupported(
                format!(
                    "`connect.url` names the namespace `{other}`, but the workers are deployed beside the services"
                ),
                "pass that namespace with `--namespace`, or change the URL",
            ));
        }
        Ok(Self { workers, name, namespace: namespace.or(own) })
    }

    /// The URL of the workers, if the export deploys them.
    pub(super) fn deployed_url(&self) -> Option<String> {
        self.workers.are_deployed().then(|| format!("http://{}-connect-api:{PORT}", self.name))
    }

    fn resource(&self, kind: &str, name: &str, spec: &Json) -> Json {
        let mut metadata = json!({ "name": name });
        if let Some(namespace) = &self.namespace {
            metadata["namespace"] = namespace.as_str().into();
        }
        json!({ "apiVersion": API, "kind": kind, "metadata": metadata, "spec": spec })
    }

    fn connector(&self, connector: &Connector, addresses: (&str, &str)) -> Result<Document, Error> {
        let name = connector.name.as_str();
        // Strimzi names the connector after the resource, and another name would have other offsets and another group.
        if name::resource(name) != name {
            return Err(unsupported(
                format!(
                    "connector `{name}` cannot be a `KafkaConnector`, because that is not a valid Kubernetes resource name"
                ),
                "use only lower-case letters, digits, `-` and `.` in its name and in the environment's prefix",
            ));
        }
        let mut config = self.workers.connector_config(connector, addresses);
        config.remove("tasks.max");
        let mut spec = json!({ "class": config.remove("connector.class"), "tasksMax": connector.tasks.value });
        if let Some(version) = config.remove("connector.plugin.version") {
            spec["version"] = version.into();
        }
        spec["autoRestart"] = json!({ "enabled": true });
        spec["config"] = json!(config);
        let mut resource = self.resource("KafkaConnector", name, &spec);
        resource["metadata"]["labels"] = json!({ "strimzi.io/cluster": self.name });
        Ok(Document::new(resource))
    }
}

/// The declared requests and limits, with a default request for CPU. Memory has no default: a limit can be too low, and
/// with only a request Strimzi sizes the heap by the memory of the node.
fn resources(workload: &Workload) -> Json {
    let [cpu, cpu_limit] = workload.cpu.amounts();
    let cpu = cpu.unwrap_or(cpu_limit.into_iter().fold(Millicores(100), Ord::min));
    let mut resources = json!({ "requests": { "cpu": cpu.to_string() } });
    if let Some(limit) = cpu_limit {
        resources["limits"]["cpu"] = limit.to_string().into();
    }
    for (section, memory) in ["requests", "limits"].into_iter().zip(workload.memory.amounts()) {
        if let Some(memory) = memory {
            resources[section]["memory"] = memory.to_string().into();
        }
    }
    resources
}

impl System<'_> {
    /// The warning for a `connect.version` that no supported operator runs.
    pub(super) fn worker_version_warning(&self) -> Option<String> {
        let version = self.environment.connect.version.as_ref()?.value.as_str();
        is_too_old(version).then(|| {
            format!(
                "the export needs Strimzi 0.49 or later, which does not run Connect workers of Kafka {version}\n    \
                 help: remove `connect.version`, or set it to a version that your operator supports"
            )
        })
    }

    pub(super) fn connect_file(&self) -> Result<Content, Error> {
        let Some(connect) = &self.connect else { return Ok(Content::default()) };
        let (workers, addresses) = (connect.workers, (&*self.bootstrap_servers(), &*self.registry_url()));
        workers.check(addresses, &PROVIDERS)?;
        let (mut header, mut documents) = ("Kafka Connect, for the Strimzi operator.".to_owned(), Vec::new());
        if workers.are_deployed() {
            header += "\nBuild the image of the workers with the output of `topology export dockerfile --connect` for this environment.";
            documents.extend([self.workers(connect, addresses)?, self.worker_policy(connect)]);
        }
        if workers.has_connectors {
            header += "\nThe connectors are an alternative to `topology apply`. Strimzi validates them only when they are \
                       applied,\nreverts any other change, and deletes every connector of these workers that has no resource.";
            for connector in self.topology.existing_connectors() {
                documents.push(connect.connector(connector, addresses)?);
            }
        }
        Ok(Content::new(&header, documents))
    }

    fn workers(&self, connect: &KafkaConnect<'_>, addresses: (&str, &str)) -> Result<Document, Error> {
        let (workers, [configs, offsets, statuses]) = (connect.workers, self.topology.worker_topics());
        let (client, properties) = (workers.client(), workers.properties(addresses));
        let is_ignored =
            |key: &&String| IGNORED.iter().any(|prefix| key.starts_with(prefix)) && !HONOURED.contains(&key.as_str());
        if let Some(key) = properties.keys().find(is_ignored) {
            let problem = format!("Strimzi would ignore the worker property `{}`", key.escape_default());
            return Err(unsupported(
                problem,
                "remove it from `connect.config`; the login comes from `cluster.security`",
            ));
        }
        let mut spec = json!({
            "replicas": workers.count(),
            "image": workers.image(self.image),
            "bootstrapServers": workers.bootstrap_servers(addresses),
            "groupId": self.topology.worker_group(),
            "configStorageTopic": configs,
            "offsetStorageTopic": offsets,
            "statusStorageTopic": statuses,
            "config": properties,
            "resources": resources(&self.environment.connect.workload),
            "metricsConfig": { "type": "strimziMetricsReporter" },
        });
        if let Some(version) = &self.environment.connect.version {
            spec["version"] = version.value.as_str().into();
        }
        let variables = self.variables(&client)?;
        self.add_login(&mut spec, &client, &variables)?;
        let values = variables.iter().filter(|variable| !matches!(variable.value, Value::File(_)));
        spec["template"]["connectContainer"]["env"] =
            values.map(|variable| self.variable(Some(&client), variable)).collect::<Result<_, _>>()?;
        spec["template"]["pod"]["metadata"]["annotations"] = json!({ "prometheus.io/scrape": "true", "prometheus.io/port": METRICS_PORT, "prometheus.io/path": "/metrics" });
        let mut pod = json!({});
        self.schedule(&mut pod, None);
        if let Some(secrets) = pod.get("imagePullSecrets") {
            spec["template"]["pod"]["imagePullSecrets"] = secrets.clone();
        }
        let mut resource = connect.resource("KafkaConnect", &connect.name, &spec);
        if workers.has_connectors {
            resource["metadata"]["annotations"] = json!({ "strimzi.io/use-connector-resources": "true" });
        }
        Ok(Document::new(resource))
    }

    /// Adds `tls` and `authentication`. Strimzi restarts the workers when one of their Secrets changes.
    fn add_login(&self, spec: &mut Json, client: &Client<'_>, variables: &[Variable]) -> Result<(), Error> {
        let Some(security) = login::security(self.environment) else { return Ok(()) };
        if matches!(security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl) {
            spec["tls"] = json!({ "trustedCertificates": [] });
        }
        if let Some(sasl) = &security.sasl {
            let kind = login::mechanism(sasl.mechanism).to_lowercase();
            spec["authentication"] = json!({ "type": kind, "username": reference("TOPOLOGY_SASL_USERNAME") });
        }
        for Variable { name, value } in variables {
            let source = self.source(Some(client), value)?;
            let (secret, key) = source.map(|source| (source.name, source.key)).unzip();
            match (name.as_str(), value) {
                ("TOPOLOGY_SASL_USERNAME", Value::Literal(user)) => {
                    spec["authentication"]["username"] = user.as_str().into();
                }
                ("TOPOLOGY_SASL_PASSWORD", _) if security.sasl.is_some() => {
                    spec["authentication"]["passwordSecret"] = json!({ "secretName": secret, "password": key });
                }
                (_, Value::File(file)) if file.scope != SecretScope::Cluster => {
                    let problem = format!("the export cannot give the workers the file of `{name}`");
                    return Err(unsupported(
                        problem,
                        "mount the file with an overlay, and write its path in the configuration",
                    ));
                }
                (_, Value::File(file)) if file.kind == FileKind::Ca => {
                    spec["tls"]["trustedCertificates"] = json!([{ "secretName": secret, "certificate": key }]);
                }
                (_, Value::File(file)) => {
                    spec["authentication"]["type"] = "tls".into();
                    let pair = &mut spec["authentication"]["certificateAndKey"];
                    pair["secretName"] = secret.into();
                    pair[if file.kind == FileKind::Key { "key" } else { "certificate" }] = key.into();
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The REST API has no authentication, so only known clients may reach it.
    fn worker_policy(&self, connect: &KafkaConnect<'_>) -> Document {
        let pods = json!({ "matchLabels": { "strimzi.io/kind": "KafkaConnect", "strimzi.io/cluster": connect.name } });
        let operator = json!({ "matchLabels": { "strimzi.io/kind": "cluster-operator" } });
        let mut peers =
            vec![json!({ "podSelector": pods }), json!({ "namespaceSelector": {}, "podSelector": operator })];
        peers.extend(self.console.map(
            |_| json!({ "podSelector": { "matchLabels": self.selector(&crate::console::client(self.topology).name) } }),
        ));
        peers.extend(self.allowed_namespaces());
        let (client, ingress) = (connect.workers.client(), [json!({ "from": peers })]);
        let mut policy = self.network_policy(&client, &ingress).value().clone();
        policy["spec"]["podSelector"] = pods;
        // Strimzi's own policy is named `NAME-connect`.
        policy["metadata"]["name"] = self.name("connect-clients").into();
        Document::new(policy)
    }
}

/// The name of the `KafkaConnect` that serves a URL, and its namespace if the URL has one.
fn service_at(url: &str) -> Option<(String, Option<String>)> {
    let host = url.split_once("://")?.1.split([':', '/']).next()?.trim_end_matches('.');
    let mut labels = host.split('.');
    let name = labels.next().filter(|_| name::resource(host) == host)?.strip_suffix("-connect-api")?;
    // In the name of an ingress, the second label is a domain.
    let namespace = labels.next().filter(|_| labels.next().is_none_or(|third| third == "svc"));
    Some((name.to_owned(), namespace.filter(|label| label.parse::<Namespace>().is_ok()).map(str::to_owned)))
}
