//! Selects partitions of a consumer group, and resolves a point such as `earliest` or `10m` to an offset in each.

use std::collections::BTreeMap;

use records::Point;
use records::offsets::Position;
use records::partitions::PartitionId;
use schema::internal::CollectMap as _;

use super::Offsets;
use crate::failure::Failure;
use crate::operations::context::{ClusterContext, Group, no_partition};

/// The partitions that an operation applies to. The default is all partitions of all source topics.
#[derive(Clone, Copy, Debug, Default)]
pub struct Selection<'a> {
    /// Only this topic.
    pub topic: Option<&'a str>,
    /// Only these partitions of the topic; all if empty.
    pub partitions: &'a [i32],
}

impl Selection<'_> {
    /// The offset of a point in each selected partition.
    pub fn resolve(self, context: &ClusterContext, group: &Group, point: Point) -> Result<Offsets, Failure> {
        let selected = self.positions(group)?;
        let at_time = match point {
            Point::Offset(offset) if selected.len() != 1 => {
                let first = selected.keys().next().map_or("TOPIC", |(topic, _)| topic);
                let message = format!("offset {offset} needs a single partition, but {} are selected", selected.len());
                return Err(Failure::usage(message).help(format!("select one: `--topic {first} --partition 0`")));
            }
            Point::Time(millis) => {
                let bounds = selected.iter().map(|(partition, position)| (partition.clone(), position.bounds));
                context.client.at_time(&bounds.collect_map(), millis)?
            }
            _ => BTreeMap::new(),
        };
        let resolve = |(partition, position): (PartitionId, Position)| {
            let offset = position.target(point, at_time.get(&partition).copied()).map_err(|error| {
                out_of_range(group, &partition)
                    .because(&error)
                    .help("`earliest` and `latest` are always in range; nothing was changed")
            })?;
            Ok((partition, offset))
        };
        selected.into_iter().map(resolve).collect()
    }

    /// The selected partitions, with the group's position in each.
    pub(super) fn positions(self, group: &Group) -> Result<BTreeMap<PartitionId, Position>, Failure> {
        let mut selected = group.positions.clone();
        selected.retain(|(name, _), _| self.topic.map_or_else(|| group.reads(name), |topic| name == topic));
        if let Some(topic) = self.topic {
            if selected.is_empty() {
                let mut topics: Vec<&str> = group.positions.keys().map(|(topic, _)| topic.as_str()).collect();
                topics.dedup();
                return Err(Failure::usage(format!("`{}` does not read `{topic}`", group.name()))
                    .help(format!("it reads: {}", topics.join(", "))));
            }
            let is_missing = |number: &&i32| !selected.contains_key(&(topic.to_owned(), **number));
            if let Some(missing) = self.partitions.iter().find(is_missing) {
                return Err(no_partition(topic, *missing, selected.len()));
            }
            selected.retain(|(_, number), _| self.partitions.is_empty() || self.partitions.contains(number));
        }
        if selected.is_empty() {
            return Err(Failure::usage(format!("none of the topics that `{}` reads exists", group.name()))
                .help("run `topology apply` to create the topics of the manifest"));
        }
        Ok(selected)
    }
}

pub(super) fn out_of_range(group: &Group, (topic, number): &PartitionId) -> Failure {
    Failure::usage(format!("cannot set the offset of `{}` in {topic}:{number}", group.name()))
}
