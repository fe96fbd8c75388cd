//! Selects the topics and subjects to import, by the user's patterns and by the tools that manage them.

use std::collections::{BTreeMap, BTreeSet};

use glob::Pattern;

use super::FoundTopic;
use super::catalog::Catalog;
use super::tools::Tools;
use crate::internal::ir::subject_context;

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
