//! The tool-independent result of a conversion, and the items that a manifest cannot express.
//!
//! The module of each tool knows only that tool's format. This module decides what a manifest accepts, once for all
//! tools.

use std::collections::{BTreeMap, BTreeSet};

use schema::Format;

use super::acls::Rule;
use super::connectors::Drafted;
use super::node::{Kind, Node, Settings};
use super::number::whole;
use crate::import::{Found, FoundService, FoundTopic};
use crate::kafka::topic_config;
use crate::lint;
use crate::name::{GroupId, ServiceName, TopicName};
use crate::source::Location;

/// An item that is not converted.
#[derive(Clone, Debug)]
pub(super) struct Omission {
    pub(super) place: Location,
    pub(super) what: String,
    pub(super) of: String,
    pub(super) why: String,
}

/// Where the manifest marks an unresolved value.
#[derive(Clone, Debug)]
pub(super) enum Slot {
    /// A key of a topic.
    Field(String, &'static str),
    /// A Kafka setting of a topic.
    Setting(String, String),
    /// The value needs no marker of its own: lint already rejects a topic name with a placeholder, and `defaults` marks
    /// the partition and replica counts that use the broker default.
    Implicit,
    /// An entry of `access.acls`.
    Acl,
    /// The address of the cluster.
    Cluster,
    /// A line at the end of the manifest.
    Other,
}

/// The declarations that have been read so far.
#[derive(Debug, Default)]
pub(super) struct Draft {
    pub(super) found: Found,
    pub(super) acls: Vec<Rule>,
    pub(super) connectors: Vec<Drafted>,
    pub(super) omissions: Vec<Omission>,
    pub(super) unresolved: Vec<(Slot, Omission)>,
    pub(super) schemas: Vec<DeclaredSubject>,
    /// The topic names, keyed by their spelling in Kafka's metrics, where `.` becomes `_`. Used to detect collisions.
    topics: BTreeMap<String, String>,
    /// For each key that assigns resources to a cluster, the cluster names seen so far.
    clusters: BTreeMap<&'static str, BTreeSet<String>>,
}

/// A topic as a file declares it.
#[derive(Debug)]
pub(super) struct Declared {
    /// The declaration in the file, for messages.
    pub(super) of: String,
    pub(super) place: Location,
    pub(super) name: String,
    pub(super) partitions: Option<Node>,
    pub(super) replication_factor: Option<Node>,
    pub(super) config: Settings,
}

/// A schema as a file declares it.
#[derive(Debug)]
pub(super) struct DeclaredSubject {
    pub(super) place: Location,
    pub(super) name: String,
    pub(super) format: Result<Format, String>,
    pub(super) text: Text,
    /// The schema references: each name with its subject.
    pub(super) references: Vec<(String, String)>,
    /// The subject's settings, named by the keys that a schema declaration has in the manifest.
    pub(super) settings: Vec<(String, String)>,
}

#[derive(Debug)]
pub(super) enum Text {
    Written(String),
    /// A path relative to the directory of the declaring file.
    File(String),
    /// The text is unknown, for the given reason.
    Unknown(String),
}

impl Draft {
    /// Records a skipped item whose omission has no effect on the cluster. `of` is the declaration that contains it.
    pub(super) fn skip(&mut self, place: Location, what: &str, of: &str, why: &str) {
        let [what, of, why] = [what, of, why].map(str::to_owned);
        self.omissions.push(Omission { place, what, of, why });
    }

    /// Records an unreadable value that has no position in the manifest.
    pub(super) fn unresolved(&mut self, place: Location, what: &str, of: &str, why: &str) {
        self.mark(Slot::Other, place, (what, of), why);
    }

    /// Records an unreadable value, and the position where the manifest marks it.
    pub(super) fn mark(&mut self, slot: Slot, place: Location, (what, of): (&str, &str), why: &str) {
        let [what, of, why] = [what, of, why].map(str::to_owned);
        self.unresolved.push((slot, Omission { place, what, of, why }));
    }

    /// Records that `key` assigns a resource to the cluster `name`. A second cluster is reported as unresolved, because
    /// a single manifest would give each cluster the ACLs of the other.
    pub(super) fn cluster(&mut self, place: Location, key: &'static str, name: &str) {
        let known = self.clusters.entry(key).or_default();
        let other = known.first().cloned();
        if let Some(other) = other.filter(|_| !known.contains(name)) {
            let why = format!("these files describe several clusters ({other}; {name}); import each separately");
            self.unresolved(place, &format!("`{key}`"), "", &why);
        }
        self.clusters.entry(key).or_default().insert(name.to_owned());
    }

    /// Adds a topic that a file provisions. A second declaration must equal the first.
    pub(super) fn topic(&mut self, topic: &Declared) -> Option<&mut FoundTopic> {
        for (key, count) in [("partitions", &topic.partitions), ("replication_factor", &topic.replication_factor)] {
            let is_default = count.as_ref().is_none_or(|count| count.as_text().and_then(whole) == Some(-1));
            if is_default && !lint::is_internal(&topic.name) && topic.name.parse::<TopicName>().is_ok() {
                self.mark(Slot::Implicit, topic.place, (&format!("`{key}`"), &topic.of), "it uses the broker default");
            }
        }
        self.add(topic, |known, new| {
            (known.partitions, known.replication_factor, &known.config)
                == (new.partitions, new.replication_factor, &new.config)
        })
    }

    /// Adds a topic that a file describes in part. Descriptions are merged, but must not contradict each other.
    pub(super) fn described_topic(&mut self, topic: &Declared) -> Option<&mut FoundTopic> {
        self.add(topic, |known, new| {
            let merge = |known: &mut u32, new: u32| {
                *known = if *known == 0 { new } else { *known };
                new == 0 || new == *known
            };
            merge(&mut known.partitions, new.partitions)
                && merge(&mut known.replication_factor, new.replication_factor)
                && new.config.into_iter().all(|(key, value)| *known.config.entry(key).or_insert(value.clone()) == value)
        })
    }

    /// Adds a topic. If the topic is already declared, `merge` combines the two declarations and returns whether they
    /// agree.
    fn add(&mut self, topic: &Declared, merge: fn(&mut FoundTopic, FoundTopic) -> bool) -> Option<&mut FoundTopic> {
        if !self.admits(topic) {
            return None;
        }
        let found = FoundTopic {
            partitions: self.count(topic, "partitions", topic.partitions.as_ref(), i32::MAX.into()),
            replication_factor: self.count(
                topic,
                "replication_factor",
                topic.replication_factor.as_ref(),
                i16::MAX.into(),
            ),
            config: self.config(topic),
            ..FoundTopic::default()
        };
        match self.found.topics.get_mut(&topic.name) {
            None => drop(self.found.topics.insert(topic.name.clone(), found)),
            Some(known) => {
                if !merge(known, found) {
                    let why = format!("topic `{}` is already declared with other values", topic.name);
                    self.unresolved(topic.place, &topic.of, "", &why);
                }
            }
        }
        self.found.topics.get_mut(&topic.name)
    }

    /// Adds a service, or merges it with its declaration in another file.
    pub(super) fn service(&mut self, place: Location, mut service: FoundService) {
        let of = format!("service `{}`", service.name);
        if let Err(error) = service.name.parse::<ServiceName>() {
            return self.skip(place, &of, "", &format!("its name {error}"));
        }
        // Every generated project already has crates with these names, so a service cannot use them.
        if ["events", "runtime", "codec"].contains(&service.name.as_str()) {
            service.name += "-service";
        }
        if let Some(Err(error)) = service.group.as_ref().map(|group| group.parse::<GroupId>()) {
            self.skip(place, "the consumer group", &of, &format!("its name {error}"));
            service.group = None;
        }
        match self.found.services.iter_mut().find(|known| known.name == service.name) {
            Some(known) => known.merge(service),
            None => self.found.services.push(service),
        }
    }

    /// Whether the manifest can declare a topic with this name. If not, the reason is recorded.
    fn admits(&mut self, Declared { of, place, name, .. }: &Declared) -> bool {
        if lint::is_internal(name) {
            self.skip(*place, of, "", "it is an internal topic of Kafka or of a schema registry");
            return false;
        }
        if let Err(error) = name.parse::<TopicName>() {
            let has_placeholder = name.contains('{') && name.replace(['$', '{', '}'], "").parse::<TopicName>().is_ok();
            if has_placeholder {
                self.mark(Slot::Implicit, *place, ("the name", of), &format!("`{name}` contains a placeholder"));
            } else {
                self.unresolved(*place, of, "", &format!("its name {error}"));
            }
            return has_placeholder;
        }
        let known = self.topics.entry(name.replace('.', "_")).or_insert_with(|| name.clone()).clone();
        if known != *name {
            let why = format!("its name collides with `{known}`, because Kafka's metrics treat `.` and `_` alike");
            self.unresolved(*place, of, "", &why);
        }
        known == *name
    }

    /// Parses a partition or replica count. Returns 0 if the count is the broker default or is unresolved.
    fn count(&mut self, topic: &Declared, key: &'static str, node: Option<&Node>, max: i64) -> u32 {
        let Some(node) = node else { return 0 };
        let count = node.part().and_then(|text| match whole(&text) {
            Some(-1) => Ok(0),
            count => count
                .filter(|count| (1..=max).contains(count))
                .and_then(|count| count.try_into().ok())
                .ok_or_else(|| format!("`{text}` is not an integer from 1 to {max}")),
        });
        count.unwrap_or_else(|why| {
            self.mark(Slot::Field(topic.name.clone(), key), node.place, (&format!("`{key}`"), &topic.of), &why);
            0
        })
    }

    /// The readable settings. Unknown settings are included, and lint reports them.
    fn config(&mut self, topic: &Declared) -> BTreeMap<String, String> {
        let mut config = BTreeMap::new();
        for (place, key, node) in topic.config.iter().filter(|(.., node)| !matches!(node.kind, Kind::Null)) {
            let what = (&*format!("`{key}`"), &*topic.of);
            match setting(key, node) {
                Ok(value) => {
                    let is_first = || !self.unresolved.iter().any(|(slot, _)| matches!(slot, Slot::Cluster));
                    if topic_config::needs_external_cluster(key, &value) && is_first() {
                        let why = "it needs an external cluster; set `bootstrap_servers` and delete this line";
                        self.mark(Slot::Cluster, *place, what, why);
                    }
                    config.insert(key.clone(), value);
                }
                Err(why) => self.mark(Slot::Setting(topic.name.clone(), key.clone()), *place, what, &why),
            }
        }
        config
    }
}

/// The value of a setting as Kafka writes it.
fn setting(key: &str, node: &Node) -> Result<String, String> {
    let value = match &node.kind {
        Kind::List(items) => items.iter().map(Node::part).collect::<Result<Vec<_>, _>>()?.join(","),
        _ => node.part()?,
    };
    let value = value.trim();
    let Some(why) = topic_config::rejection_reason(key, value) else { return Ok(value.to_owned()) };
    whole(value)
        .map(|number| number.to_string())
        .filter(|number| topic_config::rejection_reason(key, number).is_none())
        .ok_or(why)
}
