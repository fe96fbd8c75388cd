//! Helpers for printing blocks, sections and indentation.

/// A block in braces, or `{}` if the body is empty.
pub(super) fn block(head: &str, body: &str, end: &str) -> String {
    if body.is_empty() {
        return format!("{head} {{}}{end}");
    }
    format!("{head} {{\n{}}}{end}", indented(body))
}

/// Joins the non-empty sections with blank lines.
pub(super) fn sections(parts: &[String]) -> String {
    let parts: Vec<_> = parts.iter().filter(|part| !part.is_empty()).map(String::as_str).collect();
    parts.join("\n")
}

/// Indents every line by two spaces.
pub(super) fn indented(text: &str) -> String {
    text.lines().map(|line| if line.is_empty() { "\n".to_owned() } else { format!("  {line}\n") }).collect()
}
