//! Converts Strimzi's `KafkaTopic`, `KafkaUser` and `KafkaConnector` resources, as written by hand or as `kubectl get -o
//! yaml` prints them.

use super::acls::{self, Rule};
use super::draft::{Declared, Draft};
use super::node::{Kind, Node, Part, Section};
use super::{connectors, quotas};
use crate::internal::access;
use crate::internal::ir::{ScramMechanism, Trait};

const KUBERNETES_ONLY: &str = "it applies only to Kubernetes";
const UNKNOWN: &str = "Strimzi has no such key";
/// The SCRAM iteration count that Strimzi uses.
const ITERATIONS: u32 = 4096;

/// Whether any resource of a document is Strimzi's.
pub(super) fn recognizes(document: &Node) -> bool {
    let api = document.get("apiVersion").and_then(Node::as_text).unwrap_or_default();
    let items = document.get("items").map(|items| match &items.kind {
        Kind::List(items) => items.as_slice(),
        _ => &[],
    });
    api.contains("strimzi.io/") || items.is_some_and(|items| items.iter().any(recognizes))
}

/// Reads all resources, including those in lists.
pub(super) fn read(documents: Vec<Node>, draft: &mut Draft) {
    for document in documents {
        let word = |key: &str| document.get(key).and_then(Node::as_text).unwrap_or_default().to_owned();
        let (kind, place) = (word("kind"), document.place);
        if kind.ends_with("List") {
            let mut list = Section::of(&kind, document, draft);
            read(list.items("items"), draft);
            drop((list.take("apiVersion"), list.take("kind"), list.take("metadata")));
            list.end(UNKNOWN, draft);
            continue;
        }
        let name = document.get("metadata").and_then(|metadata| metadata.get("name")).and_then(Node::as_text);
        let name = name.unwrap_or_default().to_owned();
        let of = if kind.is_empty() { "a document".to_owned() } else { format!("{kind} `{name}`") };
        let managed = document.at(&["metadata", "annotations", "strimzi.io/managed"]).and_then(Node::as_text);
        match kind.as_str() {
            _ if !recognizes(&document) => draft.skip(place, &of, "", "it is not a Strimzi resource"),
            _ if document.at(&["metadata", "deletionTimestamp"]).is_some_and(|time| time.as_text().is_some()) => {
                draft.skip(place, &of, "", "it is being deleted");
            }
            "KafkaTopic" if managed.is_some_and(|managed| managed.eq_ignore_ascii_case("false")) => {
                draft.skip(place, &of, "", "Strimzi does not manage it (`strimzi.io/managed`)");
            }
            "KafkaTopic" => topic(Resource::of(of, name, document, draft), draft),
            "KafkaUser" => user(Resource::of(of, name, document, draft), draft),
            "KafkaConnector" => connector(of, name, document, draft),
            _ => draft.skip(
                place,
                &of,
                "",
                "only topics, users and connectors are imported; clusters belong in `environments`",
            ),
        }
    }
}

/// The fields that all Kubernetes resources have.
struct Resource {
    name: String,
    spec: Section,
}

impl Resource {
    fn of(of: String, name: String, document: Node, draft: &mut Draft) -> Self {
        if let Some(label) = document.at(&["metadata", "labels", "strimzi.io/cluster"]) {
            draft.cluster(label.place, "strimzi.io/cluster", label.as_text().unwrap_or_default());
        }
        // The namespace identifies the cluster too, because each Strimzi operator watches one namespace. Topics and
        // users are checked separately, because their operators may watch different namespaces.
        if let Some(namespace) = document.at(&["metadata", "namespace"]) {
            let is_user = document.get("kind").and_then(Node::as_text) == Some("KafkaUser");
            let key = if is_user { "KafkaUser.metadata.namespace" } else { "KafkaTopic.metadata.namespace" };
            draft.cluster(namespace.place, key, namespace.as_text().unwrap_or_default());
        }
        Self::on_any_cluster(of, name, document, draft)
    }

    fn on_any_cluster(of: String, name: String, document: Node, draft: &mut Draft) -> Self {
        let mut resource = Section::of(of, document, draft);
        let mut metadata = resource.inner("metadata", draft);
        let spec = resource.inner("spec", draft);
        drop((resource.take("apiVersion"), resource.take("kind"), metadata.take("name")));
        metadata.end(KUBERNETES_ONLY, draft);
        resource.skip("status", "Strimzi writes it", draft);
        resource.end(UNKNOWN, draft);
        Self { name, spec }
    }
}

fn topic(Resource { name, mut spec }: Resource, draft: &mut Draft) {
    let name = match spec.or("topicName", &name) {
        Ok(name) => name,
        Err(why) => return draft.unresolved(spec.place, &spec.of, "", &why),
    };
    let topic = Declared {
        of: spec.of.clone(),
        place: spec.place,
        name,
        partitions: spec.take("partitions"),
        replication_factor: spec.take("replicas"),
        config: spec.settings("config"),
    };
    spec.end(UNKNOWN, draft);
    draft.topic(&topic);
}

fn connector(of: String, name: String, document: Node, draft: &mut Draft) {
    // The label of a connector names its Connect cluster.
    let text = |path: &[&str]| document.at(path).and_then(Node::as_text).unwrap_or_default();
    let workers = [text(&["metadata", "namespace"]), text(&["metadata", "labels", "strimzi.io/cluster"])].join("/");
    let Resource { name, mut spec } = Resource::on_any_cluster(of, name, document, draft);
    connectors::take((name, workers), "class", &mut spec, draft);
    for key in ["autoRestart", "listOffsets", "alterOffsets"] {
        spec.skip(key, "it configures Strimzi's operator", draft);
    }
    spec.end(UNKNOWN, draft);
}

fn user(Resource { name, mut spec }: Resource, draft: &mut Draft) {
    let user = spec.text("userName", draft).unwrap_or(name);
    let login = spec.take("authentication");
    let way = login.as_ref().and_then(|login| login.get("type")).and_then(Node::as_text);
    // For a TLS user, the principal is the subject of the certificate that Strimzi issues.
    let name = if matches!(way, Some("tls" | "tls-external")) { format!("CN={user}") } else { user.clone() };
    let principal = match (way, &login) {
        (Some("tls" | "tls-external" | "scram-sha-512"), _) | (_, None) => Ok(format!("User:{name}")),
        _ => Err("the principal depends on `authentication.type`, which is not one of Strimzi's".to_owned()),
    };
    if way == Some("scram-sha-512") {
        draft.found.access.users.insert(user, [(ScramMechanism::Sha512, ITERATIONS)].into());
    } else if let Some(login) = login {
        draft.skip(
            login.place,
            "the authentication",
            &spec.of,
            "a manifest supports only users with passwords (SCRAM)",
        );
    }
    let mut limits = spec.inner("quotas", draft);
    quotas::take(&[(Trait::User, Some(name))], &mut limits, draft);
    limits.end(UNKNOWN, draft);
    spec.skip("template", KUBERNETES_ONLY, draft);
    let mut authorization = spec.inner("authorization", draft);
    drop(authorization.take("type"));
    for rule in authorization.items("acls") {
        acl(Section::of(spec.of.clone(), rule, draft), &principal, draft);
    }
    authorization.end(UNKNOWN, draft);
    spec.end(UNKNOWN, draft);
}

fn acl(mut rule: Section, principal: &Part, draft: &mut Draft) {
    let mut target = rule.inner("resource", draft);
    let resource = target.required("type");
    let (mut name, mut pattern) = (target.required("name"), target.or("patternType", "literal"));
    if acls::is(&resource, "cluster") {
        // Strimzi ignores the name and the pattern type for the cluster resource.
        (name, pattern) = (Ok(access::Resource::CLUSTER_NAME.to_owned()), Ok("literal".to_owned()));
    }
    // Older versions have one operation for each rule; `operations` takes precedence.
    let mut operations = rule.parts("operations");
    if operations.is_empty() {
        operations.push(rule.required("operation"));
    }
    rule.skip("operation", "`operations` takes precedence", draft);
    let (permission, host) = (rule.or("type", "allow"), rule.or("host", "*"));
    let (place, of, principal, operation) = (rule.place, rule.of.clone(), principal.clone(), Ok(String::new()));
    let host = target.end_strictly().and(rule.end_strictly()).and(host);
    let one = Rule { place, of, principal, permission, host, resource, name, pattern, operation };
    draft.acls.extend(operations.into_iter().map(|operation| Rule { operation, ..one.clone() }));
}
