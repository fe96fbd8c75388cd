//! The methods of [`Output`] that stateful stages use: updates, windows, late records and global tables.

use std::borrow::Borrow as _;
use std::sync::Arc;

use super::erased::AnyState;
use super::operator::global_table::Globals;
use super::operator::window::Window;
use super::state::key::Key;
use super::sub_topology::State;
use crate::engine::output::Output;
use crate::engine::output::deferred::EmitUpdate;
use crate::librdkafka::Compaction;
use crate::record::error::HandlerError;
use crate::schema::format::Format;
use crate::schema::topic::Topic;
use crate::service::drops::DropReason;

impl Output {
    /// Writes the new value of a key to `topic`. Only the last value of each key in a commit is written.
    ///
    /// # Errors
    ///
    /// As [`send`](Self::send).
    pub fn update<K: Format, V: Format>(
        &mut self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
        value: &V::Borrowed,
    ) -> Result<(), HandlerError> {
        self.stage(topic, key, value)?.earlier = Compaction::Replace;
        Ok(())
    }

    /// Emits the update of a key in the stage with this number, at this event time: now, or once for all updates of the key in a commit.
    ///
    /// `previous` is called before the first of those updates is emitted or deferred, and its result is passed to `emit`. `emit` reads
    /// the new value from the state, and must not change the state.
    ///
    /// # Errors
    ///
    /// Fails if `emit` is called now, and fails.
    #[inline]
    pub fn defer<K: Key, S: State, P: Send + Sync + 'static>(
        &mut self,
        (stage, key, time): (u32, &K::Borrowed, i64),
        state: &mut S,
        previous: impl Fn(&S) -> P,
        emit: impl Fn(&K::Borrowed, P, &mut S, &mut Self) -> Result<(), HandlerError> + Copy + Send + Sync + 'static,
    ) -> Result<(), HandlerError> {
        let first = |bytes: &[u8]| -> Option<EmitUpdate> {
            let (key, previous) = (K::read(bytes)?, previous(state));
            Some(Box::new(move |state, output| {
                let state = state.downcast_mut().ok_or_else(|| HandlerError::fatal("the state is not the task's"))?;
                emit(key.borrow(), previous, state, output)
            }))
        };
        if self.defers() && self.deferred.add((stage, time), |out| K::write(key, out), first) {
            return Ok(());
        }
        self.at(time, |output| emit(key, previous(state), state, output))
    }

    /// Sets the window of the values that are emitted from now on.
    pub fn set_window(&mut self, window: Window) {
        self.stage_context.window = (window.start.0, window.end.0);
    }

    /// The start of the current window.
    pub fn window(&self) -> i64 {
        self.stage_context.window.0
    }

    /// The current window.
    pub fn window_bounds(&self) -> Window {
        let (start, end) = self.stage_context.window;
        Window { start: start.into(), end: end.into() }
    }

    /// The current value of a key in a [global table](crate::Processor::global).
    ///
    /// # Panics
    ///
    /// If the table is on disk and cannot be read. Use [`try_look_up`](Self::try_look_up) for such a table.
    pub fn look_up<K: Key, V: Format>(&self, topic: &Topic<K, V>, key: &K::Borrowed) -> Option<Arc<V::Value>> {
        self.try_look_up(topic, key).expect("a table in memory can be read")
    }

    /// As [`look_up`](Self::look_up), for a table that may be [on disk](crate::Processor::globals_on_disk).
    ///
    /// # Errors
    ///
    /// If its files are damaged or the disk is full. The error stops the service, regardless of `on_error`.
    pub fn try_look_up<K: Key, V: Format>(
        &self,
        topic: &Topic<K, V>,
        key: &K::Borrowed,
    ) -> Result<Option<Arc<V::Value>>, HandlerError> {
        let globals = self.stage_context.global_tables.as_ref().and_then(|tables| tables.downcast_ref::<Globals>());
        let row = globals.map_or(Ok(None), |globals| globals.look_up(topic, key));
        row.map_err(|cause| {
            HandlerError::fatal(format!(
                "cannot read the global table `{}`, which a restart rebuilds: {cause}",
                topic.name()
            ))
        })
    }

    /// Reports that a stage dropped the record in flight as late.
    pub fn late(&mut self, stage: &'static str) {
        self.dropped(stage, DropReason::Late);
    }

    /// Marks the step's output and state changes so far as caused by due results, not by the input record. `stage` is
    /// the stage that fired last.
    #[inline]
    pub(crate) fn end_due(&mut self, stage: &'static str, state: &mut AnyState) {
        self.end_record(state);
        self.mark_due(stage);
    }

    /// Collects the values that the step has changed, so that they can be checked if their changelog may reject them.
    #[inline]
    pub(crate) fn end_record(&mut self, state: &mut AnyState) {
        if self.watches_any() {
            self.check_changes(state);
        }
    }

    #[cold]
    fn check_changes(&mut self, state: &mut AnyState) {
        state.each(&mut |changelog, store| {
            let Some(topic) = self.watched(changelog) else { return };
            store.uncommitted(&mut |key, value, time| self.check_entry(topic, key, value, time.max(0)));
        });
    }
}

#[cfg(test)]
mod tests;
