//! Records in an export what `topology apply` manages, so that the next export can find the changes.
//!
//! An export that creates no topics does not otherwise list them. The inventory is written as comments, so a change to
//! it does not restart any service.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::access;
use topology::internal::ir::{Cluster, Environment, Registry, Topology};

use super::Flows;
use crate::resources::{Resources, SubjectSpec, TopicSpec};
use crate::{File, name};

/// The start of each line, with the version of the format. Lines of another version are ignored.
pub(super) const MARKER: &str = "# inventory.v1 ";

/// The cluster and registry resources that an export records.
#[derive(Debug, Default)]
pub(crate) struct Inventory {
    /// The partition count of each topic; empty if the export lists no topics.
    pub(crate) partitions: BTreeMap<String, u32>,
    /// A hash of the addresses, topics, subjects and `access`; `None` if the export has none.
    pub(crate) digest: Option<u32>,
    /// Only [`read`](Self::read) sets them, because every export records its flows.
    pub(crate) flows: Flows,
}

impl Inventory {
    pub(crate) fn of(topology: &Topology, environment: &Environment, resources: &Resources) -> Self {
        let partitions = resources.topics.iter().map(|topic| (topic.name.clone(), topic.partitions)).collect_map();
        let facts: Vec<String> = facts(topology, environment, resources).into_iter().collect();
        Self { partitions, digest: Some(name::hash(&facts.join("\n"))), flows: Flows::default() }
    }

    /// Reads the comments that [`Self::comment`] has written. Exports of release 0.2.0-beta have no such comments.
    pub(crate) fn read<'a>(files: impl IntoIterator<Item = &'a File>) -> Self {
        let mut inventory = Self::default();
        let lines = files.into_iter().flat_map(|file| file.text.lines());
        for entry in lines.filter_map(|line| line.strip_prefix(MARKER)) {
            if let Some(digest) = entry.strip_prefix("digest ") {
                inventory.digest = u32::from_str_radix(digest, 16).ok();
            } else if let Some((topic, count)) = entry.strip_prefix("topic ").and_then(|rest| rest.split_once(' '))
                && let Ok(count) = count.parse()
            {
                inventory.partitions.insert(topic.to_owned(), count);
            } else {
                inventory.flows.add(entry);
            }
        }
        inventory
    }

    /// The comment lines to append to a YAML file or a unit. Topic names need no escaping.
    pub(crate) fn comment(&self) -> String {
        let mut text = "# The next export reads these lines to find the steps of an upgrade.\n".to_owned();
        text.extend(self.digest.map(|digest| format!("{MARKER}digest {digest:08x}\n")));
        text.extend(self.partitions.iter().map(|(topic, count)| format!("{MARKER}topic {topic} {count}\n")));
        text
    }
}

/// The inputs of the digest: what `topology apply` manages, and where. No secrets: a short hash would not protect them.
fn facts(topology: &Topology, environment: &Environment, resources: &Resources) -> BTreeSet<String> {
    let mut facts = BTreeSet::new();
    if let Cluster::External(cluster) = &environment.cluster {
        facts.insert(format!("cluster {}", cluster.bootstrap_servers.value.join(",")));
    }
    if let Registry::External { url, .. } = &environment.registry {
        facts.insert(format!("registry {}", url.value.split('?').next().unwrap_or_default()));
    }
    for TopicSpec { name, partitions, replication_factor, config } in &resources.topics {
        facts.insert(format!("topic {name} {partitions} {replication_factor} {config:?}"));
    }
    for topic in topology.managed_topics().filter(|topic| topic.protected) {
        facts.insert(format!("protected {}", topic.name));
    }
    for (name, SubjectSpec { config, version }) in &resources.subjects {
        facts.insert(format!("subject {name} {version}"));
        facts.extend(config.iter().map(|config| format!("config {name} {config}")));
    }
    let Some(section) = &topology.access else { return facts };
    facts.extend(access::declared(topology).iter().map(|declared| format!("acl {}", declared.acl)));
    facts.extend(section.quotas.iter().map(|quota| format!("quota {:?}", quota.value)));
    for user in &section.users {
        facts.insert(format!("user {} {:?} {:?}", user.name.value.as_str(), user.credentials, user.revision));
    }
    facts
}
