//! Selects the topics, subjects and ACLs to import, by the user's patterns and by the tools that manage them.

use std::collections::{BTreeMap, BTreeSet};

use glob::Pattern;

use super::catalog::Catalog;
use super::tools::Tools;
use super::{FoundAccess, FoundTopic};
use crate::internal::access::{self, Acl, Resource, Right};
use crate::internal::ir::{Trait, subject_context};

/// The patterns of `--include` and `--exclude`.
#[derive(Debug, Default)]
pub struct Patterns {
    /// What to import; everything if it is empty.
    pub include: Vec<Pattern>,
    /// What to skip, even if it is included.
    pub exclude: Vec<Pattern>,
}

/// Why a topic or a subject is not imported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    /// This tool manages it.
    Tool(&'static str),
    /// The patterns exclude it or its topic.
    Excluded,
    /// It is a subject without a topic, and matches no pattern of `--include`. A reference to it imports it.
    Unneeded,
}

/// The topics and the subjects that are not imported.
#[derive(Debug, Default)]
pub struct Omissions {
    /// The topics by name.
    pub topics: BTreeMap<String, Omission>,
    /// The subjects by name.
    pub subjects: BTreeMap<String, Omission>,
}

impl Patterns {
    /// Decides about every topic and subject. `applications` has the names of consumer groups and of manifests.
    pub fn omissions(
        &self,
        topics: &BTreeMap<String, FoundTopic>,
        catalog: &Catalog,
        applications: &BTreeSet<String>,
    ) -> Omissions {
        let tools = Tools::new(topics, applications);
        let mut omitted = Omissions::default();
        for name in topics.keys() {
            let why = self.omission(name, tools.of_topic(name), Omission::Excluded);
            omitted.topics.extend(why.map(|why| (name.clone(), why)));
        }
        for name in catalog.subjects.keys().filter(|name| catalog.latest(name).is_some()) {
            let why = match catalog.topic_of(name, |topic| topics.contains_key(topic)) {
                _ if matches(&self.exclude, name) => Some(Omission::Excluded),
                _ if self.names(name) => None,
                Some(topic) => omitted.topics.get(topic).copied(),
                None => self.omission(name, tools.of_subject(subject_context(name).1), Omission::Unneeded),
            };
            omitted.subjects.extend(why.map(|why| (name.clone(), why)));
        }
        omitted
    }

    /// Keeps the ACLs on the selected topics, and returns the number of the ACLs, users and quotas that it removes.
    ///
    /// The other ACLs, the user and the quotas of a principal are kept only if all its topics are selected, because
    /// another team may depend on them. Its denials are kept together with any of its ACLs.
    pub fn select_access(&self, topics: &BTreeSet<String>, access: &mut FoundAccess, acls: &mut Vec<Acl>) -> usize {
        let count = |access: &FoundAccess, acls: &[Acl]| acls.len() + access.users.len() + access.quotas.len();
        let before = count(access, acls);
        let is_topic = |acl: &Acl| acl.right.resource == Resource::Topic;
        let is_selected = |acl: &Acl| self.selects_topics_of(&acl.right, topics);
        let principals = |selected: bool| -> BTreeSet<String> {
            let allowing = acls.iter().filter(|acl| is_topic(acl) && !acl.is_denial && is_selected(acl) == selected);
            allowing.map(|acl| acl.principal.clone()).collect()
        };
        let (inside, outside) = (principals(true), principals(false));
        let is_own =
            |principal: &str| !outside.contains(principal) && (self.include.is_empty() || inside.contains(principal));
        acls.retain(|acl| {
            let is_kept = if is_topic(acl) { is_selected(acl) } else { is_own(&acl.principal) };
            is_kept || (acl.is_denial && inside.contains(&acl.principal))
        });
        access.users.retain(|name, _| is_own(&format!("User:{name}")));
        access.quotas.retain(|quota| match quota.clients.0.get(&Trait::User) {
            Some(Some(name)) => is_own(&format!("User:{name}")),
            _ => self.include.is_empty(),
        });
        before - count(access, acls)
    }

    /// Whether `--include` matches every topic that an ACL covers, and one of them is not excluded. A prefix without topics
    /// counts as a name.
    fn selects_topics_of(&self, right: &Right, topics: &BTreeSet<String>) -> bool {
        let selects = |name: &str| self.omission(name, None, Omission::Excluded).is_none();
        let prefix = match right.pattern {
            access::Pattern::Literal if right.name == "*" => "",
            access::Pattern::Literal => return selects(&right.name),
            access::Pattern::Prefixed => right.name.as_str(),
        };
        let covered: Vec<&String> =
            topics.range(prefix.to_owned()..).take_while(|name| name.starts_with(prefix)).collect();
        if covered.is_empty() {
            return selects(prefix);
        }
        let is_included = |name: &&String| self.include.is_empty() || matches(&self.include, name);
        covered.iter().all(is_included) && covered.iter().any(|name| selects(name))
    }

    fn omission(&self, name: &str, tool: Option<&'static str>, not_included: Omission) -> Option<Omission> {
        if matches(&self.exclude, name) {
            Some(Omission::Excluded)
        } else if !self.include.is_empty() && !matches(&self.include, name) {
            Some(not_included)
        } else {
            tool.filter(|_| !self.names(name)).map(Omission::Tool)
        }
    }

    /// Whether `--include` has the exact name, which overrides the evidence of a tool.
    fn names(&self, name: &str) -> bool {
        self.include.iter().any(|pattern| pattern.as_str() == name)
    }
}

fn matches(patterns: &[Pattern], name: &str) -> bool {
    patterns.iter().any(|pattern| pattern.matches(name))
}
