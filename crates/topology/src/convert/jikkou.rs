//! Converts Jikkou resources: topics with their ConfigMaps, authorizations with their roles, users, quotas,
//! subjects and connectors.
//!
//! Jikkou's files can be templates, which are not evaluated here: `jikkou prepare` renders them.

use std::collections::{BTreeMap, BTreeSet};

use super::acls::{self, Rule};
use super::draft::{Declared, DeclaredSubject, Draft, Slot, Text};
use super::node::{Kind, Node, Section, Settings, unknown_settings};
use super::number::whole;
use super::{connectors, quotas, subjects};
use crate::internal::ir::{Credentials, ScramMechanism, Trait};

const UNKNOWN: &str = "Jikkou has no such key";
/// The SCRAM iteration count that Jikkou uses by default.
const ITERATIONS: &str = "8192";
const AUTHORIZATION: &str = "KafkaPrincipalAuthorization";
const CONNECT_CLUSTER: &str = "kafka.jikkou.io/connect-cluster";
const NO_EQUIVALENT: &str = "the manifest has no equivalent";

pub(super) fn recognizes(document: &Node) -> bool {
    document.get("apiVersion").and_then(Node::as_text).is_some_and(|api| api.contains("jikkou.io/"))
}

/// The resources that other resources refer to by name.
#[derive(Default)]
struct Shared {
    settings: BTreeMap<String, Settings>,
    roles: BTreeMap<String, Vec<Node>>,
}

/// Reads all resources, including those that other resources refer to.
pub(super) fn read(documents: Vec<Node>, draft: &mut Draft) {
    let mut shared = Shared::default();
    let mut resources = Vec::new();
    let all: Vec<Resource> = documents.into_iter().flat_map(|document| resources_of(document, draft)).collect();
    for resource in all {
        match resource.kind.as_str() {
            _ if resource.action == Action::Ignored => {
                draft.skip(resource.section.place, &resource.section.of, "", "it is annotated with `jikkou.io/ignore`");
            }
            "ConfigMap" => {
                let mut section = resource.section;
                let settings = section.settings("data");
                shared.settings.insert(resource.name, settings);
                section.end(UNKNOWN, draft);
            }
            "KafkaPrincipalRole" => {
                let (name, mut spec) = resource.spec(draft);
                shared.roles.insert(name, spec.items("acls"));
                spec.end(UNKNOWN, draft);
            }
            _ => resources.push(resource),
        }
    }
    let (deleted, mut resources): (Vec<_>, Vec<_>) =
        resources.into_iter().partition(|one| one.action == Action::Deleted);
    for resource in &deleted {
        draft.skip(resource.section.place, &resource.section.of, "", "it is annotated with `jikkou.io/delete`");
    }
    // A deletion in one file overrides a declaration of the same resource in another. Deleting an authorization removes
    // only the ACLs that it lists.
    let (revoked, deleted): (Vec<_>, Vec<_>) = deleted.into_iter().partition(|one| one.kind == AUTHORIZATION);
    resources.retain(|one| !deleted.iter().any(|gone| gone.kind == one.kind && gone.identity == one.identity));
    // Convert topics first, because regular expressions in ACLs are matched against all topics.
    resources.sort_by_key(|resource| resource.kind != "KafkaTopic");
    for resource in resources {
        match resource.kind.as_str() {
            "KafkaTopic" => topic(resource, &shared, draft),
            AUTHORIZATION => {
                let rules = authorization(resource, &shared, draft);
                draft.acls.extend(rules);
            }
            "SchemaRegistrySubject" => subject(resource, draft),
            "KafkaUser" | "User" => user(resource, draft),
            "KafkaClientQuota" => quota(resource, draft),
            "KafkaConnector" => {
                let workers = resource.identity.first().cloned().flatten().unwrap_or_default();
                let (name, mut spec) = resource.spec(draft);
                connectors::take((name, workers), "connectorClass", &mut spec, draft);
                spec.end(UNKNOWN, draft);
            }
            _ => draft.skip(resource.section.place, &resource.section.of, "", NO_EQUIVALENT),
        }
    }
    let revoked: Vec<Rule> = revoked.into_iter().flat_map(|one| authorization(one, &shared, draft)).collect();
    let revoked: BTreeSet<_> = revoked.iter().filter_map(|rule| rule.binding().ok()).collect();
    draft.acls.retain(|rule| !rule.binding().is_ok_and(|acl| revoked.contains(&acl)));
}

/// The action that the annotations of a resource, or of its list, select in Jikkou.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    Applied,
    Deleted,
    Ignored,
}

impl Action {
    fn of(document: &Node) -> Self {
        let has = |annotation| document.at(&["metadata", "annotations", annotation]).is_some_and(Node::is_true);
        match (has("jikkou.io/ignore"), has("jikkou.io/delete")) {
            (true, _) => Self::Ignored,
            (_, true) => Self::Deleted,
            _ => Self::Applied,
        }
    }
}

struct Resource {
    kind: String,
    name: String,
    /// The identity on the cluster: the entity for a quota, and the name for any other resource.
    identity: Vec<Option<String>>,
    action: Action,
    section: Section,
}

impl Resource {
    /// The name and the `spec` of the resource.
    fn spec(self, draft: &mut Draft) -> (String, Section) {
        let Self { name, mut section, .. } = self;
        let spec = section.inner("spec", draft);
        section.end(UNKNOWN, draft);
        (name, spec)
    }
}

/// The resources of a document, which may be a list of them.
fn resources_of(document: Node, draft: &mut Draft) -> Vec<Resource> {
    let kind = document.get("kind").and_then(Node::as_text).unwrap_or_default().to_owned();
    let Some(one) = kind.strip_suffix("List") else { return vec![resource(kind, document, draft)] };
    let action = Action::of(&document);
    let mut list = Section::of(kind.clone(), document, draft);
    let items = list.items("items");
    drop((list.take("apiVersion"), list.take("kind")));
    list.skip("metadata", NO_EQUIVALENT, draft);
    list.end(UNKNOWN, draft);
    let item = |item: Node| {
        let kind = item.get("kind").and_then(Node::as_text).unwrap_or(one).to_owned();
        let resource = resource(kind, item, draft);
        Resource { action: resource.action.max(action), ..resource }
    };
    items.into_iter().map(item).collect()
}

fn resource(kind: String, document: Node, draft: &mut Draft) -> Resource {
    let metadata = document.get("metadata");
    let name =
        metadata.and_then(|metadata| metadata.get("name")).and_then(Node::as_text).unwrap_or_default().to_owned();
    let of = if name.is_empty() { kind.clone() } else { format!("{kind} `{name}`") };
    let action = Action::of(&document);
    let text = |path: &[&str]| document.at(path).and_then(Node::as_text).map(str::to_owned);
    let identity = match kind.as_str() {
        "KafkaClientQuota" => {
            vec![text(&["spec", "type"]), text(&["spec", "entity", "user"]), text(&["spec", "entity", "clientId"])]
        }
        "KafkaConnector" => vec![text(&["metadata", "labels", CONNECT_CLUSTER]), Some(name.clone())],
        _ => vec![Some(name.clone())],
    };
    if let Some(provider) = text(&["metadata", "annotations", "jikkou.io/provider"])
        .filter(|_| kind.starts_with("Kafka") && kind != "KafkaConnector")
    {
        draft.cluster(document.place, "jikkou.io/provider", &provider);
    }
    let mut section = Section::of(of, document, draft);
    drop((section.take("apiVersion"), section.take("kind")));
    let mut metadata = section.inner("metadata", draft);
    drop(metadata.take("name"));
    for (key, node) in metadata.into_entries() {
        if !matches!(&node.kind, Kind::Map(entries) if entries.is_empty()) {
            draft.skip(key.place, &format!("`{}`", key.text), &section.of, NO_EQUIVALENT);
        }
    }
    Resource { kind, name, identity, action, section }
}

fn topic(resource: Resource, shared: &Shared, draft: &mut Draft) {
    let place = resource.section.place;
    let (name, mut spec) = resource.spec(draft);
    let mut config = spec.settings("configs");
    // A ConfigMap overrides the topic's own settings, and those of the ConfigMaps before it.
    for reference in spec.parts("configMapRefs") {
        let missing = |name: &str| format!("ConfigMap `{name}` is not in these files");
        match reference.and_then(|name| shared.settings.get(&name).ok_or_else(|| missing(&name))) {
            Ok(settings) => {
                config.retain(|(_, known, _)| !settings.iter().any(|(_, key, _)| key == known));
                config.extend(settings.iter().cloned());
            }
            Err(why) => config.push(unknown_settings(spec.place, why)),
        }
    }
    let (partitions, replication_factor) = (spec.take("partitions"), spec.take("replicas"));
    let of = spec.of.clone();
    spec.end(UNKNOWN, draft);
    draft.topic(&Declared { of, place, name, partitions, replication_factor, config });
}

fn authorization(resource: Resource, shared: &Shared, draft: &mut Draft) -> Vec<Rule> {
    let (principal, mut spec) = resource.spec(draft);
    let mut nodes = spec.items("acls");
    for role in spec.parts("roles") {
        let missing = |name: &str| format!("role `{name}` is not in these files");
        match role.and_then(|name| shared.roles.get(&name).ok_or_else(|| missing(&name))) {
            Ok(more) => nodes.extend(more.iter().cloned()),
            Err(why) => draft.mark(Slot::Acl, spec.place, ("the ACLs", &spec.of), &why),
        }
    }
    let mut rules = Vec::new();
    for node in nodes {
        for rule in acl(Section::of(spec.of.clone(), node, draft), &principal, draft) {
            rules.extend(if acls::is(&rule.pattern, "match") { matching(&rule, draft) } else { vec![rule] });
        }
    }
    spec.end(UNKNOWN, draft);
    rules
}

fn acl(mut rule: Section, principal: &str, draft: &mut Draft) -> Vec<Rule> {
    let mut resource = rule.inner("resource", draft);
    let one = Rule {
        place: rule.place,
        of: rule.of.clone(),
        principal: Ok(principal.to_owned()),
        permission: rule.or("type", "allow"),
        host: rule.or("host", "*"),
        resource: resource.required("type"),
        name: resource.required("pattern"),
        pattern: resource.or("patternType", "literal"),
        operation: Ok(String::new()),
    };
    let operations = if rule.has("operations") { rule.parts("operations") } else { vec![rule.required("operations")] };
    let one = Rule { host: resource.end_strictly().and(rule.end_strictly()).and(one.host), ..one };
    operations.into_iter().map(|operation| Rule { operation, ..one.clone() }).collect()
}

/// Expands an ACL with a regular expression to a literal ACL for each matching topic.
///
/// Jikkou matches all topics of the cluster, but only the topics in these files are known here. Allowing less than
/// Jikkou is safe. Denying less is not, so a denial is also marked as unresolved.
fn matching(rule: &Rule, draft: &mut Draft) -> Vec<Rule> {
    if rule.resource.is_ok() && !acls::is(&rule.resource, "topic") {
        draft.skip(rule.place, &rule.phrase(), &rule.of, "Jikkou applies `MATCH` only to topics");
        return Vec::new();
    }
    let regex = rule.name.as_ref().ok().and_then(|name| regex_lite::Regex::new(&format!("^(?:{name})$")).ok());
    let topics = draft.found.topics.keys().filter(|topic| regex.as_ref().is_some_and(|regex| regex.is_match(topic)));
    let literal = |topic: &String| Rule { name: Ok(topic.clone()), pattern: Ok("literal".to_owned()), ..rule.clone() };
    let rules: Vec<Rule> = topics.map(literal).collect();
    let why = "Kafka has no regular expressions, and only the topics of these files were matched";
    if rules.is_empty() || !acls::is(&rule.permission, "allow") {
        draft.mark(Slot::Acl, rule.place, (&rule.phrase(), &rule.of), why);
    } else {
        draft.skip(rule.place, &format!("other topics of {}", rule.phrase()), &rule.of, why);
    }
    rules
}

/// Converts a user. Passwords are not copied: a manifest refers to a password by its environment variable.
fn user(resource: Resource, draft: &mut Draft) {
    let (name, mut spec) = resource.spec(draft);
    let mut credentials = Credentials::new();
    for node in spec.items("authentications") {
        let mut login = Section::of(spec.of.clone(), node, draft);
        let word = login.text("type", draft).unwrap_or_default().to_lowercase();
        let known = [ScramMechanism::Sha256, ScramMechanism::Sha512].into_iter();
        match known.into_iter().find(|mechanism| mechanism.as_str() == word.replace('_', "-")) {
            Some(mechanism) => {
                let iterations = login.or("iterations", ITERATIONS).ok();
                match iterations.and_then(|count| whole(&count)?.try_into().ok()) {
                    Some(iterations) => drop(credentials.insert(mechanism, iterations)),
                    None => draft.unresolved(login.place, "`iterations`", &login.of, "it is not an integer"),
                }
            }
            None => draft.skip(
                login.place,
                "the authentication",
                &login.of,
                "a manifest supports only users with passwords (SCRAM)",
            ),
        }
        login.skip("password", "a manifest refers to a password by its environment variable", draft);
        login.end(UNKNOWN, draft);
    }
    spec.end(UNKNOWN, draft);
    if !credentials.is_empty() {
        draft.found.access.users.insert(name, credentials);
    }
}

fn quota(resource: Resource, draft: &mut Draft) {
    let (_, mut spec) = resource.spec(draft);
    let mut entity = spec.inner("entity", draft);
    let user = (Trait::User, entity.text("user", draft));
    let client = (Trait::ClientId, entity.text("clientId", draft));
    entity.end(UNKNOWN, draft);
    let kind = spec.text("type", draft).unwrap_or_default();
    let clients = match kind.as_str() {
        "USER" if user.1.is_some() => vec![user],
        "CLIENT" if client.1.is_some() => vec![client],
        "USER_CLIENT" if user.1.is_some() && client.1.is_some() => vec![user, client],
        "USER_ALL_CLIENTS" if user.1.is_some() => vec![user, (Trait::ClientId, None)],
        "USERS_DEFAULT" => vec![(Trait::User, None)],
        "CLIENTS_DEFAULT" => vec![(Trait::ClientId, None)],
        _ => {
            let why = format!("its type `{kind}` does not match its entity");
            return draft.unresolved(spec.place, &spec.of, "", &why);
        }
    };
    let mut limits = spec.inner("configs", draft);
    quotas::take(&clients, &mut limits, draft);
    limits.end(UNKNOWN, draft);
    spec.end(UNKNOWN, draft);
}

fn subject(resource: Resource, draft: &mut Draft) {
    let place = resource.section.place;
    let (name, mut spec) = resource.spec(draft);
    let format = subjects::format(spec.optional("schemaType"));
    let text = match spec.take("schema") {
        Some(node) => match node.get("$ref").and_then(Node::as_text) {
            Some(path) => Text::File(path.trim_start_matches("{{ resource.directory.path }}/").to_owned()),
            None => {
                Text::Written(node.as_text().map_or_else(|| serde_json::Value::from(&node).to_string(), str::to_owned))
            }
        },
        None => Text::Unknown("`schema` is missing".to_owned()),
    };
    let mut references = Vec::new();
    for node in spec.items("references") {
        let mut reference = Section::of(spec.of.clone(), node, draft);
        let (name, subject) = (reference.text("name", draft), reference.text("subject", draft));
        references.extend(name.zip(subject));
        reference.skip("version", "a manifest always references the latest version", draft);
        reference.end(UNKNOWN, draft);
    }
    let level = spec.text("compatibilityLevel", draft).map(|level| ("compatibility", level));
    let mode = spec.text("mode", draft).map(|mode| ("mode", mode));
    let settings =
        [level, mode].into_iter().flatten().map(|(key, word)| (key.to_owned(), word.to_lowercase())).collect();
    spec.skip("schemaRegistry", NO_EQUIVALENT, draft);
    spec.end(UNKNOWN, draft);
    draft.schemas.push(DeclaredSubject { place, name, format, text, references, settings });
}
