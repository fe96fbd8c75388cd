//! The API of `process` functions: user code with per-key state and event-time timers.
//!
//! The function is called for each record, and without a record when the key's timer fires. Timers use event time: a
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

use crate::record::error::HandlerError;

/// The context of one call of a `process` function: its time, its timer and its output. `T` is the output type of the
/// stage.
#[derive(Clone, Debug)]
pub struct ProcessContext<T> {
    pub(super) time: i64,
    pub(super) timer: Option<i64>,
    pub(super) sent: Vec<T>,
}

impl<T> ProcessContext<T> {
    /// Creates a context at this time, without a timer. For tests that call the function directly.
    pub fn new(time: impl Into<TimestampMillis>) -> Self {
        Self { time: time.into().0, timer: None, sent: Vec::new() }
    }

    /// Emits a value downstream, with the key and time of this call. Nothing is emitted if the record fails.
    pub fn send(&mut self, value: impl Into<T>) {
        self.sent.push(value.into());
    }

    /// The event time of the record, or the time of the timer that fired.
    pub fn time(&self) -> TimestampMillis {
        TimestampMillis(self.time)
    }

    /// Sets the timer of this key, replacing any previous one.
    ///
    /// It fires before the first record whose time is at or after `time`. If that time has already passed, it fires
    /// before the next record.
    pub fn set_timer(&mut self, time: impl Into<TimestampMillis>) {
        self.timer = Some(time.into().0);
    }

    /// Cancels the timer of this key.
    pub fn cancel_timer(&mut self) {
        self.timer = None;
    }

    /// The time of this key's timer, if one is set.
    pub fn timer(&self) -> Option<TimestampMillis> {
        self.timer.map(TimestampMillis)
    }

    /// The values emitted in this call.
    pub fn sent(&self) -> &[T] {
        &self.sent
    }
}

/// The return type of a `process` function: `()`, or a [`Result`] whose error fails the record.
#[diagnostic::on_unimplemented(
    message = "a `process` function must return `()` or `Result<(), HandlerError>`, not `{Self}`",
    note = "use `stage.send(...)` to emit a value"
)]
pub trait Ending {
    /// Converts it to a result.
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
