//! The service `shop`: logs offers, stock levels and reorders.

use std::process::ExitCode;

use warehouse_shop::{Context, HandlerError, Message, Shop, events};

fn main() -> ExitCode {
    warehouse_shop::run(Board)
}

struct Board;

impl Shop for Board {
    async fn offers(&self, message: Message<String, Option<events::Offer>>, _: &Context) -> Result<(), HandlerError> {
        match message.value {
            Some(offer) => tracing::info!("{}, from {} in {} days", offer.title, offer.supplier, offer.days),
            None => tracing::info!("{} is no longer sold", message.key),
        }
        Ok(())
    }

    async fn stock(&self, message: Message<String, Option<events::Stock>>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: {} pieces", message.key, message.value.map_or(0, |stock| stock.pieces));
        Ok(())
    }

    async fn places(&self, message: Message<String, Option<events::Shelf>>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: {} pieces put on a shelf", message.key, message.value.map_or(0, |shelf| shelf.pieces));
        Ok(())
    }

    async fn orders(&self, message: Message<String, Option<i64>>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: {} pieces to be ordered", message.key, message.value.unwrap_or_default());
        Ok(())
    }

    async fn reminders(&self, message: Message<String, i64>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: {} pieces are missing and have not come", message.key, message.value);
        Ok(())
    }

    async fn takings(&self, message: Message<String, i64>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: {} cents taken", message.key, message.value);
        Ok(())
    }

    async fn demand(&self, message: Message<String, Option<i64>>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: {} pieces are usually sold", message.key, message.value.unwrap_or_default());
        Ok(())
    }

    async fn rushes(&self, message: Message<String, String>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}: sold without a pause: {}", message.key, message.value);
        Ok(())
    }

    async fn receipts(&self, message: Message<String, String>, _: &Context) -> Result<(), HandlerError> {
        tracing::info!("{}", message.value);
        Ok(())
    }
}
