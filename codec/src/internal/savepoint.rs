//! The messages with which a command brings a running processor to a savepoint.
//!
//! They are the offset metadata of a [`group`] without members, because that needs no topic and no route to the
//! instances. The [`Instruction`] is at partition 0 of every changelog, or of every input of a stateless flow. Each input
//! partition has the [`Status`] of its task. Readers ignore further fields, and messages with another label.
//!
//! Lag monitors take these offsets for those of a consumer. So they are committed at the ends of their partitions, and
//! the group is deleted afterwards: by the command, or else by an instance. See [`Status::must_stay`] for the exception.
//!
//! The side of the command is here too, because the CLI and the admin commands of a service share it:
//!
//! * `driver`: the sequence of its steps.
//! * `cluster`: what it needs from the cluster.
//! * `lease`: keeps an instruction alive.
//! * `drain`: decides what is requested.

mod driver;
mod cluster;
mod lease;
mod drain;

use std::str::FromStr;
use std::time::Duration;

pub use cluster::{GroupTopics, INTERNAL_SUFFIXES, MessageGroup, Partition, ProcessorGroup, Ranges, SavepointError};
pub use drain::{Backlog, Drain, Step, drain, next_step};
pub use driver::{Claimed, Drained, Paused, SavepointNotice};
pub use lease::Lease;

use crate::flow_record::FlowRecord;

/// Follows the processor's group id in the name of the [`group`].
pub const GROUP_SUFFIX: &str = ".savepoint";
/// Instances continue if the request has not been renewed for this long.
pub const LEASE: Duration = Duration::from_secs(10);
/// An instruction that does not change for this long after it was first seen was left by a command that has ended.
pub const ABANDONED_AFTER: Duration = Duration::from_secs(3);

const REQUEST_LABEL: &str = "savepoint1=";
const STATUS_LABEL: &str = "paused1=";

/// The group that carries the messages for the processor with this group id.
pub fn group(processor_group: &str) -> String {
    format!("{processor_group}{GROUP_SUFFIX}")
}

/// Identifies a flow by its record, the encoded identities of its stores, and the internal topics that it reads.
pub fn flow_digest(flow: &FlowRecord, mut identities: Vec<Vec<u8>>, mut internal: Vec<&str>) -> u32 {
    identities.sort_unstable();
    internal.sort_unstable();
    internal.dedup();
    let record = FlowRecord { prefix: String::new(), ..flow.clone() }.to_bytes();
    crate::offset_metadata::hash(&[record, identities.concat(), internal.join(" ").into_bytes()].concat())
}

/// What the command that has the [`Lease`] wants from the instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instruction {
    /// Nothing yet.
    Claim,
    /// Pause the sources.
    Pause(Request),
    /// Stay out of the group.
    Leave,
    /// The command has ended, and has replaced every flow except the one with this [`flow_digest`].
    Retire(Option<u32>),
    /// The command has ended, and the flow may continue.
    Continue,
}

/// Tells all tasks how far they may read their sources.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Request {
    /// Identifies the request in a [`Status`].
    pub round: i64,
    /// Sources that are merged by event time stop at their first record with this time or a later one. All other
    /// sources stop at once, and with `None` these do too.
    pub until: Option<i64>,
}

/// The answer of a task, for one of its input partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Status {
    /// The request that the task follows.
    pub round: i64,
    /// The latest event time that it has written to or read from an internal topic; `i64::MIN` if there is none.
    pub time: i64,
    /// Whether everything that it has processed is committed.
    pub is_committed: bool,
    /// Whether the partition belongs to an internal topic.
    pub is_internal: bool,
    /// The number of topics that the whole flow reads.
    pub topics: usize,
    /// How long `max_producer_delay` can hold up the drain of the whole flow.
    pub delay: Duration,
}

impl Instruction {
    /// Decodes an instruction.
    pub fn parse(metadata: &str) -> Option<Self> {
        let (label, fields) = metadata.split_once('=')?;
        match label {
            "claim1" => Some(Self::Claim),
            "leave1" => Some(Self::Leave),
            "retire1" => Some(Self::Retire(next(&mut fields.split(',')))),
            "continue1" => Some(Self::Continue),
            _ => Request::parse(metadata).map(Self::Pause),
        }
    }

    /// Whether the command has ended.
    pub fn is_final(self) -> bool {
        matches!(self, Self::Retire(_) | Self::Continue)
    }

    fn to_metadata(self, renewal: u64, owner: u32) -> String {
        let label = match self {
            Self::Pause(request) => return format!("{},{owner}", request.to_metadata(renewal)),
            Self::Claim => "claim1",
            Self::Leave => "leave1",
            Self::Retire(Some(flow)) => return format!("retire1={flow},{renewal},{owner}"),
            Self::Retire(None) => return format!("retire1=,{renewal},{owner}"),
            Self::Continue => "continue1",
        };
        format!("{label}={renewal},{owner}")
    }
}

impl Request {
    /// Encodes the request. Another value of `renewal` renews its [`LEASE`].
    pub fn to_metadata(self, renewal: u64) -> String {
        format!("{REQUEST_LABEL}{},{},{renewal}", self.round, self.until.unwrap_or(i64::MIN))
    }

    /// Decodes a request.
    pub fn parse(metadata: &str) -> Option<Self> {
        let fields = &mut metadata.strip_prefix(REQUEST_LABEL)?.split(',');
        Some(Self { round: next(fields)?, until: Some(next(fields)?).filter(|time| *time > i64::MIN) })
    }
}

impl Status {
    /// The [`flow_digest`] in an encoded status.
    pub fn flow_of(metadata: &str) -> Option<u32> {
        next(&mut metadata.strip_prefix(STATUS_LABEL)?.split(',').skip(6))
    }

    /// Whether this is an answer of release 0.3.0, which lacks the last field. Only that answer tells an instance of
    /// that release not to migrate back when it restarts, so the group must outlast the rollout.
    pub fn must_stay(metadata: &str) -> bool {
        metadata.strip_prefix(STATUS_LABEL).is_some_and(|fields| fields.split(',').nth(7).is_none())
    }

    /// Encodes the status of a task of the flow with this digest.
    pub fn to_metadata(self, flow: u32) -> String {
        let Self { round, time, is_committed, is_internal, topics, delay } = self;
        format!("{STATUS_LABEL}{round},{time},{is_committed},{is_internal},{topics},{},{flow},1", delay.as_millis())
    }

    /// Decodes a status.
    pub fn parse(metadata: &str) -> Option<Self> {
        let fields = &mut metadata.strip_prefix(STATUS_LABEL)?.split(',');
        Some(Self {
            round: next(fields)?,
            time: next(fields)?,
            is_committed: next(fields)?,
            is_internal: next(fields)?,
            topics: next(fields)?,
            delay: Duration::from_millis(next(fields)?),
        })
    }
}

fn next<'a, T: FromStr>(fields: &mut impl Iterator<Item = &'a str>) -> Option<T> {
    fields.next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_stays_readable() {
        let request = Request { round: 7, until: Some(-5) };
        assert_eq!(request.to_metadata(3), "savepoint1=7,-5,3");
        for request in [request, Request { until: None, ..request }] {
            assert_eq!(Request::parse(&request.to_metadata(3)), Some(request));
        }
        for (instruction, metadata) in [
            (Instruction::Claim, "claim1=3,9"),
            (Instruction::Pause(request), "savepoint1=7,-5,3,9"),
            (Instruction::Leave, "leave1=3,9"),
            (Instruction::Retire(None), "retire1=,3,9"),
            (Instruction::Retire(Some(5)), "retire1=5,3,9"),
            (Instruction::Continue, "continue1=3,9"),
        ] {
            assert_eq!(instruction.to_metadata(3, 9), metadata);
            assert_eq!(Instruction::parse(metadata), Some(instruction));
        }
        let delay = Duration::from_secs(2);
        let status = Status { round: 7, time: 9, is_committed: true, is_internal: false, topics: 3, delay };
        assert_eq!(status.to_metadata(5), "paused1=7,9,true,false,3,2000,5,1");
        let answers = ["paused1=7,9,true,false,3,2000,5", &status.to_metadata(5), "leave1=3,9", ""];
        assert_eq!(answers.map(Status::must_stay), [true, false, false, false]);
        assert_eq!(Status::parse(&status.to_metadata(5)), Some(status));
        assert_eq!(Status::flow_of(&status.to_metadata(5)), Some(5));
        assert_eq!(Status::parse("paused1=7,9,true,false,3,2000,1"), Some(status));
        assert_eq!(["", "savepoint1=7", "savepoint2=7,5,3"].map(Request::parse), [None; 3]);
    }
}
