//! Tests connectors on a real worker.

mod operations;
mod provisioning;
mod up;
