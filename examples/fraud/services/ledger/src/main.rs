//! Books the accepted payments.

use std::process::ExitCode;

use fraud_ledger::events::{Decision, Verdict};
use fraud_ledger::{Context, HandlerError, Ledger, Message};

struct Books;

impl Ledger for Books {
    async fn verdicts(&self, message: Message<String, Verdict>, _: &Context) -> Result<(), HandlerError> {
        if message.value.decision == Decision::Accept {
            tracing::info!("booked {} of {}", message.value.payment_id, message.key);
        }
        Ok(())
    }
}

fn main() -> ExitCode {
    fraud_ledger::run(Books)
}
