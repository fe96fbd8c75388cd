//! The projection from account events to balances.

use crate::events::AccountEvents as Event;

/// Returns the change in balance that an event causes, in cents.
pub fn change(event: &Event) -> i64 {
    match event {
        Event::Deposited(deposited) => deposited.amount,
        Event::PaidIn(paid) => paid.euros * 100,
        Event::Received(received) => received.amount,
        Event::Withdrawn(withdrawn) => -withdrawn.amount,
        Event::Sent(sent) => -sent.amount,
        Event::Opened(_) | Event::Refused(_) => 0,
    }
}
