//! Follows records from topic to topic through chained processors.

use std::collections::{BTreeMap, BTreeSet};

use super::Link;

/// The neighbours of each topic in one direction. Topics are identified by name, so that one graph can have the links of
/// two revisions.
#[derive(Debug)]
pub struct TopicGraph<'l>(BTreeMap<&'l str, Vec<&'l str>>);

impl<'l> TopicGraph<'l> {
    /// The graph that leads from each topic to the topics that it is derived from.
    pub fn upstream(links: impl IntoIterator<Item = &'l Link>) -> Self {
        Self::of(links.into_iter().map(|link| (&link.output, &link.input)))
    }

    /// The graph that leads from each topic to the topics that are derived from it.
    pub fn downstream(links: impl IntoIterator<Item = &'l Link>) -> Self {
        Self::of(links.into_iter().map(|link| (&link.input, &link.output)))
    }

    /// These topics, and all topics that they lead to.
    pub fn reachable<'a>(&'a self, topics: impl IntoIterator<Item = &'a str>) -> BTreeSet<&'a str> {
        let (mut seen, mut open) = (BTreeSet::new(), Vec::from_iter(topics));
        while let Some(topic) = open.pop() {
            if seen.insert(topic) {
                open.extend(self.0.get(topic).into_iter().flatten().copied());
            }
        }
        seen
    }

    fn of(edges: impl Iterator<Item = (&'l String, &'l String)>) -> Self {
        let mut neighbours: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (from, to) in edges {
            neighbours.entry(from).or_default().push(to);
        }
        Self(neighbours)
    }
}
