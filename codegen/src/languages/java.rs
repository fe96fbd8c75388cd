//! Generates the Java package, and the stubs of its services.

use super::description::Description;
use crate::file::File;

/// The files of `generated/java`, and the scaffolds in `services/`.
pub(super) fn files(_: &Description<'_>) -> Vec<File> {
    Vec::new()
}
