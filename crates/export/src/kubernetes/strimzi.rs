//! Renders Strimzi resources: the Kafka cluster, its topics, and its users with their ACLs.
//!
//! From these, Strimzi's operators create the same topics and ACLs as `topology apply`. A cluster `shop` has the
//! address `shop-kafka-bootstrap`, so an environment's bootstrap address identifies its Strimzi cluster.

mod acls;
mod login;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use topology::internal::access::{self, DeclaredAcl};
use topology::internal::ir::{
    Clients, Cluster, Environment, Limit, Quota, Security, SecurityProtocol, Topology, Trait, Usage,
};
use topology::name::PrincipalName;
use topology::yaml::Document;

use self::acls::principals;
pub(super) use self::login::Login;
use super::Namespace;
use crate::resources::TopicSpec;
use crate::{Error, name, service};

pub(super) const API: &str = "kafka.strimzi.io/v1";
/// The annotations that stop Argo CD, Flux and Helm from deleting a resource.
const NO_PRUNE_ANNOTATIONS: [(&str, &str); 3] = [
    ("argocd.argoproj.io/sync-options", "Prune=false,Delete=false"),
    ("kustomize.toolkit.fluxcd.io/prune", "disabled"),
    ("helm.sh/resource-policy", "keep"),
];

/// The Strimzi cluster of an environment.
#[derive(Clone, Debug)]
pub(super) struct Kafka {
    /// The name of the `Kafka` resource.
    pub(super) name: String,
    /// Whether the bootstrap address is a Kubernetes Service, rather than an ingress or a load balancer.
    is_internal: bool,
    /// The namespace in the bootstrap address, or else the services' namespace.
    namespace: Option<String>,
    port: u16,
    /// The security settings of clients.
    security: Option<Security>,
    /// How clients authenticate, if they do.
    pub(super) login: Option<Login>,
    /// The authentication that needs a Strimzi `custom` listener, such as `OAUTHBEARER`, if any.
    custom_listener: Option<&'static str>,
    /// Whether the cluster is named after this topology, and so is exported with it.
    is_own: bool,
    brokers: u32,
    shared: SharedAccess,
}

/// The access of the other environments on this cluster.
#[derive(Clone, Debug, Default)]
struct SharedAccess {
    acls: Vec<DeclaredAcl>,
    quotas: Vec<Quota>,
    /// Their principals, each with whether an environment manages its ACLs.
    principals: BTreeMap<PrincipalName, bool>,
}

impl Kafka {
    /// The Strimzi cluster at the environment's address, if it is one. A local environment gets a new cluster.
    pub(super) fn of(
        topology: &Topology,
        environment: &Environment,
        namespace: Option<&Namespace>,
    ) -> Result<Option<Self>, Error> {
        let namespace = namespace.map(|namespace| namespace.as_str().to_owned());
        let (own, brokers) = (name::cluster(topology.name.value.as_str()), service::brokers(&environment.cluster));
        let Cluster::External(cluster) = &environment.cluster else {
            return Ok(Some(Self {
                name: own,
                is_internal: true,
                namespace,
                port: 9092,
                security: None,
                login: None,
                custom_listener: None,
                is_own: true,
                brokers,
                shared: SharedAccess::default(),
            }));
        };
        // An address with variables is not known until deployment, so it identifies no cluster.
        if cluster.servers().variables().next().is_some() {
            return Ok(None);
        }
        let address = cluster.bootstrap_servers.value.first().and_then(|address| address.split_once(':'));
        let Some((host, port)) = address else { return Ok(None) };
        let mut labels = host.split('.');
        // A host that is not a valid Kubernetes name cannot be a Strimzi address.
        let name = labels.next().filter(|_| name::resource(host.trim_end_matches('.')) == host.trim_end_matches('.'));
        let Some(name) = name.and_then(|label| label.strip_suffix("-kafka-bootstrap")) else { return Ok(None) };
        let security = &cluster.security;
        let login = Login::of(environment)?;
        let custom_listener = match (login, &environment.authentication.cluster.certificate) {
            (Some(Login::Token), _) => Some("OAUTHBEARER"),
            (Some(Login::Password), Some(_)) => Some("both a password and a certificate"),
            _ => None,
        };
        let (second, is_internal) = (labels.next(), labels.next().is_none_or(|third| third == "svc"));
        Ok(Some(Self {
            name: name.to_owned(),
            is_internal,
            namespace: second.filter(|_| is_internal).map(str::to_owned).or(namespace),
            port: port.parse().unwrap_or(9092),
            security: (security.protocol != SecurityProtocol::Plaintext).then(|| security.clone()),
            login,
            custom_listener,
            is_own: is_internal && name == own,
            brokers,
            shared: shared_access(topology, host),
        }))
    }

    pub(super) fn bootstrap_servers(&self) -> String {
        format!("{}-kafka-bootstrap:{}", self.name, self.port)
    }

    /// Whether the export defines the cluster.
    fn is_defined(&self) -> bool {
        self.is_own && self.custom_listener.is_none()
    }

    fn is_encrypted(&self) -> bool {
        self.security
            .as_ref()
            .is_some_and(|security| matches!(security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl))
    }

    /// The Secret with the cluster's CA certificate; `None` without TLS, or if an external listener has a `ca_file`.
    pub(super) fn ca_secret(&self) -> Option<String> {
        let has_other = !self.is_internal && self.security.as_ref()?.ca_file.is_some();
        (self.is_encrypted() && !has_other).then(|| format!("{}-cluster-ca-cert", self.name))
    }

    /// The namespace of Strimzi's Secrets, if the services need them and may run in a different namespace.
    pub(super) fn remote_secrets(&self, services: Option<&Namespace>) -> Option<&str> {
        self.namespace.as_deref().filter(|own| self.security.is_some() && Some(*own) != services.map(Namespace::as_str))
    }

    fn resource(&self, kind: &str, name: &str, spec: &Value) -> Value {
        let mut metadata = json!({ "name": name });
        if let Some(namespace) = &self.namespace {
            metadata["namespace"] = namespace.as_str().into();
        }
        if kind != "Kafka" {
            metadata["labels"] = json!({ "strimzi.io/cluster": self.name });
        }
        json!({ "apiVersion": API, "kind": kind, "metadata": metadata, "spec": spec })
    }

    /// The `Kafka` resource and its node pools, if the cluster belongs to this topology.
    pub(super) fn cluster(&self, topology: &Topology) -> Vec<Document> {
        if !self.is_defined() {
            return Vec::new();
        }
        // Deleting the cluster would also delete its protected topics.
        let has_protected = topology.managed_topics().any(|topic| topic.protected);
        let document = |resource| {
            if has_protected {
                protected(resource, "The cluster has protected topics")
            } else {
                Document::new(resource)
            }
        };
        let pool = |role: &str, replicas: u32, size: &str| {
            let volume = json!({ "id": 0, "type": "persistent-claim", "size": size, "kraftMetadata": "shared" });
            let storage = json!({ "type": "jbod", "volumes": [volume] });
            let spec = json!({ "replicas": replicas, "roles": [role], "storage": storage });
            document(self.resource("KafkaNodePool", &name::node_pool(&self.name, role), &spec))
        };
        let size = "/spec/storage/volumes/0/size";
        vec![
            document(self.resource("Kafka", &self.name, &self.settings(topology))),
            pool("controller", service::controllers(self.brokers), "10Gi"),
            pool("broker", self.brokers, "100Gi").note(size, "The volume can be enlarged later, but not shrunk."),
        ]
    }

    fn settings(&self, topology: &Topology) -> Value {
        let mut listener = json!({
            "name": if self.is_encrypted() { "tls" } else { "plain" },
            "port": self.port,
            "type": "internal",
            "tls": self.is_encrypted(),
        });
        if let Some(login) = self.login {
            listener = login.applied_to(listener);
        }
        let replicas = self.brokers.min(3);
        let in_sync = replicas.saturating_sub(1).max(1);
        let mut kafka = json!({
            "listeners": [listener],
            "config": {
                "auto.create.topics.enable": false,
                "default.replication.factor": replicas,
                "min.insync.replicas": in_sync,
                "offsets.topic.replication.factor": replicas,
                "transaction.state.log.replication.factor": replicas,
                "transaction.state.log.min.isr": in_sync,
            },
        });
        if let Some(login) = self.login.filter(|_| topology.access.is_some()) {
            let user = format!("{}{}", login.prefix(), administrator(topology, login));
            kafka["authorization"] = json!({ "type": "simple", "superUsers": [user] });
        }
        json!({ "kafka": kafka, "entityOperator": { "topicOperator": {}, "userOperator": {} } })
    }

    /// A `KafkaTopic` for each topic, including internal topics.
    pub(super) fn topics(&self, topology: &Topology, topics: &[TopicSpec]) -> Vec<Document> {
        let protected_topics: BTreeSet<&str> =
            topology.managed_topics().filter(|topic| topic.protected).map(|topic| topic.name.as_str()).collect();
        let document = |topic: &TopicSpec| {
            let resource = self.topic(topic);
            if protected_topics.contains(topic.name.as_str()) {
                protected(resource, "The topic is protected")
            } else {
                Document::new(resource)
            }
        };
        topics.iter().map(document).collect()
    }

    fn topic(&self, topic: &TopicSpec) -> Value {
        let name = topic.name.as_str();
        let mut spec = json!({ "partitions": topic.partitions });
        if topic.replication_factor > 0 {
            spec["replicas"] = topic.replication_factor.into();
        }
        let resource = name::resource(name);
        if resource != name {
            spec["topicName"] = name.into();
        }
        if !topic.config.is_empty() {
            // Tools that parse JSON numbers as doubles would round large values.
            let number = |text: &str| {
                let is_exact = |number: &i64| number.unsigned_abs() < 1 << 53 && number.to_string() == text;
                text.parse().ok().filter(is_exact).map_or_else(|| text.into(), Value::from)
            };
            spec["config"] = topic.config.iter().map(|(key, value)| (key.clone(), number(value))).collect();
        }
        self.resource("KafkaTopic", &resource, &spec)
    }

    /// A `KafkaUser` with its ACLs for each principal in the manifest and in `others`.
    pub(super) fn users(&self, topology: &Topology, others: &[DeclaredAcl]) -> Result<Vec<Document>, Error> {
        let is_managed = |login: &Login| *login != Login::Token || topology.access.is_some();
        let Some(login) = self.login.filter(is_managed) else { return Ok(Vec::new()) };
        acls::check_denials(topology)?;
        let (mut users, mut names) = (principals(topology, others), BTreeSet::new());
        // Environments on one cluster share a `KafkaUser`. Include their ACLs, or applying this one would revoke them.
        for (principal, acls) in principals(topology, &self.shared.acls) {
            users.entry(principal).and_modify(|own| own.extend(acls));
        }
        for principal in users.keys() {
            if let Some(name) = names.replace(login.user_name(principal)?) {
                return Err(Error::NameCollision(name));
            }
        }
        let users = users.iter().map(|(principal, acls)| self.user(topology, (login, principal), acls));
        users.chain(self.is_defined().then(|| Ok(self.administrator(topology, login)))).collect()
    }

    /// Whether another environment on this cluster has the `KafkaUser` with this name.
    pub(super) fn is_shared_user(&self, name: &str) -> bool {
        let mut users = self.shared.principals.keys();
        self.login.is_some_and(|login| users.any(|user| login.user_name(user).is_ok_and(|user| user == name)))
    }

    /// The super user for `topology` commands.
    fn administrator(&self, topology: &Topology, login: Login) -> Document {
        let spec = login.applied_to(json!({}));
        let document = Document::new(self.resource("KafkaUser", &administrator(topology, login), &spec));
        document.note("/metadata/name", "A super user. Use its credentials for commands such as `topology plan`.")
    }

    /// Why a cluster that is named after the topology is not exported.
    pub(super) fn skipped_cluster(&self) -> Option<String> {
        let (name, required) = (&self.name, self.custom_listener.filter(|_| self.is_own)?);
        Some(format!(
            "the Kafka cluster, because the manifest does not describe the broker settings for {required}\n    \
             help: define the `Kafka` resource `{name}` yourself, with a listener whose authentication is `custom`"
        ))
    }

    /// The warning for a principal that is not written like the subject of its Strimzi certificate, `User:CN=NAME`.
    pub(super) fn principal_note(&self, topology: &Topology) -> Option<String> {
        let login = self.login.filter(|login| *login == Login::Certificate && topology.access.is_some())?;
        let other = principals(topology, &[]).into_keys().find(|user| !user.as_str().starts_with("User:CN="))?;
        let user = login.user_name(&other).ok()?;
        Some(format!(
            "Strimzi grants the ACLs of `{other}` to its certificate, `User:CN={user}`, so `topology plan` will report them as \
             missing\n    help: write every `principal` of this environment as `User:CN=NAME`"
        ))
    }

    /// The parts of `access` that these resources cannot express.
    pub(super) fn skipped_access(&self, topology: &Topology) -> Vec<String> {
        let Some(access) = &topology.access else { return Vec::new() };
        if self.login.is_none() {
            let help = "set `protocol: sasl_ssl` and `mechanism: scram-sha-512` under `security`";
            return vec![format!(
                "all of `access`, because clients of this environment do not authenticate\n    help: {help}"
            )];
        }
        let written: Vec<Clients> = principals(topology, &[]).keys().filter_map(clients).collect();
        let others = access.quotas.iter().filter(|quota| !written.contains(&quota.value.clients));
        let why = "because Strimzi supports only per-user quotas for its own users\n    \
             help: set it with `topology apply`";
        acls::skipped(topology)
            .chain(others.map(|quota| format!("the quota of {}, {why}", quota.value.clients)))
            .collect()
    }

    fn user(
        &self,
        topology: &Topology,
        (login, principal): (Login, &PrincipalName),
        acls: &[DeclaredAcl],
    ) -> Result<Document, Error> {
        let mut spec = login.applied_to(json!({}));
        let (rules, reasons): (Vec<Value>, Vec<String>) = acls::rules(acls).unzip();
        let has_acls = topology.access.is_some() || self.shared.principals.get(principal) == Some(&true);
        if has_acls {
            spec["authorization"] = json!({ "type": "simple", "acls": rules });
        }
        if let Some(quota) = quota(topology, &self.shared.quotas, principal) {
            if quota.values().filter_map(Value::as_f64).any(|limit| limit > f64::from(i32::MAX)) {
                return Err(Error::QuotaTooLarge(principal.clone()));
            }
            spec["quotas"] = quota.into();
        }
        let mut document = Document::new(self.resource("KafkaUser", &login.user_name(principal)?, &spec));
        if has_acls {
            for (index, reasons) in reasons.into_iter().enumerate() {
                document = document.note(&format!("/spec/authorization/acls/{index}"), reasons);
            }
        }
        Ok(document)
    }
}

/// The access of the environments whose first broker is `host` and whose prefix differs from this one's.
fn shared_access(topology: &Topology, host: &str) -> SharedAccess {
    let is_shared = |other: &&Environment| {
        let Cluster::External(cluster) = &other.cluster else { return false };
        let address = cluster.bootstrap_servers.value.first().and_then(|address| address.split_once(':'));
        address.is_some_and(|(name, _)| name == host) && other.overrides.namespace.prefix() != topology.prefix()
    };
    let mut shared = SharedAccess::default();
    for other in topology.environments.iter().filter(is_shared) {
        let other = topology.with_environment(Some(other.name.as_str()));
        shared.acls.extend(access::declared(&other));
        shared.quotas.extend(other.access.iter().flat_map(|access| &access.quotas).map(|quota| quota.value.clone()));
        for principal in principals(&other, &[]).into_keys() {
            *shared.principals.entry(principal).or_default() |= other.access.is_some();
        }
    }
    shared
}

/// Annotates a resource so that it is not pruned when it is no longer exported.
fn protected(mut resource: Value, why: &str) -> Document {
    resource["metadata"]["annotations"] = NO_PRUNE_ANNOTATIONS.into_iter().collect();
    Document::new(resource)
        .note("/metadata/annotations", format!("{why}, so Argo CD, Flux and Helm must not delete this resource."))
}

/// The name of the super user, distinct from all principals in the manifest.
fn administrator(topology: &Topology, login: Login) -> String {
    let taken = principals(topology, &[]);
    let mut name = format!("{}-admin", name::cluster(topology.name.value.as_str()));
    while taken.keys().any(|principal| login.user_name(principal).is_ok_and(|user| user == name)) {
        name += "-cluster";
    }
    name
}

/// The quota entity for all clients of a principal.
fn clients(principal: &PrincipalName) -> Option<Clients> {
    let name = principal.as_str().strip_prefix("User:")?.to_owned();
    Some(Clients([(Trait::User, Some(name))].into()))
}

/// The user quota of a principal. Strimzi has no client id quotas.
fn quota(topology: &Topology, shared: &[Quota], principal: &PrincipalName) -> Option<Map<String, Value>> {
    let clients = clients(principal)?;
    let own = topology.access.iter().flat_map(|access| &access.quotas).map(|quota| &quota.value);
    let quota = own.chain(shared).find(|quota| quota.clients == clients)?;
    let limit = |(usage, limit): (&Usage, &Limit)| {
        let key = match usage {
            Usage::ProducerByteRate => "producerByteRate",
            Usage::ConsumerByteRate => "consumerByteRate",
            Usage::RequestPercentage => "requestPercentage",
            Usage::ControllerMutationRate => "controllerMutationRate",
        };
        // Only the mutation rate may be fractional; the others must be written as integers.
        let number = if *usage == Usage::ControllerMutationRate { limit.get() } else { limit.get().ceil() };
        (key.to_owned(), number.to_string().parse::<i64>().map_or_else(|_| json!(number), Value::from))
    };
    Some(quota.limits.iter().map(limit).collect())
}
