//! The key schemas that are written as plain JSON.
//!
//! A flow writes a key to its internal topics as the declared topics have it, or the two would not be co-partitioned.
//! The framing therefore belongs to the key schema, and `lint` requires the topics of one schema to agree.

use serde_json::Value;

use super::{Payload, Side, Topic, Topology};

/// The keywords of a property that decide how its values are written.
const ENCODING_KEYWORDS: [&str; 3] = ["type", "x-topology-type", "x-topology-scale"];

impl Topology {
    /// Whether keys of this type are plain JSON, because a topic with `key_framing: none` has them.
    pub fn is_plain_key(&self, key: Payload) -> bool {
        self.topic_with_plain_key(key).is_some()
    }

    pub(crate) fn topic_with_plain_key(&self, key: Payload) -> Option<&Topic> {
        let Payload::Schema(schema) = key else { return None };
        self.topics.iter().find(|topic| {
            topic.is_unframed(Side::Key)
                && matches!(topic.key.value, Payload::Schema(own) if self[own].source == self[schema].source)
        })
    }

    /// The name and the encoding of each property of a plain key, in order; `None` unless all are required scalars.
    /// State identities store this text, so it must not change.
    pub(crate) fn key_columns(&self, key: Payload) -> Option<String> {
        let Payload::Schema(schema) = self.topic_with_plain_key(key)?.key.value else { return None };
        let root: Value = serde_json::from_str(&self[schema].document.source().text).ok()?;
        let required = root["required"].as_array().filter(|_| !root["additionalProperties"].is_object())?;
        let columns = root["properties"].as_object()?.iter().map(|(name, property)| {
            let is_scalar = matches!(property["type"].as_str()?, "string" | "integer" | "number" | "boolean");
            let encoding = ENCODING_KEYWORDS.map(|keyword| property[keyword].to_string()).join(" ");
            (is_scalar && required.iter().any(|it| it.as_str() == Some(name))).then(|| format!("{name}: {encoding};"))
        });
        columns.collect()
    }
}
