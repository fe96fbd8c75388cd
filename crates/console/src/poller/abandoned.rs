//! Tells which groups are abandoned, and which of those are muted.

use provision::GroupStatus;
use topology::name::GroupId;

use super::PolledState;

impl PolledState {
    pub(crate) fn is_muted(&self, status: &GroupStatus) -> bool {
        self.muted.contains(status) && !self.is_declared(&status.group)
    }

    /// Whether a group has no members and belongs to no service or connector of the manifest.
    pub(crate) fn is_abandoned(&self, status: &GroupStatus) -> bool {
        status.members == 0 && status.problem.is_none() && !self.is_declared(&status.group)
    }

    fn is_declared(&self, group: &str) -> bool {
        let mut services = self.topology.iter().flat_map(|topology| &topology.services);
        services.any(|service| service.group().map(GroupId::as_str) == Some(group))
            || self.sink_of_group(group).is_some()
    }
}
