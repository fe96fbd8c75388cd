//! Commands that somebody waits for, and what they are told.
//!
//! A caller is told what has become of a command once that is committed. Until then the answer belongs to the run of records
//! that the command is in: if that is handled again, by this instance or another, nobody was told anything.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

use serde_json::{Value, json};
use tokio::sync::oneshot::{Receiver, Sender, channel};

use super::RawRecord;
use crate::client::producer::acks::CommitCallback;
use crate::record::headers::{CALL, COMMAND, EXPECTS, VERSION};

/// What comes with a command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CommandHeaders {
    /// The fingerprint of its id, if it has one.
    pub(crate) id: Option<u64>,
    /// The version that the aggregate has to have.
    pub(crate) version: Option<u64>,
    /// Who waits for it, and in which process.
    call: Option<u64>,
    /// Of an event, the version that it has made.
    pub(crate) made: Option<u64>,
}

impl CommandHeaders {
    pub(crate) fn of(raw: &RawRecord<'_>) -> Self {
        let headers = raw.headers();
        let find =
            |name: &str| headers.iter().find(|(known, _)| *known == name.as_bytes()).and_then(|(_, value)| *value);
        let number = |name| str::from_utf8(find(name)?).ok()?.parse().ok();
        Self { id: find(COMMAND).map(fingerprint), version: number(EXPECTS), call: number(CALL), made: number(VERSION) }
    }
}

/// FNV-1a, which is the same in every release.
pub(crate) fn fingerprint(id: &[u8]) -> u64 {
    id.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

/// What has become of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandReply {
    /// How many events the aggregate has had by then.
    pub version: u64,
    /// Why the command was refused, if it was.
    pub refusal: Option<CommandRefusal>,
    /// Whether one with its id was there before: this one has had no effect.
    pub is_repeated: bool,
}

/// Why a command was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandRefusal {
    /// The aggregate says so.
    Rejected(String),
    /// It has not the version that the command was for.
    Outdated,
    /// It could not be decided about, and was given up.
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

    /// Nobody knows the version: the command has not come so far.
    pub(crate) fn failed(reason: String) -> Self {
        Self { refusal: Some(CommandRefusal::Failed(reason)), ..Self::accepted(0) }
    }

    /// As it is told over HTTP.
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

    /// Why the command was refused, in words.
    pub(crate) fn reason(&self) -> Option<String> {
        Some(match self.refusal.as_ref()? {
            CommandRefusal::Rejected(reason) => reason.clone(),
            CommandRefusal::Outdated => format!("it is at version {} by now", self.version),
            CommandRefusal::Failed(reason) => format!("the command was given up: {reason}"),
        })
    }
}

/// Whoever waits for a command in this process.
#[derive(Debug)]
pub(crate) struct PendingReplies {
    waiting: Mutex<HashMap<u64, Sender<CommandReply>>>,
    next: AtomicU64,
    /// What was refused, where a test wants to know.
    refused: Option<Mutex<Vec<RefusedCommand>>>,
}

/// A command that was refused.
#[derive(Clone, Debug)]
pub(crate) struct RefusedCommand {
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) reason: String,
}

impl Default for PendingReplies {
    fn default() -> Self {
        // Another process may find the command, and must not take it for one of its own.
        let seed = std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), std::process::id());
        Self { waiting: Mutex::default(), next: AtomicU64::new(seed), refused: None }
    }
}

/// Somebody who waits for a command.
#[derive(Debug)]
pub(crate) struct ReplyReceiver<'a> {
    calls: &'a PendingReplies,
    pub(crate) call: u64,
    pub(crate) answered: Receiver<CommandReply>,
}

impl Drop for ReplyReceiver<'_> {
    fn drop(&mut self) {
        self.calls.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.call);
    }
}

impl PendingReplies {
    /// A number for the next command, and where its answer comes.
    pub(crate) fn begin(&self) -> ReplyReceiver<'_> {
        let (caller, answered) = channel();
        let call = self.next.fetch_add(1, Ordering::Relaxed);
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner).insert(call, caller);
        ReplyReceiver { calls: self, call, answered }
    }

    /// For a test, which asks what was refused.
    pub(crate) fn of_test() -> Self {
        Self { refused: Some(Mutex::default()), ..Self::default() }
    }

    /// Takes note of a command that was refused.
    pub(crate) fn note(&self, raw: &RawRecord<'_>, answer: &CommandReply) {
        let (Some(refused), Some(reason)) = (&self.refused, answer.reason()) else { return };
        let [key, value] = [raw.key, raw.value].map(|bytes| bytes.map(<[u8]>::to_vec));
        let command = RefusedCommand { key, value, timestamp: raw.timestamp, reason };
        refused.lock().unwrap_or_else(PoisonError::into_inner).push(command);
    }

    /// What was refused since this was last called.
    pub(crate) fn take_refused(&self) -> Vec<RefusedCommand> {
        let refused = self.refused.as_ref().map(|refused| refused.lock().unwrap_or_else(PoisonError::into_inner));
        refused.map(|mut refused| std::mem::take(&mut *refused)).unwrap_or_default()
    }

    /// What somebody is to be told, if anybody waits for this command.
    pub(crate) fn promise(&self, terms: CommandHeaders, answer: CommandReply) -> Option<CommitCallback> {
        let caller = self.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&terms.call?)?;
        // The sender may have stopped waiting.
        Some(Box::new(move || drop(caller.send(answer))))
    }
}
