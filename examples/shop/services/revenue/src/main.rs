//! The service `revenue`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    shop_revenue::run()
}
