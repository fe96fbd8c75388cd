//! The service `account`. Its logic is defined in `account.rs`.

use std::process::ExitCode;

fn main() -> ExitCode {
    bank_account::run()
}
