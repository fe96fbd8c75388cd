//! How an expression of a flow fails its record. It returns a plain value, so it unwinds, as a panic does.

use std::fmt::Display;
use std::panic::resume_unwind;

/// The payload of the unwinding for an error that is no panic.
#[derive(Debug)]
pub struct ExpressionError(pub String);

/// Fails the current record.
#[cold]
pub fn fail(error: impl Display) -> ! {
    resume_unwind(Box::new(ExpressionError(format!("{error:#}"))))
}
