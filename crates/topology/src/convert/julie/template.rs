//! Renders the subset of Jinja that JulieOps' name formats and custom roles use.
//!
//! The subset has variables, the filters `lower`, `upper` and `trim`, and `if` on whether a variable is set. Anything
//! else is an error, because a wrongly rendered template would name another topic.

use crate::convert::node::Part;

/// Renders a template. A later variable shadows an earlier one of the same name. An undefined variable is empty, as in
/// Jinja.
pub(super) fn render(template: &str, variables: &[(String, String)]) -> Part {
    let unsupported = || format!("the template `{template}` uses Jinja syntax that the import does not evaluate");
    let (mut text, mut rest) = (String::new(), template);
    // For each open `if`, whether its current branch is taken.
    let mut branches: Vec<bool> = Vec::new();
    while !rest.is_empty() {
        let (piece, after) = if let Some(open) = rest.strip_prefix("{{") {
            let (expression, after) = open.split_once("}}").ok_or_else(unsupported)?;
            (evaluate(expression, variables).ok_or_else(unsupported)?, after)
        } else if let Some(open) = rest.strip_prefix("{%") {
            let (statement, after) = open.split_once("%}").ok_or_else(unsupported)?;
            branch(statement, variables, &mut branches).ok_or_else(unsupported)?;
            (String::new(), after)
        } else {
            let end = rest.find('{').unwrap_or(rest.len());
            if end == 0 {
                return Err(unsupported());
            }
            (rest[..end].to_owned(), &rest[end..])
        };
        if branches.iter().all(|is_taken| *is_taken) {
            text += &piece;
        }
        rest = after;
    }
    if branches.is_empty() { Ok(text) } else { Err(unsupported()) }
}

fn evaluate(expression: &str, variables: &[(String, String)]) -> Option<String> {
    let mut steps = expression.split('|').map(str::trim);
    let name = steps.next().filter(|name| is_variable(name))?;
    steps.try_fold(value(name, variables).unwrap_or_default().to_owned(), |text, filter| match filter {
        "lower" => Some(text.to_lowercase()),
        "upper" => Some(text.to_uppercase()),
        "trim" => Some(text.trim().to_owned()),
        _ => None,
    })
}

fn branch(statement: &str, variables: &[(String, String)], branches: &mut Vec<bool>) -> Option<()> {
    match statement.split_whitespace().collect::<Vec<_>>()[..] {
        ["if", name] if is_variable(name) => branches.push(value(name, variables).is_some_and(|text| !text.is_empty())),
        ["if", name, "is", "defined"] if is_variable(name) => branches.push(value(name, variables).is_some()),
        ["else"] => *branches.last_mut()? ^= true,
        ["endif"] => drop(branches.pop()?),
        _ => return None,
    }
    Some(())
}

fn value<'v>(name: &str, variables: &'v [(String, String)]) -> Option<&'v str> {
    variables.iter().rev().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
}

fn is_variable(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}
