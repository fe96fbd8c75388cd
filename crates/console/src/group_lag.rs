//! Looks up the lag, the time lag and the status of a group in the latest poll.

use provision::lag::{GroupBacklog, Quantity, Verdict};

use crate::poller::PolledState;

impl PolledState {
    /// Whether a group keeps up; `Unknown` if the group is not in the latest sample.
    pub(crate) fn verdict(&self, group: &str) -> Verdict {
        self.backlog(group).map_or(Verdict::Unknown, GroupBacklog::verdict)
    }

    /// The records that a group can still read.
    pub(crate) fn lag(&self, group: &str) -> Option<Quantity> {
        self.backlog(group)?.lag(self.status(group)?)
    }

    pub(crate) fn lag_on(&self, group: &str, topic: &str) -> Option<Quantity> {
        self.backlog(group)?.lag_on(self.status(group)?, topic)
    }

    /// The age of a group's oldest unread record, in milliseconds.
    pub(crate) fn time_lag(&self, group: &str) -> Option<Quantity> {
        self.backlog(group)?.time_lag()
    }

    /// A phrase that explains the status of a group, if its lag alone does not.
    pub(crate) fn explanation(&self, group: &str) -> Option<String> {
        self.backlog(group)?.explanation(self.status(group)?)
    }
}
