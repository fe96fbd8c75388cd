//! The service `checkout`: places orders at a steady rate, as a shop with many customers would.
//!
//! `ORDERS_PER_SECOND` sets the rate. Default: 10.

use std::process::ExitCode;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use shop_checkout::events::{Decimal, Line, Order, Region, Status};
use shop_checkout::{Checkout, Context, HandlerError};

const NOTES: [&str; 4] =
    ["Please ring twice", "Leave it with the neighbours please", "A gift", "Ring the upper bell please"];

fn main() -> ExitCode {
    shop_checkout::run(place_orders)
}

/// Queues orders. A slow cluster applies backpressure, so memory use stays bounded. A delivery failure stops the
/// service, so that no order is lost silently.
async fn place_orders(checkout: Checkout, context: Context) -> Result<(), HandlerError> {
    let rate = orders_per_second()?;
    let mut ticks = tokio::time::interval(Duration::from_secs_f64(1.0 / rate));
    let opened = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    tracing::info!(rate, "the shop is open");
    for number in 1_u64.. {
        tokio::select! {
            () = context.stopping() => break,
            _ = ticks.tick() => {}
        }
        let order = order(opened, number);
        checkout.send_orders(&order.id, &order).queue().await?;
    }
    checkout.flush().await?;
    tracing::info!("the shop is closed; every order was delivered");
    Ok(())
}

fn orders_per_second() -> Result<f64, HandlerError> {
    let Ok(text) = std::env::var("ORDERS_PER_SECOND") else {
        return Ok(10.0);
    };
    let rate: f64 = text.parse()?;
    if rate.is_finite() && rate > 0.0 {
        Ok(rate)
    } else {
        Err(HandlerError::reject(format!("ORDERS_PER_SECOND is {text}; it must be above 0")))
    }
}

/// Builds a sample order. Apart from the timestamp, its content is derived from `opened` and the sequence number.
fn order(opened: u64, number: u64) -> Order {
    let dice = number.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
    let lines = lines(dice);
    let id = format!("order-{opened}-{number:06}");
    let customer = format!("customer-{:03}", dice % 500);
    let region = Region::ALL[pick(dice, Region::ALL.len())];
    let amount = lines.iter().map(|line| line.price * line.quantity).sum();
    // Fields that are added to the schema later get their defaults.
    Order {
        // Six of ten are paid, three are new, one is cancelled.
        status: match dice % 10 {
            0..6 => Status::Paid,
            6..9 => Status::New,
            _ => Status::Cancelled,
        },
        lines,
        note: dice.is_multiple_of(3).then(|| NOTES[pick(dice >> 5, NOTES.len())].to_owned()),
        ..Order::new(id, customer, region, amount, SystemTime::now().into())
    }
}

fn lines(dice: u64) -> Vec<Line> {
    const ARTICLES: [(&str, i128); 5] =
        [("tea-assam", 890), ("tea-sencha", 1250), ("pot-small", 3400), ("cup-blue", 995), ("biscuits", 320)];
    let count = 1 + pick(dice >> 3, 3);
    (0..count)
        .map(|index| {
            let (sku, cents) = ARTICLES[(pick(dice, ARTICLES.len()) + index) % ARTICLES.len()];
            let quantity = if index == 0 { 1 } else { 2 };
            Line::new(sku, quantity, Decimal::from_unscaled(cents))
        })
        .collect()
}

/// Returns an index below `count`.
fn pick(dice: u64, count: usize) -> usize {
    usize::try_from(dice).unwrap_or_default() % count
}

#[cfg(test)]
mod tests {
    use super::*;
    use shop_checkout::{SERVICE, testing, topics};

    #[tokio::test]
    async fn every_order_is_sent_under_its_id() {
        let checkout = Checkout::in_memory();
        let placing = place_orders(checkout.clone(), testing::context(SERVICE));
        tokio::time::timeout(Duration::from_millis(150), placing).await.expect_err("the shop stays open");
        let orders = checkout.written(&topics::ORDERS);
        assert!(!orders.is_empty() && orders.iter().all(|order| order.key == order.value.id), "{orders:?}");
    }
}
