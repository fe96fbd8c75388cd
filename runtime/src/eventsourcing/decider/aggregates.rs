//! The state store of an event-sourced aggregate: the state of each key, and the ids that deduplicate commands.

use std::fmt;

use topology_codec::{Decode, Encode};

use super::deduplication::OlderCommands;
use super::fencing::CommandAttempt;
use super::{AggregateState, Decider};
use crate::engine::output::Output;
use crate::record::error::HandlerError;
use crate::streams::operator::hooks::{Operator, store_methods};
use crate::streams::operator::table::Table;
use crate::streams::state::key::{Key, KeyLayout};
use crate::streams::state::store::{ChangeSink, IncompatibleState, Readable, StateFingerprint, Store, Visitor};

/// The aggregates of one partition.
pub struct Aggregates<K, S> {
    table: Table<K, AggregateState<S>>,
    older: OlderCommands,
    /// The attempt in the current record, unless it is fenced.
    attempt: Option<CommandAttempt>,
}

impl<K: Key, S: Encode + Decode + Clone + Send + Sync> Aggregates<K, S> {
    /// An empty store. `fingerprint` identifies the state's schema.
    pub fn new(fingerprint: u32) -> Self {
        Self { table: Table::new(fingerprint), older: OlderCommands::new(StateFingerprint(fingerprint)), attempt: None }
    }

    /// Stores the states on disk; see [`Table::on_disk`].
    #[must_use]
    pub fn on_disk(self) -> Self {
        Self { table: self.table.on_disk(), ..self }
    }

    /// Handles a command as [`decide`](super::decide()) does, but deduplicates it for five minutes even if more than
    /// 100 commands follow. For as long, a delayed attempt of a rejected command has no effect.
    pub fn decide<R: Decider<State = S, Id = K::Borrowed>>(
        &mut self,
        id: &R::Id,
        command: &R::Command,
        output: &mut Output,
    ) -> Vec<(u64, R::Event)> {
        self.older.observe(output.time());
        let attempt = CommandAttempt::of::<K>(id, output.command_headers());
        self.attempt = attempt.filter(|attempt| attempt.fenced_by(&self.older).is_none());
        let events = super::handle::<R, K>((&mut self.table, Some(&mut self.older)), id, command, output);
        if events.is_empty() && !output.is_repeated_command() {
            self.fence_other_attempts();
        }
        events
    }

    fn fence_other_attempts(&mut self) {
        if let Some(attempt) = self.attempt.take() {
            attempt.fence_others(&mut self.older);
        }
    }

    /// Applies an event during a replay.
    ///
    /// # Errors
    ///
    /// When it is not the next event of its aggregate.
    pub fn happen<R: Decider<State = S, Id = K::Borrowed>>(
        &mut self,
        id: &R::Id,
        event: &R::Event,
        output: &mut Output,
    ) -> Result<(), HandlerError> {
        super::apply::<R, K>(&mut self.table, id, event, output)
    }
}

impl<K: Key, S: Encode + Decode + Clone + Send + Sync> Operator for Aggregates<K, S> {
    const LOADS_IN_BULK: bool = true;

    fn inner(&self) -> &impl Store {
        &self.table
    }

    fn inner_mut(&mut self) -> &mut impl Store {
        &mut self.table
    }

    fn layout(&self) -> Option<KeyLayout> {
        None
    }

    fn commit_record(&mut self) {
        self.table.keep();
        self.older.commit();
        self.attempt = None;
    }

    fn rollback_record(&mut self) {
        self.table.undo();
        self.older.rollback();
        // The sender may be told that the command has failed, or that its events cannot be written.
        self.fence_other_attempts();
    }

    fn emit_changes(&mut self, sink: ChangeSink<'_>) {
        self.older.changes(sink);
        self.table.changes(sink);
    }

    fn emit_all(&mut self, sink: ChangeSink<'_>) {
        self.older.all(sink);
        self.table.all(sink);
    }

    fn restore_record(&mut self, key: &[u8], value: Option<&[u8]>, time: i64) -> Result<(), IncompatibleState> {
        if OlderCommands::owns(key) {
            self.older.restore(key, value, time)
        } else {
            self.table.restore(key, value, time)
        }
    }

    fn load_entry(&mut self, key: &[u8], value: &[u8], time: i64) -> Result<(), IncompatibleState> {
        if OlderCommands::owns(key) {
            self.older.restore(key, Some(value), time)
        } else {
            self.table.load(key, value, time)
        }
    }
}

impl<K: Key, S: Encode + Decode + Clone + Send + Sync> Store for Aggregates<K, S> {
    store_methods!();
}

impl<K: Key, S: Encode + Decode + Clone + Send + Sync> Readable for Aggregates<K, S> {
    type Key = K;
    type Kept = AggregateState<S>;
    type Span = ();

    fn keys(&self, visit: &mut dyn FnMut(&[u8], ())) {
        self.table.keys(visit);
    }

    fn values(&self, key: &[u8], visit: Visitor<'_, (), AggregateState<S>>) {
        self.table.values(key, visit);
    }
}

impl<K, S> fmt::Debug for Aggregates<K, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Aggregates").field(&self.table).finish()
    }
}
