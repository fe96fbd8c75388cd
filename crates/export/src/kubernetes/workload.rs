//! Renders the workload of a service: a Deployment, or a `StatefulSet` if it is stateful.
//!
//! State is backed by changelog topics. The volume only saves a new pod from restoring all of it. The volume of an
//! `SQLite` outbox has the only copy of its data, and is never deleted.

use serde_json::{Value as Json, json};
use topology::internal::ir::{Language, Medium, MemorySize, Millicores, Service};
use topology::yaml::Document;

use super::pod::{append, mount, mount_tmp, scrape_annotations};
use super::{Content, System};
use crate::Error;
use crate::image::image;
use crate::login::Client;
use crate::service::{self, STATE, Variable};

const HEADER: &str = "The services. Build their images with the output of `topology export dockerfile`.";
const RESOURCES_NOTE: &str = "Adjust these to the measured usage, with `resources` in the manifest.";
const STATE_API_NOTE: &str =
    "Without TOPOLOGY_HTTP_TOKEN, any client that reaches the port can read state and send commands.";
const SQLITE_NOTE: &str =
    "Give the SQLite database of the outbox a relative path, so that it is stored on this volume.";
const CLAIM_NOTE: &str = "Set the size and the class with `kubernetes.volume` in the manifest. Kubernetes refuses to update them, \
    and\nthe default size depends on `store`: after a change, delete this StatefulSet first.";
const SCALING_NOTE: &str = "`replicas` is omitted because a ScaledObject scales this workload on consumer lag.";
const PRODUCER_NOTE: &str =
    "A Deployment restarts a producer that exits. Use a Job if this producer is meant to finish.";

impl System<'_> {
    pub(super) fn services_file(&self) -> Result<Content, Error> {
        let documents = self.topology.deployed_services().map(|service| self.service(service));
        let documents = documents.collect::<Result<Vec<_>, _>>()?;
        Ok(Content::new(HEADER, documents.into_iter().flatten()))
    }

    fn service(&self, service: &Service) -> Result<Vec<Document>, Error> {
        let name = service.name.as_str();
        let (has_volume, has_sqlite) = (service::has_volume(service), service::has_sqlite(service));
        if has_sqlite && self.min_replicas(service) > 1 {
            return Err(Error::ReplicatedSqlite(service.name.clone()));
        }
        let mut metadata = self.metadata(name, service.noun());
        if let Some(doc) = &service.doc {
            metadata["annotations"] = json!({ "kubernetes.io/description": doc });
        }
        let mut spec = json!({});
        // Setting `replicas` on an autoscaled workload would reset it on every `kubectl apply`.
        if self.replica_range(service).is_none() {
            spec["replicas"] = self.min_replicas(service).into();
        }
        spec["selector"] = json!({ "matchLabels": self.selector(name) });
        if has_volume {
            spec["serviceName"] = self.name(name).into();
            spec["podManagementPolicy"] = "Parallel".into();
        }
        spec["template"] = self.template(service)?;
        let account = self.service_account(&mut spec["template"]["spec"], &metadata);
        let environment = spec["template"]["spec"]["containers"][0]["env"].as_array();
        let open = environment.and_then(|known| known.iter().position(|known| known["name"] == "TOPOLOGY_HTTP_STATE"));
        if service::has_state_dir(service) {
            // The volume is only a cache. It is retained on scale-down, so that a returning pod has less to restore.
            spec["persistentVolumeClaimRetentionPolicy"] = json!({ "whenDeleted": "Delete", "whenScaled": "Retain" });
        }
        if has_volume {
            spec["volumeClaimTemplates"] = json!([self.claim(service)]);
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
        if has_volume {
            document = document.note("/spec/volumeClaimTemplates", CLAIM_NOTE);
        }
        if has_sqlite {
            document = document.note("/spec/volumeClaimTemplates", SQLITE_NOTE);
        }
        let mut documents = Vec::from_iter(account);
        documents.push(document);
        if has_volume || !service.workload.ports.is_empty() {
            documents.push(self.address(service));
        }
        if self.min_replicas(service) > 1 || self.replica_range(service).is_some() {
            documents.push(self.disruption_budget(service));
        }
        Ok(documents)
    }

    /// The volume claim template. Do not change its defaults: that would force users to replace their `StatefulSets`.
    fn claim(&self, service: &Service) -> Json {
        let store = service.processor().and_then(|processor| processor.state.as_ref());
        let gibibytes = if store.is_some_and(|store| store.value == Medium::Disk) { 20 } else { 5 };
        let settings = self.settings(Some(service));
        let size = settings.volume_size.map_or(MemorySize(gibibytes << 30), |size| size.value);
        let mut spec =
            json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": size.to_string() } } });
        if let Some(class) = settings.volume_class {
            spec["storageClassName"] = class.value.into();
        }
        json!({ "metadata": { "name": "state" }, "spec": spec })
    }

    /// Messages about `kubernetes` settings that do not apply to their service.
    pub(super) fn skipped_settings(&self) -> Vec<String> {
        let mut skipped = Vec::new();
        for service in self.topology.deployed_services() {
            let (name, own) = (&service.name, &service.workload.kubernetes);
            if (own.volume_size.is_some() || own.volume_class.is_some()) && !service::has_volume(service) {
                skipped.push(format!("the `volume` of `{name}`, because it has neither state nor an SQLite outbox\n    help: remove the key"));
            }
            if own.autoscaling.as_ref().is_some_and(|is_on| is_on.value) && service.membership().is_none() {
                let why = if service.is_broadcast() {
                    "every instance of a broadcast consumer reads all records"
                } else {
                    "a producer has no consumer lag"
                };
                skipped
                    .push(format!("the `autoscaling` of `{name}`, because {why}\n    help: set `instances` instead"));
            }
            skipped.extend(self.skipped_bounds(service));
        }
        skipped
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

    /// The Service for the declared ports. For a `StatefulSet` it is headless, which gives the pods their DNS names.
    fn address(&self, service: &Service) -> Document {
        let (name, is_headless) = (service.name.as_str(), service::has_volume(service));
        let mut ports = service::ports(service);
        ports.retain(|(name, _)| is_headless || service.workload.ports.contains_key(*name));
        let mut spec = if is_headless { json!({ "clusterIP": "None" }) } else { json!({}) };
        spec["selector"] = self.selector(name);
        spec["ports"] =
            ports.iter().map(|(name, port)| json!({ "name": name, "port": port, "targetPort": name })).collect();
        let metadata = self.metadata(name, service.noun());
        Document::new(json!({ "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec }))
    }

    fn template(&self, service: &Service) -> Result<Json, Error> {
        let client = Client::of(self.topology, service);
        let mut variables = self.variables(&client)?;
        variables.extend(service::container_variables(service));
        variables.push(Variable::text("LOG_FORMAT", "json"));
        let mut pod = self.pod(Some(&client), self.container(service), &variables)?;
        let name = json!({ "fieldRef": { "fieldPath": "metadata.name" } });
        append(&mut pod["containers"][0]["env"], json!({ "name": "TOPOLOGY_INSTANCE", "valueFrom": name }));
        pod["terminationGracePeriodSeconds"] = 60.into();
        if service::has_volume(service) {
            mount(&mut pod, json!({ "name": "state", "mountPath": STATE }), None);
        }
        let mut metadata = json!({ "labels": self.labels(&client.name, service.noun()) });
        if service.serves_metrics() {
            metadata["annotations"] = scrape_annotations(service::http_port(service));
        }
        if !service.is_rust() {
            // The JVM and many libraries need a temporary directory.
            mount_tmp(&mut pod);
        }
        Ok(json!({ "metadata": metadata, "spec": pod }))
    }

    fn container(&self, service: &Service) -> Json {
        let image = image(self.image, self.topology, service);
        let mut container = json!({ "name": "service", "image": image, "imagePullPolicy": "IfNotPresent" });
        for (name, number) in service::ports(service) {
            append(&mut container["ports"], json!({ "name": name, "containerPort": number }));
        }
        if let Some(path) = service::ready_path(service) {
            container["readinessProbe"] = json!({ "httpGet": { "path": path, "port": "http" } });
            if service::has_state_dir(service) {
                // After a migration, the first pods wait until the rollout has replaced the others.
                container["readinessProbe"]["periodSeconds"] = 2.into();
            }
        }
        if service.serves_metrics() {
            container["livenessProbe"] =
                json!({ "httpGet": { "path": "/health", "port": "http" }, "initialDelaySeconds": 10 });
            let has_spring = service.language() == Some(Language::Java)
                && self.topology.package().java.as_ref().is_some_and(|java| java.spring_boot);
            if has_spring || !service.is_generated() || self.topology.guests(service).next().is_some() {
                // A framework can take minutes before it starts its first service, which opens the port.
                container["startupProbe"] =
                    json!({ "httpGet": { "path": "/health", "port": "http" }, "failureThreshold": 30 });
            }
        }
        if service::has_sqlite(service) {
            container["workingDir"] = STATE.into();
        }
        container["resources"] = resources(service, service.package_language());
        container
    }
}

/// The declared requests and limits, completed with defaults that keep each request within its limit.
///
/// By default memory has a limit, because a pod that exhausts a node gets other pods killed. CPU has none, because a
/// limit throttles the service even on an idle node.
fn resources(service: &Service, language: Option<Language>) -> Json {
    let mebibytes = match language {
        Some(Language::Java) => [256, 512],
        _ if service::has_state_dir(service) => [512, 2048],
        _ => [128, 512],
    };
    let [default_memory, default_limit] = mebibytes.map(|count: u64| MemorySize(count << 20));
    let [memory, memory_limit] = service.workload.memory.amounts();
    let memory_limit = memory_limit.unwrap_or(default_limit.max(memory.unwrap_or_default()));
    let memory = memory.unwrap_or(default_memory.min(memory_limit));
    let [cpu, cpu_limit] = service.workload.cpu.amounts();
    let cpu = cpu.unwrap_or(cpu_limit.into_iter().fold(Millicores(100), Ord::min));
    let mut limits = json!({ "memory": memory_limit.to_string() });
    if let Some(limit) = cpu_limit {
        limits["cpu"] = limit.to_string().into();
    }
    json!({ "requests": { "cpu": cpu.to_string(), "memory": memory.to_string() }, "limits": limits })
}
