//! Fills the templates of the Python and Java generators and of their project files.
//!
//! A template is the text that it produces, with `{{name}}` in place of each value. It has no conditions and no loops:
//! the generator passes an empty value or a joined list. Values are never searched for placeholders, so they may
//! contain any text from a schema.

/// Calls [`render`] with named values that implement `Display`: `fill!(TEMPLATE, name, doc = comment(doc))`.
macro_rules! fill {
    (@value $name:ident) => { &$name };
    (@value $name:ident $value:expr) => { &$value };
    ($template:expr $(, $name:ident $(= $value:expr)?)* $(,)?) => {
        $crate::internal::languages::template::render(
            $template,
            &[$((stringify!($name), $crate::internal::languages::template::fill!(@value $name $($value)?))),*],
        )
    };
}
pub(crate) use fill;

/// The values of a template, by name.
pub(crate) type Values<'a> = [(&'a str, &'a dyn std::fmt::Display)];

/// Replaces the placeholders of a template.
///
/// * The further lines of a value get the indentation of the placeholder's line. Its final line feeds are dropped.
/// * A line that has only empty values is removed, and so are the blank lines that separated it from its block.
/// * A template that starts with a line feed is an indented literal. It loses that line feed and its margin.
///
/// # Panics
///
/// If a placeholder has no value.
pub(crate) fn render(template: &str, values: &Values<'_>) -> String {
    let mut lines = Vec::new();
    let mut previous_depth = None;
    // The blank lines since the last line of the template, and since the last line of the result.
    let mut blanks = 0;
    let mut gap = 0;
    let mut removed_depth = None;
    for line in without_margin(template) {
        if line.trim().is_empty() {
            blanks += 1;
            continue;
        }
        let depth = Some(indentation(line));
        let filled = fill_line(line, values);
        let removed_first = removed_depth > previous_depth && gap == 0;
        let removed_last = removed_depth > depth && blanks == 0;
        gap = if removed_last || (removed_first && removed_depth <= depth) { 0 } else { gap.max(blanks) };
        blanks = 0;
        if filled.trim().is_empty() {
            removed_depth = depth;
        } else {
            lines.push("\n".repeat(std::mem::take(&mut gap)) + &filled);
            previous_depth = depth;
            removed_depth = None;
        }
    }
    lines.join("\n") + if template.trim_end_matches(' ').ends_with('\n') { "\n" } else { "" }
}

fn without_margin(template: &str) -> Vec<&str> {
    let Some(literal) = template.strip_prefix('\n') else { return template.lines().collect() };
    let margin = literal.lines().filter(|line| !line.trim().is_empty()).map(indentation).min().unwrap_or(0);
    literal.lines().map(|line| line.get(margin..).unwrap_or_default()).collect()
}

fn indentation(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

fn fill_line(line: &str, values: &Values<'_>) -> String {
    let margin = &line[..indentation(line)];
    let mut filled = String::new();
    let mut rest = line;
    while let Some((before, name, after)) = next_placeholder(rest) {
        let Some((_, value)) = values.iter().find(|(key, _)| *key == name) else {
            panic!("the placeholder `{name}` has no value in `{line}`");
        };
        filled += before;
        for (index, part) in value.to_string().trim_end_matches('\n').split('\n').enumerate() {
            if index > 0 {
                filled.push('\n');
                filled += if part.is_empty() { "" } else { margin };
            }
            filled += part;
        }
        rest = after;
    }
    filled + rest
}

/// The text before the first placeholder, its name, and the text after it. All other braces are text.
fn next_placeholder(text: &str) -> Option<(&str, &str, &str)> {
    text.match_indices('{').find_map(|(start, _)| {
        let (name, after) = text[start..].strip_prefix("{{")?.split_once("}}")?;
        let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        is_name.then_some((&text[..start], name, after))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn values_and_other_braces_are_not_placeholders() {
        let first = "{{second}}";
        assert_eq!(fill!("{{first}} {{{second}}} ${a} {{}}\n", first, second = 2), "{{second}} {2} ${a} {{}}\n");
    }

    #[test]
    fn indents_the_lines_of_a_value() {
        let template = "
            def f():
                {{body}}";
        assert_eq!(fill!(template, body = "a\n\nif b:\n    c\n"), "def f():\n    a\n\n    if b:\n        c");
    }

    #[test]
    fn an_empty_value_leaves_no_extra_blank_line() {
        for (template, expected) in [
            ("{\n  {{none}}\n\n  a\n\n  {{none}}\n\n  b\n\n  {{none}}\n}", "{\n  a\n\n  b\n}"),
            ("{{none}}\n\na\n\n{{none}}\n\n\nb\n\n{{none}}\n", "a\n\n\nb\n"),
            ("a\n\n{{none}}\nb\n{{none}}\n\nc", "a\n\nb\n\nc"),
        ] {
            assert_eq!(fill!(template, none = ""), expected);
        }
    }
}
