//! The service `accounts`.

use std::process::ExitCode;

use warehouse_accounts::{Accounts, Context, HandlerError, Message, events};

fn main() -> ExitCode {
    warehouse_accounts::run(Handlers)
}

/// Logs every record. Replace this with your own logic.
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

    async fn moves(
        &self,
        message: Message<String, Option<events::Moves>>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }

    async fn owed(
        &self,
        message: Message<String, Option<i64>>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }

    async fn repricings(
        &self,
        message: Message<String, Option<i64>>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }

    async fn vans(
        &self,
        message: Message<String, events::Delivery>,
        _: &Context,
    ) -> Result<(), HandlerError> {
        tracing::info!(offset = message.offset, "{:?}", message.value);
        Ok(())
    }

    async fn trucks(
        &self,
        message: Message<String, events::Delivery>,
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
