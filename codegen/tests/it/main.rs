//! Tests generated code: its text, that it compiles and works, and that the compiler rejects invalid expressions.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "the crate itself is pure, but its tests write its output to disk and run cargo"
)]

mod workspace;
mod corpora;

mod accepted;
mod events;
mod features;
mod formats;
mod java;
mod python;
mod python_versions;
mod random;
mod rejected;

use std::path::{Path, PathBuf};

/// The target directory of this test. Generated workspaces are built there too, so that librdkafka and the other
/// dependencies that they share with this repository are compiled only once.
fn shared_target() -> PathBuf {
    let own = Path::new(env!("CARGO_TARGET_TMPDIR"));
    own.parent().expect("CARGO_TARGET_TMPDIR is inside the target directory").to_owned()
}
