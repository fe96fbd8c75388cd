//! Splits a Protobuf file into elements by line. The canonical form has one statement per line.

use super::{Part, child_path};

pub(super) fn parts(text: &str) -> Vec<Part> {
    let mut found = Vec::new();
    // The paths of the blocks that are open.
    let mut open: Vec<String> = Vec::new();
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let path = open.last().cloned().unwrap_or_default();
        let statement = line.trim_end_matches([';', ',']);
        let statement = statement.strip_suffix("{}").unwrap_or(statement).trim_end_matches(['{', '[', ' ']);
        if let Some(part) = part(&path, statement) {
            if line.ends_with(['{', '[']) {
                open.push(part.path.clone());
            }
            found.push(part);
        } else if line.starts_with(['}', ']']) {
            open.pop();
        }
    }
    found
}

/// Fields, enum values and options are identified by name, and any other statement by its whole text.
fn part(path: &str, statement: &str) -> Option<Part> {
    if statement.is_empty() || statement.starts_with(['}', ']']) {
        return None;
    }
    let (left, right) = match statement.split_once(" = ") {
        Some((left, right)) => (left, format!("= {right}")),
        None => (statement, String::new()),
    };
    let (kind, name) = left.rsplit_once(' ').unwrap_or(("", left));
    let is_named = !right.is_empty() || ["message", "enum", "oneof", "service", "extend"].contains(&kind);
    if !is_named {
        return Some(Part::new(child_path(path, statement), ""));
    }
    let text = [kind, &right].into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join(" ");
    Some(Part::new(child_path(path, name), text))
}
