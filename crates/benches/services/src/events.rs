//! The records that both sides produce and consume.

use std::sync::LazyLock;
use std::time::SystemTime;

use shop_events::{Decimal, Line, Order, Payment, Region, Status, TimestampMillis};
use topology_bench::options;

use crate::senders::TASKS;

/// The number of records in each run.
pub(crate) static COUNT: LazyLock<u32> =
    LazyLock::new(|| options::records().unwrap_or(1_000_000).next_multiple_of(TASKS));

/// The order with this number. Six of ten orders are paid.
pub(crate) fn order(number: u32) -> Order {
    let line =
        |sku: &str, quantity, cents| Line { sku: sku.to_owned(), quantity, price: Decimal::from_unscaled(cents) };
    Order {
        id: format!("order-{number:012}"),
        customer: format!("customer-{:03}", number % 500),
        region: Region::Eu,
        status: if number % 10 < 6 { Status::Paid } else { Status::New },
        amount: Decimal::from_unscaled(1250) + number % 100,
        lines: vec![line("tea-assam", 1, 890), line("pot-small", 2, 3400)],
        note: None,
        created_at: TimestampMillis::from(SystemTime::now()),
    }
}

/// The filter and map that the processor `revenue` applies to an order.
pub(crate) fn payment(order: Order) -> Option<Payment> {
    let Order { id, customer, region, status, amount, created_at, .. } = order;
    (status == Status::Paid && amount.unscaled() > 0).then_some(Payment {
        order_id: id,
        customer,
        region,
        amount,
        paid_at: created_at,
    })
}
