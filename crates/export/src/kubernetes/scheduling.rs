//! Renders the pull secrets and the scheduling constraints of a pod.

use serde_json::{Value as Json, json};
use topology::internal::ir::{KubernetesSettings, Service, SpreadConstraint, Toleration};
use topology::source::Spanned;

use super::System;
use super::pod::append;

impl System<'_> {
    /// The environment's settings with the overrides of `service`. A pod that belongs to no service has no overrides.
    pub(super) fn settings(&self, service: Option<&Service>) -> KubernetesSettings {
        let defaults = self.environment.kubernetes.clone();
        match service {
            Some(service) => defaults.overridden_by(&service.workload.kubernetes),
            None => defaults,
        }
    }

    pub(super) fn schedule(&self, pod: &mut Json, service: Option<&Service>) {
        let settings = self.settings(service);
        for name in items(settings.image_pull_secrets) {
            append(&mut pod["imagePullSecrets"], json!({ "name": name }));
        }
        for (label, value) in items(settings.node_selector) {
            pod["nodeSelector"][label] = value.into();
        }
        for taint in items(settings.tolerations) {
            append(&mut pod["tolerations"], toleration(taint));
        }
        if let Some(class) = settings.priority_class {
            pod["priorityClassName"] = class.value.into();
        }
        // Only a service can have several pods.
        let Some(service) = service else { return };
        for SpreadConstraint { topology_key, max_skew, is_required, .. } in items(settings.spread) {
            let constraint = json!({
                "topologyKey": topology_key,
                "maxSkew": max_skew,
                "whenUnsatisfiable": if is_required { "DoNotSchedule" } else { "ScheduleAnyway" },
                "labelSelector": { "matchLabels": self.selector(service.name.as_str()) },
            });
            append(&mut pod["topologySpreadConstraints"], constraint);
        }
    }
}

fn items<T>(list: Option<Spanned<Vec<T>>>) -> Vec<T> {
    list.map_or_default(|list| list.value)
}

fn toleration(Toleration { key, value, effect, .. }: Toleration) -> Json {
    let mut toleration = match value {
        Some(value) => json!({ "key": key, "operator": "Equal", "value": value }),
        None => json!({ "key": key, "operator": "Exists" }),
    };
    if let Some(effect) = effect {
        toleration["effect"] = effect.as_str().into();
    }
    toleration
}
