//! What a command needs from the cluster to take a savepoint. The CLI and a service each provide it with their clients.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use super::SavepointNotice;
use crate::flow_record::CHANGELOG_SUFFIX;

/// The ends of the names of the internal topics that a processor reads.
pub const INTERNAL_SUFFIXES: [&str; 3] = ["-repartition", "-questions", "-answers"];

/// A topic and a partition number.
pub type Partition = (String, i32);
/// A range of offsets in each partition.
pub type Ranges = BTreeMap<Partition, Range<i64>>;

/// The offsets of the [`group`](super::group) that carries the messages. All methods block.
pub trait MessageGroup: Send {
    /// The metadata of those partitions that have an offset.
    fn read(&self, partitions: &[Partition]) -> Result<BTreeMap<Partition, String>, SavepointError>;

    /// Commits the offsets with this metadata.
    fn write(&self, offsets: &BTreeMap<Partition, i64>, metadata: &str) -> Result<(), SavepointError>;

    /// Deletes the group.
    fn delete(&self) -> Result<(), SavepointError>;
}

/// The group of the processor, and its topics. All methods block.
pub trait ProcessorGroup {
    /// The topics of the running flow.
    fn topics(&self) -> &GroupTopics;

    /// Connects to the group that carries the messages.
    fn messages(&self) -> Result<Box<dyn MessageGroup>, SavepointError>;

    /// Whether any instance is in the group.
    fn has_members(&self) -> Result<bool, SavepointError>;

    /// The offsets after the committed ones. Even a drained partition has some, for its transaction markers.
    fn unprocessed(&self, partitions: &[Partition]) -> Result<Ranges, SavepointError>;

    /// A topic that has a committed record in these ranges.
    fn topic_with_record(&self, ranges: &Ranges) -> Result<Option<String>, SavepointError>;

    /// Whether the command must stop waiting.
    fn is_interrupted(&self) -> bool;

    /// Shows a notice to the user.
    fn notify(&self, notice: SavepointNotice);
}

/// The topics of a group. They are taken from the cluster, because a command may know only the next flow.
#[derive(Clone, Debug)]
pub struct GroupTopics {
    /// Partition 0 of each changelog.
    pub changelogs: Vec<Partition>,
    /// The partitions that the running flow may read.
    pub inputs: Vec<Partition>,
    /// Those of `inputs` that belong to internal topics.
    pub internal: Vec<Partition>,
}

/// Why a savepoint was not reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SavepointError {
    /// Another command has the lease.
    Taken,
    /// The ACLs do not allow the use of the group that carries the messages.
    Denied,
    /// The instances do not answer, and their internal topics are in use.
    Unanswered,
    /// The drain has timed out or lost all instances, perhaps with records in this topic.
    Undrained(Option<String>),
    /// See [`ProcessorGroup::is_interrupted`].
    Interrupted,
    /// A request has failed.
    Cluster(String),
}

impl GroupTopics {
    /// Selects the changelogs of `group` among `all` topics, and its internal topics among its `inputs`.
    pub fn new<'t>(group: &str, all: impl IntoIterator<Item = &'t String>, inputs: Vec<Partition>) -> Self {
        let prefix = format!("{group}-");
        let is_own = |topic: &str, suffix: &str| topic.starts_with(&prefix) && topic.ends_with(suffix);
        let changelogs = all.into_iter().filter(|topic| is_own(topic, CHANGELOG_SUFFIX));
        let mut internal = inputs.clone();
        internal.retain(|(topic, _)| INTERNAL_SUFFIXES.iter().any(|suffix| is_own(topic, suffix)));
        Self { changelogs: changelogs.map(|topic| (topic.clone(), 0)).collect(), inputs, internal }
    }
}

impl SavepointError {
    /// What has happened to the processor with this name.
    pub fn message(&self, name: &str) -> String {
        match self {
            Self::Taken => format!("{self} of `{name}`"),
            _ => format!("`{name}` has not reached a savepoint: {self}"),
        }
    }

    /// The remedy, for the processor with this group id.
    pub fn help(&self, group: &str) -> String {
        let remedy = match self {
            Self::Taken => "wait until that command has ended",
            Self::Denied | Self::Unanswered => &format!(
                "deploy the previous flow with release 0.3.0 or later, grant it and this command Read on group `{}`",
                super::group(group)
            ),
            Self::Undrained(_) => {
                "check its log for a failed record, and `topology processors describe` for an input that lags; fix that"
            }
            Self::Interrupted | Self::Cluster(_) => "check the cluster",
        };
        format!("{remedy}, and run the command again. Its state is unchanged")
    }
}

impl fmt::Display for SavepointError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Taken => f.write_str("another command holds a savepoint"),
            Self::Denied => f.write_str("the ACLs do not allow the request"),
            Self::Unanswered => f.write_str("it has records in flight, and not all of its instances answer"),
            Self::Undrained(Some(topic)) => write!(f, "`{topic}` still has unprocessed records"),
            Self::Undrained(None) => f.write_str("not all of its tasks have paused"),
            Self::Interrupted => f.write_str("the wait was interrupted"),
            Self::Cluster(cause) => f.write_str(cause),
        }
    }
}
