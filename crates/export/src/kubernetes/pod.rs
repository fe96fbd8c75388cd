//! Renders what all pods have in common: their variables, mounted credentials, service account and security context.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};
use topology::yaml::Document;

use super::System;
use super::secrets::{ACCOUNT_TOKEN, Provider, Source};
use crate::Error;
use crate::login::{self, Client};
use crate::service::{Value, Variable};

/// An unprivileged user id that has no account in the image.
const USER: u32 = 10_001;

impl System<'_> {
    /// The spec of a pod with one container, which meets the Pod Security Standard `restricted`.
    pub(super) fn pod(
        &self,
        client: Option<&Client<'_>>,
        mut container: Json,
        variables: &[Variable],
    ) -> Result<Json, Error> {
        container["env"] =
            variables.iter().map(|variable| self.variable(client, variable)).collect::<Result<_, _>>()?;
        container["securityContext"] = json!({
            "allowPrivilegeEscalation": false,
            "readOnlyRootFilesystem": true,
            "capabilities": { "drop": ["ALL"] },
        });
        let token = Value::Literal(ACCOUNT_TOKEN.to_owned());
        let mut pod = json!({
            // Kubernetes' service link variables could be mistaken for the service's settings.
            "enableServiceLinks": false,
            "automountServiceAccountToken": variables.iter().any(|variable| variable.value == token),
            "securityContext": security_context(USER),
            "containers": [container],
        });
        self.schedule(&mut pod, client.and_then(|client| client.service));
        for (directory, volume) in self.volumes(client, variables)? {
            // Mount the whole volume, because Kubernetes does not update a file that is mounted with `subPath`.
            mount(&mut pod, json!({ "name": volume["name"], "mountPath": directory, "readOnly": true }), Some(volume));
        }
        Ok(pod)
    }

    /// The volumes for the files that the variables refer to, by mount path.
    fn volumes(&self, client: Option<&Client<'_>>, variables: &[Variable]) -> Result<BTreeMap<String, Json>, Error> {
        let mut volumes = BTreeMap::new();
        for Variable { value, .. } in variables {
            let (Value::File(file), Some(Source { provider, name, key })) = (value, self.source(client, value)?) else {
                continue;
            };
            let (kind, source) = match provider {
                Provider::ConfigMap => ("configMap", json!({ "name": name })),
                Provider::Secret | Provider::Strimzi => ("secret", json!({ "secretName": name, "defaultMode": 0o440 })),
            };
            let volume = volumes.entry(file.directory()).or_insert(json!({ "name": file.volume(), kind: source }));
            append(&mut volume[kind]["items"], json!({ "key": key, "path": file.name() }));
        }
        Ok(volumes)
    }

    /// Gives a pod its own `ServiceAccount` if it authenticates with AWS IAM or with its service account token.
    pub(super) fn service_account(&self, pod: &mut Json, metadata: &Json) -> Option<Document> {
        (login::uses_iam(self.environment) || pod["automountServiceAccountToken"] == true).then(|| {
            pod["serviceAccountName"] = metadata["name"].clone();
            Document::new(json!({ "apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata }))
        })
    }
}

pub(super) fn security_context(user: u32) -> Json {
    json!({
        "runAsNonRoot": true,
        "runAsUser": user,
        "runAsGroup": user,
        "fsGroup": user,
        "seccompProfile": { "type": "RuntimeDefault" },
    })
}

/// The annotations by which Prometheus finds the metrics of a pod.
pub(super) fn scrape_annotations(port: Option<u16>) -> Json {
    let port = port.map(|port| port.to_string());
    json!({ "prometheus.io/scrape": "true", "prometheus.io/port": port, "prometheus.io/path": "/metrics" })
}

/// Adds a mount and its volume. `volume` is `None` if a volume claim template provides it.
pub(super) fn mount(pod: &mut Json, mount: Json, volume: Option<Json>) {
    append(&mut pod["containers"][0]["volumeMounts"], mount);
    if let Some(volume) = volume {
        append(&mut pod["volumes"], volume);
    }
}

/// Makes `/tmp` writable.
pub(super) fn mount_tmp(pod: &mut Json) {
    mount(pod, json!({ "name": "tmp", "mountPath": "/tmp" }), Some(json!({ "name": "tmp", "emptyDir": {} })));
}

/// Adds an item to a list, which may not exist yet.
pub(super) fn append(list: &mut Json, item: Json) {
    match list {
        Json::Array(items) => items.push(item),
        _ => *list = Json::Array(vec![item]),
    }
}
