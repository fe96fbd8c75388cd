//! The command in the current record, and the reply to its sender.

use super::Output;
use crate::client::producer::Producer;
use crate::engine::RawRecord;
use crate::engine::reply::{AttemptOutcome, CommandHeaders, CommandReply};
use crate::record::error::SendError;

/// Empty unless the task processes commands.
#[derive(Default)]
pub(super) struct CommandContext {
    pub(super) headers: Option<CommandHeaders>,
    pub(super) reply: Option<AttemptOutcome>,
    /// The aggregate version of the event that is being written.
    pub(super) version: Option<u64>,
}

impl Output {
    /// Starts processing a command, and reads its headers.
    pub(crate) fn command(&mut self, raw: &RawRecord<'_>) {
        self.command.headers = Some(CommandHeaders::of(raw));
    }

    pub(crate) fn command_headers(&self) -> CommandHeaders {
        self.command.headers.unwrap_or_default()
    }

    pub(crate) fn reply(&mut self, reply: CommandReply) {
        self.command.reply = Some(AttemptOutcome::Answered(reply));
    }

    /// Tells the sender to repeat its attempt with a fencing token.
    pub(crate) fn fence(&mut self, token: u64) {
        self.command.reply = Some(AttemptOutcome::Fenced(token));
    }

    /// The version of the aggregate after the current command, if the command was decided.
    fn replied_version(&self) -> Option<u64> {
        match self.command.reply.as_ref()? {
            AttemptOutcome::Answered(reply) => Some(reply.version),
            AttemptOutcome::Fenced(_) => None,
        }
    }

    /// Whether the current command is a duplicate of one that has taken effect.
    pub(crate) fn is_repeated_command(&self) -> bool {
        matches!(&self.command.reply, Some(AttemptOutcome::Answered(reply)) if reply.is_repeated)
    }

    pub(crate) fn max_record_size(&self) -> usize {
        self.producer.as_ref().map_or(usize::MAX, Producer::max_record_size)
    }

    /// Whether the aggregate had no events before the current command.
    pub(crate) fn was_for_new_aggregate(&self) -> bool {
        self.replied_version().is_some_and(|version| version <= self.records.len() as u64)
    }

    /// Rejects the current command because one of its events cannot be written.
    pub(crate) fn refuse(&mut self, error: &SendError) {
        let events = std::mem::take(&mut self.records).len() as u64;
        let version = self.replied_version().map_or(0, |version| version.saturating_sub(events));
        self.reply(CommandReply::rejected(version, format!("its effects cannot be written: {error}")));
    }

    pub(crate) fn take_reply(&mut self) -> Option<AttemptOutcome> {
        self.command.reply.take()
    }

    /// Runs `write`, and marks the events that it writes with this aggregate version.
    ///
    /// # Errors
    ///
    /// Returns the result of `write`.
    pub fn of_version<R>(&mut self, version: u64, write: impl FnOnce(&mut Self) -> R) -> R {
        self.command.version = Some(version);
        let written = write(self);
        self.command.version = None;
        written
    }
}
