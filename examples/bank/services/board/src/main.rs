//! The service `board`.

use std::process::ExitCode;

use bank_board::{Board, Context, HandlerError, Message};

fn main() -> ExitCode {
    bank_board::run(Handlers)
}

/// Logs every record. Replace this with your own logic.
struct Handlers;

impl Board for Handlers {
    async fn balances(&self, message: Message<String, Option<i64>>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }
}
