//! Kafka in Kubernetes, run by Strimzi: the cluster, its topics, and its users with their rights.
//!
//! Strimzi's operators make of these resources what `topology apply` makes of the manifest. A cluster `shop` is reached at
//! `shop-kafka-bootstrap`, so an environment with such an address says which cluster its topics belong to.

use std::collections::BTreeMap;

use provision::desired::{Desired, DesiredTopic};
use serde_json::{Value, json};
use topology::Topology;
use topology::access::{self, Need, Pattern, Resource};
use topology::ir::{Clients, Cluster, Environment, Limit, SaslMechanism, Security, SecurityProtocol, Trait, Usage};
use topology::name::PrincipalName;

use super::super::yaml::Document;
use super::super::{name, service};
use crate::failure::Failure;

const API: &str = "kafka.strimzi.io/v1";

/// Which Kafka cluster of Strimzi's an environment has.
#[derive(Clone, Debug)]
pub(super) struct Kafka {
    /// The name of the resource.
    pub(super) name: String,
    /// Where it is, if that is not where the services are.
    namespace: Option<String>,
    port: u16,
    /// How clients log in.
    security: Option<Security>,
    /// Whether it is this system's own.
    is_own: bool,
    brokers: u32,
}

impl Kafka {
    /// The cluster that an environment's address names; for one that `up` runs, a cluster in its place.
    pub(super) fn of(topology: &Topology, environment: &Environment) -> Result<Option<Self>, Failure> {
        let (own, brokers) = (name::cluster(topology.name.value.as_str()), service::brokers(&environment.cluster));
        let Cluster::External(cluster) = &environment.cluster else {
            return Ok(Some(Self { name: own, namespace: None, port: 9092, security: None, is_own: true, brokers }));
        };
        let address = cluster.bootstrap_servers.value.first().and_then(|address| address.split_once(':'));
        let Some((host, port)) = address else { return Ok(None) };
        let mut labels = host.split('.');
        let Some(name) = labels.next().and_then(|label| label.strip_suffix("-kafka-bootstrap")) else {
            return Ok(None);
        };
        let security = &cluster.security;
        if let Some(sasl) = security.sasl.as_ref().filter(|sasl| sasl.mechanism != SaslMechanism::ScramSha512) {
            let written = if sasl.mechanism == SaslMechanism::Plain { "plain" } else { "scram-sha-256" };
            let message = format!(
                "the environment `{}` logs in with `{written}`, which no user of Strimzi's can",
                environment.name
            );
            return Err(Failure::findings(message).help("write `mechanism: scram-sha-512`"));
        }
        Ok(Some(Self {
            name: name.to_owned(),
            namespace: labels.next().map(str::to_owned),
            port: port.parse().unwrap_or(9092),
            security: (security.protocol != SecurityProtocol::Plaintext).then(|| security.clone()),
            is_own: name == own,
            brokers,
        }))
    }

    /// Where its brokers are.
    pub(super) fn bootstrap_servers(&self) -> String {
        format!("{}-kafka-bootstrap:{}", self.name, self.port)
    }

    /// Whether clients say who they are.
    pub(super) fn has_users(&self) -> bool {
        self.security.as_ref().is_some_and(|security| security.sasl.is_some())
    }

    fn is_encrypted(&self) -> bool {
        self.security
            .as_ref()
            .is_some_and(|security| matches!(security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl))
    }

    /// The Secret with the authority that the brokers' certificates are from.
    pub(super) fn authority(&self) -> Option<String> {
        self.is_encrypted().then(|| format!("{}-cluster-ca-cert", self.name))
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

    /// The cluster itself, where it is this system's own.
    pub(super) fn cluster(&self, topology: &Topology) -> Vec<Document> {
        if !self.is_own {
            return Vec::new();
        }
        let pool = |role: &str, replicas: u32, size: &str| {
            let volume = json!({ "id": 0, "type": "persistent-claim", "size": size, "kraftMetadata": "shared" });
            let storage = json!({ "type": "jbod", "volumes": [volume] });
            let spec = json!({ "replicas": replicas, "roles": [role], "storage": storage });
            Document::new(self.resource("KafkaNodePool", &format!("{}-{role}s", self.name), &spec))
        };
        let size = "/spec/storage/volumes/0/size";
        vec![
            Document::new(self.resource("Kafka", &self.name, &self.settings(topology))),
            pool("controller", service::controllers(self.brokers), "10Gi"),
            pool("broker", self.brokers, "100Gi").note(size, "It can grow later, but not shrink."),
        ]
    }

    fn settings(&self, topology: &Topology) -> Value {
        let mut listener = json!({
            "name": if self.is_encrypted() { "tls" } else { "plain" },
            "port": self.port,
            "type": "internal",
            "tls": self.is_encrypted(),
        });
        if self.has_users() {
            listener["authentication"] = json!({ "type": "scram-sha-512" });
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
        if self.has_users() && topology.access.is_some() {
            kafka["authorization"] = json!({ "type": "simple", "superUsers": [administrator(topology)] });
        }
        json!({ "kafka": kafka, "entityOperator": { "topicOperator": {}, "userOperator": {} } })
    }

    /// Every topic of the system, also those that services keep for themselves.
    pub(super) fn topics(&self, topology: &Topology, environment: &Environment) -> Vec<Document> {
        let topics = Desired::for_environment(topology, environment).topics;
        topics.iter().map(|(name, topic)| self.topic(name.as_str(), topic)).collect()
    }

    fn topic(&self, name: &str, topic: &DesiredTopic) -> Document {
        let mut spec = json!({ "partitions": topic.partitions, "replicas": topic.replication_factor });
        let resource = name::resource(name);
        if resource != name {
            spec["topicName"] = name.into();
        }
        if !topic.config.is_empty() {
            // Programs that keep numbers as JavaScript does lose digits of the largest.
            let is_exact = |number: &i64| number.unsigned_abs() < 1 << 53;
            let number = |text: &str| text.parse().ok().filter(is_exact).map_or_else(|| text.into(), Value::from);
            spec["config"] = topic.config.iter().map(|(key, value)| (key.clone(), number(value))).collect();
        }
        Document::new(self.resource("KafkaTopic", &resource, &spec))
    }

    /// A user for everybody whom the manifest names, with the rights that they need.
    pub(super) fn users(&self, topology: &Topology) -> Result<Vec<Document>, Failure> {
        if !self.has_users() {
            return Ok(Vec::new());
        }
        let users = principals(topology);
        let users = users.iter().map(|(principal, needs)| self.user(topology, principal, needs));
        users.chain(self.is_own.then(|| Ok(self.administrator(topology)))).collect()
    }

    /// Who commands log in as.
    fn administrator(&self, topology: &Topology) -> Document {
        let spec = json!({ "authentication": { "type": "scram-sha-512" } });
        let document = Document::new(self.resource("KafkaUser", &administrator(topology), &spec));
        document.note("/metadata/name", "May do everything: the `username` for commands such as `topology plan`.")
    }

    /// What `access` says and these resources do not.
    pub(super) fn left_out(&self, topology: &Topology) -> Vec<String> {
        let Some(access) = &topology.access else { return Vec::new() };
        if !self.has_users() {
            let help = "write `protocol: sasl_ssl` and `mechanism: scram-sha-512` under `security`";
            return vec![format!(
                "all of `access`, because clients of this environment do not log in\n    help: {help}"
            )];
        }
        let written: Vec<Clients> = principals(topology).keys().filter_map(clients).collect();
        let others = access.quotas.iter().filter(|quota| !written.contains(&quota.value.clients));
        let why =
            "because Strimzi has quotas only for one of its users as a whole\n    help: set it with `topology apply`";
        others.map(|quota| format!("the quota of {}, {why}", quota.value.clients)).collect()
    }

    fn user(&self, topology: &Topology, principal: &PrincipalName, needs: &[Need]) -> Result<Document, Failure> {
        let mut spec = json!({ "authentication": { "type": "scram-sha-512" } });
        let mut rights: BTreeMap<(Resource, &str, Pattern), Vec<&Need>> = BTreeMap::new();
        for need in needs {
            let right = &need.right;
            let known = rights.entry((right.resource, &right.name, right.pattern)).or_default();
            if !known.iter().any(|known| known.right == *right) {
                known.push(need);
            }
        }
        if topology.access.is_some() {
            let rules = rights.iter().map(|((resource, name, pattern), needs)| rule(*resource, name, *pattern, needs));
            spec["authorization"] = json!({ "type": "simple", "acls": rules.collect::<Vec<_>>() });
        }
        if let Some(quota) = quota(topology, principal) {
            spec["quotas"] = quota;
        }
        let mut document = Document::new(self.resource("KafkaUser", &user_name(principal)?, &spec));
        if topology.access.is_some() {
            for (index, needs) in rights.values().enumerate() {
                let mut reasons: Vec<&str> = needs.iter().map(|need| need.reason.as_str()).collect();
                reasons.dedup();
                document = document.note(&format!("/spec/authorization/acls/{index}"), reasons.join("; "));
            }
        }
        Ok(document)
    }
}

/// Everybody whom the manifest names, with what they need.
fn principals(topology: &Topology) -> BTreeMap<PrincipalName, Vec<Need>> {
    let mut users: BTreeMap<PrincipalName, Vec<Need>> = BTreeMap::new();
    for need in access::needs(topology) {
        users.entry(need.principal.clone()).or_default().push(need);
    }
    for user in topology.access.iter().flat_map(|access| &access.users) {
        let principal = format!("User:{}", user.name).parse().expect("the name of a user makes a principal");
        users.entry(principal).or_default();
    }
    users
}

/// The name of the user that may do everything, which is nobody's in the manifest.
fn administrator(topology: &Topology) -> String {
    let taken = principals(topology);
    let mut name = format!("{}-admin", name::cluster(topology.name.value.as_str()));
    while taken.keys().any(|principal| principal.as_str().strip_prefix("User:") == Some(&name)) {
        name += "-cluster";
    }
    name
}

/// All clients of a principal, as a quota names them.
fn clients(principal: &PrincipalName) -> Option<Clients> {
    let name = principal.as_str().strip_prefix("User:")?.to_owned();
    Some(Clients([(Trait::User, Some(name))].into()))
}

/// The name of a principal's resource, which Strimzi makes the name that it logs in with.
pub(super) fn user_name(principal: &PrincipalName) -> Result<String, Failure> {
    let user = principal.as_str().strip_prefix("User:").unwrap_or_default();
    if name::resource(user) == user {
        return Ok(user.to_owned());
    }
    let message = format!("`{principal}` cannot be a user of Strimzi's, whose name Kubernetes has to take");
    Err(Failure::findings(message)
        .help("write `principal` with lower-case letters, digits, `-` and `.` alone, a letter or a digit at each end"))
}

/// What the clients of a principal may use; Strimzi knows no client ids.
fn quota(topology: &Topology, principal: &PrincipalName) -> Option<Value> {
    let clients = clients(principal)?;
    let mut quotas = topology.access.iter().flat_map(|access| &access.quotas);
    let quota = quotas.find(|quota| quota.value.clients == clients)?;
    let limit = |(usage, limit): (&Usage, &Limit)| {
        let key = match usage {
            Usage::ProducerByteRate => "producerByteRate",
            Usage::ConsumerByteRate => "consumerByteRate",
            Usage::RequestPercentage => "requestPercentage",
            Usage::ControllerMutationRate => "controllerMutationRate",
        };
        // Strimzi takes fractions of the last one only, and whole numbers have to be written as such.
        let number = if *usage == Usage::ControllerMutationRate { limit.get() } else { limit.get().ceil() };
        (key.to_owned(), number.to_string().parse::<i64>().map_or_else(|_| json!(number), Value::from))
    };
    Some(quota.value.limits.iter().map(limit).collect())
}

fn rule(resource: Resource, name: &str, pattern: Pattern, needs: &[&Need]) -> Value {
    let kind = match resource {
        Resource::Topic => "topic",
        Resource::Group => "group",
        Resource::TransactionalId => "transactionalId",
        Resource::Cluster | Resource::DelegationToken | Resource::User => "cluster",
    };
    let pattern = if pattern == Pattern::Literal { "literal" } else { "prefix" };
    let operations: Vec<&str> = needs.iter().filter_map(|need| operation(need.right.operation)).collect();
    json!({ "resource": { "type": kind, "name": name, "patternType": pattern }, "operations": operations })
}

/// Kafka's word for what can be done; none for what Strimzi grants nobody, and no need of a manifest's is.
fn operation(operation: access::Operation) -> Option<&'static str> {
    use access::Operation;
    Some(match operation {
        Operation::All => "All",
        Operation::Read => "Read",
        Operation::Write => "Write",
        Operation::Create => "Create",
        Operation::Delete => "Delete",
        Operation::Alter => "Alter",
        Operation::Describe => "Describe",
        Operation::ClusterAction => "ClusterAction",
        Operation::DescribeConfigs => "DescribeConfigs",
        Operation::AlterConfigs => "AlterConfigs",
        Operation::IdempotentWrite => "IdempotentWrite",
        Operation::CreateTokens | Operation::DescribeTokens | Operation::TwoPhaseCommit => return None,
    })
}
