//! Whether keys and values have a schema id, or are plain JSON.

use super::{Side, Topic, Topology};
use crate::source::Location;

impl Topology {
    /// Whether a topic's keys or values are plain JSON, without the magic byte and a schema id.
    pub fn is_unframed(&self, topic: &Topic, side: Side) -> bool {
        self.unframed(topic, side).is_some()
    }

    /// The location of a topic's `key_framing: none` or `framing: none`.
    pub fn unframed(&self, topic: &Topic, side: Side) -> Option<Location> {
        if side == Side::Value {
            return topic.unframed;
        }
        self.extensions.unframed_keys.get(topic.name.as_str().strip_prefix(self.prefix_of(topic))?).copied()
    }
}

impl Side {
    /// The manifest key that sets the framing of this side.
    pub(crate) fn framing_key(self) -> &'static str {
        if self == Self::Key { "key_framing" } else { "framing" }
    }
}
