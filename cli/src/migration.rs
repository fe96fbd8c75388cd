//! The messages of a migration that both `migrate` and `up` print.

pub(crate) const PATH_QUESTION: &str = "Start the new path with these effects?";

/// A rendered plan without its advice on how to deploy a migration.
pub(crate) fn without_hints(text: &str) -> String {
    let lines = text.lines().filter(|line| !line.trim_start().starts_with("To deploy it, "));
    lines.collect::<Vec<_>>().join("\n")
}
