//! Values that an import could not read, which the manifest marks with the YAML tag `!unresolved`.
//!
//! `apply` resets what a manifest omits, so omitting such a value would change the cluster. The tag is a lint error
//! anywhere, and no command accepts the manifest until every tag is replaced or removed.

use std::collections::BTreeMap;

use crate::yaml::Yaml;

/// The placeholder key for topic settings whose names are unknown.
pub(crate) const OTHER_SETTINGS: &str = "other-settings";

/// The unresolved values of an import, by their position in the manifest. Each string is the content of a tag.
#[derive(Debug, Default)]
pub(crate) struct Gaps {
    /// Values of topics, by topic name.
    pub(crate) topics: BTreeMap<String, TopicGaps>,
    /// Entries of `access.acls`.
    pub(crate) acls: Vec<String>,
    /// Unresolved items that have no position in the manifest. They are listed at its end.
    pub(crate) others: Vec<String>,
    /// Why the topics need an external cluster, whose address the files do not give.
    pub(crate) cluster: Option<String>,
}

/// The unresolved values of a topic. If a count in its `FoundTopic` is 0 but is not listed here, the topic uses the
/// broker default.
#[derive(Debug, Default)]
pub(crate) struct TopicGaps {
    /// The unresolved fields, by manifest key.
    pub(crate) fields: BTreeMap<&'static str, String>,
    /// The unresolved settings, by Kafka config name.
    pub(crate) settings: BTreeMap<String, String>,
}

impl TopicGaps {
    /// Replaces or adds the fields of a topic that are unresolved.
    pub(super) fn mark(&self, fields: &mut Vec<(String, Yaml)>) {
        let mut settings: Vec<_> =
            self.settings.iter().map(|(key, why)| (key.clone(), Yaml::unresolved(why))).collect();
        match fields.iter_mut().find(|(key, _)| key == "config") {
            Some((_, Yaml::Map(known))) => known.append(&mut settings),
            _ => fields.extend((!settings.is_empty()).then(|| ("config".to_owned(), Yaml::Map(settings)))),
        }
        for (key, why) in &self.fields {
            match fields.iter_mut().find(|(known, _)| known == key) {
                Some((_, value)) => *value = Yaml::unresolved(why),
                None => fields.push(((*key).to_owned(), Yaml::unresolved(why))),
            }
        }
    }
}
