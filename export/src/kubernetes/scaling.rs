//! Renders the KEDA resources that scale services on consumer lag.

use serde_json::{Value as Json, json};
use topology::ir::{Cluster, SecurityProtocol, Service, Start};
use topology::yaml::Document;

use super::{Kafka, System};
use crate::Error;
use crate::service::{self, SecretScope, Value};

pub(super) const HEADER: &str = "\
Scales each consuming service on its consumer lag, with KEDA (https://keda.sh).
Without KEDA, omit this file and set `replicas` on each of these services.";

const API: &str = "keda.sh/v1alpha1";
/// The target lag per replica.
const LAG_THRESHOLD: &str = "1000";

impl System<'_> {
    /// The minimum and maximum replica counts of a service; `None` if it is not autoscaled.
    pub(super) fn replica_range(&self, service: &Service) -> Option<(u32, u32)> {
        self.scalable_range(service).filter(|_| self.brokers_for_keda().is_some())
    }

    /// The trigger parameter with the brokers, and its value. KEDA runs in its own namespace, where the short name of a Service
    /// does not resolve; `None` if the namespace that completes the name is unknown.
    fn brokers_for_keda(&self) -> Option<(&'static str, String)> {
        if self.bootstrap_key().is_some() {
            return Some(("bootstrapServersFromEnv", service::BOOTSTRAP_SERVERS.to_owned()));
        }
        let qualified = |server: &str| match server.rsplit_once(':') {
            Some((host, port)) if !host.contains(['.', ':']) => {
                Some(format!("{host}.{}.svc:{port}", self.placement.namespace?.as_str()))
            }
            _ => Some(server.to_owned()),
        };
        let servers: Option<Vec<String>> = self.bootstrap_servers().split(',').map(qualified).collect();
        Some(("bootstrapServers", servers?.join(",")))
    }

    /// Why services that could be autoscaled are not.
    pub(super) fn skipped_scaling(&self) -> Option<String> {
        let is_wanted = self.topology.deployed_services().any(|service| self.scalable_range(service).is_some());
        (is_wanted && self.brokers_for_keda().is_none()).then(|| {
            let servers = self.bootstrap_servers();
            format!("autoscaling, because KEDA cannot resolve `{servers}` from its own namespace\n    help: pass `--namespace`")
        })
    }

    fn scalable_range(&self, service: &Service) -> Option<(u32, u32)> {
        let max = service::max_instances(self.topology, service)?.get();
        let min = service.instances.get();
        (min < max).then_some((min, max))
    }

    pub(super) fn scaling(&self) -> Result<Vec<Document>, Error> {
        let mut documents = Vec::new();
        for service in self.topology.deployed_services() {
            if let Some(range) = self.replica_range(service) {
                documents.extend(self.authentication(service)?);
                documents.push(self.scaled(service, range));
            }
        }
        Ok(documents)
    }

    fn scaled(&self, service: &Service, (min, max): (u32, u32)) -> Document {
        let name = service.name.as_str();
        let topics = service::assigned_topics(self.topology, service);
        let triggers: Vec<Json> = topics.iter().map(|(topic, _)| self.trigger(service, topic)).collect();
        let kind = if service::has_state(service) { "StatefulSet" } else { "Deployment" };
        let spec = json!({
            "scaleTargetRef": { "apiVersion": "apps/v1", "kind": kind, "name": self.name(name) },
            "minReplicaCount": min,
            "maxReplicaCount": max,
            "triggers": triggers,
        });
        let metadata = self.metadata(name, service.noun());
        let object = json!({ "apiVersion": API, "kind": "ScaledObject", "metadata": metadata, "spec": spec });
        Document::new(object)
            .note("/spec/maxReplicaCount", "The partition count; additional replicas would be idle.")
            .note("/spec/triggers/0/metadata/lagThreshold", "The target lag per replica, in records.")
    }

    fn trigger(&self, service: &Service, topic: &str) -> Json {
        let reading = service.reading();
        let is_latest = reading.is_some_and(|reading| reading.start == Start::Latest);
        let (parameter, brokers) = self.brokers_for_keda().expect("nothing is autoscaled without them");
        let mut metadata = json!({
            parameter: brokers,
            "consumerGroup": reading.map(|reading| reading.group.to_string()),
            "topic": topic,
            "lagThreshold": LAG_THRESHOLD,
            "offsetResetPolicy": if is_latest { "latest" } else { "earliest" },
        });
        let mut trigger = json!({ "type": "kafka" });
        if let Cluster::External(cluster) = &self.environment.cluster {
            if matches!(cluster.security.protocol, SecurityProtocol::Ssl | SecurityProtocol::SaslSsl) {
                metadata["tls"] = "enable".into();
            }
            if let Some(sasl) = &cluster.security.sasl {
                metadata["sasl"] = mechanism(sasl.mechanism).into();
            }
        }
        trigger["metadata"] = metadata;
        if self.needs_authentication() {
            trigger["authenticationRef"] = json!({ "name": self.name(service.name.as_str()) });
        }
        trigger
    }

    fn needs_authentication(&self) -> bool {
        let Cluster::External(cluster) = &self.environment.cluster else { return false };
        cluster.security.sasl.is_some() || self.ca_volume().is_some()
    }

    /// KEDA uses the credentials of the service, which is allowed to describe its own group.
    fn authentication(&self, service: &Service) -> Result<Option<Document>, Error> {
        if !self.needs_authentication() {
            return Ok(None);
        }
        let mut secrets = Vec::new();
        let mut refer = |parameter: &str, name: &str, key: &str| {
            secrets.push(json!({ "parameter": parameter, "name": name, "key": key }));
        };
        let mut spec = json!({});
        for variable in self.variables(service) {
            let Value::External(SecretScope::Cluster, key) = variable.value else { continue };
            if self.has_users() && key == "username" {
                // Strimzi's Secret has no user name, so it is read from the container's environment.
                spec["env"] = json!([{ "parameter": "username", "name": variable.name, "containerName": "service" }]);
                continue;
            }
            refer(&key, &self.secret(service, SecretScope::Cluster)?, &key);
        }
        if let Some(authority) = self.kafka.as_ref().and_then(Kafka::ca_secret) {
            refer("ca", &authority, "ca.crt");
        } else if self.ca_volume().is_some() {
            spec["configMapTargetRef"] = json!([{ "parameter": "ca", "name": self.name("kafka-ca"), "key": "ca.crt" }]);
        }
        if !secrets.is_empty() {
            spec["secretTargetRef"] = secrets.into();
        }
        let metadata = self.metadata(service.name.as_str(), service.noun());
        let object = json!({ "apiVersion": API, "kind": "TriggerAuthentication", "metadata": metadata, "spec": spec });
        Ok(Some(Document::new(object)))
    }
}

/// KEDA's name for a SASL mechanism.
fn mechanism(mechanism: topology::ir::SaslMechanism) -> &'static str {
    use topology::ir::SaslMechanism;
    match mechanism {
        SaslMechanism::Plain => "plaintext",
        SaslMechanism::ScramSha256 => "scram_sha256",
        SaslMechanism::ScramSha512 => "scram_sha512",
    }
}
