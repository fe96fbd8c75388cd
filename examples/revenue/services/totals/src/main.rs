//! The service `totals`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    revenue_totals::run()
}
