//! Publishes the instructions of one command, and renews them until the lease ends.
//!
//! Offsets have no compare-and-set, so a command writes its claim, waits, and checks that the claim is still there. That
//! keeps commands from disturbing each other. The state itself is protected by the lock on the processor's group.

use std::collections::BTreeMap;
use std::fmt;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use super::{
    ABANDONED_AFTER, GroupTopics, Instruction, MessageGroup, Partition, ProcessorGroup, SavepointError, Status,
};

const RENEWAL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a command leaves [`Instruction::Retire`] in place, so that the instances see it.
const RETIREMENT_NOTICE: Duration = Duration::from_secs(1);

/// The exclusive use of a processor's savepoint. Dropping it lets the instances continue, and deletes the messages.
/// That blocks.
pub struct Lease(Arc<Mutex<InstructionWriter>>);

struct InstructionWriter {
    messages: Box<dyn MessageGroup>,
    /// The offsets whose metadata is the instruction.
    offsets: BTreeMap<Partition, i64>,
    /// The partitions that can have an answer.
    inputs: Vec<Partition>,
    /// A random number that identifies this command.
    owner: u32,
    renewal: u64,
    instruction: Instruction,
    keeps_answers: bool,
}

impl Lease {
    /// Claims the savepoint, which does not affect the instances yet. Returns `None` if the ACLs do not allow that, or
    /// if the processor has no topics. Blocks.
    pub(super) fn acquire(group: &dyn ProcessorGroup) -> Result<Option<Self>, SavepointError> {
        let topics = group.topics();
        let partitions = if topics.changelogs.is_empty() { first_inputs(topics) } else { topics.changelogs.clone() };
        if partitions.is_empty() {
            return Ok(None);
        }
        let owner = u32::try_from(RandomState::new().hash_one(0_u8) >> 32).unwrap_or_default();
        let mut writer = InstructionWriter {
            messages: group.messages()?,
            offsets: end_offsets(group, partitions),
            inputs: topics.inputs.clone(),
            owner,
            renewal: 0,
            instruction: Instruction::Claim,
            keeps_answers: false,
        };
        match writer.require_free().and_then(|()| writer.write()) {
            Err(SavepointError::Denied) => return Ok(None),
            written => written?,
        }
        thread::sleep(RENEWAL_INTERVAL);
        writer.renew()?;
        let lease = Self(Arc::new(Mutex::new(writer)));
        let writer = Arc::downgrade(&lease.0);
        thread::spawn(move || keep_renewing(&writer));
        Ok(Some(lease))
    }

    /// Tells the instances that have run before never to process again, unless they have the flow with this digest.
    pub(super) fn retire(self, flow: Option<u32>) {
        // An instance that misses this still repeats its startup checks.
        self.publish(Instruction::Retire(flow)).ok();
    }

    /// Leaves the messages in place, so that the next version finds the flow that has stopped. It then deletes them.
    pub fn keep_answers(&self) {
        lock(&self.0).keeps_answers = true;
    }

    /// A round that no earlier command has used.
    pub(super) fn first_round(&self) -> i64 {
        i64::from(lock(&self.0).owner) << 20
    }

    pub(super) fn publish(&self, instruction: Instruction) -> Result<(), SavepointError> {
        let mut writer = lock(&self.0);
        writer.instruction = instruction;
        writer.renew()
    }

    /// Also addresses a stateless flow whose group has the changelogs of an earlier or a later flow.
    pub(super) fn include_inputs(&self, group: &dyn ProcessorGroup) {
        let inputs = first_inputs(group.topics());
        if group.topics().changelogs.is_empty() || inputs.is_empty() {
            return;
        }
        let inputs = end_offsets(group, inputs);
        let mut writer = lock(&self.0);
        if writer.messages.write(&inputs, "").is_ok() {
            writer.offsets.extend(inputs);
        }
    }

    pub(super) fn read(&self, partitions: &[Partition]) -> Result<BTreeMap<Partition, String>, SavepointError> {
        lock(&self.0).messages.read(partitions)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let mut writer = lock(&self.0);
        if !writer.instruction.is_final() {
            writer.instruction = Instruction::Continue;
        }
        // If this fails, the lease expires, and an instance deletes the group.
        if writer.renew().is_err() || writer.keeps_answers || writer.has_answer_that_must_stay() {
            return;
        }
        // An answer that arrived after the deletion would create the group again.
        thread::sleep(if writer.instruction == Instruction::Continue { RENEWAL_INTERVAL } else { RETIREMENT_NOTICE });
        writer.require_own().and_then(|()| writer.messages.delete()).ok();
    }
}

impl fmt::Debug for Lease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Lease").finish_non_exhaustive()
    }
}

impl InstructionWriter {
    /// Fails if another command renews its lease.
    fn require_free(&self) -> Result<(), SavepointError> {
        let before = self.read()?;
        let is_held = before.values().filter_map(|it| Instruction::parse(it)).any(|it| it != Instruction::Continue);
        let start = Instant::now();
        while is_held && start.elapsed() < ABANDONED_AFTER {
            thread::sleep(RENEWAL_INTERVAL);
            match self.read()? {
                found if found.is_empty() => break,
                found if found != before => return Err(SavepointError::Taken),
                _ => {}
            }
        }
        Ok(())
    }

    fn read(&self) -> Result<BTreeMap<Partition, String>, SavepointError> {
        self.messages.read(&self.offsets.keys().cloned().collect::<Vec<_>>())
    }

    /// If the answers cannot be read, an instance decides.
    fn has_answer_that_must_stay(&self) -> bool {
        let is_deletable = |answers: BTreeMap<Partition, String>| !answers.values().any(|it| Status::must_stay(it));
        !self.inputs.is_empty() && !self.messages.read(&self.inputs).is_ok_and(is_deletable)
    }

    fn require_own(&self) -> Result<(), SavepointError> {
        let own = format!(",{}", self.owner);
        let is_foreign = |metadata: &String| Instruction::parse(metadata).is_some() && !metadata.ends_with(&own);
        if self.read()?.values().any(is_foreign) { Err(SavepointError::Taken) } else { Ok(()) }
    }

    fn renew(&mut self) -> Result<(), SavepointError> {
        self.require_own()?;
        self.write()
    }

    fn write(&mut self) -> Result<(), SavepointError> {
        self.renewal += 1;
        self.messages.write(&self.offsets, &self.instruction.to_metadata(self.renewal, self.owner))
    }
}

fn keep_renewing(writer: &Weak<Mutex<InstructionWriter>>) {
    loop {
        thread::sleep(RENEWAL_INTERVAL);
        let Some(writer) = writer.upgrade() else { return };
        let mut writer = lock(&writer);
        // After any other error, the next renewal is the retry.
        if writer.instruction.is_final() || writer.renew() == Err(SavepointError::Taken) {
            return;
        }
    }
}

fn first_inputs(topics: &GroupTopics) -> Vec<Partition> {
    topics.inputs.iter().filter(|(_, partition)| *partition == 0).cloned().collect()
}

/// They matter only to lag monitors, so an offset that cannot be fetched is 0.
fn end_offsets(group: &dyn ProcessorGroup, partitions: Vec<Partition>) -> BTreeMap<Partition, i64> {
    let mut ranges = group.unprocessed(&partitions).unwrap_or_default();
    partitions.into_iter().map(|id| (id.clone(), ranges.remove(&id).unwrap_or_default().end)).collect()
}

fn lock(writer: &Mutex<InstructionWriter>) -> MutexGuard<'_, InstructionWriter> {
    writer.lock().unwrap_or_else(PoisonError::into_inner)
}
