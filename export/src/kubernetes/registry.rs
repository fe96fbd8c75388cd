//! Renders a schema registry for environments without an external one, and the Job that registers the schemas.

use serde_json::{Map, Value, json};
use topology::yaml::Document;

use super::System;
use super::secrets::{REGISTRY_LOGIN, from_secret, literal};
use crate::service::{self, REGISTRY_IMAGE, Variable};
use crate::{name, registration};

/// The header of `registry.yaml`.
pub(super) const HEADER: &str = "\
A schema registry, and a Job that registers the schemas of the manifest.";

/// The header of `schemas.yaml`.
pub(super) const SCHEMAS_HEADER: &str = "\
A Job that registers the schemas of the manifest in the existing registry. Omit it if you run `topology apply`.";

/// Why the Job is omitted. It refers to the latest version of a subject, which in a shared registry may be another one.
pub(super) const REFERENCES: &str =
    "the registration of the schemas, because some have references\n    help: register them with `topology apply`";

const PORT: u16 = 8081;

impl System<'_> {
    /// The name of the registry.
    pub(super) fn registry(&self) -> String {
        self.name(&self.registry_part())
    }

    fn registry_part(&self) -> String {
        service::free_name(self.topology, "registry")
    }

    /// The URL of the registry inside the cluster.
    pub(super) fn registry_url(&self) -> String {
        format!("http://{}:{PORT}", self.registry())
    }

    pub(super) fn registry_documents(&self) -> Vec<Document> {
        let part = self.registry_part();
        let (metadata, selector) = (self.metadata(&part, "registry"), self.selector(&part));
        let text = |name: &str, value: String| json!({ "name": format!("SCHEMA_REGISTRY_{name}"), "value": value });
        let host = json!({ "fieldRef": { "fieldPath": "status.podIP" } });
        let brokers = match self.bootstrap_key() {
            Some(key) => self.address_variable("SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", key),
            None => text("KAFKASTORE_BOOTSTRAP_SERVERS", format!("PLAINTEXT://{}", self.bootstrap_servers())),
        };
        let container = json!({
            "name": "registry",
            "image": REGISTRY_IMAGE,
            "env": [
                brokers,
                text("LISTENERS", format!("http://0.0.0.0:{PORT}")),
                json!({ "name": "SCHEMA_REGISTRY_HOST_NAME", "valueFrom": host }),
            ],
            "ports": [{ "name": "http", "containerPort": PORT }],
            "readinessProbe": { "httpGet": { "path": "/subjects", "port": "http" } },
            "resources": { "requests": { "cpu": "100m", "memory": "768Mi" }, "limits": { "memory": "1Gi" } },
        });
        // The registry would mistake the service link variable of its port for a setting.
        let pod = json!({ "enableServiceLinks": false, "containers": [container] });
        let template = json!({ "metadata": { "labels": self.labels(&part, "registry") }, "spec": pod });
        let spec = json!({ "replicas": 1, "selector": { "matchLabels": selector }, "template": template });
        let address =
            json!({ "selector": selector, "ports": [{ "name": "http", "port": PORT, "targetPort": "http" }] });
        let image = "Any registry with Confluent's REST API works, including `topology registry serve`.";
        [
            Document::new(json!({ "apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec }))
                .note("/spec/template/spec/containers/0/image", image),
            Document::new(json!({ "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": address })),
        ]
        .into_iter()
        .chain(self.registration())
        .collect()
    }

    /// A `ConfigMap` with the schemas and the script, and the Job that runs it. A Job runs only once, so their name
    /// includes a hash of the content.
    pub(super) fn registration(&self) -> [Document; 2] {
        let parts = registration::parts(self.topology, self.resources);
        let texts: String = parts.iter().map(|part| part.text.as_str()).collect();
        let data: Map<String, Value> = parts.into_iter().map(|part| (part.name, part.text.into())).collect();
        let variables = service::registry(self.environment, &self.registry_url());
        let variables: Value = variables.iter().map(|variable| self.script_variable(variable)).collect();
        let name = self.name(&format!("schemas-{:08x}", name::hash(&format!("{texts}{variables}"))));
        let container = json!({
            "name": "register",
            "image": registration::IMAGE,
            "command": ["sh", "/schemas/register.sh"],
            "env": variables,
            "volumeMounts": [{ "name": "schemas", "mountPath": "/schemas", "readOnly": true }],
        });
        let volume = json!({ "name": "schemas", "configMap": { "name": name } });
        let pod = json!({ "restartPolicy": "OnFailure", "containers": [container], "volumes": [volume] });
        let template = json!({ "metadata": { "labels": self.labels("schemas", "registry") }, "spec": pod });
        let mut metadata = self.metadata("schemas", "registry");
        metadata["name"] = name.into();
        let job =
            json!({ "apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": { "template": template } });
        let schemas = json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data });
        [Document::new(schemas), Document::new(job)]
    }

    /// A service's registry variable under the name that the script reads.
    fn script_variable(&self, Variable { name, value }: &Variable) -> Value {
        let name = name.trim_start_matches("TOPOLOGY_SCHEMA_").trim_end_matches("_URL");
        match value {
            service::Value::Literal(text) => json!({ "name": name, "value": literal(text) }),
            service::Value::Address(_, key) => self.address_variable(name, key),
            service::Value::External(_, key) => from_secret(name, &self.name(REGISTRY_LOGIN), key),
        }
    }
}
