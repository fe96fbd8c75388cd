//! What functions of one's own do in a flow: they keep something for each key, and are called again at a time that they set.
//!
//! A function is called for each record, and without one when a time has come that it has asked for. That is a time by the clock
//! of the records: it comes with the next record of the partition that is as late, and before that record is handled.
//!
//! One that tells of each order that is not paid within ten minutes, and a test of it:
//!
//! ```
//! use std::time::Duration;
//!
//! use topology_runtime::stream::ProcessContext;
//!
//! pub fn unpaid(status: Option<&str>, kept: &mut Option<i64>, context: &mut ProcessContext<String>) {
//!     match status {
//!         Some("paid") => {
//!             *kept = None;
//!             context.cancel_timer();
//!         }
//!         Some(_) if kept.is_none() => {
//!             *kept = Some(context.time().0);
//!             context.set_timer(context.time() + Duration::from_secs(600));
//!         }
//!         Some(_) => {}
//!         None => context.send("nobody has paid"),
//!     }
//! }
//!
//! let (mut kept, mut context) = (None, ProcessContext::new(0));
//! unpaid(Some("new"), &mut kept, &mut context);
//! assert_eq!((kept, context.timer()), (Some(0), Some(600_000.into())));
//! unpaid(None, &mut kept, &mut context);
//! assert_eq!(context.sent(), ["nobody has paid"]);
//! ```

use topology_codec::TimestampMillis;

use crate::record::error::HandlerError;

/// What a function sees of the stage that calls it. `T` is what the stage passes on.
#[derive(Clone, Debug)]
pub struct ProcessContext<T> {
    pub(super) time: i64,
    pub(super) wake: Option<i64>,
    pub(super) sent: Vec<T>,
}

impl<T> ProcessContext<T> {
    /// One at this time that will not call again: for tests, which call the function themselves.
    pub fn new(time: impl Into<TimestampMillis>) -> Self {
        Self { time: time.into().0, wake: None, sent: Vec::new() }
    }

    /// Passes a value on, with the key and the time of this call. None leaves if the record fails.
    pub fn send(&mut self, value: impl Into<T>) {
        self.sent.push(value.into());
    }

    /// The time of the record, or without one the time that was asked for.
    pub fn time(&self) -> TimestampMillis {
        TimestampMillis(self.time)
    }

    /// Asks for a call at a time, in the place of the one that this key has asked for before.
    ///
    /// It comes before the first record that is not earlier. If that time has passed already, it comes before the next record.
    pub fn set_timer(&mut self, time: impl Into<TimestampMillis>) {
        self.wake = Some(time.into().0);
    }

    /// Takes back what this key has asked for.
    pub fn cancel_timer(&mut self) {
        self.wake = None;
    }

    /// The time that this key has asked for.
    pub fn timer(&self) -> Option<TimestampMillis> {
        self.wake.map(TimestampMillis)
    }

    /// What was passed on in this call.
    pub fn sent(&self) -> &[T] {
        &self.sent
    }
}

/// What a function can end with: nothing, or a [`Result`] whose error fails the record.
#[diagnostic::on_unimplemented(
    message = "a `process` makes nothing, or a `Result<(), HandlerError>`, and this makes `{Self}`",
    note = "`stage.send(...)` passes a value on."
)]
pub trait Ending {
    /// The same as a result.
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
