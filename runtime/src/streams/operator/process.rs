//! The API of `process` functions: user code with per-key state and event-time timers.
//!
//! The function is called for each record, and without a record when a timer of the key fires. Timers use event time: a
//! timer fires when the stream time of the partition reaches it, before the record that advanced the time is processed.
//!
//! A function that reports each order that is not paid within ten minutes, and a test of it:
//!
//! ```
//! use std::time::Duration;
//!
//! use topology_runtime::stream::ProcessContext;
//!
//! pub fn unpaid(status: Option<&str>, state: &mut Option<i64>, context: &mut ProcessContext<String>) {
//!     match status {
//!         Some("paid") => {
//!             *state = None;
//!             context.cancel_timer();
//!         }
//!         Some(_) if state.is_none() => {
//!             *state = Some(context.time().0);
//!             context.set_timer(context.time() + Duration::from_secs(600));
//!         }
//!         Some(_) => {}
//!         None => context.send("payment overdue"),
//!     }
//! }
//!
//! let (mut state, mut context) = (None, ProcessContext::new(0));
//! unpaid(Some("new"), &mut state, &mut context);
//! assert_eq!((state, context.timer()), (Some(0), Some(600_000.into())));
//! unpaid(None, &mut state, &mut context);
//! assert_eq!(context.sent(), ["payment overdue"]);
//! ```

use topology_codec::TimestampMillis;

use super::timers::key_state::{KeyTimers, UNNAMED};
use crate::record::error::HandlerError;

/// The context of one call of a `process` function: its time, its timers and its output. `T` is the output type of the
/// stage.
#[derive(Clone, Debug)]
pub struct ProcessContext<T> {
    pub(super) time: i64,
    pub(super) timers: KeyTimers,
    pub(super) fired: Option<String>,
    pub(super) sent: Vec<T>,
    /// For each tombstone, the number of values that were emitted before it.
    pub(super) tombstones: Vec<usize>,
}

impl<T> ProcessContext<T> {
    /// Creates a context at this time, without a timer. For tests that call the function directly.
    pub fn new(time: impl Into<TimestampMillis>) -> Self {
        Self {
            time: time.into().0,
            timers: KeyTimers::default(),
            fired: None,
            sent: Vec::new(),
            tombstones: Vec::new(),
        }
    }

    /// Creates the context of a call for a named timer. For tests that call the function directly.
    pub fn for_timer(name: &str, time: impl Into<TimestampMillis>) -> Self {
        Self { fired: Some(name.to_owned()), ..Self::new(time) }
    }

    /// Emits a value downstream, with the key and time of this call. Nothing is emitted if the record fails.
    pub fn send(&mut self, value: impl Into<T>) {
        self.sent.push(value.into());
    }

    /// Emits a tombstone, which deletes this key in a downstream table or compacted topic. The state is unchanged.
    pub fn send_tombstone(&mut self) {
        self.tombstones.push(self.sent.len());
    }

    /// The event time of the record, or the time of the timer that fired.
    pub fn time(&self) -> TimestampMillis {
        TimestampMillis(self.time)
    }

    /// Sets the unnamed timer of this key, replacing any previous one.
    ///
    /// It fires before the first record whose time is at or after `time`. If that time has already passed, it fires
    /// before the next record.
    pub fn set_timer(&mut self, time: impl Into<TimestampMillis>) {
        self.set_named_timer(UNNAMED, time);
    }

    /// Cancels the unnamed timer of this key.
    pub fn cancel_timer(&mut self) {
        self.cancel_named_timer(UNNAMED);
    }

    /// The time of this key's unnamed timer, if it is set.
    pub fn timer(&self) -> Option<TimestampMillis> {
        self.named_timer(UNNAMED)
    }

    /// As [`set_timer`](Self::set_timer), for one of several timers of this key. Timers of the same time fire in the order of their names.
    /// The empty name is that of the unnamed timer.
    pub fn set_named_timer(&mut self, name: &str, time: impl Into<TimestampMillis>) {
        self.timers.set(name, Some(time.into().0));
    }

    /// Cancels a named timer of this key.
    pub fn cancel_named_timer(&mut self, name: &str) {
        self.timers.set(name, None);
    }

    /// The time of a named timer of this key, if it is set.
    pub fn named_timer(&self, name: &str) -> Option<TimestampMillis> {
        self.timers.get(name).map(TimestampMillis)
    }

    /// The name of the timer that has fired, which is empty for the unnamed timer; `None` in a call for a record.
    pub fn fired_timer(&self) -> Option<&str> {
        self.fired.as_deref()
    }

    /// The values emitted in this call.
    pub fn sent(&self) -> &[T] {
        &self.sent
    }

    /// The values and tombstones emitted in this call, in order. A tombstone is `None`.
    pub fn sent_records(&self) -> impl Iterator<Item = Option<&T>> {
        records(self.sent.iter(), self.tombstones.clone())
    }
}

/// Inserts the tombstones of a call between its values.
pub(super) fn records<T>(
    mut values: impl Iterator<Item = T>,
    tombstones: Vec<usize>,
) -> impl Iterator<Item = Option<T>> {
    let (mut tombstones, mut position) = (tombstones.into_iter().peekable(), 0);
    std::iter::from_fn(move || {
        if tombstones.next_if_eq(&position).is_some() {
            return Some(None);
        }
        position += 1;
        values.next().map(Some)
    })
}

/// The return type of a `process` function: `()`, or a [`Result`] whose error fails the record.
#[diagnostic::on_unimplemented(
    message = "a `process` function must return `()` or `Result<(), HandlerError>`, not `{Self}`",
    note = "use `stage.send(...)` to emit a value"
)]
pub trait Ending {
    /// Converts the return value to a `Result`.
    ///
    /// # Errors
    ///
    /// When the function has failed.
    fn result(self) -> Result<(), HandlerError>;
}

impl Ending for () {
    fn result(self) -> Result<(), HandlerError> {
        Ok(())
    }
}

impl Ending for Result<(), HandlerError> {
    fn result(self) -> Result<(), HandlerError> {
        self
    }
}
