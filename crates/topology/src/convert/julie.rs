//! Converts JulieOps descriptors: projects with their topics and clients, and the plans and roles that they refer to.
//!
//! * `properties`: JulieOps' configuration.
//! * `names`: how topic names are built; `template`: the Jinja in their formats.
//! * `roles`: the ACLs of each kind of client.

mod properties;
mod names;
mod template;
mod roles;

use std::collections::BTreeMap;

pub(super) use self::properties::parse as properties;

use self::names::Names;
use self::properties::{OPTIMIZED, PROVIDER, Properties, TRANSLATES};
use self::roles::Client;
use super::acls::Target;
use super::draft::{Declared, DeclaredSubject, Draft, Slot, Text};
use super::node::{Node, Part, Section, Settings, unknown_settings};
use super::{quotas, subjects};
use crate::internal::access::Resource;
use crate::internal::ir::Trait;

const UNKNOWN: &str = "JulieOps has no such key";
const NO_EQUIVALENT: &str = "the manifest has no equivalent";
const RBAC: &str = "it is for Confluent's role bindings, which are not ACLs";

pub(super) fn recognizes(document: &Node) -> bool {
    ["context", "projects", "plans", "roles"].iter().any(|key| document.get(key).is_some())
        || Properties::is_properties_file(document)
}

/// The definitions in other files that descriptors refer to.
#[derive(Debug, Default)]
struct Shared {
    properties: Properties,
    plans: BTreeMap<String, Settings>,
    /// The ACL templates of each custom role.
    roles: BTreeMap<String, Vec<Node>>,
}

/// Reads descriptors, with the plans, roles and properties among the files.
pub(super) fn read(documents: Vec<Node>, draft: &mut Draft) {
    let mut shared = Shared::default();
    let mut descriptors = Vec::new();
    for document in documents {
        if document.get("context").is_some() || document.get("projects").is_some() {
            descriptors.push(document);
        } else if Properties::is_properties_file(&document) {
            shared.properties.add(&document, draft);
        } else {
            shared.add_definitions(Section::of("the plans and roles", document, draft), draft);
        }
    }
    for descriptor in descriptors {
        shared.descriptor(Section::of("the descriptor", descriptor, draft), draft);
    }
    shared.select_acls(draft);
}

impl Shared {
    fn add_definitions(&mut self, mut file: Section, draft: &mut Draft) {
        for (key, plan) in file.inner("plans", draft).into_entries() {
            let mut plan = Section::of(format!("plan `{}`", key.text), plan, draft);
            self.plans.insert(key.text, plan.settings("config"));
            drop(plan.take("alias"));
            plan.end(UNKNOWN, draft);
        }
        for role in file.items("roles") {
            let mut role = Section::of("a role", role, draft);
            self.roles.insert(role.text("name", draft).unwrap_or_default(), role.items("acls"));
            role.end(UNKNOWN, draft);
        }
        file.end(UNKNOWN, draft);
    }

    /// Drops the ACLs that JulieOps would not create with the configured properties.
    fn select_acls(&self, draft: &mut Draft) {
        for mut rule in std::mem::take(&mut draft.acls) {
            if self.properties.get(PROVIDER).ends_with("RBACProvider") {
                draft.skip(rule.place, "the ACLs", "", "the properties select Confluent's role bindings instead");
            } else if rule.binding().is_ok_and(|acl| !self.properties.manages_acl(&acl)) {
                draft.skip(rule.place, &rule.phrase(), "", "it is outside the managed prefixes");
            } else {
                if self.properties.is_on(TRANSLATES) {
                    rule.principal = Err("JulieOps translates the principal to a service account id".to_owned());
                }
                draft.acls.push(rule);
            }
        }
    }

    fn descriptor(&self, mut file: Section, draft: &mut Draft) {
        let mut names = Names::new(&self.properties);
        match file.required("context") {
            Ok(context) => names.add("context", &context),
            Err(why) => return draft.unresolved(file.place, "the descriptor", "", &why),
        }
        let (projects, special) = (file.items("projects"), file.items("special_topics"));
        self.platform(file.inner("platform", draft), draft);
        // All other keys become segments of topic names, in order.
        for (key, value) in file.into_entries() {
            match value.part() {
                Ok(value) => names.add(&key.text, &value),
                Err(why) => {
                    let why = format!("JulieOps makes this key a part of topic names, but {why}");
                    draft.unresolved(key.place, &format!("`{}`", key.text), "the descriptor", &why);
                }
            }
        }
        for node in projects {
            self.project(node, names.clone(), draft);
        }
        for node in special {
            let name = node.get("name").map_or_else(|| Err("`name` is missing".to_owned()), Node::part);
            self.topic(node, name, &[], draft);
        }
    }

    fn platform(&self, mut platform: Section, draft: &mut Draft) {
        roles::components(&mut platform, &self.properties, draft);
        let mut kafka = platform.inner("kafka", draft);
        for node in kafka.items("quotas") {
            let mut quota = Section::of("a quota", node, draft);
            let principal = quota.text("principal", draft);
            let user = principal.map(|principal| principal.strip_prefix("User:").unwrap_or(&principal).to_owned());
            quotas::take(&[(Trait::User, user)], &mut quota, draft);
            quota.end(UNKNOWN, draft);
        }
        kafka.end(RBAC, draft);
        platform.skip("kafka_connect", RBAC, draft);
        platform.end(UNKNOWN, draft);
    }

    fn project(&self, node: Node, mut names: Names<'_>, draft: &mut Draft) {
        let mut project = Section::of("a project", node, draft);
        let name = match project.required("name") {
            Ok(name) => name,
            Err(why) => return draft.unresolved(project.place, &project.of, "", &why),
        };
        project.of = format!("project `{name}`");
        names.add("project", &name);
        let mut clients = Client::all(&mut project, draft);
        if self.properties.is_on(OPTIMIZED) {
            for client in clients.drain(..) {
                Client::allow([&client].into_iter(), &Target::prefixed(Resource::Topic, names.project()), draft);
            }
        }
        for node in project.items("topics") {
            let name = names.topic(&node);
            match name.as_ref().map_or(Ok(false), |name| self.properties.has_dlq(name)) {
                Ok(true) => self.topic(node.clone(), names.dlq(&node), &clients, draft),
                Ok(false) => {}
                Err(why) => draft.unresolved(node.place, "a dead-letter topic", &project.of, &why),
            }
            self.topic(node, name, &clients, draft);
        }
        roles::applications(&mut project, &names.project(), &self.properties, draft);
        project.skip("schemas", RBAC, draft);
        project.skip("rbac", RBAC, draft);
        // Every other key is a custom role.
        let of = project.of.clone();
        for (key, node) in project.into_entries() {
            let holders = node.into_items();
            match self.roles.get(&key.text) {
                Some(templates) => roles::custom(holders, templates, draft),
                None if holders.iter().any(|holder| holder.get("principal").is_some()) => {
                    let what = format!("the custom role `{}`", key.text);
                    draft.mark(Slot::Acl, key.place, (&what, &of), "also pass the roles file that defines it");
                }
                None => draft.skip(key.place, &format!("`{}`", key.text), &of, UNKNOWN),
            }
        }
    }

    /// Converts a topic, with the ACLs of its own clients and of its project's clients.
    fn topic(&self, node: Node, name: Part, of_project: &[Client], draft: &mut Draft) {
        let written = node.get("name").and_then(Node::as_text).unwrap_or_default().to_owned();
        let mut topic = Section::of(format!("topic `{}`", name.as_ref().unwrap_or(&written)), node, draft);
        drop((topic.take("name"), topic.take("dataType")));
        let clients = Client::all(&mut topic, draft);
        Client::allow(clients.iter().chain(of_project), &Target::literal(Resource::Topic, name.clone()), draft);
        let (of, place) = (topic.of.clone(), topic.place);
        let name = match name {
            Ok(name) if self.properties.manages_topic(&name) => name,
            Ok(_) => return draft.skip(place, &of, "", "it is outside the managed prefixes"),
            Err(why) => return draft.unresolved(place, "the name", &of, &why),
        };
        let mut config = self.config(&mut topic);
        let mut number = |key: &str| {
            let position = config.iter().position(|(_, known, _)| known == key)?;
            Some(config.remove(position).2)
        };
        let (partitions, replication_factor) = (number("num.partitions"), number("replication.factor"));
        let mut metadata = topic.inner("metadata", draft);
        let owner = metadata.text("owner", draft);
        metadata.end(NO_EQUIVALENT, draft);
        schemas(&mut topic, &name, draft);
        topic.end(UNKNOWN, draft);
        if let Some(found) = draft.topic(&Declared { of, place, name, partitions, replication_factor, config }) {
            found.owner = owner;
        }
    }

    /// The settings of a topic, which override those of its plan.
    fn config(&self, topic: &mut Section) -> Settings {
        let mut config = topic.settings("config");
        let missing = |plan: &str| format!("plan `{plan}` is not in these files");
        match topic
            .optional("plan")
            .map(|plan| plan.and_then(|plan| self.plans.get(&plan).ok_or_else(|| missing(&plan))))
        {
            Some(Ok(settings)) => {
                let others = settings.iter().filter(|(_, key, _)| !config.iter().any(|(_, known, _)| known == key));
                let others: Vec<_> = others.cloned().collect();
                config.extend(others);
            }
            Some(Err(why)) => config.push(unknown_settings(topic.place, why)),
            None => {}
        }
        config
    }
}

fn schemas(topic: &mut Section, name: &str, draft: &mut Draft) {
    let strategy = topic.text("subject.name.strategy", draft);
    for node in topic.items("schemas") {
        let mut schemas = Section::of(topic.of.clone(), node, draft);
        for side in ["key", "value"] {
            let format = subjects::format(schemas.optional(&format!("{side}.format")));
            let mut text = |part: &str| schemas.text(&format!("{side}.{part}"), draft);
            let (file, record, level) = (text("schema.file"), text("record.type"), text("compatibility"));
            let Some(file) = file else { continue };
            let subject = match (strategy.as_deref(), record) {
                (Some("TopicRecordNameStrategy"), Some(record)) => format!("{name}-{record}"),
                (Some("RecordNameStrategy"), Some(record)) => record,
                _ => format!("{name}-{side}"),
            };
            draft.schemas.push(DeclaredSubject {
                place: schemas.place,
                name: subject,
                format,
                text: Text::File(file),
                references: Vec::new(),
                settings: level.map(|level| ("compatibility".to_owned(), level.to_lowercase())).into_iter().collect(),
            });
        }
        schemas.end(UNKNOWN, draft);
    }
}
