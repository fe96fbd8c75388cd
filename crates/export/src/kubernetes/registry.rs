//! Renders a schema registry for environments without an external one, and the Job that registers the schemas.

use serde_json::{Map, Value as Json, json};
use topology::internal::ir::{Registry, TokenSource};
use topology::yaml::Document;

use super::pod::{append, mount, mount_tmp, security_context};
use super::{Content, System};
use crate::registration::Part;
use crate::service::{self, REGISTRY_IMAGE, Value, Variable};
use crate::{Error, login, name, registration};

const HEADER: &str = "A schema registry, and a Job that registers the schemas of the manifest.";
const SCHEMAS_HEADER: &str =
    "A Job that registers the schemas of the manifest in the existing registry. Omit it if you run `topology apply`.";

/// The user of the registry image.
const USER: u32 = 1000;
const PORT: u16 = 8081;
/// The size limit of one `ConfigMap`. `kubectl apply` copies an object into an annotation, which is limited to 256 KiB.
const CONFIG_MAP_BYTES: usize = 240_000;

impl System<'_> {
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

    pub(super) fn registry_file(&self) -> Result<Content, Error> {
        if !service::has_local_registry(self.topology, self.environment) {
            return Ok(Content::default());
        }
        let brokers = match Value::bootstrap_servers(&self.bootstrap_servers(), self.environment) {
            Value::Literal(servers) => Value::Literal(format!("PLAINTEXT://{servers}")),
            template => template,
        };
        let listeners = Value::Literal(format!("http://0.0.0.0:{PORT}"));
        let variables = [("KAFKASTORE_BOOTSTRAP_SERVERS", brokers), ("LISTENERS", listeners)]
            .map(|(name, value)| Variable { name: format!("SCHEMA_REGISTRY_{name}"), value });
        let container = json!({
            "name": "registry",
            "image": REGISTRY_IMAGE,
            "ports": [{ "name": "http", "containerPort": PORT }],
            "readinessProbe": { "httpGet": { "path": "/subjects", "port": "http" } },
            "resources": { "requests": { "cpu": "100m", "memory": "768Mi" }, "limits": { "memory": "1Gi" } },
        });
        let mut pod = self.pod(None, container, &variables)?;
        let host = json!({ "fieldRef": { "fieldPath": "status.podIP" } });
        append(&mut pod["containers"][0]["env"], json!({ "name": "SCHEMA_REGISTRY_HOST_NAME", "valueFrom": host }));
        // The image writes its configuration at startup, so it needs its own user and a writable root filesystem.
        pod["securityContext"] = security_context(USER);
        pod["containers"][0]["securityContext"]["readOnlyRootFilesystem"] = false.into();
        let [deployment, address] = self.single_replica((&self.registry_part(), "registry"), &pod, PORT);
        let image = "Any registry with Confluent's REST API works, including `topology registry serve`.";
        let documents = [deployment.note("/spec/template/spec/containers/0/image", image), address];
        Ok(Content::new(HEADER, documents.into_iter().chain(self.registration()?)))
    }

    pub(super) fn schemas_file(&self) -> Result<Content, Error> {
        if !self.needs_schema_job() || self.skipped_schemas().is_some() {
            return Ok(Content::default());
        }
        Ok(Content::new(SCHEMAS_HEADER, self.registration()?))
    }

    /// Whether a Job, rather than `topology apply`, must register the schemas in an external registry.
    pub(super) fn needs_schema_job(&self) -> bool {
        let is_external = matches!(self.environment.registry, Registry::External { .. });
        is_external && self.kafka.is_some() && !self.resources.subjects.is_empty()
    }

    /// Why the Job for an existing registry is omitted.
    pub(super) fn skipped_schemas(&self) -> Option<String> {
        // The Job resolves a reference to the subject's latest version, which may be the wrong one in a shared
        // registry.
        let why = if self.resources.subjects.values().any(|subject| subject.version.pointer("/references/0").is_some())
        {
            "some have references"
        } else if let Some(TokenSource::Command(_)) = login::registry_token(self.environment) {
            "the image of the Job does not have the token command"
        } else {
            return None;
        };
        self.needs_schema_job().then(|| {
            format!("the registration of the schemas, because {why}\n    help: register them with `topology apply`")
        })
    }

    /// The `ConfigMaps` with the schemas and the script, and the Job that runs the script. A Job runs once and is
    /// immutable, so the names include a hash of the content.
    fn registration(&self) -> Result<Vec<Document>, Error> {
        let parts = registration::parts(self.topology, self.resources);
        let texts: String = parts.iter().map(|part| part.text.as_str()).collect();
        let container = json!({
            "name": "register",
            "image": registration::IMAGE,
            "command": ["sh", "/schemas/register.sh"],
            "resources": { "requests": { "cpu": "50m", "memory": "32Mi" }, "limits": { "memory": "128Mi" } },
        });
        // Use a name that no service has, or that service's selector would route traffic to this pod.
        let part = service::free_name(self.topology, "schemas");
        let (mut pod, mut metadata) =
            (self.pod(None, container, &self.script_variables())?, self.metadata(&part, "registry"));
        pod["restartPolicy"] = "OnFailure".into();
        mount_tmp(&mut pod);
        let account = self.service_account(&mut pod, &metadata);
        metadata["name"] = self.name(&format!("{part}-{:08x}", name::hash(&format!("{texts}{pod}")))).into();
        let maps = config_maps(parts, &metadata);
        let sources: Vec<Json> =
            maps.iter().map(|map| json!({ "configMap": { "name": map["metadata"]["name"] } })).collect();
        let volume = match &sources[..] {
            [only] => json!({ "name": "schemas", "configMap": only["configMap"] }),
            _ => json!({ "name": "schemas", "projected": { "sources": sources } }),
        };
        mount(&mut pod, json!({ "name": "schemas", "mountPath": "/schemas", "readOnly": true }), Some(volume));
        let template = json!({ "metadata": { "labels": metadata["labels"] }, "spec": pod });
        let job =
            json!({ "apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": { "template": template } });
        Ok(account.into_iter().chain(maps.into_iter().chain([job]).map(Document::new)).collect())
    }

    /// The registry variables that a service would get, renamed to those that the registration script reads.
    pub(super) fn script_variables(&self) -> Vec<Variable> {
        let registry = login::registry(self.environment, &self.registry_url());
        let all = self.adapted([registry, login::cluster(self.environment, "")].concat());
        // Like a service, the Job trusts the CA of the brokers unless the registry has its own.
        let needs_cluster_ca = self.environment.authentication.registry.ca_file.is_none()
            && matches!(&self.environment.registry, Registry::External { url, .. } if !url.value.starts_with("http://"));
        let renamed =
            all.into_iter().filter_map(|Variable { name, value }| match name.strip_prefix("TOPOLOGY_SCHEMA_") {
                Some(name) => Some(Variable { name: name.trim_end_matches("_URL").to_owned(), value }),
                None => (needs_cluster_ca && name == service::CA_FILE).then_some(Variable { name, value }),
            });
        renamed.collect()
    }
}

/// Distributes the files over as many `ConfigMaps` as they need. The first has the name in `metadata`.
fn config_maps(parts: Vec<Part>, metadata: &Json) -> Vec<Json> {
    let (mut all, mut free): (Vec<Map<String, Json>>, usize) = (Vec::new(), 0);
    for Part { name, text } in parts {
        // The key and its punctuation count too.
        let size = registration::encoded_size(&text) + name.len() + 6;
        if size > free {
            all.push(Map::new());
            free = CONFIG_MAP_BYTES;
        }
        free = free.saturating_sub(size);
        all.last_mut().expect("the first file starts a ConfigMap").insert(name, text.into());
    }
    let map = |(data, number): (Map<String, Json>, usize)| {
        let mut metadata = metadata.clone();
        if number > 1 {
            metadata["name"] = format!("{}-{number}", metadata["name"].as_str().unwrap_or_default()).into();
        }
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data })
    };
    all.into_iter().zip(1..).map(map).collect()
}
