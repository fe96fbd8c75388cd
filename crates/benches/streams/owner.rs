//! The aggregate of the startup benchmark, which has a million instances. Its logic is the same as in `account.rs`.

use crate::{Aggregate, Owner, Rejection};

impl Aggregate for Owner {
    fn decide(_: &str, balance: Option<&i64>, amount: &i64) -> Result<Vec<i64>, Rejection> {
        let balance = balance.copied().unwrap_or_default();
        if balance + amount < 0 { Err("insufficient funds".into()) } else { Ok(vec![*amount]) }
    }

    fn evolve(balance: Option<i64>, amount: &i64) -> i64 {
        balance.unwrap_or_default() + amount
    }
}
