//! Makes a new link wait if ACLs hide the changelog of a store downstream from its service.
//!
//! The service cannot tell whether such a link repeats records, or whether `plan` has checked it. A derived ACL is the
//! exception: only `apply` and `migrate` grant it, so a link that needs a new one has been checked.

use std::fmt;

use super::history::reached_in;
use super::{FlowRecord, History, Link};

/// A new link upstream of a store whose record was not found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unchecked {
    /// A changelog of that store, by its name on the cluster.
    pub changelog: String,
    /// The link.
    pub link: Link,
}

impl FlowRecord {
    /// The links that `earlier`, the last flow of this group, lacks, and whose offsets no tool has chosen.
    pub(super) fn unchecked(&self, earlier: &Self, history: &History) -> Vec<Unchecked> {
        let is_new = |link: &&Link| {
            let offsets = self.metadata_in(&link.input, history);
            let needs_new_acl = offsets.is_empty() || !earlier.sinks.contains(&link.output);
            // The offsets of an earlier release do not show its links.
            let has_other_links = !earlier.links.is_empty() || offsets.iter().any(|it| self.extends(&link.input, it));
            let is_checked = self.has_derived_acls && needs_new_acl;
            (offsets.is_empty() || has_other_links)
                && !(is_checked
                    || self.has_run(link, earlier, history)
                    || self.has_chosen_offsets(&link.input, history))
        };
        let mut found = Vec::new();
        for link in self.own_links().filter(is_new) {
            let stores = self.downstream_stores.iter().filter(|(sink, _)| *sink == link.output);
            let changelogs = stores.map(|(_, changelog)| format!("{}{changelog}", self.prefix));
            let unknown = changelogs.filter(|changelog| !history.records.contains_key(changelog));
            found.extend(unknown.map(|changelog| Unchecked { changelog, link: link.clone() }));
        }
        found
    }

    /// Whether this flow has a path from a source to a store downstream that the metadata of an offset in that source
    /// does not list.
    pub fn extends(&self, source: &str, metadata: &str) -> bool {
        let Some(list) = reached_in(metadata) else { return false };
        let feeds_store = |link: &&Link| self.downstream_stores.iter().any(|(sink, _)| *sink == link.output);
        let mut links = self.own_links().filter(|link| link.input == source).filter(feeds_store);
        links.any(|link| !self.is_listed(&link.output, std::slice::from_ref(&list)))
    }
}

impl fmt::Display for Unchecked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { changelog, link: Link { input, output, .. } } = self;
        write!(
            f,
            "its new path from topic `{input}` to `{output}` may repeat records in a state store, which it cannot check \
             without reading changelog `{changelog}`"
        )
    }
}
