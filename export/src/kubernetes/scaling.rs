//! Renders the KEDA resources that scale services on consumer lag.

mod authentication;

use serde_json::{Value as Json, json};
use topology::ir::{Service, Start};
use topology::yaml::Document;

use super::{Content, System};
use crate::Error;
use crate::service::{self, Value};

const HEADER: &str = "\
Scales each consuming service on its consumer lag, with KEDA (https://keda.sh).
Without KEDA, omit this file and set `replicas` on each of these services.";

const API: &str = "keda.sh/v1alpha1";
/// The target lag per replica.
const LAG_THRESHOLD: &str = "1000";

impl System<'_> {
    /// The minimum and maximum replica counts of a service; `None` if it is not autoscaled.
    pub(super) fn replica_range(&self, service: &Service) -> Option<(u32, u32)> {
        self.scalable_range(service)
            .filter(|_| self.brokers_for_keda().is_some() && self.unsupported_by_keda().is_none())
    }

    /// The trigger parameter with the brokers, and its value. KEDA runs in its own namespace, where the short name of a Service
    /// does not resolve; `None` if the namespace that completes the name is unknown.
    fn brokers_for_keda(&self) -> Option<(&'static str, String)> {
        if let Value::Template(..) = Value::bootstrap_servers(&self.bootstrap_servers(), self.environment) {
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
        if let Some(unsupported) = self.unsupported_by_keda().filter(|_| is_wanted) {
            return Some(format!(
                "autoscaling, because KEDA cannot authenticate with {unsupported}\n    \
                 help: set `instances` to the number of replicas that each service needs"
            ));
        }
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

    pub(super) fn scaling_file(&self) -> Result<Content, Error> {
        let mut documents = Vec::new();
        for service in self.topology.deployed_services() {
            let Some(range) = self.replica_range(service) else { continue };
            let topics = service::assigned_topics(self.topology, service);
            let mut triggers: Vec<Json> = topics.iter().map(|(topic, _)| self.trigger(service, topic)).collect();
            if let Some(spec) = self.authentication(service)? {
                let metadata = self.metadata(service.name.as_str(), service.noun());
                for trigger in &mut triggers {
                    trigger["authenticationRef"] = json!({ "name": metadata["name"] });
                }
                documents.push(Document::new(
                    json!({ "apiVersion": API, "kind": "TriggerAuthentication", "metadata": metadata, "spec": spec }),
                ));
            }
            documents.push(self.scaled(service, range, &triggers));
        }
        Ok(Content::new(HEADER, documents))
    }

    fn scaled(&self, service: &Service, (min, max): (u32, u32), triggers: &[Json]) -> Document {
        let name = service.name.as_str();
        let kind = if service::has_state_dir(service) { "StatefulSet" } else { "Deployment" };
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
        self.add_security(&mut metadata);
        json!({ "type": "kafka", "metadata": metadata })
    }
}
