//! The errors that stop a service when its state and its offsets no longer match.

use super::format::{LogIdentity, differ};
use crate::service::ServiceError;

/// The service that the repair commands in an error message refer to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Repair {
    pub(crate) service: &'static str,
    pub(crate) is_aggregate: bool,
}

/// How a changelog has lost its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loss {
    Deleted,
    Recreated,
    /// A partition and its new log start offset. The records before that offset were deleted.
    Truncated(i32, i64),
}

impl Loss {
    /// The loss in a changelog partition between two observations, if any.
    pub(super) fn between(before: LogIdentity, after: LogIdentity, partition: i32) -> Option<Self> {
        if differ(before.topic, after.topic) {
            return Some(Self::Recreated);
        }
        (after.start > before.start).then_some(Self::Truncated(partition, after.start))
    }
}

impl Repair {
    pub(super) fn lost_state(self, changelog: &str, loss: Loss) -> ServiceError {
        let Self { service, is_aggregate } = self;
        let (what, first) = match loss {
            Loss::Deleted => ("was deleted".to_owned(), "`topology apply` creates the topic. Then "),
            Loss::Recreated => ("was deleted and recreated".to_owned(), ""),
            Loss::Truncated(partition, start) => (
                format!("has lost its records before offset {start} of partition {partition}"),
                "its `cleanup.policy` has to be `compact`, which `topology apply` restores. Then ",
            ),
        };
        let repair = if is_aggregate {
            format!("`topology aggregates rebuild {service}` rebuilds the state from the events")
        } else {
            format!(
                "`topology replay {service}` rebuilds the state from the source topics, or `topology processors reset {service}` \
                 discards it and reprocesses them"
            )
        };
        ServiceError::Record {
            record: format!("changelog `{changelog}` {what}: continuing without that state would give wrong results"),
            help: format!("{first}{repair}"),
        }
    }

    pub(super) fn outdated_state(self, reason: &str) -> ServiceError {
        let service = self.service;
        ServiceError::Record {
            record: format!("{reason}: continuing with that state would give wrong results"),
            help: format!(
                "`topology replay {service}` rebuilds the state from the source topics. If a removed stage has returned, run \
                 `topology migrate {service}`, or give it another name, to start it with empty state"
            ),
        }
    }

    pub(super) fn lost_offsets(self, topics: &[&str]) -> ServiceError {
        let Self { service, is_aggregate } = self;
        let rebuild = if is_aggregate {
            String::new()
        } else {
            format!("`topology replay {service}` rebuilds the state and sets the offsets. Otherwise ")
        };
        ServiceError::Record {
            record: format!(
                "`{service}` has state, but neither its group nor a checkpoint has offsets for `{}`: reading from the beginning \
                 could apply the same records twice",
                topics.join("`, `")
            ),
            help: format!(
                "the group's offsets have expired or were deleted, or the topic replaces a source. {rebuild}`topology offsets \
                 reset {service} --topic TOPIC --to latest` skips what a topic has, and `--partition` selects one partition; `--to` \
                 also takes the time at which the service stopped, or \
                 `earliest` for a topic or a partition that it has never read"
            ),
        }
    }
}
