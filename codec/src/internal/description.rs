//! The typed form of what the identity of a store records as text.
//!
//! The names and the values of these properties are stored, and appear in error messages, so they must never change.

use std::fmt;

use crate::state_identity::{Properties, StateIdentity};

const OPERATION: &str = "its operation";
const KEY_TYPE: &str = "its key type";
pub(crate) const WINDOW: &str = "its window";
const EMIT: &str = "its `emit`";
const REPARTITIONED_TYPE: &str = "the value type in the repartition topic of ";
const SINK: &str = "sink ";
const SINK_KEYS: &str = "keys in ";

/// The operation of a stateful stage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreKind<'w> {
    /// A table without `history`.
    Table,
    /// A table with `history`.
    VersionedTable,
    /// A `suppress` of the results of windows.
    WindowedSuppress,
    /// A join by a foreign key.
    ForeignKeyJoin,
    /// A `dedupe`.
    Dedupe,
    /// Any other operation, by its key in the manifest.
    Other(&'w str),
}

/// How records are assigned to windows. All lengths are in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WindowKind {
    /// Tumbling or hopping windows.
    Regular {
        /// The length of a window.
        size: i64,
        /// The interval between two starts.
        every: i64,
    },
    /// Sliding windows of this length.
    Sliding(i64),
    /// Sessions with this gap.
    Session(i64),
}

/// The windows of an aggregation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Windows<'z> {
    /// Their kind and length.
    pub kind: WindowKind,
    /// The offset of their starts, in milliseconds.
    pub offset: i64,
    /// The name of their time zone; empty for UTC.
    pub zone: &'z str,
}

/// The properties that every store has.
pub fn of_store(kind: StoreKind<'_>, value_types: &[&str], key_type: String) -> Properties {
    let operation = [&[kind.word()], value_types].concat().join(" ");
    Properties::from([(OPERATION.to_owned(), operation), (KEY_TYPE.to_owned(), key_type)])
}

/// The properties of an aggregation with these windows, and whether it emits only their final results.
pub fn of_aggregation(windows: Option<(Windows<'_>, bool)>) -> Properties {
    let text = windows.map(|(windows, _)| windows.to_string()).unwrap_or_default();
    let emit = windows.map(|(_, is_final)| (EMIT.to_owned(), is_final.to_string()));
    emit.into_iter().chain([(WINDOW.to_owned(), text)]).collect()
}

/// The name of the property that has the type of the records in the repartition topic of a stage.
pub fn repartitioned_type(stage: &str) -> String {
    format!("{REPARTITIONED_TYPE}`{stage}`")
}

/// The names of the dependencies on the rows and on the keys of a compacted sink.
pub fn sink_dependencies(topic: impl fmt::Display) -> [String; 2] {
    [SINK, SINK_KEYS].map(|kind| format!("{kind}{topic}"))
}

/// Whether records that were repartitioned for the `recorded` store have other types than `own` reads.
pub fn changes_input_types(own: &StateIdentity, recorded: &StateIdentity) -> bool {
    let mut types = own.properties.iter().filter(|(what, _)| *what == KEY_TYPE || is_repartitioned_type(what));
    types.any(|(what, value)| recorded.properties.get(what).is_some_and(|old| old != value))
}

/// Whether an aggregation emits only the final result of each window.
pub fn emits_final(identity: &StateIdentity) -> bool {
    property(identity, EMIT) == "true"
}

/// Whether the stores differ in their operation, the types of their keys and values, or their windows.
pub(crate) fn changes_entries(own: &StateIdentity, recorded: &StateIdentity) -> bool {
    [OPERATION, KEY_TYPE, WINDOW].iter().any(|what| property(own, what) != property(recorded, what))
}

pub(crate) fn is_repartitioned_type(property: &str) -> bool {
    property.starts_with(REPARTITIONED_TYPE)
}

pub(crate) fn is_sink_rows(dependency: &str) -> bool {
    dependency.starts_with(SINK)
}

pub(crate) fn is_sink(dependency: &str) -> bool {
    is_sink_rows(dependency) || dependency.starts_with(SINK_KEYS)
}

/// Whether a property of a dependency is the digest of code in the `functions` file.
pub(crate) fn is_code(property: &str) -> bool {
    property.ends_with(" in `functions`")
}

/// The setting of which a property of a dependency has the value or the default.
pub(crate) fn setting(property: &str) -> Option<&str> {
    property.split_once("the setting `")?.1.strip_suffix('`')
}

fn property<'i>(identity: &'i StateIdentity, what: &str) -> &'i str {
    identity.properties.get(what).map_or("", String::as_str)
}

impl<'w> StoreKind<'w> {
    /// The operation of a store.
    pub fn of(identity: &'w StateIdentity) -> Self {
        let text = property(identity, OPERATION);
        let mut named =
            [Self::Table, Self::VersionedTable, Self::WindowedSuppress, Self::ForeignKeyJoin, Self::Dedupe].into_iter();
        named.find(|kind| text.starts_with(kind.word())).unwrap_or(Self::Other(text.split(' ').next().unwrap_or(text)))
    }

    pub(crate) fn is_table(self) -> bool {
        matches!(self, Self::Table | Self::VersionedTable)
    }

    fn word(self) -> &'w str {
        match self {
            Self::Table => "table",
            Self::VersionedTable => "versioned table",
            Self::WindowedSuppress => "windowed suppress",
            Self::ForeignKeyJoin => "foreign-key join",
            Self::Dedupe => "dedupe",
            Self::Other(word) => word,
        }
    }
}

impl<'z> Windows<'z> {
    /// The windows of a store, if it has any.
    pub fn of(identity: &'z StateIdentity) -> Option<Self> {
        let (kind, placement) = property(identity, WINDOW).split_once(" + ")?;
        let (offset, zone) = placement.split_once(' ').unwrap_or((placement, ""));
        let kind = match kind.split(' ').collect::<Vec<_>>()[..] {
            [size, "every", every] => WindowKind::Regular { size: size.parse().ok()?, every: every.parse().ok()? },
            ["sliding", size] => WindowKind::Sliding(size.parse().ok()?),
            ["session", gap] => WindowKind::Session(gap.parse().ok()?),
            _ => return None,
        };
        Some(Self { kind, offset: offset.parse().ok()?, zone })
    }

    /// Whether they are tumbling or hopping.
    pub fn is_regular(self) -> bool {
        matches!(self.kind, WindowKind::Regular { .. })
    }
}

impl fmt::Display for Windows<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.kind {
            WindowKind::Regular { size, every } => write!(f, "{size} every {every}")?,
            WindowKind::Sliding(size) => write!(f, "sliding {size}")?,
            WindowKind::Session(gap) => write!(f, "session {gap}")?,
        }
        write!(f, " + {} {}", self.offset, self.zone)
    }
}
