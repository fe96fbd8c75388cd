//! Identifies the commit of a checkout, and compares it with another. Nothing is fetched, and dates are never used.

use std::path::Path;

use provision::internal::{CommitId, Relation, Revision};

/// The revision of a project; `None` if Git cannot be run, or its `HEAD` does not have the manifest.
pub fn head(root: &Path, manifest: &Path) -> Option<Revision> {
    let commit = CommitId::try_from(output(root, &["rev-parse", "--verify", "--quiet", "HEAD"])?).ok()?;
    super::has_file(root, commit.as_str(), manifest).then(|| {
        // Untracked files do not count, because saved plans and logs are among them.
        let edits = output(root, &["--no-optional-locks", "status", "--porcelain", "--untracked-files=no", "--", "."]);
        Revision { commit, modified: edits.is_none_or(|edits| !edits.is_empty()) }
    })
}

/// How the commit of a checkout relates to the last applied one.
pub(crate) fn relation(root: &Path, current: &CommitId, last: &CommitId) -> Relation {
    let current = current.as_str();
    let last = last.as_str();
    let is_ancestor = |older: &str, newer: &str| output(root, &["merge-base", "--is-ancestor", older, newer]).is_some();
    if current == last || is_ancestor(last, current) {
        return Relation::Contains;
    }
    if is_ancestor(current, last) {
        return Relation::Ancestor;
    }
    if output(root, &["rev-parse", "--is-shallow-repository"]).as_deref() == Some("true") {
        return Relation::Shallow;
    }
    // After a rebase, each applied commit has a counterpart with the same patch.
    match output(root, &["rev-list", "--cherry-pick", "--left-only", &format!("{last}...{current}"), "--"]).as_deref() {
        Some("") => Relation::Contains,
        Some(_) => Relation::Diverged,
        None => Relation::Missing,
    }
}

/// The output of a Git command that succeeds.
pub(crate) fn output(root: &Path, arguments: &[&str]) -> Option<String> {
    let output = super::command(root).env("GIT_NO_LAZY_FETCH", "1").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
