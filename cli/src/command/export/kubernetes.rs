//! The system for Kubernetes: a workload for each service, and what it needs around it.
//!
//! * `strimzi`: Kafka, its topics and users, where Strimzi runs them.
//! * `workload`: Deployments and `StatefulSets`.
//! * `scaling`: how many replicas there are, by the records that wait.
//! * `registry`: a schema registry beside a cluster of the system's own.

mod strimzi;
mod workload;
mod scaling;
mod registry;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use topology::Topology;
use topology::ir::{Cluster, Environment, Registry, Service};

use self::strimzi::Kafka;
use super::File;
use super::image::Image;
use super::name;
use super::service::{self, Owner, Value, Variable};
use super::yaml::{Document, comment};
use crate::failure::Failure;

/// What every resource is made from.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    image: Option<&'t Image>,
    /// The Kafka cluster, where Strimzi runs it.
    kafka: Option<Kafka>,
}

/// The files of a system, each with what it has.
pub(super) fn files(
    topology: &Topology,
    environment: &Environment,
    image: Option<&Image>,
) -> Result<Vec<File>, Failure> {
    let system = System { topology, environment, image, kafka: Kafka::of(topology, environment)? };
    let mut files = Vec::new();
    let mut file = |name: &str, head: String, documents: Vec<Document>| {
        if !documents.is_empty() {
            files.push(File { name: name.to_owned(), text: text(&head, &documents) });
        }
    };
    if let Some(kafka) = &system.kafka {
        let cluster = "Kafka, for the operator of Strimzi (https://strimzi.io).";
        file("kafka.yaml", cluster.to_owned(), kafka.cluster(topology));
        let topics = "The topics, for the operator of Strimzi: in place of `topology apply`, which does the same and asks first.";
        file("topics.yaml", topics.to_owned(), kafka.topics(topology, environment));
        let users =
            "Who may do what, for the operator of Strimzi. It puts each password into a Secret of the user's name.";
        file("users.yaml", users.to_owned(), kafka.users(topology)?);
    }
    if matches!(environment.registry, Registry::Local) && service::has_schemas(topology) {
        file("registry.yaml", registry::HEAD.to_owned(), system.registry_documents());
    }
    let services = topology.services.iter().map(|service| system.service(service)).collect::<Result<Vec<_>, _>>()?;
    file("services.yaml", system.secrets()?, services.into_iter().flatten().collect());
    file("scaling.yaml", scaling::HEAD.to_owned(), system.scaling()?);
    Ok(files)
}

/// What the manifest says of access and Strimzi's resources do not: each with the reason and what to do.
pub(super) fn left_out(topology: &Topology, environment: &Environment) -> Result<Vec<String>, Failure> {
    let is_external = matches!(environment.cluster, Cluster::External(_));
    let kafka = Kafka::of(topology, environment)?.filter(|_| is_external);
    Ok(kafka.map(|kafka| kafka.left_out(topology)).unwrap_or_default())
}

fn text(head: &str, documents: &[Document]) -> String {
    let head: String = head.lines().map(|line| comment(line) + "\n").collect();
    head + &documents.iter().map(|document| format!("---\n{document}")).collect::<String>()
}

/// A text that Kubernetes leaves as it is: it replaces `$(NAME)`, and takes two dollars for one.
fn literal(text: &str) -> String {
    if text.contains("$(") || text.contains("$$") { text.replace('$', "$$") } else { text.to_owned() }
}

impl System<'_> {
    /// The name of what belongs to a service, or to a part of the system.
    fn name(&self, part: &str) -> String {
        name::workload(&format!("{}-{part}", self.topology.name.value))
    }

    /// What a resource is called, and what it belongs to.
    fn metadata(&self, part: &str, kind: &str) -> Json {
        json!({ "name": self.name(part), "labels": self.labels(part, kind) })
    }

    fn labels(&self, part: &str, kind: &str) -> Json {
        let mut labels = self.selector(part);
        labels["app.kubernetes.io/component"] = kind.into();
        labels
    }

    /// The labels that tell the pods of a service from all others.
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

    /// The variables that say how a service reaches the cluster and the registry, and those of its own settings.
    fn variables(&self, service: &Service) -> Vec<Variable> {
        let addresses = (&*self.bootstrap_servers(), &*self.registry_url());
        service::variables(self.topology, self.environment, service, addresses)
    }

    /// The Secret with the values that only whoever deploys the system has.
    fn secret(&self, service: &Service, owner: Owner) -> Result<String, Failure> {
        Ok(match owner {
            Owner::Cluster if self.has_users() => strimzi::user_name(&self.topology.principal(service))?,
            Owner::Cluster => self.name("kafka-login"),
            Owner::Registry => self.name("registry-login"),
            // Strimzi has a Secret of the service's own name.
            Owner::Service => self.name(&format!("{}-settings", service.name)),
        })
    }

    fn has_users(&self) -> bool {
        self.kafka.as_ref().is_some_and(Kafka::has_users)
    }

    /// A variable as a container has it.
    fn variable(&self, service: &Service, variable: &Variable) -> Result<Json, Failure> {
        let Variable { name, value } = variable;
        Ok(match value {
            Value::Text(text) => json!({ "name": name, "value": literal(text) }),
            // Strimzi's users are called as their Secrets are.
            Value::Given(Owner::Cluster, key) if self.has_users() && key == "username" => {
                json!({ "name": name, "value": strimzi::user_name(&self.topology.principal(service))? })
            }
            Value::Given(owner, key) => {
                let secret = self.secret(service, *owner)?;
                json!({ "name": name, "valueFrom": { "secretKeyRef": { "name": secret, "key": key } } })
            }
        })
    }

    /// What has to be there before the services: the Secrets that nobody else makes, with the commands for them.
    fn secrets(&self) -> Result<String, Failure> {
        let mut secrets: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for service in &self.topology.services {
            for variable in self.variables(service) {
                if let Value::Given(owner, key) = variable.value
                    && !(owner == Owner::Cluster && self.has_users())
                {
                    secrets.entry(self.secret(service, owner)?).or_default().insert(key);
                }
            }
        }
        let mut head =
            "The services. Their images are built with the file that `topology export dockerfile` writes.".to_owned();
        if let Some(file) = self.authority_file() {
            head += &format!(
                "\n\nThe authorities that brokers' certificates are from are expected in a ConfigMap:\n  \
                 kubectl create configmap {} --from-file=ca.crt={file}",
                self.name("kafka-ca")
            );
        }
        if !secrets.is_empty() {
            head += "\n\nWhat is secret is expected in Secrets:";
        }
        for (name, keys) in secrets {
            let keys: String = keys.iter().map(|key| format!(" --from-literal={key}=...")).collect();
            head += &format!("\n  kubectl create secret generic {name}{keys}");
        }
        Ok(head)
    }

    /// The file with authorities that the manifest names for a cluster elsewhere, in one line.
    fn authority_file(&self) -> Option<String> {
        let file = service::authority_file(self.environment).filter(|_| self.kafka.is_none())?;
        Some(Json::from(file).to_string())
    }
}
