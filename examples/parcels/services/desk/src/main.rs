//! The service `desk`. Its logic is defined in the manifest.

use std::process::ExitCode;

fn main() -> ExitCode {
    parcels_desk::run()
}
