//! The service `dispatch`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    warehouse_dispatch::run()
}
