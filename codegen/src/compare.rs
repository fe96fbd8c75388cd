//! Compares the generated files on disk with their expected content.
//!
//! The comparison is exact. The Rust parser and formatter are pinned to exact versions, so formatting cannot differ
//! between machines, and a file is stale even if only a comment was edited. Files on disk may have CRLF line endings,
//! which Git produces on Windows.

use std::collections::BTreeSet;
use std::fmt;

use similar::TextDiff;

use crate::file::{File, Ownership};
use crate::internal::lock;

/// What only the other crates of this workspace use. It may change in any release.
#[doc(hidden)]
pub mod internal {
    pub use crate::api::package_changes;
}

/// A generated file that is missing, stale or unexpected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The path of the file.
    pub path: String,
    /// How the file differs.
    pub kind: DifferenceKind,
}

/// How a generated file differs from the expected output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DifferenceKind {
    /// The file does not exist.
    Missing,
    /// The file has different content.
    Stale {
        /// A unified diff from the content on disk to the expected content.
        diff: String,
    },
    /// The file exists but is not generated any more.
    Extra,
}

/// Compares `expected` with the content that `actual` reads, and returns the differences sorted by path. `listed` has
/// the paths of all files under `generated/`. Files that the user owns are not compared.
pub fn compare(expected: &[File], actual: impl Fn(&str) -> Option<String>, listed: &[String]) -> Vec<Difference> {
    let generated = || expected.iter().filter(|file| file.ownership == Ownership::Generated);
    let known: BTreeSet<&str> = generated().map(|file| file.path.as_str()).collect();
    let changed = generated().filter_map(|file| {
        let kind = match actual(&file.path) {
            None => DifferenceKind::Missing,
            Some(text) if text == file.text || text.replace("\r\n", "\n") == file.text => return None,
            Some(text) => DifferenceKind::Stale { diff: diff(&file.path, &text, &file.text) },
        };
        Some(Difference { path: file.path.clone(), kind })
    });
    let extra = listed.iter().filter(|path| !known.contains(path.as_str()));
    let extra = extra.map(|path| Difference { path: path.clone(), kind: DifferenceKind::Extra });
    let mut differences: Vec<Difference> = changed.chain(extra).collect();
    differences.sort_by(|a, b| a.path.cmp(&b.path));
    differences
}

fn diff(path: &str, old: &str, new: &str) -> String {
    // A diff of its hashes would add nothing to the diffs of the other files.
    if path == lock::PATH {
        return String::new();
    }
    let diff = TextDiff::from_lines(old, new);
    diff.unified_diff().context_radius(3).header(&format!("a/{path}"), &format!("b/{path}")).to_string()
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match &self.kind {
            DifferenceKind::Missing => write!(f, "missing: {path}"),
            DifferenceKind::Extra => write!(f, "extra: {path}"),
            DifferenceKind::Stale { diff } if diff.is_empty() => write!(f, "stale: {path}"),
            DifferenceKind::Stale { diff } => write!(f, "stale: {path}\n{}", diff.trim_end()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{DifferenceKind, compare};
    use crate::file::File;

    #[test]
    fn reports_missing_stale_and_extra_files_but_not_scaffolds() {
        let expected = [
            File::generated("generated/a.rs", "a\n"),
            File::generated("generated/b.rs", "new\n"),
            File::generated("generated/c.rs", "same\n"),
            File::scaffold("services/d.rs", "scaffold\n"),
        ];
        let actual = |path: &str| match path {
            "generated/b.rs" => Some("old\n".to_owned()),
            "generated/c.rs" => Some("same\r\n".to_owned()),
            "services/d.rs" => Some("mine\n".to_owned()),
            _ => None,
        };
        let listed = ["generated/b.rs", "generated/c.rs", "generated/z.rs"].map(str::to_owned);
        let differences = compare(&expected, actual, &listed);
        let texts: Vec<String> = differences.iter().map(ToString::to_string).collect();
        assert_eq!(
            texts,
            [
                "missing: generated/a.rs",
                "stale: generated/b.rs\n--- a/generated/b.rs\n+++ b/generated/b.rs\n@@ -1 +1 @@\n-old\n+new",
                "extra: generated/z.rs",
            ]
        );
        assert_eq!(differences[2].kind, DifferenceKind::Extra);
    }
}
