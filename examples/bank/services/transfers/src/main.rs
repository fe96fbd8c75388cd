//! The service `transfers`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    bank_transfers::run()
}
