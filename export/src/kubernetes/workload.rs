//! Renders the workload of a service: a Deployment, or a `StatefulSet` if it is stateful.
//!
//! State is backed by changelog topics. The volume only saves a new pod from restoring all of it. The volume of an
//! `SQLite` outbox has the only copy of its data, and is never deleted.

use serde_json::{Value as Json, json};
use topology::ir::{Medium, Service};
use topology::yaml::Document;

use super::{Kafka, System};
use crate::Error;
use crate::image::image;
use crate::service::{self, HTTP_PORT, STATE, Variable};

/// The mount path of the CA certificates.
const CA_PATH: &str = "/etc/topology/kafka";
/// An unprivileged user id that has no account in the image.
const USER: u32 = 10_001;

const RESOURCES_NOTE: &str = "These are starting values. Adjust them to the measured usage.";
const STATE_API_NOTE: &str =
    "Without TOPOLOGY_HTTP_TOKEN, any client that reaches the port can read state and send commands.";
const SQLITE_NOTE: &str =
    "Give the SQLite database of the outbox a relative path, so that it is stored on this volume.";
const SCALING_NOTE: &str = "`replicas` is omitted because a ScaledObject scales this workload on consumer lag.";
const PRODUCER_NOTE: &str =
    "A Deployment restarts a producer that exits. Use a Job if this producer is meant to finish.";

impl System<'_> {
    /// The resources of a service.
    pub(super) fn service(&self, service: &Service) -> Result<Vec<Document>, Error> {
        let name = service.name.as_str();
        let (has_volume, has_sqlite) = (service::has_volume(service), service::has_sqlite(service));
        if has_sqlite && service.instances.get() > 1 {
            return Err(Error::ReplicatedSqlite(service.name.clone()));
        }
        let mut metadata = self.metadata(name, service.noun());
        if let Some(doc) = &service.doc {
            metadata["annotations"] = json!({ "kubernetes.io/description": doc });
        }
        let mut spec = json!({});
        // Setting `replicas` on an autoscaled workload would reset it on every `kubectl apply`.
        if self.replica_range(service).is_none() {
            spec["replicas"] = service.instances.get().into();
        }
        spec["selector"] = json!({ "matchLabels": self.selector(name) });
        if has_volume {
            spec["serviceName"] = self.name(name).into();
            spec["podManagementPolicy"] = "Parallel".into();
        }
        spec["template"] = self.pod(service)?;
        let environment = spec["template"]["spec"]["containers"][0]["env"].as_array();
        let open = environment.and_then(|known| known.iter().position(|known| known["name"] == "TOPOLOGY_HTTP_STATE"));
        if service::has_state(service) {
            // The volume is only a cache, and is useless once its partitions are assigned to other pods.
            spec["persistentVolumeClaimRetentionPolicy"] = json!({ "whenDeleted": "Delete", "whenScaled": "Delete" });
        }
        if has_volume {
            spec["volumeClaimTemplates"] = json!([claim(service)]);
        }
        let kind = if has_volume { "StatefulSet" } else { "Deployment" };
        let workload = json!({ "apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "spec": spec });
        let mut document = Document::new(workload).note("/spec/template/spec/containers/0/resources", RESOURCES_NOTE);
        if service.reading().is_none() {
            document = document.note("/spec/template", PRODUCER_NOTE);
        }
        if self.replica_range(service).is_some() {
            document = document.note("/spec/selector", SCALING_NOTE);
        }
        if let Some(open) = open {
            document = document.note(&format!("/spec/template/spec/containers/0/env/{open}"), STATE_API_NOTE);
        }
        if has_sqlite {
            document = document.note("/spec/volumeClaimTemplates", SQLITE_NOTE);
        }
        let mut documents = vec![document];
        if has_volume {
            documents.push(self.address(service));
        }
        if service.instances.get() > 1 || self.replica_range(service).is_some() {
            documents.push(self.disruption_budget(service));
        }
        Ok(documents)
    }

    /// Lets a node drain evict one pod at a time. A pod that is not ready does not block the drain.
    fn disruption_budget(&self, service: &Service) -> Document {
        let selector = json!({ "matchLabels": self.selector(service.name.as_str()) });
        Document::new(json!({
            "apiVersion": "policy/v1",
            "kind": "PodDisruptionBudget",
            "metadata": self.metadata(service.name.as_str(), service.noun()),
            "spec": { "maxUnavailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow", "selector": selector },
        }))
    }

    /// The headless Service that gives stateful pods their DNS names.
    fn address(&self, service: &Service) -> Document {
        let name = service.name.as_str();
        let port = json!({ "name": "http", "port": HTTP_PORT, "targetPort": "http" });
        let spec = json!({ "clusterIP": "None", "selector": self.selector(name), "ports": [port] });
        let metadata = self.metadata(name, service.noun());
        Document::new(json!({ "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec }))
    }

    fn pod(&self, service: &Service) -> Result<Json, Error> {
        let name = service.name.as_str();
        let mut container = json!({
            "name": "service",
            "image": image(self.image, self.topology, service),
            "imagePullPolicy": "IfNotPresent",
            "env": self.environment_of(service)?,
        });
        if let Some(path) = service::ready_path(service) {
            container["ports"] = json!([{ "name": "http", "containerPort": HTTP_PORT }]);
            container["readinessProbe"] = json!({ "httpGet": { "path": path, "port": "http" } });
        }
        if service::is_generated(service) {
            container["livenessProbe"] =
                json!({ "httpGet": { "path": "/health", "port": "http" }, "initialDelaySeconds": 10 });
        }
        if service::has_sqlite(service) {
            container["workingDir"] = STATE.into();
        }
        container["resources"] = resources(service);
        container["securityContext"] = json!({
            "allowPrivilegeEscalation": false,
            "readOnlyRootFilesystem": true,
            "capabilities": { "drop": ["ALL"] },
        });
        let mounts = self.mounts(service);
        if !mounts.is_empty() {
            container["volumeMounts"] = mounts.into();
        }
        let mut spec = json!({
            // Service link variables could be mistaken for misspelt settings.
            "enableServiceLinks": false,
            "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": 60,
            "securityContext": {
                "runAsNonRoot": true,
                "runAsUser": USER,
                "runAsGroup": USER,
                "fsGroup": USER,
                "seccompProfile": { "type": "RuntimeDefault" },
            },
            "containers": [container],
        });
        // The root file system is read-only, but the JVM and many libraries need a temporary directory.
        let temporary = service.command().map(|_| json!({ "name": "tmp", "emptyDir": {} }));
        let volumes: Vec<Json> = self.ca_volume().into_iter().chain(temporary).collect();
        if !volumes.is_empty() {
            spec["volumes"] = volumes.into();
        }
        let mut metadata = json!({ "labels": self.labels(name, service.noun()) });
        if service::is_generated(service) {
            metadata["annotations"] = json!({
                "prometheus.io/scrape": "true",
                "prometheus.io/port": HTTP_PORT.to_string(),
                "prometheus.io/path": "/metrics",
            });
        }
        Ok(json!({ "metadata": metadata, "spec": spec }))
    }

    fn environment_of(&self, service: &Service) -> Result<Vec<Json>, Error> {
        let mut variables = self.variables(service);
        if self.ca_volume().is_some() {
            variables.push(Variable::text("SSL_CA_FILE", format!("{CA_PATH}/ca.crt")));
        }
        if service::ready_path(service).is_some() {
            variables.push(Variable::text("HTTP_LISTEN", format!("0.0.0.0:{HTTP_PORT}")));
        }
        if service::has_state(service) {
            variables.push(Variable::text("HTTP_STATE", "on"));
            variables.push(Variable::state_dir(STATE));
        }
        variables.push(Variable::text("LOG_FORMAT", "json"));
        let mut known =
            variables.iter().map(|variable| self.variable(service, variable)).collect::<Result<Vec<_>, _>>()?;
        let name = json!({ "fieldRef": { "fieldPath": "metadata.name" } });
        known.push(json!({ "name": "TOPOLOGY_INSTANCE", "valueFrom": name }));
        Ok(known)
    }

    fn mounts(&self, service: &Service) -> Vec<Json> {
        let authorities =
            self.ca_volume().map(|_| json!({ "name": "kafka-ca", "mountPath": CA_PATH, "readOnly": true }));
        let state = service::has_volume(service).then(|| json!({ "name": "state", "mountPath": STATE }));
        let temporary = service.command().map(|_| json!({ "name": "tmp", "mountPath": "/tmp" }));
        authorities.into_iter().chain(state).chain(temporary).collect()
    }

    /// The volume with the brokers' CA certificates, unless the system's are used.
    pub(super) fn ca_volume(&self) -> Option<Json> {
        if let Some(secret) = self.kafka.as_ref().and_then(Kafka::ca_secret) {
            return Some(json!({ "name": "kafka-ca", "secret": { "secretName": secret } }));
        }
        self.ca_file().map(|_| json!({ "name": "kafka-ca", "configMap": { "name": self.name("kafka-ca") } }))
    }
}

/// Memory has a limit, because a pod that exhausts a node gets others killed. CPU has none, because a limit throttles
/// the service even on an idle node.
fn resources(service: &Service) -> Json {
    let (asked, max) = if service::has_state(service) { ("512Mi", "2Gi") } else { ("128Mi", "512Mi") };
    json!({ "requests": { "cpu": "100m", "memory": asked }, "limits": { "memory": max } })
}

fn claim(service: &Service) -> Json {
    let is_on_disk = service.processor().and_then(|processor| processor.state.as_ref());
    let size = if is_on_disk.is_some_and(|state| state.value == Medium::Disk) { "20Gi" } else { "5Gi" };
    json!({
        "metadata": { "name": "state" },
        "spec": { "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": size } } },
    })
}
