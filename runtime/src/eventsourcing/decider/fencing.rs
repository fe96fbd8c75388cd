//! Ignores the delayed attempts of a command that was answered without events.
//!
//! A rejected command may be resent with the same id, and then gets a new decision. An attempt that was delayed, for
//! example in a paused instance, must not. The difference is that the sender of a delayed attempt no longer waits.
//!
//! So when an attempt yields no events, its correlation id becomes the fencing token of the command. An attempt without
//! that token is not decided, and its reply has the token. A sender that is still waiting repeats the attempt with it.
//! No sender knows a token before the answer is committed, so no clocks are compared.
//!
//! Plain Kafka producers and earlier releases cannot repeat an attempt, so their records are never fenced.

use super::deduplication::{CommandKey, OlderCommands};
use super::key_fingerprint;
use crate::engine::reply::CommandHeaders;
use crate::streams::state::key::Key;

/// One record of a command whose sender waits for the reply.
#[derive(Clone, Copy, Debug)]
pub(super) struct CommandAttempt {
    /// The key of the command's token. The fingerprint of the id is inverted, so that no release mistakes the entry
    /// for that of an accepted command.
    key: CommandKey,
    call: u64,
    token: u64,
}

impl CommandAttempt {
    pub(super) fn of<K: Key>(aggregate: &K::Borrowed, headers: CommandHeaders) -> Option<Self> {
        let token = headers.fencing_token?;
        Some(Self { key: (key_fingerprint::<K>(aggregate), !headers.id?), call: headers.call?, token })
    }

    /// The token that this attempt lacks. An attempt does not fence itself, because a failed record is retried.
    pub(super) fn fenced_by(self, older: &OlderCommands) -> Option<u64> {
        older.version(self.key).filter(|token| ![self.token, self.call].contains(token))
    }

    /// Fences all other attempts of the command that have been sent so far.
    pub(super) fn fence_others(self, older: &mut OlderCommands) {
        older.insert(self.key, self.call);
    }
}
