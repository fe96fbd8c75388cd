//! The service `dispatch`. What it does is its flow in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    warehouse_dispatch::run()
}
