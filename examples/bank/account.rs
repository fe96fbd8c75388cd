//! The decider of the `account` aggregate. `cargo test -p bank-account` runs the tests.

use crate::events::{
    Account as State, AccountCommands as Command, Deposited, Opened, PaidIn, Received, Refused, Sent, Withdrawn,
};
use crate::{Account, AccountEvent as Event, Aggregate, Rejection};

impl Aggregate for Account {
    fn decide(id: &str, state: Option<&State>, command: &Command) -> Result<Vec<Event>, Rejection> {
        let account = state.filter(|account| account.owner.is_some());
        let open = || account.ok_or("the account is not open");
        let event: Event = match command {
            Command::Open(_) if account.is_some() => return Err("the account is already open".into()),
            Command::Open(open) => Opened { owner: open.owner.clone() }.into(),
            Command::Deposit(deposit) => {
                open()?;
                Deposited { amount: positive(deposit.amount)? }.into()
            }
            Command::Withdraw(withdraw) => Withdrawn { amount: covered(open()?, withdraw.amount)? }.into(),
            Command::Transfer(transfer) if transfer.to == id => {
                return Err("cannot transfer to the same account".into());
            }
            Command::Transfer(transfer) => {
                let amount = covered(open()?, transfer.amount)?;
                Sent { to: transfer.to.clone(), amount }.into()
            }
            // The money has already left the sender, so a credit is never rejected: it is received or refunded.
            Command::Credit(credit) if account.is_some() => {
                Received { from: credit.from.clone(), amount: credit.amount }.into()
            }
            Command::Credit(credit) => Refused { from: credit.from.clone(), amount: credit.amount }.into(),
        };
        Ok(vec![event])
    }

    fn evolve(state: Option<State>, event: &Event) -> State {
        let State { owner, balance } = state.unwrap_or(State { owner: None, balance: 0 });
        let change = match event {
            Event::Opened(opened) => return State { owner: Some(opened.owner.clone()), balance },
            Event::Deposited(Deposited { amount }) | Event::Received(Received { amount, .. }) => *amount,
            Event::Withdrawn(Withdrawn { amount }) | Event::Sent(Sent { amount, .. }) => -amount,
            Event::Refused(_) => 0,
        };
        State { owner, balance: balance + change }
    }

    fn upcast_paid_in(event: PaidIn) -> Deposited {
        Deposited { amount: event.euros * 100 }
    }
}

fn positive(amount: i64) -> Result<i64, Rejection> {
    if amount > 0 { Ok(amount) } else { Err("the amount must be positive".into()) }
}

fn covered(account: &State, amount: i64) -> Result<i64, Rejection> {
    let amount = positive(amount)?;
    if amount <= account.balance { Ok(amount) } else { Err(format!("there are only {} cents", account.balance).into()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::{Credit, Deposit, Open, Transfer, Withdraw};
    use crate::testing::given;

    fn opened() -> Event {
        Opened { owner: "Ada".to_owned() }.into()
    }

    #[test]
    fn money_leaves_an_account_once() {
        let to_bob = || Transfer { to: "bob".to_owned(), amount: 30 };
        given::<Account>([opened(), Deposited { amount: 50 }.into()])
            .when("ada", to_bob())
            .then([Sent { to: "bob".to_owned(), amount: 30 }.into()])
            .when("ada", to_bob())
            .is_refused("only 20 cents");
    }

    #[test]
    fn rejects_a_transfer_to_the_same_account() {
        let account = given::<Account>([opened(), Deposited { amount: 50 }.into()]);
        account.when("ada", Transfer { to: "ada".to_owned(), amount: 1 }).is_refused("same account");
    }

    #[test]
    fn an_unopened_account_rejects_deposits_and_refunds_credits() {
        let from_bob = Credit { from: "bob".to_owned(), to: "ada".to_owned(), amount: 5 };
        given::<Account>([])
            .when("ada", Deposit { amount: 5 })
            .is_refused("not open")
            .when("ada", from_bob.clone())
            .then([Refused { from: "bob".to_owned(), amount: 5 }.into()])
            .when("ada", Open { owner: "Ada".to_owned() })
            .then([opened()])
            .when("ada", from_bob)
            .then([Received { from: "bob".to_owned(), amount: 5 }.into()])
            .when("ada", Withdraw { amount: -5 })
            .is_refused("must be positive");
    }
}
