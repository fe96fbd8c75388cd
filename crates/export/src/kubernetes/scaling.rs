//! Renders the KEDA resources that scale services on consumer lag.

mod authentication;

use serde_json::{Value as Json, json};
use topology::internal::ir::{Service, Start};
use topology::yaml::Document;

use super::{Content, System};
use crate::Error;
use crate::service::{self, Value};

const HEADER: &str = "\
Scales each consuming service on its consumer lag, with KEDA (https://keda.sh).
Without KEDA, set `kubernetes: { autoscaling: false }` in the environment.";

const API: &str = "keda.sh/v1alpha1";
/// The default target lag per replica.
const LAG_THRESHOLD: u32 = 1000;
const BOUNDS_NOTE: &str = "Set the bounds and the threshold with `kubernetes.autoscaling` in the manifest. Replicas beyond the partition count would be idle.";
const BEHAVIOR_NOTE: &str = "Each change moves state, and the lag during a restore must not cause the next one.";

impl System<'_> {
    /// The minimum and maximum replica counts of a service; `None` if it is not autoscaled.
    pub(super) fn replica_range(&self, service: &Service) -> Option<(u32, u32)> {
        self.scalable_range(service)
            .filter(|_| self.brokers_for_keda().is_some() && self.unsupported_by_keda().is_none())
    }

    /// The name and value of the trigger parameter for the bootstrap servers. KEDA runs in its own namespace, so short
    /// Service names must be qualified. Returns `None` if that is needed and no namespace is set.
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

    /// The message that explains why autoscaling is omitted, if any service would otherwise be autoscaled.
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

    /// The replica count of a service, or its minimum if the service is autoscaled.
    pub(super) fn min_replicas(&self, service: &Service) -> u32 {
        let (settings, instances) = (self.settings(Some(service)), service.instances.get());
        if service.membership().is_none() || settings.autoscaling.is_some_and(|is_on| !is_on.value) {
            return instances;
        }
        settings
            .min_replicas
            .map_or(settings.max_replicas.map_or(instances, |max| instances.min(max.value)), |min| min.value)
    }

    /// The message for a service that is not autoscaled because its minimum is not below its maximum. `None` unless the
    /// manifest requests autoscaling or declares the conflicting bound.
    pub(super) fn skipped_bounds(&self, service: &Service) -> Option<String> {
        let (min, max) = self.replica_bounds(service)?;
        let settings = self.settings(Some(service));
        let is_declared = service.workload.kubernetes.autoscaling.is_some()
            || settings.min_replicas.is_some()
            || settings.max_replicas.is_some_and(|declared| declared.value <= min);
        (min >= max && is_declared).then(|| {
            format!(
                "the `autoscaling` of `{}`, because its minimum of {min} is not below its maximum of {max}; it gets `replicas: {min}`\n    \
                 help: set `autoscaling.min`, by default `instances`, below both `autoscaling.max` and the partition count, or set \
                 `autoscaling: false`",
                service.name
            )
        })
    }

    fn scalable_range(&self, service: &Service) -> Option<(u32, u32)> {
        self.replica_bounds(service).filter(|(min, max)| min < max)
    }

    /// The minimum and maximum replica counts; the minimum may equal or exceed the maximum. `None` for a producer, and
    /// if autoscaling is off.
    fn replica_bounds(&self, service: &Service) -> Option<(u32, u32)> {
        let (settings, partitions) =
            (self.settings(Some(service)), service::max_instances(self.topology, service)?.get());
        let is_known = service.reads_as_group().all(|topic| self.topology[topic.value].known_partitions().is_some());
        let max = settings
            .max_replicas
            .map_or(partitions, |max| if is_known { partitions.min(max.value) } else { max.value });
        let min = self.min_replicas(service);
        settings.autoscaling.is_none_or(|is_on| is_on.value).then_some((min, max))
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
        let mut spec = json!({
            "scaleTargetRef": { "apiVersion": "apps/v1", "kind": kind, "name": self.name(name) },
            "minReplicaCount": min,
            "maxReplicaCount": max,
            "triggers": triggers,
        });
        if service::has_state_dir(service) {
            let one_pod = json!([{ "type": "Pods", "value": 1, "periodSeconds": 300 }]);
            let behavior = json!({
                "scaleUp": { "stabilizationWindowSeconds": 300 },
                "scaleDown": { "stabilizationWindowSeconds": 1800, "policies": one_pod },
            });
            spec["advanced"] = json!({ "horizontalPodAutoscalerConfig": { "behavior": behavior } });
        }
        let metadata = self.metadata(name, service.noun());
        let object = json!({ "apiVersion": API, "kind": "ScaledObject", "metadata": metadata, "spec": spec });
        let document = Document::new(object)
            .note("/spec/minReplicaCount", BOUNDS_NOTE)
            .note("/spec/triggers/0/metadata/lagThreshold", "The target lag per replica, in records.");
        if service::has_state_dir(service) { document.note("/spec/advanced", BEHAVIOR_NOTE) } else { document }
    }

    fn trigger(&self, service: &Service, topic: &str) -> Json {
        let reading = service.reading();
        let is_latest = reading.is_some_and(|reading| reading.start == Start::Latest);
        let (parameter, brokers) = self.brokers_for_keda().expect("autoscaling requires the broker address");
        let threshold = self.settings(Some(service)).lag_threshold.map_or(LAG_THRESHOLD, |threshold| threshold.value);
        let mut metadata = json!({
            parameter: brokers,
            "consumerGroup": reading.map(|reading| reading.group.to_string()),
            "topic": topic,
            "lagThreshold": threshold.to_string(),
            "offsetResetPolicy": if is_latest { "latest" } else { "earliest" },
        });
        self.add_security(&mut metadata);
        json!({ "type": "kafka", "metadata": metadata })
    }
}
