//! Follows records from topic to topic through chained processors.
//!
//! A lookup in a table does not link the table's topic to a sink, because its rows produce no results of their own.

use std::collections::{BTreeMap, BTreeSet};

use super::identity::topic_names;
use crate::ir::{Gives, Join, Operation, Processor, Service, Topic, TopicId, Topology};
use crate::name::TopicName;

/// A pair of topics, of which a processor derives the second from the first.
#[derive(Clone, Copy)]
pub(super) struct Link<'t> {
    pub(super) input: &'t Topic,
    pub(super) output: &'t Topic,
    pub(super) service: &'t Service,
}

/// The neighbours of each topic in one direction. Topics are identified by name, so that one graph can have the links of
/// two revisions.
pub(super) struct TopicGraph<'t>(BTreeMap<&'t str, Vec<&'t str>>);

pub(super) fn links(topology: &Topology) -> Vec<Link<'_>> {
    let mut links = Vec::new();
    for (service, processor) in topology.processors() {
        for (stage, sources) in processor.flow.iter().zip(record_sources(processor)) {
            for output in stage.operation.sinks().iter().map(|topic| &topology[topic.value]) {
                links.extend(sources.iter().map(|input| Link { input: &topology[*input], output, service }));
            }
        }
    }
    links
}

/// For each stage, the topics whose records it processes.
pub(super) fn record_sources(processor: &Processor) -> Vec<BTreeSet<TopicId>> {
    let gives = processor.gives();
    let mut all: Vec<BTreeSet<TopicId>> = Vec::with_capacity(processor.flow.len());
    for stage in &processor.flow {
        let is_lookup = matches!(stage.operation, Operation::Join(Join { within: None, .. }))
            && stage.inputs.first().is_some_and(|left| gives[left.value.0] == Gives::Records);
        let inputs = stage.inputs.iter().take(if is_lookup { 1 } else { usize::MAX });
        let own = stage.operation.source().filter(|_| !matches!(stage.operation, Operation::Global { .. }));
        let sources =
            inputs.flat_map(|input| &all[input.value.0]).copied().chain(own.map(|topic| topic.value)).collect();
        all.push(sources);
    }
    all
}

/// The current and the earlier name of a topic, as a [`TopicGraph`] has them.
pub(super) fn names(topic: &Topic) -> impl Iterator<Item = &str> {
    topic_names(topic).map(TopicName::as_str)
}

impl<'t> TopicGraph<'t> {
    /// The graph that leads from each topic to the topics that it is derived from.
    pub(super) fn upstream(links: impl IntoIterator<Item = Link<'t>>) -> Self {
        Self::of(links.into_iter().map(|link| (link.output, link.input)))
    }

    /// The graph that leads from each topic to the topics that are derived from it.
    pub(super) fn downstream(links: impl IntoIterator<Item = Link<'t>>) -> Self {
        Self::of(links.into_iter().map(|link| (link.input, link.output)))
    }

    fn of(edges: impl Iterator<Item = (&'t Topic, &'t Topic)>) -> Self {
        let mut neighbours: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (from, to) in edges {
            names(from).for_each(|name| neighbours.entry(name).or_default().extend(names(to)));
        }
        Self(neighbours)
    }

    /// These topics, and all topics that they lead to.
    pub(super) fn reachable<'a>(&'a self, topics: impl IntoIterator<Item = &'a str>) -> BTreeSet<&'a str> {
        let (mut seen, mut open) = (BTreeSet::new(), Vec::from_iter(topics));
        while let Some(topic) = open.pop() {
            if seen.insert(topic) {
                open.extend(self.0.get(topic).into_iter().flatten().copied());
            }
        }
        seen
    }
}
