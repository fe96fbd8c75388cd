//! The service `report`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    shop_report::run()
}
