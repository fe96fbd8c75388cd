//! Converts panics in user code to errors that carry the panic message.

use std::any::Any;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::Poll;

use topology_codec::internal::failure::ExpressionError;

use crate::record::expression;

/// Runs `future`; a panic in it becomes the error.
///
/// The future is not polled again after a panic, so its inconsistent state is only dropped.
pub(crate) async fn caught<T>(future: impl Future<Output = T>) -> Result<T, String> {
    let mut future = pin!(future);
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| future.as_mut().poll(context))) {
        Ok(Poll::Ready(value)) => Poll::Ready(Ok(value)),
        Ok(Poll::Pending) => Poll::Pending,
        Err(payload) => Poll::Ready(Err(message(&*payload))),
    })
    .await
}

pub(crate) fn message(payload: &(dyn Any + Send)) -> String {
    let place = expression::take_failed().map(|title| format!(", in {title}")).unwrap_or_default();
    if let Some(ExpressionError(error)) = payload.downcast_ref() {
        return format!("{error}{place}");
    }
    let text = payload
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| payload.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no message");
    format!("panicked: {text}{place}")
}
