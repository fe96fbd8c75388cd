//! The command in the current record, and the reply to its sender.

use super::Output;
use crate::client::producer::Producer;
use crate::engine::RawRecord;
use crate::engine::reply::{CommandHeaders, CommandReply};
use crate::record::error::SendError;

/// Empty unless the task processes commands.
#[derive(Default)]
pub(super) struct CommandContext {
    pub(super) headers: Option<CommandHeaders>,
    pub(super) reply: Option<CommandReply>,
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
        self.command.reply = Some(reply);
    }

    pub(crate) fn max_record_size(&self) -> usize {
        self.producer.as_ref().map_or(usize::MAX, Producer::max_record_size)
    }

    /// Whether the aggregate had no events before the current command.
    pub(crate) fn was_for_new_aggregate(&self) -> bool {
        self.command.reply.as_ref().is_some_and(|reply| reply.version <= self.records.len() as u64)
    }

    /// Rejects the current command because one of its events cannot be written.
    pub(crate) fn refuse(&mut self, error: &SendError) {
        let events = std::mem::take(&mut self.records).len() as u64;
        let version = self.command.reply.take().map_or(0, |reply| reply.version.saturating_sub(events));
        self.command.reply = Some(CommandReply::rejected(version, format!("its effects cannot be written: {error}")));
    }

    pub(crate) fn take_reply(&mut self) -> Option<CommandReply> {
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
