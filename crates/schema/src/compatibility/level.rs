//! Compatibility levels, directions and policies.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A compatibility level, with Confluent's names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Level {
    /// Compatibility is not checked.
    None,
    /// The new schema can read data written with the latest version.
    Backward,
    /// The new schema can read data written with every earlier version.
    BackwardTransitive,
    /// The latest version can read data written with the new schema.
    Forward,
    /// Every earlier version can read data written with the new schema.
    ForwardTransitive,
    /// `BACKWARD` and `FORWARD`.
    Full,
    /// `BACKWARD_TRANSITIVE` and `FORWARD_TRANSITIVE`.
    FullTransitive,
}

/// Which of two schemas is the reader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// The new schema reads data that was written with an older one.
    Backward,
    /// An older schema reads data that is written with the new one.
    Forward,
}

impl Direction {
    /// The roles, `new` or `old`, of the reader's and the writer's schema.
    pub(crate) const fn roles(self) -> [&'static str; 2] {
        match self {
            Self::Backward => ["new", "old"],
            Self::Forward => ["old", "new"],
        }
    }

    /// Orders a value of the reader and a value of the writer as `[new, old]`.
    pub(crate) fn new_and_old<T>(self, reader: T, writer: T) -> [T; 2] {
        match self {
            Self::Backward => [reader, writer],
            Self::Forward => [writer, reader],
        }
    }

    /// Orders a new and an old value as `[reader, writer]`.
    pub(crate) fn reader_writer<T>(self, new: T, old: T) -> [T; 2] {
        self.new_and_old(new, old)
    }
}

/// How JSON Schemas are compared (`compatibilityPolicy`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Policy {
    /// Every document that was valid must stay valid.
    #[default]
    Strict,
    /// Optional properties may be added or removed in any content model.
    Lenient,
}

impl Level {
    /// Every level.
    pub const ALL: [Self; 7] = [
        Self::None,
        Self::Backward,
        Self::BackwardTransitive,
        Self::Forward,
        Self::ForwardTransitive,
        Self::Full,
        Self::FullTransitive,
    ];

    /// Confluent's name.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::None => "NONE",
            Self::Backward => "BACKWARD",
            Self::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Self::Forward => "FORWARD",
            Self::ForwardTransitive => "FORWARD_TRANSITIVE",
            Self::Full => "FULL",
            Self::FullTransitive => "FULL_TRANSITIVE",
        }
    }

    /// The level with this name, ignoring case.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.as_str().eq_ignore_ascii_case(name))
    }

    /// Whether the level checks every earlier version rather than only the latest.
    pub const fn is_transitive(self) -> bool {
        matches!(self, Self::BackwardTransitive | Self::ForwardTransitive | Self::FullTransitive)
    }

    /// The directions that the level checks, in order.
    pub const fn directions(self) -> &'static [Direction] {
        match self {
            Self::None => &[],
            Self::Backward | Self::BackwardTransitive => &[Direction::Backward],
            Self::Forward | Self::ForwardTransitive => &[Direction::Forward],
            Self::Full | Self::FullTransitive => &[Direction::Backward, Direction::Forward],
        }
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
