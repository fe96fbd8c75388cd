//! Replies to commands whose senders are waiting.
//!
//! A sender gets its reply only after the command's outcome is committed. Until then the reply belongs to the command's
//! batch. If that batch is processed again, by this instance or another, no reply has been sent.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use serde_json::{Value, json};
use tokio::sync::oneshot::{Receiver, Sender, channel};

use super::RawRecord;
use crate::client::producer::acks::CommitCallback;
use crate::record::headers::{CALL, COMMAND, EXPECTS, VERSION};

/// The headers of a command or an event.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CommandHeaders {
    /// The fingerprint of the command id, if there is one.
    pub(crate) id: Option<u64>,
    /// The expected version of the aggregate.
    pub(crate) version: Option<u64>,
    /// The correlation id, which identifies the waiting sender and its process.
    pub(crate) call: Option<u64>,
    /// The sender's fencing token, if the sender can repeat a fenced attempt.
    pub(crate) fencing_token: Option<u64>,
    /// For an event, the aggregate version that it produced.
    pub(crate) event_version: Option<u64>,
}

impl CommandHeaders {
    pub(crate) fn of(raw: &RawRecord<'_>) -> Self {
        let headers = raw.headers();
        let find =
            |name: &str| headers.iter().find(|(known, _)| *known == name.as_bytes()).and_then(|(_, value)| *value);
        let number = |name| str::from_utf8(find(name)?).ok()?.parse().ok();
        let call = find(CALL).and_then(|value| str::from_utf8(value).ok());
        let call_part = |index| call?.split(':').nth(index)?.parse().ok();
        Self {
            id: find(COMMAND).map(fingerprint),
            version: number(EXPECTS),
            call: call_part(0),
            fencing_token: call_part(1),
            event_version: number(VERSION),
        }
    }
}

/// The FNV-1a hash, which is stable across releases.
pub(crate) fn fingerprint(id: &[u8]) -> u64 {
    id.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// The outcome of one attempt to send a command.
#[derive(Debug)]
pub(crate) enum AttemptOutcome<T = CommandReply> {
    Answered(T),
    /// The attempt was ignored, because it may be older than an answer to the same command. A sender that is still
    /// waiting repeats it with this fencing token.
    Fenced(u64),
}

/// The outcome of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandReply {
    /// The version of the aggregate after the command, which is its number of events.
    pub version: u64,
    /// Why the command was refused, if it was.
    pub refusal: Option<CommandRefusal>,
    /// Whether the command is a duplicate of an earlier one with the same id, and therefore had no effect.
    pub is_repeated: bool,
}

/// Why a command was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandRefusal {
    /// The aggregate rejected the command, for this reason.
    Rejected(String),
    /// A version conflict: the aggregate does not have the expected version.
    Outdated,
    /// The command could not be processed, and was skipped or sent to a failure topic.
    Failed(String),
}

impl CommandReply {
    pub(crate) fn accepted(version: u64) -> Self {
        Self { version, refusal: None, is_repeated: false }
    }

    pub(crate) fn repeated(version: u64) -> Self {
        Self { is_repeated: true, ..Self::accepted(version) }
    }

    pub(crate) fn outdated(version: u64) -> Self {
        Self { refusal: Some(CommandRefusal::Outdated), ..Self::accepted(version) }
    }

    pub(crate) fn rejected(version: u64, reason: impl Into<String>) -> Self {
        Self { refusal: Some(CommandRefusal::Rejected(reason.into())), ..Self::accepted(version) }
    }

    /// The reply to a command that could not be processed. The version is unknown, and reported as 0.
    pub(crate) fn failed(reason: String) -> Self {
        Self { refusal: Some(CommandRefusal::Failed(reason)), ..Self::accepted(0) }
    }

    /// The body of the HTTP response.
    pub(crate) fn document(&self) -> Value {
        match self.reason() {
            None if self.is_repeated => json!({ "accepted": true, "version": self.version, "repeated": true }),
            None => json!({ "accepted": true, "version": self.version }),
            Some(reason) if matches!(self.refusal, Some(CommandRefusal::Failed(_))) => {
                json!({ "accepted": false, "error": reason })
            }
            Some(reason) => json!({ "accepted": false, "version": self.version, "error": reason }),
        }
    }

    /// A description of why the command was refused.
    pub(crate) fn reason(&self) -> Option<String> {
        Some(match self.refusal.as_ref()? {
            CommandRefusal::Rejected(reason) => reason.clone(),
            CommandRefusal::Outdated => format!("version conflict: the aggregate is at version {}", self.version),
            CommandRefusal::Failed(reason) => format!("the command failed: {reason}"),
        })
    }
}

/// The senders in this process that are waiting for replies.
#[derive(Debug)]
pub(crate) struct PendingReplies {
    waiting: Mutex<HashMap<u64, Sender<AttemptOutcome>>>,
    next: AtomicU64,
    /// The refused commands, recorded only in tests.
    refused: Option<Mutex<Vec<RefusedCommand>>>,
}

#[derive(Clone, Debug)]
pub(crate) struct RefusedCommand {
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) reason: String,
}

impl Default for PendingReplies {
    fn default() -> Self {
        // Start at a random id, so that a process does not mistake the commands of another process for its own.
        let seed = std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), std::process::id());
        Self { waiting: Mutex::default(), next: AtomicU64::new(seed), refused: None }
    }
}

/// The receiving end for one command's reply.
#[derive(Debug)]
pub(crate) struct ReplyReceiver<'a> {
    calls: &'a PendingReplies,
    pub(crate) call: u64,
    pub(crate) response: Receiver<AttemptOutcome>,
}

impl Drop for ReplyReceiver<'_> {
    fn drop(&mut self) {
        self.calls.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.call);
    }
}

impl PendingReplies {
    /// Allocates a correlation id and a reply channel for the next command.
    pub(crate) fn begin(&self) -> ReplyReceiver<'_> {
        let (caller, response) = channel();
        let call = self.next.fetch_add(1, Ordering::Relaxed);
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner).insert(call, caller);
        ReplyReceiver { calls: self, call, response }
    }

    /// Creates an instance that records refused commands, for tests.
    pub(crate) fn for_tests() -> Self {
        Self { refused: Some(Mutex::default()), ..Self::default() }
    }

    pub(crate) fn record_rejection(&self, raw: &RawRecord<'_>, reply: &CommandReply) {
        let (Some(refused), Some(reason)) = (&self.refused, reply.reason()) else { return };
        let [key, value] = [raw.key, raw.value].map(|bytes| bytes.map(<[u8]>::to_vec));
        let command = RefusedCommand { key, value, timestamp: raw.timestamp, reason };
        refused.lock().unwrap_or_else(PoisonError::into_inner).push(command);
    }

    /// Takes the commands that were refused since the last call.
    pub(crate) fn take_refused(&self) -> Vec<RefusedCommand> {
        let refused = self.refused.as_ref().map(|refused| refused.lock().unwrap_or_else(PoisonError::into_inner));
        refused.map(|mut refused| std::mem::take(&mut *refused)).unwrap_or_default()
    }

    /// The callback that delivers the reply, if a sender is waiting for this command.
    pub(crate) fn callback(&self, headers: CommandHeaders, reply: AttemptOutcome) -> Option<CommitCallback> {
        let caller = self.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&headers.call?)?;
        // The sender may have stopped waiting.
        Some(Box::new(move || drop(caller.send(reply))))
    }
}
