//! Renders Kubernetes resources: a workload for each service, and the infrastructure that they need.
//!
//! * `strimzi`: the Kafka cluster, topics and users.
//! * `workload`: Deployments and `StatefulSets`.
//! * `scaling`: autoscaling on consumer lag with KEDA.
//! * `registry`: a schema registry, unless the environment has an external one.
//! * `network`: namespaces and network policies.
//! * `secrets`: the variables of a container, and the Secrets that they refer to.

mod strimzi;
mod workload;
mod scaling;
mod registry;
mod network;
mod secrets;

use serde_json::{Value as Json, json};
use topology::Topology;
use topology::ir::{Cluster, Environment, Registry};
use topology::yaml::{Document, comment};

pub use self::network::{Namespace, Placement};
use self::strimzi::Kafka;
use crate::image::ImagePattern;
use crate::resources::Resources;
use crate::{Credentials, Deployment, Error, File, name, service};

/// The inputs shared by all resources.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    resources: &'t Resources,
    image: Option<&'t ImagePattern>,
    credentials: Credentials,
    placement: Placement<'t>,
    /// The Kafka cluster, if Strimzi manages it.
    kafka: Option<Kafka>,
}

/// Every file that an export can have.
pub const FILE_NAMES: [&str; 8] = [
    "kafka.yaml",
    "topics.yaml",
    "users.yaml",
    "registry.yaml",
    "schemas.yaml",
    "services.yaml",
    "scaling.yaml",
    "network.yaml",
];

/// The files of an export, and what they omit.
#[derive(Debug)]
pub struct Exported {
    /// One file for each kind of resource; empty files are omitted.
    pub files: Vec<File>,
    /// What could not be exported, each with the reason and a remedy.
    pub skipped: Vec<String>,
}

/// Renders the resources of a deployment.
pub fn export(deployment: Deployment<'_>, placement: Placement<'_>) -> Result<Exported, Error> {
    let Deployment { topology, environment, resources, image, credentials } = deployment;
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    let kafka = Kafka::of(topology, environment, placement.namespace)?;
    let system = System { topology, environment, resources, image, credentials, placement, kafka };
    let (mut files, mut skipped) = (Vec::new(), Vec::from_iter(system.skipped_scaling()));
    let mut file = |name: &str, head: String, documents: Vec<Document>| {
        if !documents.is_empty() {
            files.push(File { name: name.to_owned(), text: text(&head, &documents) });
        }
    };
    if let Some(kafka) = &system.kafka {
        let cluster = "The Kafka cluster, for the Strimzi operator (https://strimzi.io).";
        file("kafka.yaml", cluster.to_owned(), kafka.cluster(topology));
        let topics = "The topics, for the Strimzi Topic Operator. An alternative to `topology apply`, which also asks for \
             confirmation.";
        file("topics.yaml", topics.to_owned(), kafka.topics(&resources.topics));
        let users = "The users and their ACLs, for the Strimzi User Operator. It stores each password in a Secret named \
             after the user.";
        file("users.yaml", users.to_owned(), kafka.users(topology)?);
    }
    if matches!(environment.registry, Registry::Local) && service::has_schemas(topology) {
        file("registry.yaml", registry::HEADER.to_owned(), system.registry_documents());
    } else if system.kafka.is_some() && !resources.subjects.is_empty() {
        if resources.subjects.values().any(|subject| subject.version.pointer("/references/0").is_some()) {
            skipped.push(registry::REFERENCES.to_owned());
        } else {
            file("schemas.yaml", registry::SCHEMAS_HEADER.to_owned(), system.registration().into());
        }
    }
    let services =
        topology.deployed_services().map(|service| system.service(service)).collect::<Result<Vec<_>, _>>()?;
    file("services.yaml", system.secrets()?, services.into_iter().flatten().collect());
    file("scaling.yaml", scaling::HEADER.to_owned(), system.scaling()?);
    file("network.yaml", network::HEADER.to_owned(), system.network_policies());
    let external = system.kafka.iter().filter(|_| matches!(environment.cluster, Cluster::External(_)));
    skipped.extend(external.flat_map(|kafka| kafka.skipped(topology)));
    Ok(Exported { files, skipped })
}

fn text(head: &str, documents: &[Document]) -> String {
    let head: String = head.lines().map(|line| comment(line) + "\n").collect();
    head + &documents.iter().map(|document| format!("---\n{document}")).collect::<String>()
}

impl System<'_> {
    /// The resource name of a service or another component.
    fn name(&self, part: &str) -> String {
        name::workload(&format!("{}-{part}", self.topology.name.value))
    }

    /// The name, namespace and labels of a resource.
    fn metadata(&self, part: &str, kind: &str) -> Json {
        let mut metadata = json!({ "name": self.name(part) });
        if let Some(namespace) = self.placement.namespace {
            metadata["namespace"] = namespace.as_str().into();
        }
        metadata["labels"] = self.labels(part, kind);
        metadata
    }

    fn labels(&self, part: &str, kind: &str) -> Json {
        let mut labels = self.selector(part);
        labels["app.kubernetes.io/component"] = kind.into();
        labels
    }

    /// The labels that select the pods of one component.
    fn selector(&self, part: &str) -> Json {
        json!({
            "app.kubernetes.io/name": name::label(part),
            "app.kubernetes.io/part-of": name::label(self.topology.name.value.as_str()),
        })
    }

    /// `host:port` of the brokers.
    fn bootstrap_servers(&self) -> String {
        match (&self.environment.cluster, &self.kafka) {
            (Cluster::External(cluster), _) => cluster.bootstrap_servers.value.join(","),
            (_, Some(kafka)) => kafka.bootstrap_servers(),
            (_, None) => String::new(),
        }
    }
}
