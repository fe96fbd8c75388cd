//! Tests `topic`, `offsets`, `replay`, `dlq`, `console`, `import` and `cost`. Each test has its own cluster and registry.
//!
//! Snapshots record whole runs: exit code, stdout and stderr. Timestamps are filtered out.

mod apache;
mod console;
mod cost;
mod dlq;
mod gaps;
mod import;
mod input;
mod keys;
mod offsets;
mod project;
mod replay;
mod roots;
mod state;
mod topic;
