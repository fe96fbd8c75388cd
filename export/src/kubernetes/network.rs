//! Places the resources in a namespace, and renders the policies that limit who can reach the services.

use std::str::FromStr;

use serde_json::{Value as Json, json};
use topology::ir::Service;
use topology::yaml::Document;

use super::System;
use crate::name;

pub(super) const HEADER: &str = "\
Admits connections to the services only from each other and from the listed namespaces.
The network plugin of the cluster must enforce NetworkPolicies.";

/// Where the resources go, and who may reach them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Placement<'a> {
    /// The namespace. Default: the one that `kubectl` selects.
    pub namespace: Option<&'a Namespace>,
    /// The namespaces whose pods may connect to the services. If it is empty, no policy restricts them.
    pub allow_from: &'a [Namespace],
}

/// The name of a Kubernetes namespace: a DNS label.
#[derive(Clone, Debug)]
pub struct Namespace(String);

impl Namespace {
    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Namespace {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let rule = "a namespace has up to 63 lower-case letters, digits and `-`, and does not start or end with `-`";
        if name::label(text) == text { Ok(Self(text.to_owned())) } else { Err(rule) }
    }
}

impl System<'_> {
    pub(super) fn network_policies(&self) -> Vec<Document> {
        let own = json!({ "app.kubernetes.io/part-of": name::label(self.topology.name.value.as_str()) });
        let others = self.placement.allow_from.iter().map(|namespace| {
            json!({ "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": namespace.as_str() } } })
        });
        let peers: Json = [json!({ "podSelector": { "matchLabels": own } })].into_iter().chain(others).collect();
        let policy = |service: &Service| {
            Document::new(json!({
                "apiVersion": "networking.k8s.io/v1",
                "kind": "NetworkPolicy",
                "metadata": self.metadata(service.name.as_str(), service.noun()),
                "spec": {
                    "podSelector": { "matchLabels": self.selector(service.name.as_str()) },
                    "policyTypes": ["Ingress"],
                    "ingress": [{ "from": peers }],
                },
            }))
        };
        self.topology.deployed_services().filter(|_| !self.placement.allow_from.is_empty()).map(policy).collect()
    }
}
