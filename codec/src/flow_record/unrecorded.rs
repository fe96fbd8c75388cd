//! Makes a new link wait until every store downstream has it in its flow record.
//!
//! A stateless processor has no record, and its offsets expire. If a link could come and go while the processor of a
//! store is not redeployed, nothing would show that the store includes its records, and a later edit could repeat them.

use std::fmt;

use super::{FlowRecord, Link, TopicGraph};

/// A link upstream of a store whose record lacks it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unrecorded {
    /// The processor of the store.
    pub service: String,
    /// The link.
    pub link: Link,
}

impl FlowRecord {
    /// The links of this flow that `reader`, the last flow of any group, has yet to record.
    pub(super) fn unrecorded_by(&self, reader: &Self, has_run: impl Fn(&Link) -> bool) -> Vec<Unrecorded> {
        let (reader, upstream) = (self.with_current_names(reader), TopicGraph::upstream(&self.links));
        let is_read_in = |group: &str, topic: &str| self.links.iter().any(|it| it.group == group && it.input == topic);
        let sources = reader.stage_sources.iter().map(|(_, topic)| topic.as_str());
        let feeding = upstream.reachable(sources.filter(|topic| is_read_in(&reader.group, topic)));
        // A record that is too long has no links.
        if reader.group == self.group || reader.links.is_empty() {
            return Vec::new();
        }
        let is_recorded =
            |link: &Link| link.is_in(&reader.links) || (link.is_in(&reader.former_links) && has_run(link));
        let links = self.own_links().filter(|link| feeding.contains(link.output.as_str()) && !is_recorded(link));
        links.map(|link| Unrecorded { service: reader.service.clone(), link: link.clone() }).collect()
    }
}

impl Unrecorded {
    pub(super) fn remedy(&self) -> String {
        let service = &self.service;
        format!(
            "run `topology migrate`, or deploy `{service}` with the same manifest. If it is stateless now, delete its \
             changelogs with `topology apply --delete`"
        )
    }
}

impl fmt::Display for Unrecorded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { service, link: Link { input, output, .. } } = self;
        write!(
            f,
            "its path from topic `{input}` to `{output}` reaches the state of `{service}`, which has not been deployed with \
             that path and could not detect a later edit that repeats its records"
        )
    }
}
