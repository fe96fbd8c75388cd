//! Checks the licences and sources of third-party crates.

use std::collections::BTreeSet;
use std::fs;

use crate::{features, shell};

/// Permissive licences only, because the runtime is linked into users' services.
const LICENCES: [&str; 13] = [
    "0BSD",
    "MIT",
    "MIT-0",
    "Apache-2.0",
    "Apache-2.0 WITH LLVM-exception",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSL-1.0",
    "CDLA-Permissive-2.0",
    "ISC",
    "Unicode-3.0",
    "Unlicense",
    "Zlib",
];

const CRATES_IO: &str = "source = \"registry+https://github.com/rust-lang/crates.io-index\"";

/// Returns a message for each dependency whose licence or source is not accepted.
pub(super) fn violations() -> Result<BTreeSet<String>, String> {
    let arguments = ["tree", "--workspace", "--edges", "normal,build", "--prefix", "none", "--format", "{p}|{l}|"];
    let tree = shell::output(shell::cargo().args(arguments).args(["--exclude", features::PACKAGE]))?;
    let licences = tree.lines().filter_map(|line| line.rsplit_once('|')?.0.split_once('|'));
    // Skip the crates of this repository, which `cargo tree` lists with their path.
    let licences = licences.filter(|(package, licence)| !package.contains(" (/") && !is_accepted(licence));
    let licences = licences
        .map(|(package, licence)| format!("`{package}` has the licence `{licence}`, which is not in `LICENCES`"));
    let lock =
        fs::read_to_string(shell::root().join("Cargo.lock")).map_err(|error| format!("`Cargo.lock`: {error}"))?;
    let sources = lock.lines().filter(|line| line.starts_with("source = ") && *line != CRATES_IO);
    Ok(licences
        .chain(sources.map(|line| format!("`Cargo.lock` has a crate that is not from crates.io: {line}")))
        .collect())
}

/// Whether each `AND` operand of an SPDX expression offers an accepted licence. Parentheses are ignored, so `A OR B AND
/// C` is read as `(A OR B) AND C`, which is stricter than SPDX.
fn is_accepted(expression: &str) -> bool {
    let expression = expression.replace(['(', ')'], "").replace('/', " OR ");
    expression.split(" AND ").all(|choice| choice.split(" OR ").any(|licence| LICENCES.contains(&licence.trim())))
}

#[cfg(test)]
mod tests {
    use super::is_accepted;

    #[test]
    fn one_alternative_suffices_and_every_conjunct_counts() {
        let expressions =
            ["GPL-3.0 OR MIT", "MIT/Apache-2.0", "(MIT OR GPL-3.0) AND ISC", "MIT AND GPL-3.0", "GPL-3.0", ""];
        assert_eq!(expressions.map(is_accepted), [true, true, true, false, false, false]);
    }
}
