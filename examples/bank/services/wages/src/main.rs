//! The service `wages`: pays all staff in its database once per second.

use std::process::ExitCode;
use std::time::Duration;

use bank_wages::events::{Deposit, Open};
use bank_wages::{Context, HandlerError, Settings, Wages, sqlx};

const STAFF: &str = "CREATE TABLE IF NOT EXISTS staff (account TEXT PRIMARY KEY, wage INTEGER, payments INTEGER);
    INSERT INTO staff VALUES ('fay', 2500, 0) ON CONFLICT DO NOTHING";

fn main() -> ExitCode {
    Settings::with(|settings| bank_wages::run(&settings.database, pay))
}

async fn pay(wages: Wages, context: Context) -> Result<(), HandlerError> {
    wages.create_tables().await?;
    sqlx::raw_sql(STAFF).execute(wages.database()).await?;
    let mut transaction = wages.database().begin().await?;
    // The aggregate rejects this command if the account is already open.
    wages.insert_account_commands(&mut transaction, "fay", Open { owner: "Fay".to_owned() }).await?;
    transaction.commit().await?;
    while tokio::time::timeout(Duration::from_secs(1), context.stopping()).await.is_err() {
        let mut transaction = wages.database().begin().await?;
        let staff: Vec<(String, i64)> = sqlx::query_as("UPDATE staff SET payments = payments + 1 RETURNING account, wage")
            .fetch_all(&mut *transaction)
            .await?;
        for (account, amount) in staff {
            wages.insert_account_commands(&mut transaction, &account, Deposit { amount }).await?;
        }
        // The payment counters and the commands in the outbox are committed atomically.
        transaction.commit().await?;
    }
    Ok(())
}
