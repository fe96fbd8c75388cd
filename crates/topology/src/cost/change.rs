//! What-if variations of a load. The difference between two estimates is the cost of the variation.

use super::load::{Kept, Load};

/// A what-if variation of a load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    /// The retention of every topic that deletes records is one day longer.
    KeepADayLonger,
    /// One more group reads every topic of the manifest.
    OneMoreGroup,
    /// Topics have two replicas instead of three.
    TwoReplicas,
    /// Consumers fetch from brokers in all zones, instead of only their own.
    ReadAcrossZones,
}

impl Change {
    /// All variants, in display order.
    pub const ALL: [Self; 4] = [Self::KeepADayLonger, Self::OneMoreGroup, Self::TwoReplicas, Self::ReadAcrossZones];

    /// Its name in JSON output.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::KeepADayLonger => "retention_plus_1d",
            Self::OneMoreGroup => "groups_plus_1",
            Self::TwoReplicas => "replicas_2",
            Self::ReadAcrossZones => "reads_across_zones",
        }
    }

    /// Returns the load with this variation applied.
    pub fn apply(self, load: &Load) -> Load {
        let mut changed = load.clone();
        changed.reads_across_zones |= self == Self::ReadAcrossZones;
        for topic in changed.topics.iter_mut().filter(|topic| !topic.is_internal) {
            match (self, &mut topic.kept) {
                (Self::KeepADayLonger, Kept::Hours(hours, _)) => *hours += 24.0,
                (Self::OneMoreGroup, _) => topic.groups = topic.groups.saturating_add(1),
                _ => {}
            }
        }
        if self == Self::TwoReplicas {
            changed.topics.iter_mut().for_each(|topic| topic.replicas = topic.replicas.min(2));
        }
        changed
    }
}
