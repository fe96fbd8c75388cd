//! Whether the generated types of a JSON Schema follow its defaults and tags.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::source::Location;

/// The value of `defaults.schemas.json_types`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum JsonTypeStyle {
    /// Properties have their defaults, and a tag selects and names its branch.
    Annotated,
    /// Only the structure counts, and branches are numbered.
    #[default]
    Structural,
}

/// The style of each type of a schema.
#[derive(Clone, Debug, Default)]
pub(crate) struct JsonTyping {
    pub(crate) style: JsonTypeStyle,
    /// The types that occur in keys. They stay structural, because a default would change the bytes of a key, and so its
    /// partition.
    pub(crate) key_types: Arc<BTreeSet<Location>>,
}

impl JsonTyping {
    /// Whether the type that is defined at this location is annotated.
    pub(crate) fn is_annotated(&self, location: Option<Location>) -> bool {
        self.style == JsonTypeStyle::Annotated && location.is_some_and(|location| !self.key_types.contains(&location))
    }
}
