//! Renders the console: a Deployment, a Service inside the cluster, and a policy that admits only the listed namespaces.
//!
//! The console finds the pods of each service through a headless Service. The policies of the services admit it,
//! because it has their `part-of` label.

use serde_json::json;
use topology::internal::ir::Service;
use topology::yaml::Document;

use super::secrets::literal;
use super::{Content, System};
use crate::console::{self, PORT};
use crate::{Error, image, service};

impl System<'_> {
    pub(super) fn console_file(&self) -> Result<Content, Error> {
        let Some(options) = self.console else { return Ok(Content::default()) };
        let client = console::client(self.topology);
        let (metadata, variables) = (self.metadata(&client.name, client.noun()), self.variables(&client)?);
        let container = json!({
            "name": "console",
            "image": image::named(self.image, self.topology, &client.name),
            "imagePullPolicy": "IfNotPresent",
            "args": options.arguments(self.environment, "0.0.0.0").iter().map(|word| literal(word)).collect::<Vec<_>>(),
            "ports": [{ "name": "http", "containerPort": PORT }],
            // An HTTP probe would fail, because the console's pages require the token.
            "readinessProbe": { "tcpSocket": { "port": "http" } },
            "resources": { "requests": { "cpu": "100m", "memory": "128Mi" }, "limits": { "memory": "512Mi" } },
        });
        let mut pod = self.pod(Some(&client), container, &variables)?;
        let mut documents = Vec::from_iter(self.service_account(&mut pod, &metadata));
        documents.extend(self.single_replica((&client.name, client.noun()), &pod, PORT));
        // A rule without peers would admit every client.
        let peers = self.allowed_namespaces();
        let rule = (!peers.is_empty()).then(|| json!({ "from": peers }));
        documents.push(self.network_policy(&client, rule.as_slice()));
        documents.extend(console::scraped(self.topology).map(|(service, port)| self.discovery(service, port)));
        let namespace = self.placement.namespace.map_or_default(|own| format!(" -n {}", own.as_str()));
        let header = format!(
            "The read-only console. Build its image with the output of `topology export dockerfile --console`. Open it with:\n  \
             kubectl{namespace} port-forward service/{name} {PORT}\n\
             The alerts need its metrics. Export with `--allow-from` and the namespace of Prometheus, mount the token there, \
             and add this job:\n  \
             - job_name: {name}\n    \
             authorization: {{ credentials_file: /etc/prometheus/{name}/token }}\n    \
             static_configs: [{{ targets: [\"{name}.{}.svc:{PORT}\"] }}]",
            self.placement.namespace.map_or("NAMESPACE", |own| own.as_str()),
            name = self.name(&client.name),
        );
        Ok(Content::new(&header, documents))
    }

    /// A headless Service for all pods of a service, including unready pods, which help to explain an outage.
    fn discovery(&self, service: &Service, port: u16) -> Document {
        let spec = json!({
            "clusterIP": "None",
            "publishNotReadyAddresses": true,
            "selector": self.selector(service.name.as_str()),
            "ports": [{ "name": "http", "port": port, "targetPort": "http" }],
        });
        let metadata = self.metadata(&self.discovery_name(service), "discovery");
        Document::new(json!({ "apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec }))
    }

    /// The name of a service's headless Service, without the topology's name as a prefix.
    pub(super) fn discovery_name(&self, service: &Service) -> String {
        service::free_name(self.topology, &format!("{}-pods", service.name))
    }
}
