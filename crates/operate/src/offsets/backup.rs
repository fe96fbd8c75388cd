//! Exports committed offsets to a file format, and imports them again.

use std::collections::BTreeMap;

use records::Point;
use serde::{Deserialize, Serialize};

use super::selection::out_of_range;
use super::{Intent, OffsetChange, Offsets, Selection, change};
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group, Owner};
use crate::pause::ChangeOptions;

const FORMAT: u32 = 1;

/// Committed offsets by group, topic and partition.
#[derive(Debug, Serialize, Deserialize)]
pub struct OffsetBackup {
    format_version: u32,
    groups: BTreeMap<String, BTreeMap<String, BTreeMap<i32, i64>>>,
}

impl OffsetBackup {
    /// Exports the offsets of the named service or group, or else of all services.
    pub fn export(context: &ClusterContext, name: Option<&str>) -> Result<Self, Failure> {
        let mut backup = Self { format_version: FORMAT, groups: BTreeMap::new() };
        for group in context.groups(name)? {
            let topics = backup.groups.entry(group.id().to_owned()).or_default();
            for ((topic, partition), position) in group.positions {
                if let Some(offset) = position.committed {
                    topics.entry(topic).or_default().insert(partition, offset);
                }
            }
        }
        Ok(backup)
    }

    /// Parses an exported file. `source` names it in errors.
    pub fn parse(source: &str, bytes: &[u8]) -> Result<Self, Failure> {
        let backup: Self = serde_json::from_slice(bytes).map_err(|error| {
            Failure::usage(format!("cannot parse the offsets in {source}"))
                .because(&error)
                .help("create the file with `topology offsets export`")
        })?;
        match backup.format_version {
            FORMAT => Ok(backup),
            other => {
                Err(Failure::usage(format!("{source} has format version {other}, but only {FORMAT} is supported")))
            }
        }
    }

    /// Commits the offsets of the named service or group, or else of all groups, and calls `each` after every group.
    pub fn import(
        &self,
        context: &ClusterContext,
        name: Option<&str>,
        options: ChangeOptions<'_>,
        mut each: impl FnMut(OffsetChange),
    ) -> Result<(), Failure> {
        if name.is_none() {
            self.groups.keys().try_for_each(|group| context.require_own_group(group))?;
        }
        let owners = context.owners();
        let owner = |group: &String| owners.iter().find(|owner| owner.group.as_str() == group);
        let names: Vec<&str> = match name {
            Some(name) => vec![name],
            None => self.groups.keys().map(|group| owner(group).map_or(group.as_str(), Owner::name)).collect(),
        };
        // Validate every group before changing the first.
        for name in &names {
            self.offsets(&context.group(name)?)?;
        }
        for name in &names {
            each(change(context, (name, Intent::Move), options, |group| self.offsets(group))?);
        }
        Ok(())
    }

    fn offsets(&self, group: &Group) -> Result<Offsets, Failure> {
        let topics = self.groups.get(group.id()).ok_or_else(|| {
            Failure::usage(format!("the file has no offsets for group `{}`", group.id()))
                .help(format!("it has: {}", self.groups.keys().cloned().collect::<Vec<_>>().join(", ")))
        })?;
        let mut offsets = Offsets::new();
        for (topic, saved) in topics.iter().filter(|(_, saved)| !saved.is_empty()) {
            let partitions: Vec<i32> = saved.keys().copied().collect();
            for (partition, position) in (Selection { topic: Some(topic), partitions: &partitions }).positions(group)? {
                let offset = position.target(Point::Offset(saved[&partition.1]), None).map_err(|error| {
                    out_of_range(group, &partition)
                        .because(&error)
                        .help("the file may be from another cluster, or older than the retention; nothing was changed")
                })?;
                offsets.insert(partition, offset);
            }
        }
        Ok(offsets)
    }
}
