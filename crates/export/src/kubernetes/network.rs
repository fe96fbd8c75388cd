//! Places the resources in a namespace, and renders the policies that limit who can reach the services.

use std::str::FromStr;

use serde_json::{Value as Json, json};
use topology::internal::ir::{Port, Service};
use topology::yaml::Document;

use super::{Content, System};
use crate::login::Client;
use crate::{name, service};

const HEADER: &str = "\
Admits connections to the services only from each other and from the listed namespaces.
The network plugin of the cluster must enforce NetworkPolicies.";

/// Where the resources go, and who may reach them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Placement<'a> {
    /// The namespace. Default: the one that `kubectl` selects.
    pub namespace: Option<&'a Namespace>,
    /// The namespaces whose pods may connect to the services. If empty, only each port's `allow_from` restricts access.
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
    pub(super) fn network_file(&self) -> Content {
        let policy = |service| Some(self.network_policy(&Client::of(self.topology, service), &self.ingress(service)?));
        Content::new(HEADER, self.topology.deployed_services().filter_map(policy))
    }

    /// The ingress rules of a service; `None` if nothing restricts it.
    fn ingress(&self, service: &Service) -> Option<Vec<Json>> {
        let (declared, is_restricted) = (&service.workload.ports, !self.placement.allow_from.is_empty());
        if !is_restricted && declared.values().all(|port| port.value.allow_from.is_none()) {
            return None;
        }
        let own = json!({ "app.kubernetes.io/part-of": self.part_of() });
        let peers = [vec![json!({ "podSelector": { "matchLabels": own } })], self.allowed_namespaces()].concat();
        let of_ports = service::ports(service).into_iter().filter_map(|(name, number)| {
            let mut rule = json!({ "ports": [{ "protocol": "TCP", "port": number }] });
            // A rule without peers admits every client.
            match declared.get(name).and_then(|port| port.value.allow_from.as_deref()) {
                None if is_restricted => return None,
                Some([]) => return None,
                Some(clients) if clients.iter().all(|client| client != Port::ANY_CLIENT) => {
                    rule["from"] = clients.iter().map(|client| namespace_peer(client)).collect();
                }
                _ => {}
            }
            Some(rule)
        });
        Some([json!({ "from": peers })].into_iter().chain(of_ports).collect())
    }

    /// The peers that may connect to every pod.
    pub(super) fn allowed_namespaces(&self) -> Vec<Json> {
        self.placement.allow_from.iter().map(|namespace| namespace_peer(namespace.as_str())).collect()
    }

    pub(super) fn network_policy(&self, client: &Client<'_>, ingress: &[Json]) -> Document {
        let mut spec =
            json!({ "podSelector": { "matchLabels": self.selector(&client.name) }, "policyTypes": ["Ingress"] });
        if !ingress.is_empty() {
            spec["ingress"] = ingress.into();
        }
        let metadata = self.metadata(&client.name, client.noun());
        Document::new(
            json!({ "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec }),
        )
    }
}

fn namespace_peer(namespace: &str) -> Json {
    json!({ "namespaceSelector": { "matchLabels": { "kubernetes.io/metadata.name": namespace } } })
}
