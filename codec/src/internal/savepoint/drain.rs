//! Directs the tasks of a processor until its internal topics are empty, and then has its instances leave their group.
//!
//! First all sources stop where they are. Records that are merged by event time may then wait for a source that has
//! stopped too early, so the sources continue to just after the latest time in any internal topic. Once the topics are
//! empty, all sources stop again, because a quiet partition could still receive an earlier record.
//!
//! The result is no proof, because an instance can lose its connection afterwards. An operation that relies on drained
//! topics checks them again while it has locked the group.

use std::collections::{BTreeMap, BTreeSet};
use std::thread;
use std::time::{Duration, Instant};

use super::{Instruction, Lease, Partition, ProcessorGroup, Ranges, Request, SavepointError, Status};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How often a wait for answers checks that there are still instances.
const MEMBERS_INTERVAL: Duration = Duration::from_secs(1);
/// How long the first task may take to answer, and how long all may take. The second covers the failover of an instance.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the drain may take, besides its waits for `max_producer_delay`.
const DRAIN_TIMEOUT: Duration = Duration::from_mins(1);
/// How long instances that have not answered may take to become idle, or to leave.
const UNANSWERED_TIMEOUT: Duration = Duration::from_secs(5);
/// How long an instance that was killed may remain a member.
const SESSION_TIMEOUT: Duration = Duration::from_mins(1);
/// Instances that have not answered are idle if their internal topics stay empty for this many polls.
const IDLE_POLLS: u32 = 7;

type Statuses = BTreeMap<Partition, Status>;

/// Whether an operation needs empty internal topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Drain {
    /// It fails without them.
    Required,
    /// It checks by itself whether the next flow can read what instances that fail leave behind.
    IfPossible,
}

/// The unprocessed records of the internal topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Backlog {
    /// There are some.
    Records,
    /// There seem to be none, but the offsets and the records of a transaction become visible at different moments.
    Empty,
    /// There are none, and no offset has changed since the last look.
    StillEmpty,
}

/// What a drain does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// It looks again.
    Wait,
    /// It starts another round.
    Request(Request),
    /// It ends.
    Reached,
}

/// Decides once all tasks follow `request` and have committed. `latest` is the greatest [`Status::time`].
pub fn next_step(request: Request, latest: i64, backlog: Backlog) -> Step {
    let next = |until| Step::Request(Request { round: request.round + 1, until });
    match (request.until, backlog) {
        (None, Backlog::StillEmpty) => Step::Reached,
        (Some(_), Backlog::Empty | Backlog::StillEmpty) => next(None),
        (until, Backlog::Records) if latest > until.unwrap_or(i64::MIN) => next(Some(latest.saturating_add(1))),
        _ => Step::Wait,
    }
}

/// Pauses the instances at a savepoint. Returns `false`, and lets them continue, if not all tasks answer. Blocks.
pub fn drain(lease: &Lease, group: &dyn ProcessorGroup) -> Result<bool, SavepointError> {
    if group.topics().changelogs.is_empty() || group.topics().inputs.is_empty() {
        return Ok(false);
    }
    let mut request = Request { round: lease.first_round(), until: None };
    lease.publish(Instruction::Pause(request))?;
    let mut watch = GroupWatch::new(group);
    let Some(statuses) = watch.first_answers(lease, request)? else {
        return lease.publish(Instruction::Claim).map(|()| false);
    };
    let limit = DRAIN_TIMEOUT + statuses.values().map(|status| status.delay).max().unwrap_or_default();
    let internal = statuses.into_iter().filter(|(_, status)| status.is_internal);
    let internal: Vec<Partition> = internal.map(|(partition, _)| partition).collect();
    let start = Instant::now();
    while start.elapsed() < limit && watch.is_running()? {
        let statuses = watch.statuses(lease, request)?;
        if watch.is_complete(&statuses) && statuses.values().all(|status| status.is_committed) {
            let latest = statuses.values().map(|status| status.time).max().unwrap_or(i64::MIN);
            match next_step(request, latest, watch.backlog(&internal)?) {
                Step::Reached => return Ok(true),
                Step::Request(next) => {
                    request = next;
                    lease.publish(Instruction::Pause(request))?;
                }
                Step::Wait => {}
            }
        }
        watch.sleep()?;
    }
    Err(SavepointError::Undrained(watch.last_read.and_then(|(_, topic)| topic)))
}

/// Drains the instances, and keeps them out of their group. Returns whether the group is empty. Blocks.
///
/// Instances that do not answer must be stopped by other means, so this fails if they would leave records in flight.
pub(super) fn empty_group(
    lease: Option<&Lease>,
    group: &dyn ProcessorGroup,
    need: Drain,
) -> Result<bool, SavepointError> {
    let mut watch = GroupWatch::new(group);
    let is_required = need == Drain::Required || lease.is_none();
    let is_drained = group.has_members()?
        && match lease.map_or(Ok(false), |lease| drain(lease, group)) {
            Err(SavepointError::Undrained(_)) if !is_required => false,
            drained => drained?,
        };
    let is_busy = !is_drained && group.has_members()? && !watch.becomes_idle()?;
    if is_busy && is_required {
        return Err(SavepointError::Unanswered);
    }
    let Some(lease) = lease else { return Ok(!group.has_members()?) };
    if !is_drained {
        lease.include_inputs(group);
    }
    lease.publish(Instruction::Leave)?;
    let timeout = match (is_drained, is_busy) {
        (true, _) => ANSWER_TIMEOUT,
        (false, true) => SESSION_TIMEOUT,
        (false, false) => UNANSWERED_TIMEOUT,
    };
    let start = Instant::now();
    while group.has_members()? {
        if start.elapsed() > timeout {
            return if is_busy { Err(SavepointError::Unanswered) } else { Ok(false) };
        }
        watch.sleep()?;
    }
    Ok(true)
}

/// Polls a group, without repeating expensive requests.
struct GroupWatch<'a> {
    group: &'a dyn ProcessorGroup,
    members_checked: Instant,
    /// The last offsets that were read, and the topic in which they had a record.
    last_read: Option<(Ranges, Option<String>)>,
}

impl<'a> GroupWatch<'a> {
    fn new(group: &'a dyn ProcessorGroup) -> Self {
        Self { group, members_checked: Instant::now(), last_read: None }
    }

    fn first_answers(&mut self, lease: &Lease, request: Request) -> Result<Option<Statuses>, SavepointError> {
        let start = Instant::now();
        loop {
            self.sleep()?;
            let statuses = self.statuses(lease, request)?;
            if self.is_complete(&statuses) {
                return Ok(Some(statuses));
            }
            let limit = if statuses.is_empty() { FIRST_ANSWER_TIMEOUT } else { ANSWER_TIMEOUT };
            if start.elapsed() > limit || !self.is_running()? {
                return Ok(None);
            }
        }
    }

    /// The answers to a request.
    fn statuses(&self, lease: &Lease, request: Request) -> Result<Statuses, SavepointError> {
        let found = lease.read(&self.group.topics().inputs)?.into_iter();
        let statuses = found.filter_map(|(partition, metadata)| Some((partition, Status::parse(&metadata)?)));
        Ok(statuses.filter(|(_, status)| status.round == request.round).collect())
    }

    /// Whether every partition of every topic of the running flow has an answer.
    fn is_complete(&self, statuses: &Statuses) -> bool {
        let topics: BTreeSet<&String> = statuses.keys().map(|(topic, _)| topic).collect();
        let partitions = self.group.topics().inputs.iter().filter(|(topic, _)| topics.contains(topic));
        statuses.values().map(|status| status.topics).max() == Some(topics.len())
            && partitions.count() == statuses.len()
    }

    fn backlog(&mut self, internal: &[Partition]) -> Result<Backlog, SavepointError> {
        if internal.is_empty() {
            return Ok(Backlog::StillEmpty);
        }
        let ranges = self.group.unprocessed(internal)?;
        let (if_empty, topic) = match self.last_read.take() {
            Some((before, topic)) if before == ranges => (Backlog::StillEmpty, topic),
            _ => (Backlog::Empty, self.group.topic_with_record(&ranges)?),
        };
        let backlog = if topic.is_some() { Backlog::Records } else { if_empty };
        self.last_read = Some((ranges, topic));
        Ok(backlog)
    }

    fn becomes_idle(&mut self) -> Result<bool, SavepointError> {
        let internal = &self.group.topics().internal;
        let start = Instant::now();
        let mut polls = 0;
        while polls < IDLE_POLLS && !internal.is_empty() {
            let is_overdue = start.elapsed() > UNANSWERED_TIMEOUT;
            polls = if self.backlog(internal)? == Backlog::StillEmpty { polls + 1 } else { 0 };
            if polls == 0 && is_overdue {
                return Ok(false);
            }
            self.sleep()?;
        }
        Ok(true)
    }

    fn is_running(&mut self) -> Result<bool, SavepointError> {
        if self.members_checked.elapsed() < MEMBERS_INTERVAL {
            return Ok(true);
        }
        self.members_checked = Instant::now();
        self.group.has_members()
    }

    fn sleep(&self) -> Result<(), SavepointError> {
        thread::sleep(POLL_INTERVAL);
        if self.group.is_interrupted() { Err(SavepointError::Interrupted) } else { Ok(()) }
    }
}
