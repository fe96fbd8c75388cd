//! The steps of the transfer saga.

use crate::events::{AccountEvents as Event, Credit, Deposit};

/// Returns the command that credits the target account of a transfer.
pub fn sent(from: &str, event: &Event) -> Option<Credit> {
    let Event::Sent(sent) = event else { return None };
    Some(Credit { from: from.to_owned(), to: sent.to.clone(), amount: sent.amount })
}

/// Returns the account to refund after a refused credit.
pub fn payer(event: &Event) -> Option<&str> {
    let Event::Refused(refused) = event else { return None };
    Some(&refused.from)
}

/// Returns the command that refunds a refused credit.
pub fn refund(event: &Event) -> Option<Deposit> {
    let Event::Refused(refused) = event else { return None };
    Some(Deposit { amount: refused.amount })
}
