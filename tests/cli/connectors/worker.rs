//! Tests connectors on a real worker.

mod provisioning;
