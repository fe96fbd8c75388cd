//! Tests of the public API, with shell scripts that stand in for brokers and services.

#![expect(clippy::unwrap_used, reason = "a test may panic")]
#![expect(clippy::disallowed_methods, reason = "tests prepare their own files")]

mod control;
mod disk;
mod distribution;
mod fixture;
mod logs;
mod ports;
mod recovery;
mod supervisor;
