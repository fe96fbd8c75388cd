//! Writes known services as producers and consumers, and suppresses the findings that missing services would cause.

use std::collections::BTreeSet;

use super::{Found, FoundService};
use crate::yaml::Yaml;

impl FoundService {
    /// Merges another declaration of the same service.
    pub(crate) fn merge(&mut self, other: Self) {
        for (known, more) in [(&mut self.reads, other.reads), (&mut self.writes, other.writes)] {
            let new: Vec<String> = more.into_iter().filter(|topic| !known.contains(topic)).collect();
            known.extend(new);
        }
        self.group = self.group.take().or(other.group);
        self.doc = self.doc.take().or(other.doc);
    }

    fn entry(&self) -> (String, Yaml) {
        let doc = self.doc.iter().map(|doc| ("doc".to_owned(), Yaml::text(&**doc)));
        let mut fields: Vec<(String, Yaml)> = doc.collect();
        let topics = if self.reads.is_empty() { &self.writes } else { &self.reads };
        fields.push(("topics".to_owned(), Yaml::List(topics.iter().map(Yaml::text).collect())));
        if !self.reads.is_empty() && !self.writes.is_empty() {
            fields.push(("produces".to_owned(), Yaml::List(self.writes.iter().map(Yaml::text).collect())));
        }
        fields.extend(self.group.as_ref().map(|group| ("group".to_owned(), Yaml::text(&**group))));
        (self.name.clone(), Yaml::Map(fields))
    }
}

/// The entries of `producers` and of `consumers`.
pub(super) fn entries(services: &[FoundService]) -> [Vec<(String, Yaml)>; 2] {
    let (consumers, producers): (Vec<_>, Vec<_>) = services.iter().partition(|service| !service.reads.is_empty());
    [producers, consumers].map(|services| services.into_iter().map(FoundService::entry).collect())
}

/// The lint codes to suppress, each with its reason, because the producers or consumers of some topics are not in the
/// manifest. `connectors` has the topics that each connector reads and writes.
pub(super) fn allowances(
    found: &Found,
    connectors: impl Iterator<Item = [Vec<String>; 2]>,
) -> Vec<(&'static str, &'static str)> {
    let (mut read, mut written) = (BTreeSet::new(), BTreeSet::new());
    let services = found.services.iter().map(|service| [service.reads.clone(), service.writes.clone()]);
    for [reads, writes] in services.chain(connectors) {
        read.extend(reads);
        written.extend(writes);
    }
    if read.is_empty() && written.is_empty() {
        return Vec::new();
    }
    let uses = found.topics.keys().map(|topic| (read.contains(topic), written.contains(topic)));
    let uses: Vec<(bool, bool)> = uses.collect();
    let codes = [
        ((false, false), "topic::unused", "the services are not in this manifest yet"),
        ((true, false), "topic::no-producer", "the producers are not in this manifest yet"),
        ((false, true), "topic::no-consumer", "the consumers are not in this manifest yet"),
    ];
    codes.into_iter().filter(|(use_, ..)| uses.contains(use_)).map(|(_, code, why)| (code, why)).collect()
}
