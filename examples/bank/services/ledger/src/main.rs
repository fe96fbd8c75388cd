//! The service `ledger`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    bank_ledger::run()
}
