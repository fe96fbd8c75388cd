//! The service `teller`: simulates one customer per second.

use std::process::ExitCode;
use std::time::Duration;

use bank_teller::events::{Deposit, Open, Transfer, Withdraw};
use bank_teller::{CommandError, Context, HandlerError, Teller};

const PEOPLE: [(&str, &str); 3] = [("ada", "Ada"), ("bob", "Bob"), ("cyd", "Cyd")];

fn main() -> ExitCode {
    bank_teller::run(serve)
}

async fn serve(teller: Teller, context: Context) -> Result<(), HandlerError> {
    for (account, owner) in PEOPLE {
        match teller.ask_account(account, Open { owner: owner.to_owned() }).await {
            Ok(_) => teller.queue_account_commands(account, Deposit { amount: 10_000 }).await?,
            // The account was opened in an earlier run.
            Err(CommandError::Refused { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    for turn in 0_usize.. {
        let (from, to) = (PEOPLE[turn % 3].0, PEOPLE[(turn / 3 + 1) % 3].0);
        let amount = 100 * (1 + i64::try_from(turn % 7).unwrap_or_default());
        match turn % 5 {
            0 => teller.queue_account_commands(from, Deposit { amount }).await?,
            1 => teller.queue_account_commands(from, Withdraw { amount }).await?,
            // Some transfers deliberately target the sender's own account or an unopened one.
            2 => teller.queue_account_commands(from, Transfer { to: "dan".to_owned(), amount }).await?,
            _ => teller.queue_account_commands(from, Transfer { to: to.to_owned(), amount }).await?,
        }
        if tokio::time::timeout(Duration::from_secs(1), context.stopping()).await.is_ok() {
            break;
        }
    }
    Ok(())
}
