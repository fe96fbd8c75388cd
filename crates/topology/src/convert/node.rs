//! One tree type for YAML, JSON and evaluated HCL.
//!
//! The converters read it through [`Section`], a mapping in which every key is either consumed or reported as skipped.
//! A value of the wrong type is marked as unresolved.

use serde_json::Value;

use super::draft::Draft;
use crate::source::Location;
use crate::syntax;

/// A value with its location.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) place: Location,
    pub(super) kind: Kind,
}

#[derive(Clone, Debug)]
pub(super) enum Kind {
    Null,
    Word {
        text: String,
        /// Whether the scalar is unquoted. An unquoted `true` or `12` converts to a JSON boolean or number, not to a
        /// string.
        is_plain: bool,
    },
    List(Vec<Node>),
    Map(Vec<(Key, Node)>),
    /// A value that is not known, with the reason.
    Unknown(String),
}

/// A string from a file, or the reason why it cannot be read.
pub(super) type Part = Result<String, String>;

/// The settings of a topic: the location, name and value of each.
pub(super) type Settings = Vec<(Location, String, Node)>;

/// A placeholder entry of [`Settings`], for settings whose names could not be read.
pub(super) fn unknown_settings(place: Location, why: String) -> (Location, String, Node) {
    (place, crate::import::OTHER_SETTINGS.to_owned(), Node { place, kind: Kind::Unknown(why) })
}

#[derive(Clone, Debug)]
pub(super) struct Key {
    pub(super) place: Location,
    pub(super) text: String,
}

impl Node {
    /// Converts a YAML value, and resolves its aliases.
    pub(super) fn of(value: syntax::Value<'_>) -> Self {
        let place = value.alias().unwrap_or(value.location());
        let kind = match value.kind() {
            syntax::Kind::Null | syntax::Kind::Unusable => Kind::Null,
            syntax::Kind::Scalar(scalar) => Kind::Word { text: scalar.text.to_string(), is_plain: scalar.is_plain },
            syntax::Kind::Sequence(items) => Kind::List(items.iter().map(Self::of).collect()),
            syntax::Kind::Mapping(entries) => Kind::Map(
                entries
                    .iter()
                    .map(|(key, value)| (Key { place: key.location(), text: key.text().to_owned() }, Self::of(value)))
                    .collect(),
            ),
        };
        Self { place, kind }
    }

    pub(super) fn word(place: Location, text: impl Into<String>) -> Self {
        Self { place, kind: Kind::Word { text: text.into(), is_plain: true } }
    }

    pub(super) fn as_text(&self) -> Option<&str> {
        match &self.kind {
            Kind::Word { text, .. } => Some(text),
            _ => None,
        }
    }

    /// The value as a string, or the reason why it is not one.
    pub(super) fn part(&self) -> Part {
        self.as_text().map(str::to_owned).ok_or_else(|| self.mismatch("a string"))
    }

    /// Whether the value is `true`, ignoring case.
    pub(super) fn is_true(&self) -> bool {
        self.as_text().is_some_and(|text| text.eq_ignore_ascii_case("true"))
    }

    /// The node at a path of keys.
    pub(super) fn at(&self, path: &[&str]) -> Option<&Self> {
        path.iter().try_fold(self, |node, key| node.get(key))
    }

    pub(super) fn get(&self, key: &str) -> Option<&Self> {
        match &self.kind {
            Kind::Map(entries) => entries.iter().find(|(known, _)| known.text == key).map(|(_, value)| value),
            _ => None,
        }
    }

    /// The items of a list; a single value is a list of one.
    pub(super) fn into_items(self) -> Vec<Self> {
        match self.kind {
            Kind::List(items) => items,
            Kind::Null => Vec::new(),
            _ => vec![self],
        }
    }

    /// Describes a type mismatch.
    pub(super) fn mismatch(&self, expected: &str) -> String {
        let found = match &self.kind {
            Kind::Null => "null",
            Kind::Word { .. } => "a string",
            Kind::List(_) => "a list",
            Kind::Map(_) => "a mapping",
            Kind::Unknown(why) => return why.clone(),
        };
        format!("it is {found}, not {expected}")
    }
}

#[derive(Debug)]
pub(super) struct Section {
    /// The declaration that the mapping describes, for messages: ``topic `orders` ``.
    pub(super) of: String,
    pub(super) place: Location,
    entries: Vec<(Key, Node)>,
}

impl Section {
    /// Starts reading a node. A node that is not a mapping is marked as unresolved.
    pub(super) fn of(of: impl Into<String>, node: Node, draft: &mut Draft) -> Self {
        let (of, place) = (of.into(), node.place);
        let entries = match node.kind {
            Kind::Map(entries) => entries,
            Kind::Null => Vec::new(),
            _ => {
                draft.unresolved(place, "a part", &of, &node.mismatch("a mapping"));
                Vec::new()
            }
        };
        Self { of, place, entries }
    }

    /// Whether a key is present and not yet consumed.
    pub(super) fn has(&self, key: &str) -> bool {
        self.entries.iter().any(|(known, _)| known.text == key)
    }

    /// Consumes a key and returns its value. `null` counts as absent.
    pub(super) fn take(&mut self, key: &str) -> Option<Node> {
        let position = self.entries.iter().position(|(known, _)| known.text == key)?;
        Some(self.entries.remove(position).1).filter(|node| !matches!(node.kind, Kind::Null))
    }

    /// Sets an absent key to the tool's default.
    pub(super) fn fill(&mut self, key: &str, value: &str) {
        let node = self.take(key).unwrap_or_else(|| Node::word(self.place, value));
        self.entries.push((Key { place: node.place, text: key.to_owned() }, node));
    }

    /// Consumes a key and returns its string value. A value of another type is marked as unresolved.
    pub(super) fn text(&mut self, key: &str, draft: &mut Draft) -> Option<String> {
        let node = self.take(key)?;
        node.part().map_err(|why| draft.unresolved(node.place, &format!("`{key}`"), &self.of, &why)).ok()
    }

    /// Consumes a key and returns its string value, or `None` if the key is absent.
    pub(super) fn optional(&mut self, key: &str) -> Option<Part> {
        Some(self.take(key)?.part().map_err(|why| format!("`{key}`: {why}")))
    }

    /// Consumes a key and returns its string value, or an error if the key is absent.
    pub(super) fn required(&mut self, key: &str) -> Part {
        self.optional(key).unwrap_or_else(|| Err(format!("`{key}` is missing")))
    }

    /// Consumes a key and returns its string value, or the tool's default if the key is absent.
    pub(super) fn or(&mut self, key: &str, default: &str) -> Part {
        self.optional(key).unwrap_or_else(|| Ok(default.to_owned()))
    }

    /// Consumes a key whose value is a string or a list of strings.
    pub(super) fn parts(&mut self, key: &str) -> Vec<Part> {
        self.items(key).iter().map(|node| node.part().map_err(|why| format!("an item of `{key}`: {why}"))).collect()
    }

    /// Consumes a key and returns its list items. A single value counts as a list of one.
    pub(super) fn items(&mut self, key: &str) -> Vec<Node> {
        self.take(key).map_or_default(Node::into_items)
    }

    /// Consumes a boolean key, ignoring the case of its value. An absent key is `false`.
    pub(super) fn flag(&mut self, key: &str, draft: &mut Draft) -> bool {
        let Some(node) = self.take(key) else { return false };
        let word = node.as_text().unwrap_or_default().to_ascii_lowercase();
        if !["true", "false", "yes", "no", "on", "off"].contains(&word.as_str()) {
            draft.unresolved(node.place, &format!("`{key}`"), &self.of, &node.mismatch("`true` or `false`"));
        }
        ["true", "yes", "on"].contains(&word.as_str())
    }

    /// Consumes a key whose value is a mapping of topic settings.
    pub(super) fn settings(&mut self, key: &str) -> Settings {
        match self.take(key) {
            None => Vec::new(),
            Some(Node { kind: Kind::Map(entries), .. }) => {
                entries.into_iter().map(|(key, value)| (key.place, key.text, value)).collect()
            }
            Some(node) => vec![unknown_settings(node.place, format!("`{key}`: {}", node.mismatch("a mapping")))],
        }
    }

    /// Consumes a key whose value is a nested mapping of the same declaration.
    pub(super) fn inner(&mut self, key: &str, draft: &mut Draft) -> Self {
        let node = self.take(key).unwrap_or(Node { place: self.place, kind: Kind::Null });
        Self::of(self.of.clone(), node, draft)
    }

    /// Reports a known key as skipped, if it is present.
    pub(super) fn skip(&mut self, key: &str, why: &str, draft: &mut Draft) {
        let place = self.entries.iter().find(|(known, _)| known.text == key).map(|(known, _)| known.place);
        if let Some(place) = place
            && self.take(key).is_some()
        {
            draft.skip(place, &format!("`{key}`"), &self.of, why);
        }
    }

    /// Finishes the mapping of an ACL. An unconsumed key is an error, because it may be a misspelled restriction.
    pub(super) fn end_strictly(self) -> Result<(), String> {
        self.entries.first().map_or(Ok(()), |(key, _)| Err(format!("it has the unknown key `{}`", key.text)))
    }

    /// Finishes the mapping, and reports the unconsumed keys as skipped.
    pub(super) fn end(self, why: &str, draft: &mut Draft) {
        for (key, _) in self.entries {
            draft.skip(key.place, &format!("`{}`", key.text), &self.of, why);
        }
    }

    /// Every key with its value, for mappings whose keys are names.
    pub(super) fn into_entries(self) -> Vec<(Key, Node)> {
        self.entries
    }
}

impl From<&Node> for Value {
    fn from(node: &Node) -> Self {
        match &node.kind {
            Kind::Null => Self::Null,
            Kind::Word { text, is_plain: true } => match serde_json::from_str(text) {
                Ok(value @ (Self::Bool(_) | Self::Number(_))) => value,
                _ => text.as_str().into(),
            },
            Kind::Unknown(text) | Kind::Word { text, .. } => text.as_str().into(),
            Kind::List(items) => items.iter().map(Self::from).collect(),
            Kind::Map(entries) => entries.iter().map(|(key, value)| (key.text.clone(), Self::from(value))).collect(),
        }
    }
}
