//! Reads the resources of an export, and writes the `kubectl` commands that address them.

use std::collections::BTreeSet;

use serde_json::Value as Json;
use topology::internal::ir::{Namespace, Service};

use crate::name;

/// The kinds that run pods or start them, in the order in which they are deleted.
pub(super) const ACTIVE: [&str; 4] = ["ScaledObject", "Deployment", "StatefulSet", "Job"];
/// The kinds that hold no data, and have no effect once their workloads are deleted.
pub(super) const PASSIVE: [&str; 7] = [
    "Service",
    "PodDisruptionBudget",
    "NetworkPolicy",
    "TriggerAuthentication",
    "ServiceAccount",
    "ConfigMap",
    "KafkaUser",
];
/// The immutable `spec` fields of each kind.
const IMMUTABLE: [(&str, &[&str]); 4] = [
    ("Deployment", &["selector"]),
    ("StatefulSet", &["selector", "serviceName", "podManagementPolicy"]),
    ("Service", &["clusterIP"]),
    ("Job", &["template"]),
];

/// An exported resource. Its names and labels are valid in Kubernetes, so commands need not quote them.
#[derive(Clone, Copy)]
pub(super) struct Object<'a> {
    pub(super) kind: &'a str,
    pub(super) name: &'a str,
    pub(super) namespace: Option<&'a str>,
    /// The labels `part-of` and `name`; empty in a resource of Strimzi.
    pub(super) labels: [&'a str; 2],
    pub(super) json: &'a Json,
}

impl<'a> Object<'a> {
    /// Reads a resource. Returns `None` if no export could have written the document.
    pub(super) fn of(json: &'a Json) -> Option<Self> {
        let metadata = &json["metadata"];
        let (kind, name, namespace) =
            (json["kind"].as_str()?, metadata["name"].as_str()?, metadata["namespace"].as_str());
        let label = |key: &str| metadata["labels"][key].as_str().filter(|value| name::label(value) == *value);
        let labels = if json["apiVersion"].as_str()?.starts_with("kafka.strimzi.io/") {
            [""; 2]
        } else {
            [label("app.kubernetes.io/part-of")?, label("app.kubernetes.io/name")?]
        };
        let is_valid = [name].into_iter().chain(namespace).all(|name| name::resource(name) == name);
        is_valid.then_some(Self { kind, name, namespace, labels, json })
    }

    /// Whether both are the same object in a cluster. An object without a namespace matches any namespace.
    pub(super) fn is(&self, other: &Self) -> bool {
        (self.kind, self.name) == (other.kind, other.name) && self.may_be_in(other.namespace)
    }

    pub(super) fn may_be_in(&self, namespace: Option<&str>) -> bool {
        self.namespace.zip(namespace).is_none_or(|(own, other)| own == other)
    }

    /// Whether this object belongs to `service`, under the service's current or previous name.
    pub(super) fn belongs_to(&self, service: &Service) -> bool {
        let mut names = [&service.name].into_iter().chain(service.was.as_ref().map(|was| &was.value));
        names.any(|name| name::label(name.as_str()) == self.labels[1])
    }

    pub(super) fn has_pods(&self) -> bool {
        matches!(self.kind, "Deployment" | "StatefulSet")
    }

    pub(super) fn spec(&self) -> &'a Json {
        &self.json["spec"]
    }

    /// Whether an immutable field differs. Volume claim templates are compared separately.
    pub(super) fn conflicts_with(&self, new: &Self) -> bool {
        let mut fields = IMMUTABLE.iter().filter(|(kind, _)| *kind == self.kind).flat_map(|(_, fields)| *fields);
        fields.any(|field| self.spec()[field] != new.spec()[field])
    }

    /// The name and the partition count of a `KafkaTopic`.
    pub(super) fn topic(&self) -> Option<(String, u32)> {
        let name = self.spec()["topicName"].as_str().unwrap_or(self.name);
        let partitions = self.spec()["partitions"].as_u64()?.try_into().ok()?;
        (self.kind == "KafkaTopic").then(|| (name.escape_default().to_string(), partitions))
    }

    /// The name prefix that this workload's pods use; `None` unless it is the workload of a service.
    pub(super) fn prefix(&self) -> Option<&'a str> {
        let container = &self.spec()["template"]["spec"]["containers"][0];
        let variables = container["env"].as_array().filter(|_| container["name"] == "service")?;
        let variable = variables.iter().find(|variable| variable["name"] == Namespace::PREFIX_VARIABLE);
        Some(variable.and_then(|variable| variable["value"].as_str()).unwrap_or_default())
    }

    /// The Secret and `ConfigMap` entries that this workload reads, as pairs of object name and key.
    pub(super) fn references(&self) -> BTreeSet<(&'a str, &'a str)> {
        let items = |list: &'a Json| list.as_array().into_iter().flatten();
        let pod = &self.spec()["template"]["spec"];
        let (workers, login) = (&self.spec()["template"]["connectContainer"], &self.spec()["authentication"]);
        let secrets = items(&self.spec()["tls"]["trustedCertificates"])
            .chain([&login["passwordSecret"], &login["certificateAndKey"]]);
        let of_workers = secrets
            .flat_map(|secret| ["certificate", "key", "password"].map(|key| (&secret["secretName"], &secret[key])));
        let variables = items(&pod["containers"][0]["env"])
            .chain(items(&workers["env"]))
            .map(|variable| &variable["valueFrom"]["secretKeyRef"]);
        let files = items(&pod["volumes"]).flat_map(|volume| {
            let source = volume.get("secret").unwrap_or(&volume["configMap"]);
            items(&source["items"]).map(move |item| (source.get("secretName").unwrap_or(&source["name"]), &item["key"]))
        });
        let all = variables.map(|reference| (&reference["name"], &reference["key"])).chain(files).chain(of_workers);
        all.filter_map(|(name, key)| name.as_str().zip(key.as_str())).collect()
    }

    /// The label selector for this workload's pods and volume claims.
    pub(super) fn selector(&self) -> String {
        let [system, part] = self.labels;
        format!("app.kubernetes.io/part-of={system},app.kubernetes.io/name={part}")
    }

    /// A `kubectl` command in this object's namespace.
    pub(super) fn kubectl(&self, arguments: &str) -> String {
        let namespace = self.namespace.map_or_default(|namespace| format!(" -n {namespace}"));
        format!("kubectl {arguments}{namespace}")
    }

    /// A command with this object as its first argument.
    pub(super) fn command(&self, verb: &str, options: &str) -> String {
        self.kubectl(&format!("{verb} {} {} {options}", self.kind.to_lowercase(), self.name))
    }

    /// The commands that delete this object and wait until its pods have stopped.
    pub(super) fn delete(&self) -> Vec<String> {
        [self.command("delete", "--ignore-not-found")].into_iter().chain(self.wait_for_pods()).collect()
    }

    /// The commands that stop a workload until the next `kubectl apply`. Autoscalers are deleted, as they add pods.
    pub(super) fn stop(&self) -> Vec<String> {
        if !self.has_pods() {
            return self.delete();
        }
        [self.command("scale", "--replicas=0")].into_iter().chain(self.wait_for_pods()).collect()
    }

    fn wait_for_pods(&self) -> Option<String> {
        self.has_pods().then(|| self.kubectl(&format!("wait --for=delete pod -l {} --timeout=5m", self.selector())))
    }
}

/// The objects of these kinds, in the order of the kinds.
pub(super) fn of_kinds<'a>(objects: &[Object<'a>], kinds: &[&str]) -> Vec<Object<'a>> {
    kinds.iter().flat_map(|kind| objects.iter().filter(move |object| object.kind == *kind)).copied().collect()
}
