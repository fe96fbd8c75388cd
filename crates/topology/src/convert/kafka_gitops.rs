//! Converts kafka-gitops state files: topics, and the services and users from which it derives ACLs.
//!
//! The ACLs of a service or role are those that kafka-gitops 0.2 creates for it.

use std::collections::BTreeMap;

use super::acls::{Grantee, Rule, Target};
use super::draft::{Declared, Draft, Slot};
use super::node::{Kind, Node, Part, Section};
use crate::internal::access::Operation::{Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, Read, Write};
use crate::internal::access::Resource::{Group, Topic};
use crate::source::Location;

const KEYS: [&str; 6] = ["settings", "topics", "services", "users", "customServiceAcls", "customUserAcls"];
const UNKNOWN: &str = "kafka-gitops has no such key";

pub(super) fn recognizes(document: &Node) -> bool {
    let Kind::Map(entries) = &document.kind else { return false };
    let has = |keys: &[&str]| entries.iter().any(|(key, _)| keys.contains(&key.text.as_str()));
    has(&KEYS) && !has(&["topology", "context", "apiVersion", "asyncapi"])
}

/// The additional files that `settings.files` lists, relative to the listing file.
pub(super) fn included(documents: &[Node]) -> Vec<(Location, String)> {
    let of = |document: &Node, key| {
        let path = document.at(&["settings", "files", key])?;
        Some((path.place, path.as_text()?.to_owned()))
    };
    documents
        .iter()
        .flat_map(|document| ["topics", "services", "users"].map(|key| of(document, key)))
        .flatten()
        .collect()
}

/// The settings that change which ACLs are derived.
#[derive(Clone, Copy)]
struct Options {
    /// Whether `Describe` is granted along with `Read` and `Write`.
    describes: bool,
    /// Whether principals are service accounts of Confluent Cloud.
    is_cloud: bool,
}

/// Reads all files. The settings in one file can apply to the others.
pub(super) fn read(documents: Vec<Node>, draft: &mut Draft) {
    let setting = |path: &[&str]| documents.iter().find_map(|document| document.get("settings")?.at(path).cloned());
    let replication = setting(&["topics", "defaults", "replication"]);
    let options = Options {
        describes: setting(&["services", "acls", "describeTopicEnabled"]).is_some_and(|node| node.is_true()),
        is_cloud: setting(&["ccloud", "enabled"]).is_some_and(|node| node.is_true()),
    };
    // An entry replaces the entry with the same name from an earlier file.
    let mut sections: [BTreeMap<String, Node>; 4] = Default::default();
    for document in documents {
        let mut file = Section::of("the state", document, draft);
        settings(file.inner("settings", draft), draft);
        for (key, topic) in file.inner("topics", draft).into_entries() {
            let mut topic = Section::of(format!("topic `{}`", key.text), topic, draft);
            let declared = Declared {
                of: topic.of.clone(),
                place: key.place,
                name: key.text,
                partitions: topic.take("partitions"),
                replication_factor: topic.take("replication").or_else(|| replication.clone()),
                config: topic.settings("configs"),
            };
            topic.end(UNKNOWN, draft);
            draft.topic(&declared);
        }
        for (section, key) in sections.iter_mut().zip(["services", "customServiceAcls", "users", "customUserAcls"]) {
            section.extend(file.inner(key, draft).into_entries().into_iter().map(|(key, node)| (key.text, node)));
        }
        file.end(UNKNOWN, draft);
    }
    let [services, service_acls, users, user_acls] = sections;
    for (noun, holders, mut custom_acls) in [("service", services, service_acls), ("user", users, user_acls)] {
        for (name, node) in holders {
            let mut section = Section::of(format!("{noun} `{name}`"), node, draft);
            let grantee =
                Grantee { place: section.place, of: section.of.clone(), principal: options.principal(&mut section) };
            if noun == "service" {
                service(&name, &mut section, (&grantee, options), draft);
            } else {
                roles(&mut section, &grantee, draft);
            }
            section.end(UNKNOWN, draft);
            if let Some(node) = custom_acls.remove(&name) {
                custom(node, (&grantee, options), draft);
            }
        }
        for (name, node) in custom_acls {
            let why = format!("kafka-gitops ignores them, because these files have no such {noun}");
            draft.skip(node.place, "the custom ACLs", &format!("{noun} `{name}`"), &why);
        }
    }
}

impl Options {
    fn principal(self, section: &mut Section) -> Part {
        let principal = section.required("principal");
        if self.is_cloud {
            Err("the principal is the id of a Confluent Cloud service account".to_owned())
        } else {
            principal
        }
    }
}

fn settings(mut settings: Section, draft: &mut Draft) {
    let mut topics = settings.inner("topics", draft);
    let mut defaults = topics.inner("defaults", draft);
    drop(defaults.take("replication"));
    defaults.end(UNKNOWN, draft);
    topics.skip("blacklist", "a manifest never changes resources that it does not declare", draft);
    topics.end(UNKNOWN, draft);
    drop((settings.take("files"), settings.take("services")));
    settings.end("it configures kafka-gitops itself", draft);
}

fn service(name: &str, service: &mut Section, holder: (&Grantee, Options), draft: &mut Draft) {
    let (grantee, _) = holder;
    let kind = service.required("type");
    match kind.as_deref() {
        Ok("application") => {
            let group = Target::literal(Group, service.or("group-id", name));
            if topics(service, holder, draft) {
                grantee.allow(&[Read], &group, draft);
            }
        }
        Ok("kafka-streams") => {
            topics(service, holder, draft);
            let id = service.or("application-id", name);
            let operations = [Read, Write, Describe, Delete, Create, Alter, AlterConfigs, DescribeConfigs];
            grantee.allow(&operations, &Target::prefixed(Topic, id.clone()), draft);
            grantee.allow(&[Read, Describe, Delete], &Target::literal(Group, id), draft);
            grantee.allow(&[DescribeConfigs], &Target::cluster(), draft);
        }
        Ok("kafka-connect") => connect(name, service, holder, draft),
        _ => {
            let why = kind.map_or_else(|why| why, |kind| format!("kafka-gitops has no service type `{kind}`"));
            draft.mark(Slot::Acl, service.place, ("the ACLs", &service.of), &why);
        }
    }
}

fn connect(name: &str, service: &mut Section, holder: (&Grantee, Options), draft: &mut Draft) {
    let (grantee, _) = holder;
    service.skip("consumes", "kafka-gitops has this key only for the connectors of a service", draft);
    topics(service, holder, draft);
    grantee.allow(&[Read], &Target::literal(Group, service.or("group-id", name)), draft);
    let mut storage = service.inner("storage-topics", draft);
    for (key, plural) in [("config", "configs"), ("offset", "offsets"), ("status", "status")] {
        let topic = storage.or(key, &format!("connect-{plural}-{name}"));
        grantee.allow(&[Read, Write], &Target::literal(Topic, topic), draft);
    }
    storage.end(UNKNOWN, draft);
    for (key, node) in service.inner("connectors", draft).into_entries() {
        let mut connector = Section::of(format!("connector `{}`", key.text), node, draft);
        if topics(&mut connector, holder, draft) {
            grantee.allow(&[Read], &Target::literal(Group, Ok(format!("connect-{}", key.text))), draft);
        }
        connector.end(UNKNOWN, draft);
    }
}

/// Grants access to the topics under `produces` and `consumes`. Returns whether any topic is consumed.
fn topics(section: &mut Section, (grantee, options): (&Grantee, Options), draft: &mut Draft) -> bool {
    let (produced, consumed) = (section.parts("produces"), section.parts("consumes"));
    let consumes = !consumed.is_empty();
    for (operation, topics) in [(Write, produced), (Read, consumed)] {
        let operations = if options.describes { vec![operation, Describe] } else { vec![operation] };
        for topic in topics {
            grantee.allow(&operations, &Target::literal(Topic, topic), draft);
        }
    }
    consumes
}

fn roles(user: &mut Section, grantee: &Grantee, draft: &mut Draft) {
    for role in user.parts("roles") {
        match role.map(|role| role.to_lowercase()).as_deref() {
            Ok("reader") => {
                grantee.allow(&[Read], &Target::all(Topic), draft);
                grantee.allow(&[Read], &Target::all(Group), draft);
            }
            Ok("writer") => grantee.allow(&[Write], &Target::all(Topic), draft),
            Ok("operator") => {
                grantee.allow(&[Describe], &Target::cluster(), draft);
                grantee.allow(&[Describe, DescribeConfigs], &Target::all(Topic), draft);
                grantee.allow(&[Read, Describe], &Target::all(Group), draft);
            }
            _ => draft.mark(Slot::Acl, user.place, ("a role", &user.of), "it is not `reader`, `writer` or `operator`"),
        }
    }
}

/// Converts explicitly listed, named ACLs. An ACL without `principal` belongs to its service or user.
fn custom(node: Node, (grantee, options): (&Grantee, Options), draft: &mut Draft) {
    for (key, node) in Section::of(grantee.of.clone(), node, draft).into_entries() {
        let mut rule = Section::of(grantee.of.clone(), node, draft);
        let one = Rule {
            place: key.place,
            of: grantee.of.clone(),
            principal: if rule.has("principal") { options.principal(&mut rule) } else { grantee.principal.clone() },
            permission: rule.or("permission", "allow"),
            host: rule.or("host", "*"),
            resource: rule.required("type"),
            name: rule.required("name"),
            pattern: rule.required("pattern"),
            operation: rule.required("operation"),
        };
        draft.acls.push(Rule { host: rule.end_strictly().and(one.host), ..one });
    }
}
