//! Decides the commands of event-sourced aggregates, such as accounts or orders, and applies their events.
//!
//! The commands of one aggregate are decided sequentially. The outcome (events or rejection) is known before anything
//! is written. The events, the new state and the command's offset are committed in one transaction. The state includes
//! the ids of the latest commands, which makes retries idempotent.
//!
//! * `aggregates`: the state store.
//! * `deduplication`: the ids of commands before the last 100.
//! * `fencing`: ignores the delayed attempts of a command that was answered without events.

mod aggregates;
mod deduplication;
mod fencing;

use std::fmt;

use topology_codec::{Cursor, Decode, DecodeError, Encode, encode};

use crate::engine::output::Output;
use crate::engine::reply::{CommandReply, fingerprint};
use crate::record::error::HandlerError;
use crate::streams::operator::table::Table;
use crate::streams::state::key::Key;
use crate::streams::state::store::Store as _;
use deduplication::OlderCommands;
use fencing::CommandAttempt;

pub use aggregates::Aggregates;

/// How many command ids the state of an aggregate holds.
const MAX_RECENT_COMMANDS: usize = 100;

/// The business logic of an aggregate: decides commands and applies events. Generated code implements it by calling
/// your functions.
pub trait Decider: 'static {
    /// The id of an aggregate.
    type Id: ?Sized;
    /// The state of an aggregate.
    type State: Encode + Decode + Clone + Send + Sync + 'static;
    /// The commands that the aggregate accepts.
    type Command: ?Sized;
    /// The events that the aggregate emits.
    type Event;

    /// Returns the events that result from a command. `state` is `None` before the first event.
    ///
    /// # Errors
    ///
    /// When the command is rejected.
    fn decide(
        id: &Self::Id,
        state: Option<&Self::State>,
        command: &Self::Command,
    ) -> Result<Vec<Self::Event>, Rejection>;

    /// Applies an event, and returns the new state.
    fn evolve(state: Option<Self::State>, event: &Self::Event) -> Self::State;
}

/// Why a command is rejected; returned to its sender. Write `Err("the account is closed".into())`, or use `?` on a
/// string error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rejection(String);

impl Rejection {
    /// The reason.
    pub fn reason(&self) -> &str {
        &self.0
    }
}

impl<T: Into<String>> From<T> for Rejection {
    fn from(reason: T) -> Self {
        Self(reason.into())
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// An aggregate as it is held in the state store.
#[derive(Clone, Debug, PartialEq)]
pub struct AggregateState<S> {
    /// The number of applied events.
    pub(crate) version: u64,
    /// `None` before the first event.
    pub(crate) state: Option<S>,
    /// The id fingerprints of the latest commands, each with the version after that command.
    recent: Vec<(u64, u64)>,
    /// Whether a replay has applied an event that the aggregate wrote itself. Not stored.
    has_own_events: bool,
}

impl<S> Default for AggregateState<S> {
    fn default() -> Self {
        Self { version: 0, state: None, recent: Vec::new(), has_own_events: false }
    }
}

impl<S> AggregateState<S> {
    /// The current state.
    ///
    /// # Panics
    ///
    /// Before the first event. The store has no entry for the aggregate until then.
    pub fn state(&self) -> &S {
        self.state.as_ref().expect("a stored aggregate has at least one event")
    }

    /// Applies the next event.
    pub(crate) fn happen<R: Decider<State = S>>(&mut self, event: &R::Event) {
        self.state = Some(R::evolve(self.state.take(), event));
        self.version += 1;
    }

    /// The version after a command, if it was already processed.
    fn version_after(&self, command: u64) -> Option<u64> {
        self.recent.iter().find(|(known, _)| *known == command).map(|(_, version)| *version)
    }

    /// The oldest command id and the version after that command, if the next command will evict it.
    fn next_to_evict(&self) -> Option<(u64, u64)> {
        self.recent.first().copied().filter(|_| self.recent.len() >= MAX_RECENT_COMMANDS)
    }

    /// Records the command that caused the last event. A command with several events gets one entry.
    fn record_command(&mut self, command: u64) {
        if let Some((last, version)) = self.recent.last_mut().filter(|(last, _)| *last == command) {
            (*last, *version) = (command, self.version);
            return;
        }
        if self.recent.len() >= MAX_RECENT_COMMANDS {
            self.recent.remove(0);
        }
        self.recent.push((command, self.version));
    }
}

impl<S: Encode> Encode for AggregateState<S> {
    fn encode(&self, out: &mut Vec<u8>) {
        number(self.version, out);
        self.state.encode(out);
        encode::index(self.recent.len(), out);
        for (command, version) in &self.recent {
            out.extend_from_slice(&command.to_le_bytes());
            number(*version, out);
        }
    }
}

impl<S: Decode> Decode for AggregateState<S> {
    fn decode(cursor: &mut Cursor<'_>) -> Result<Self, DecodeError> {
        let (version, state) = (cursor.long()?.cast_unsigned(), Option::decode(cursor)?);
        let count = usize::try_from(cursor.long()?).unwrap_or_default().min(MAX_RECENT_COMMANDS);
        let recent = (0..count).map(|_| Ok((u64::from_le_bytes(cursor.fixed()?), cursor.long()?.cast_unsigned())));
        let recent = recent.collect::<Result<_, DecodeError>>()?;
        Ok(Self { version, state, recent, has_own_events: false })
    }
}

fn number(number: u64, out: &mut Vec<u8>) {
    encode::long(number.cast_signed(), out);
}

/// Decides a command, and returns its events, each with the version that it produces. A waiting sender gets the reply
/// after the commit.
///
/// A plain table deduplicates only the last 100 commands of an aggregate, and does not remember rejections. Generated
/// code uses [`Aggregates::decide`].
pub fn decide<R: Decider, K: Key<Borrowed = R::Id>>(
    aggregates: &mut Table<K, AggregateState<R::State>>,
    id: &R::Id,
    command: &R::Command,
    output: &mut Output,
) -> Vec<(u64, R::Event)> {
    handle::<R, K>((aggregates, None), id, command, output)
}

type Stores<'a, K, S> = (&'a mut Table<K, AggregateState<S>>, Option<&'a mut OlderCommands>);

fn handle<R: Decider, K: Key<Borrowed = R::Id>>(
    (aggregates, older): Stores<'_, K, R::State>,
    id: &R::Id,
    command: &R::Command,
    output: &mut Output,
) -> Vec<(u64, R::Event)> {
    let known = aggregates.get(id);
    let version = known.map_or(0, |known| known.version);
    let headers = output.command_headers();
    let fence = older.as_deref().and_then(|older| CommandAttempt::of::<K>(id, headers)?.fenced_by(older));
    // Ids move to `older` only once the aggregate's own list of ids is full.
    let oldest = known.zip(headers.id).and_then(|(known, _)| known.next_to_evict());
    let older = older.zip(oldest).map(|(older, oldest)| (older, key_fingerprint::<K>(id), oldest));
    let repeated = known.zip(headers.id).and_then(|(known, command)| {
        known
            .version_after(command)
            .or_else(|| older.as_ref().and_then(|(older, key, _)| older.version((*key, command))))
    });
    if let Some(version) = repeated {
        output.reply(CommandReply::repeated(version));
        return Vec::new();
    }
    if let Some(token) = fence {
        output.fence(token);
        return Vec::new();
    }
    if headers.version.is_some_and(|expected| expected != version) {
        output.reply(CommandReply::outdated(version));
        return Vec::new();
    }
    let events = match R::decide(id, known.and_then(|known| known.state.as_ref()), command) {
        Ok(events) => events,
        Err(rejection) => {
            output.reply(CommandReply::rejected(version, rejection.reason()));
            return Vec::new();
        }
    };
    if !events.is_empty() {
        aggregates.update(id, output.time(), |aggregate| {
            events.iter().for_each(|event| aggregate.happen::<R>(event));
            headers.id.into_iter().for_each(|command| aggregate.record_command(command));
        });
        let (bytes, max_record_size) = (aggregates.bytes(id), output.max_record_size());
        if bytes > max_record_size {
            aggregates.undo();
            let reason = format!(
                "the state would grow to {bytes} bytes, but a changelog record holds at most {max_record_size}"
            );
            output.reply(CommandReply::rejected(version, reason));
            return Vec::new();
        }
        if let Some((older, key, (command, version))) = older {
            older.stage((key, command), version);
        }
    }
    let versions = version + 1..;
    output.reply(CommandReply::accepted(version + events.len() as u64));
    versions.zip(events).collect()
}

fn key_fingerprint<K: Key>(id: &K::Borrowed) -> u64 {
    let mut bytes = Vec::new();
    K::write(id, &mut bytes);
    fingerprint(&bytes)
}

/// Applies an event during a replay.
///
/// An event without a version comes from another producer. It is applied only before the aggregate's own events. If
/// those start at version 1, no rebuild has adopted the earlier events, and their effect is discarded.
///
/// # Errors
///
/// When the event is not the next one of its aggregate.
pub fn apply<R: Decider, K: Key<Borrowed = R::Id>>(
    aggregates: &mut Table<K, AggregateState<R::State>>,
    id: &R::Id,
    event: &R::Event,
    output: &mut Output,
) -> Result<(), HandlerError> {
    let (headers, known) = (output.command_headers(), aggregates.get(id));
    let (version, has_own_events) = known.map_or((0, false), |known| (known.version, known.has_own_events));
    if headers.event_version.is_none() && has_own_events {
        return Ok(());
    }
    let begins = headers.event_version == Some(1) && !has_own_events;
    let next = if begins { 1 } else { version + 1 };
    if let Some(event_version) = headers.event_version.filter(|found| *found != next) {
        return Err(HandlerError::reject(match event_version - next.min(event_version) {
            0 => format!("event {event_version} of this aggregate is a duplicate: that version was already applied"),
            1 => format!("found event {event_version} of this aggregate, but event {next} is missing"),
            _ => format!(
                "found event {event_version} of this aggregate, but events {next} to {} are missing",
                event_version - 1
            ),
        }));
    }
    aggregates.update(id, output.time(), |aggregate| {
        if begins {
            *aggregate = AggregateState::default();
        }
        aggregate.has_own_events = headers.event_version.is_some();
        aggregate.happen::<R>(event);
        headers.id.into_iter().for_each(|command| aggregate.record_command(command));
    });
    Ok(())
}

#[cfg(test)]
mod tests;
