//! The service `accounts`.

use std::process::ExitCode;

use warehouse_accounts::{Accounts, Context, HandlerError, Message};

fn main() -> ExitCode {
    warehouse_accounts::run(Handlers)
}

/// Logs every record; put here what the service shall do.
struct Handlers;

impl Accounts for Handlers {
    async fn postage(
        &self,
        message: Message<String, i64>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }

    async fn loads(
        &self,
        message: Message<String, i64>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }

    async fn days(
        &self,
        message: Message<String, i64>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use warehouse_accounts::testing::{Harness, Outcome};
    use warehouse_accounts::topics;
    use super::Handlers;
    #[test]
    fn handles_postage() {
        let number: u32 = 1;
        let mut harness = Harness::from(warehouse_accounts::consumer(Handlers));
        let outcome = harness
            .send(&topics::POSTAGE, &format!("key-{number}"), &i64::from(number));
        assert_eq!(outcome, Outcome::Done);
    }
}
