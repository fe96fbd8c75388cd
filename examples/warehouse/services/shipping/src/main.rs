//! The service `shipping`: the external calls of its `enrich` stages.

use std::process::ExitCode;

use warehouse_shipping::events::Delivery;
use warehouse_shipping::{HandlerError, Shipping};

fn main() -> ExitCode {
    warehouse_shipping::run(Carrier { base: 350, piece: 50 })
}

/// A list of prices, in cents. With a real carrier, this would hold a client of its API.
struct Carrier {
    base: i64,
    piece: i64,
}

impl Shipping for Carrier {
    async fn postage(&self, _: &str, delivery: &Delivery) -> Result<i64, HandlerError> {
        if delivery.town.is_empty() {
            return Err(HandlerError::reject("the delivery has no destination"));
        }
        Ok(self.base + self.piece * delivery.pieces)
    }
}
