//! Renders Kubernetes resources: a workload for each service, and the infrastructure that they need.
//!
//! * `strimzi`: the Kafka cluster, topics and users.
//! * `workload`: Deployments and `StatefulSets`.
//! * `scaling`: autoscaling on consumer lag with KEDA.
//! * `registry`: a schema registry, unless the environment has an external one.

mod strimzi;
mod workload;
mod scaling;
mod registry;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};
use topology::Topology;
use topology::ir::{Cluster, Environment, Registry, Service};
use topology::yaml::{Document, comment};

use self::strimzi::Kafka;
use crate::image::ImagePattern;
use crate::resources::Resources;
use crate::service::{self, SecretScope, Value, Variable};
use crate::shell::quoted;
use crate::{Deployment, Error, File, name};

/// The suffix of the Secret with the addresses that the manifest takes from variables.
const ADDRESSES: &str = "kafka-addresses";

/// The inputs shared by all resources.
struct System<'t> {
    topology: &'t Topology,
    environment: &'t Environment,
    resources: &'t Resources,
    image: Option<&'t ImagePattern>,
    /// The Kafka cluster, if Strimzi manages it.
    kafka: Option<Kafka>,
}

/// Renders one file for each kind of resource; empty files are omitted.
pub fn files(deployment: Deployment<'_>) -> Result<Vec<File>, Error> {
    let Deployment { topology, environment, resources, image } = deployment;
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    let system = System { topology, environment, resources, image, kafka: Kafka::of(topology, environment)? };
    let mut files = Vec::new();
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
    }
    let services =
        topology.deployed_services().map(|service| system.service(service)).collect::<Result<Vec<_>, _>>()?;
    file("services.yaml", system.secrets()?, services.into_iter().flatten().collect());
    file("scaling.yaml", scaling::HEADER.to_owned(), system.scaling()?);
    Ok(files)
}

/// The ACLs and quotas that Strimzi cannot express, each with the reason and a remedy.
pub fn skipped(topology: &Topology, environment: &Environment) -> Result<Vec<String>, Error> {
    let topology = &*topology.with_environment(Some(environment.name.as_str()));
    let is_external = matches!(environment.cluster, Cluster::External(_));
    let kafka = Kafka::of(topology, environment)?.filter(|_| is_external);
    Ok(kafka.map(|kafka| kafka.skipped(topology)).unwrap_or_default())
}

fn text(head: &str, documents: &[Document]) -> String {
    let head: String = head.lines().map(|line| comment(line) + "\n").collect();
    head + &documents.iter().map(|document| format!("---\n{document}")).collect::<String>()
}

/// Escapes Kubernetes' expansion of `$(NAME)` and `$$`.
fn literal(text: &str) -> String {
    if text.contains("$(") || text.contains("$$") { text.replace('$', "$$") } else { text.to_owned() }
}

impl System<'_> {
    /// The resource name of a service or another component.
    fn name(&self, part: &str) -> String {
        name::workload(&format!("{}-{part}", self.topology.name.value))
    }

    /// The name and labels of a resource.
    fn metadata(&self, part: &str, kind: &str) -> Json {
        json!({ "name": self.name(part), "labels": self.labels(part, kind) })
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

    /// The connection variables and settings of a service.
    fn variables(&self, service: &Service) -> Vec<Variable> {
        let addresses = (&*self.bootstrap_servers(), &*self.registry_url());
        service::variables(self.topology, self.environment, service, addresses)
    }

    /// The name of the Secret that holds the external values of a scope.
    fn secret(&self, service: &Service, owner: SecretScope) -> Result<String, Error> {
        Ok(match owner {
            SecretScope::Cluster if self.has_users() => strimzi::user_name(&self.topology.principal(service))?,
            SecretScope::Cluster => self.name("kafka-login"),
            SecretScope::Registry => self.name("registry-login"),
            // The suffix avoids the Secret that Strimzi names after the service's user.
            SecretScope::Service => self.name(&format!("{}-settings", service.name)),
        })
    }

    fn has_users(&self) -> bool {
        self.kafka.as_ref().is_some_and(Kafka::has_users)
    }

    /// A variable as an `env` entry of a container.
    fn variable(&self, service: &Service, variable: &Variable) -> Result<Json, Error> {
        let Variable { name, value } = variable;
        Ok(match value {
            Value::Literal(text) => json!({ "name": name, "value": literal(text) }),
            Value::Address(_, key) => self.address_variable(name, key),
            // A Strimzi user has the same name as its Secret.
            Value::External(SecretScope::Cluster, key) if self.has_users() && key == "username" => {
                json!({ "name": name, "value": strimzi::user_name(&self.topology.principal(service))? })
            }
            Value::External(owner, key) => {
                let secret = self.secret(service, *owner)?;
                json!({ "name": name, "valueFrom": { "secretKeyRef": { "name": secret, "key": key } } })
            }
        })
    }

    /// An `env` entry that reads an address from the Secret of addresses.
    fn address_variable(&self, name: &str, key: &str) -> Json {
        json!({ "name": name, "valueFrom": { "secretKeyRef": { "name": self.name(ADDRESSES), "key": key } } })
    }

    /// The key of the bootstrap servers in the Secret of addresses, if they contain variables.
    fn bootstrap_key(&self) -> Option<&'static str> {
        match Value::bootstrap_servers(&self.bootstrap_servers(), self.environment) {
            Value::Address(_, key) => Some(key),
            Value::Literal(_) | Value::External(..) => None,
        }
    }

    /// The header of `services.yaml`: the commands that create the Secrets and the `ConfigMap` that the services need.
    fn secrets(&self) -> Result<String, Error> {
        let mut secrets: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let mut addresses = BTreeMap::new();
        for service in self.topology.deployed_services() {
            for variable in self.variables(service) {
                if let Value::Address(template, key) = &variable.value {
                    addresses.insert(*key, service::substituted(template, |name| format!("<{name}>")));
                }
                if let Value::External(owner, key) = variable.value
                    && !(owner == SecretScope::Cluster && self.has_users())
                {
                    secrets.entry(self.secret(service, owner)?).or_default().insert(key);
                }
            }
        }
        let mut head = "The services. Build their images with the output of `topology export dockerfile`.".to_owned();
        if let Some(file) = self.ca_file() {
            head += &format!(
                "\n\n\
                 Create a ConfigMap with the CA certificates of the brokers:\n  \
                 kubectl create configmap {} --from-file=ca.crt={file}",
                self.name("kafka-ca")
            );
        }
        if !addresses.is_empty() {
            let literal = |(key, value)| format!(" {}", quoted(&format!("--from-literal={key}={value}")));
            head += &format!(
                "\n\nCreate a Secret with the addresses, and replace each <VARIABLE> with its value:\n  \
                 kubectl create secret generic {}{}",
                self.name(ADDRESSES),
                addresses.into_iter().map(literal).collect::<String>()
            );
        }
        if !secrets.is_empty() {
            head += "\n\nCreate these Secrets first:";
        }
        for (name, keys) in secrets {
            let keys: String = keys.iter().map(|key| format!(" --from-literal={key}=...")).collect();
            head += &format!("\n  kubectl create secret generic {name}{keys}");
        }
        Ok(head)
    }

    /// The CA file of an external cluster, quoted so that it fits on one line.
    fn ca_file(&self) -> Option<String> {
        let file = service::ca_file(self.environment).filter(|_| self.kafka.is_none())?;
        Some(Json::from(file).to_string())
    }
}
