//! JulieOps' configuration, a Java properties file, which decides how topics are named and which ACLs are created.

use std::collections::BTreeMap;

use crate::convert::draft::Draft;
use crate::convert::node::{Key, Kind, Node, Section};
use crate::internal::access::{Acl, Resource};
use crate::source::FileId;

/// The synthetic key under which [`parse`] nests the properties. No YAML file of JulieOps has this key.
const ROOT: &str = ".properties";

pub(super) const TOPIC_FORMAT: &str = "topology.topic.prefix.format";
pub(super) const PROJECT_FORMAT: &str = "topology.project.prefix.format";
pub(super) const SEPARATOR: &str = "topology.topic.prefix.separator";
pub(super) const OPTIMIZED: &str = "topology.acls.optimized";
pub(super) const CONNECT_CREATES: &str = "topology.connector.allow.topic.create";
pub(super) const DLQ: &str = "topology.dlq.topics.generate";
pub(super) const DLQ_FORMAT: &str = "topology.topic.dlq.prefix.format";
pub(super) const DLQ_LABEL: &str = "topology.topic.dlq.label";
pub(super) const TRANSLATES: &str = "topology.translation.principal.enabled";
pub(super) const PROVIDER: &str = "topology.builder.access.control.class";
pub(super) const CONTROL_CENTER_TOPICS: [&str; 3] =
    ["confluent.monitoring.topic", "confluent.command.topic", "confluent.metrics.topic"];

/// The single-valued properties, with JulieOps' defaults.
const DEFAULTS: [(&str, &str); 13] = [
    (TOPIC_FORMAT, "default"),
    (PROJECT_FORMAT, "default"),
    (SEPARATOR, "."),
    (OPTIMIZED, "false"),
    (CONNECT_CREATES, "true"),
    (DLQ, "false"),
    (DLQ_FORMAT, "default"),
    (DLQ_LABEL, "dlq"),
    (TRANSLATES, "false"),
    (PROVIDER, "SimpleAclsProvider"),
    (CONTROL_CENTER_TOPICS[0], "_confluent-monitoring"),
    (CONTROL_CENTER_TOPICS[1], "_confluent-command"),
    (CONTROL_CENTER_TOPICS[2], "_confluent-metrics"),
];

const TOPIC_PREFIXES: &str = "topology.topic.managed.prefixes";
const GROUP_PREFIXES: &str = "topology.group.managed.prefixes";
const PRINCIPAL_PREFIXES: &str = "topology.service.accounts.managed.prefixes";
const DLQ_ALLOWED: &str = "topology.dlq.topics.allow.list";
const DLQ_DENIED: &str = "topology.dlq.topics.deny.list";
/// The properties that are lists, written as `KEY.0`, `KEY.1` and so on.
const LISTS: [&str; 5] = [TOPIC_PREFIXES, GROUP_PREFIXES, PRINCIPAL_PREFIXES, DLQ_ALLOWED, DLQ_DENIED];

/// The properties that affect topics and ACLs.
#[derive(Debug, Default)]
pub(super) struct Properties(BTreeMap<String, String>);

impl Properties {
    /// Whether a document is a result of [`parse`], or a YAML file with the same keys.
    pub(super) fn is_properties_file(document: &Node) -> bool {
        let Kind::Map(entries) = &document.kind else { return false };
        entries.iter().any(|(key, _)| [ROOT, "topology.", "julie."].iter().any(|start| key.text.starts_with(start)))
    }

    /// Adds the properties of a file, which override earlier ones.
    pub(super) fn add(&mut self, document: &Node, draft: &mut Draft) {
        let properties = document.get(ROOT).unwrap_or(document).clone();
        for (key, node) in Section::of("the properties", properties, draft).into_entries() {
            let is_used = DEFAULTS.iter().any(|(known, _)| *known == key.text)
                || LISTS.iter().any(|list| key.text.starts_with(list));
            let what = format!("`{}`", key.text);
            match node.part() {
                _ if !is_used => draft.skip(key.place, &what, "", "it configures JulieOps itself"),
                Ok(value) => drop(self.0.insert(key.text, value)),
                Err(why) => draft.unresolved(key.place, &what, "", &why),
            }
        }
    }

    pub(super) fn get(&self, key: &str) -> &str {
        let default = || DEFAULTS.iter().find(|(known, _)| *known == key).map(|(_, default)| *default);
        self.0.get(key).map(String::as_str).or_else(default).expect("every property that is read has a default")
    }

    pub(super) fn is_on(&self, key: &str) -> bool {
        ["true", "yes", "on"].iter().any(|word| self.get(key).eq_ignore_ascii_case(word))
    }

    pub(super) fn manages_topic(&self, name: &str) -> bool {
        self.has_prefix(TOPIC_PREFIXES, name)
    }

    pub(super) fn manages_acl(&self, acl: &Acl) -> bool {
        let name = &acl.right.name;
        self.has_prefix(PRINCIPAL_PREFIXES, &acl.principal)
            && match acl.right.resource {
                Resource::Topic if name != "*" => self.manages_topic(name),
                Resource::Group if name != "*" => self.has_prefix(GROUP_PREFIXES, name),
                _ => true,
            }
    }

    /// Whether JulieOps generates a dead-letter topic for this topic, or why that is not known.
    pub(super) fn has_dlq(&self, topic: &str) -> Result<bool, String> {
        let matches = |key| {
            self.list(key).try_fold(false, |found, pattern| match regex_lite::Regex::new(&format!("^(?:{pattern})$")) {
                Ok(regex) => Ok(found || regex.is_match(topic)),
                Err(_) => Err(format!("the import does not support the regular expression `{pattern}`")),
            })
        };
        Ok(self.is_on(DLQ)
            && (self.list(DLQ_ALLOWED).next().is_none() || matches(DLQ_ALLOWED)?)
            && !matches(DLQ_DENIED)?)
    }

    fn has_prefix(&self, key: &str, name: &str) -> bool {
        self.list(key).next().is_none() || self.list(key).any(|prefix| name.starts_with(prefix))
    }

    fn list(&self, key: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(known, _)| known.starts_with(key)).map(|(_, value)| value.as_str())
    }
}

/// Parses a properties file.
pub(in crate::convert) fn parse(file: FileId, text: &str) -> Node {
    let entries = crate::convert::properties::parse(file, text).into_iter();
    let entries = entries.map(|(key, value)| (key.clone(), Node::word(key.place, value))).collect();
    let place = crate::convert::start(file);
    let root = (Key { place, text: ROOT.to_owned() }, Node { place, kind: Kind::Map(entries) });
    Node { place, kind: Kind::Map(vec![root]) }
}
