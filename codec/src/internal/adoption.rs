//! The messages of `topology processors adopt`, which ties copied state to the offsets of another cluster.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::admin::Operation;

/// Adopts the state that was copied from another cluster.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct AdoptRequest {
    /// Where single source partitions continue.
    pub offsets: Vec<StatedOffset>,
    /// Whether the other source partitions continue at their ends. Otherwise `offsets` must name them all.
    pub to_latest: bool,
    /// Whether to adopt the state despite warnings.
    pub force: bool,
    /// Whether to write nothing.
    pub dry_run: bool,
}

impl Operation for AdoptRequest {
    const VARIABLE: &'static str = "TOPOLOGY_ADOPT";
    type Output = Adoption;
}

/// The first record of a partition that the state does not include, written as `TOPIC:PARTITION:OFFSET`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StatedOffset {
    /// The name of the topic on the cluster.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: i64,
}

/// The result of an adoption.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Adoption {
    /// Whether nothing was written.
    pub dry_run: bool,
    /// The source partitions; empty if the state already belongs to this cluster.
    pub partitions: Vec<AdoptedOffset>,
    /// The signs that the state does not match the offsets.
    pub warnings: Vec<String>,
}

/// Where the state continues in one partition.
#[derive(Debug, Serialize, Deserialize)]
pub struct AdoptedOffset {
    /// The name of the topic on the cluster.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The checkpointed offset on the other cluster, if there is one.
    pub before: Option<i64>,
    /// The offset on this cluster.
    pub after: i64,
    /// The end offset on this cluster.
    pub end: i64,
}

impl FromStr for StatedOffset {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = || {
            let (topic, numbers) = text.split_once(':')?;
            let (partition, offset) = numbers.split_once(':')?;
            Some(Self { topic: topic.to_owned(), partition: partition.parse().ok()?, offset: offset.parse().ok()? })
        };
        parse().ok_or_else(|| format!("`--offset` takes TOPIC:PARTITION:OFFSET, such as `orders:0:120`, not `{text}`"))
    }
}

impl fmt::Display for Adoption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.partitions.is_empty() {
            return writeln!(f, "the state already belongs to this cluster; nothing was changed");
        }
        for AdoptedOffset { topic, partition, before, after, end } in &self.partitions {
            let before = before.map_or_else(|| "none".to_owned(), |offset| offset.to_string());
            writeln!(f, "{topic}[{partition}]: continues at offset {after} of {end} ({before} on the old cluster)")?;
        }
        self.warnings.iter().try_for_each(|warning| writeln!(f, "warning: {warning}"))?;
        writeln!(f, "{}", if self.dry_run { "dry run: nothing was changed" } else { "adopted the state" })
    }
}
