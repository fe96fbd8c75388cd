//! The service `billing`: sends an invoice for each payment.
//!
//! This example logs the invoice instead of mailing it. A payment may be redelivered after a crash, so the invoice
//! carries the order id, which lets the recipient detect duplicates.

use std::process::ExitCode;

use shop_billing::{Billing, Context, HandlerError, Message, events};

fn main() -> ExitCode {
    shop_billing::run(Invoices)
}

struct Invoices;

impl Billing for Invoices {
    async fn payments(&self, message: Message<String, events::Payment>, _: &Context) -> Result<(), HandlerError> {
        let payment = message.value;
        if payment.amount <= events::Decimal::default() {
            // A retry cannot fix the amount, so reject the record.
            return Err(HandlerError::reject(format!("order {} has no positive amount", payment.order_id)));
        }
        let events::Payment { order_id, customer, region, amount, .. } = payment;
        tracing::info!("invoice to {customer} ({region}): {amount} EUR for {order_id}");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use shop_billing::testing::{Harness, Outcome};
    use shop_billing::topics;

    #[test]
    fn a_payment_of_nothing_is_given_up_without_another_try() {
        let mut harness = Harness::from(shop_billing::consumer(Invoices));
        let nothing = events::Decimal::default();
        let payment = events::Payment::new("o1", "ada", events::Region::Eu, nothing, events::TimestampMillis::now());
        let reason = "order o1 has no positive amount".to_owned();
        assert_eq!(harness.send(&topics::PAYMENTS, "o1", &payment), Outcome::dead_lettered(reason));
        assert_eq!(harness.dead_letters()[0].tries, 1);
    }
}
