//! Identifies the state of the sources, so that a run can reuse the fixtures and the results of an earlier one.

use std::sync::LazyLock;

use sha2::{Digest as _, Sha256};

use crate::shell;

/// A string that changes with every file that Git does not ignore, and with the variables that configure tests.
pub(super) fn fingerprint() -> Result<String, String> {
    static FINGERPRINT: LazyLock<Result<String, String>> = LazyLock::new(|| {
        let list = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
        let files = shell::output(shell::command("git").args(list))?;
        let mut files: Vec<&str> = files.split_terminator('\0').collect();
        files.sort_unstable();
        let mut hash = Sha256::new();
        for file in files {
            let metadata = shell::root().join(file).metadata().ok();
            hash.update(format!("{file} {:?}", metadata.map(|it| (it.len(), it.modified().ok()))));
        }
        let mut variables: Vec<String> = std::env::vars_os().map(|variable| format!("{variable:?}")).collect();
        variables.retain(|variable| variable.contains("\"TOPOLOGY_") || variable.contains("\"PROPTEST_"));
        variables.sort_unstable();
        hash.update(variables.concat());
        Ok(hex::encode(&hash.finalize()[..8]))
    });
    FINGERPRINT.clone()
}
