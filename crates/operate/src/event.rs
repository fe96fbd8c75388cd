//! Reports the progress of long operations to the caller, which decides how to show it.

use std::fmt::Debug;

use launch::supervisor::Changes;

/// Receives the events of an operation, possibly from several threads.
pub trait Observer: Debug + Sync {
    /// Handles one event.
    fn notify(&self, event: Event<'_>);
}

/// Something that happens during an operation.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// A message for the user.
    Notice(&'a str),
    /// A message that the user must see even in quiet mode.
    Warning(&'a str),
    /// The supervisor started or stopped processes.
    Processes(&'a Changes),
    /// The named signal arrived, and the operation is cleaning up.
    Stopping(&'a str),
}
