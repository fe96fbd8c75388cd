//! Sets or adds values in a YAML file, and preserves its comments and the layout of everything else.

use crate::findings::Findings;
use crate::internal::editor::index::entry;
use crate::source::Sources;
use crate::syntax::{self, Entries, Kind, Value};
use crate::yaml::{Style, Yaml};

/// The YAML with `new` at a path of keys, which are created as needed. `None` if an anchor may share the place.
///
/// A scalar on the way is the short form of a schema, and becomes its `file`.
pub(crate) fn set(text: &str, path: &[&str], new: Yaml) -> Option<String> {
    let tree = syntax::parse(Sources::default().add("", ""), text, &mut Findings::new());
    let mut mapping = tree.root()?;
    for (depth, name) in path.iter().enumerate() {
        let Kind::Mapping(entries) = mapping.kind() else { return None };
        let rest = &path[depth + 1..];
        let Some((key, value)) = entry(mapping, name) else {
            return Some(append_to(text, mapping, entries, &[((*name).to_owned(), nested(rest, new))]));
        };
        if is_shared(text, key, value) {
            return None;
        }
        if rest.is_empty() || !matches!(value.kind(), Kind::Mapping(_)) {
            let mut new = nested(rest, new);
            if let (Kind::Scalar(_), Yaml::Map(fields)) = (value.kind(), &mut new) {
                fields.insert(0, ("file".to_owned(), Yaml::text(value.text())));
            }
            return replace(text, key, value, &new);
        }
        mapping = value;
    }
    None
}

/// The YAML with new members at the end of a mapping, which is created as needed. `None` if an anchor may share it.
pub(crate) fn append(text: &str, path: &[&str], members: Vec<(String, Yaml)>) -> Option<String> {
    if members.is_empty() {
        return Some(text.to_owned());
    }
    let tree = syntax::parse(Sources::default().add("", ""), text, &mut Findings::new());
    let mut mapping = tree.root()?;
    for name in path {
        match entry(mapping, name) {
            Some((key, value)) if is_shared(text, key, value) => return None,
            Some((_, value)) if matches!(value.kind(), Kind::Mapping(_)) => mapping = value,
            _ => return set(text, path, Yaml::Map(members)),
        }
    }
    let Kind::Mapping(entries) = mapping.kind() else { return None };
    Some(append_to(text, mapping, entries, &members))
}

/// The keys of the value at a path, which are none unless it is a mapping; `None` if the path does not exist.
pub(crate) fn keys(text: &str, path: &[&str]) -> Option<Vec<String>> {
    let tree = syntax::parse(Sources::default().add("", ""), text, &mut Findings::new());
    let value = path.iter().try_fold(tree.root()?, |mapping, name| Some(entry(mapping, name)?.1))?;
    let Kind::Mapping(entries) = value.kind() else { return Some(Vec::new()) };
    Some(entries.iter().map(|(key, _)| key.text().to_owned()).collect())
}

pub(crate) fn has(text: &str, path: &[&str]) -> bool {
    keys(text, path).is_some()
}

/// Whether a value is an alias or has an anchor.
fn is_shared(text: &str, key: Value<'_>, value: Value<'_>) -> bool {
    let between = text.get(end(key)..start(value)).unwrap_or_default();
    value.alias().is_some() || between.lines().any(|line| line.split('#').next().is_some_and(|it| it.contains('&')))
}

fn append_to(text: &str, mapping: Value<'_>, entries: Entries<'_>, members: &[(String, Yaml)]) -> String {
    if text[start(mapping)..].starts_with('{') {
        append_flow(text, mapping, entries, members)
    } else {
        append_block(text, mapping, members)
    }
}

fn nested(path: &[&str], value: Yaml) -> Yaml {
    path.iter().rfold(value, |inner, key| Yaml::Map(vec![((*key).to_owned(), inner)]))
}

/// Replaces a value. Comments inside it move above its key.
fn replace(text: &str, key: Value<'_>, old: Value<'_>, new: &Yaml) -> Option<String> {
    let from = end(key) + text[end(key)..].find(':')? + 1;
    let to = if start(old) == end(old) { from } else { text[..end(old)].trim_end().len() };
    let (before, line) = text[..from].split_at(line_start(text, start(key)));
    let indentation = &line[..line.len() - line.trim_start().len()];
    let comments = text.get(from..to)?.lines().filter_map(|line| {
        let at = if line.starts_with('#') { 0 } else { line.find(" #")? + 1 };
        Some(format!("{indentation}{}{}", &line[at..], newline(text)))
    });
    let is_spaces = |gap: &&str| !gap.is_empty() && gap.bytes().all(|byte| byte == b' ');
    let gap = text.get(from..start(old)).filter(is_spaces).filter(|_| to > from).unwrap_or(" ");
    Some(format!("{before}{}{line}{gap}{}{}", comments.collect::<String>(), new.flow(Style::Manifest), &text[to..]))
}

fn append_flow(text: &str, mapping: Value<'_>, entries: Entries<'_>, members: &[(String, Yaml)]) -> String {
    let flow = |(key, value): &(String, Yaml)| {
        format!("{}: {}", Yaml::text(key).flow(Style::Manifest), value.flow(Style::Manifest))
    };
    let member = members.iter().map(flow).collect::<Vec<_>>().join(", ");
    let last = entries.iter().map(|(_, value)| end(value)).max();
    let (before, after) = text.split_at(last.unwrap_or(start(mapping) + 1));
    if last.is_some() { format!("{before}, {member}{after}") } else { format!("{before} {member} {after}") }
}

fn append_block(text: &str, mapping: Value<'_>, members: &[(String, Yaml)]) -> String {
    let first = &text[line_start(text, start(mapping))..];
    let indentation = &first[..first.len() - first.trim_start_matches(' ').len()];
    let added: String = match members {
        [(key, Yaml::Map(entries))] if indentation.is_empty() => {
            format!("\n\n{key}:\n{}", Yaml::section(entries).trim_end())
        }
        members => Yaml::section(members).lines().map(|line| format!("\n{indentation}{}", &line[2..])).collect(),
    };
    let last = text[..end(mapping)].trim_end().len();
    let (before, after) = text.split_at(text[last..].find(['\r', '\n']).map_or(text.len(), |length| last + length));
    format!("{before}{}{after}", added.replace('\n', newline(text)))
}

fn start(value: Value<'_>) -> usize {
    value.alias().unwrap_or(value.location()).span.range().start
}

fn end(value: Value<'_>) -> usize {
    value.alias().unwrap_or(value.location()).span.range().end
}

fn line_start(text: &str, position: usize) -> usize {
    text[..position].rfind('\n').map_or(0, |at| at + 1)
}

fn newline(text: &str) -> &'static str {
    if text.contains("\r\n") { "\r\n" } else { "\n" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_set_in_every_style_and_comments_remain() {
        for (before, after) in [
            ("x: 1 # c\n", "x: 1 # c\n\na:\n  b: v\n"),
            ("a: # c\nx: 1\n", "a: { b: v } # c\nx: 1\n"),
            ("a:\n  b:   x  # c\n", "a:\n  b:   v  # c\n"),
            ("a: {}", "a: { b: v }"),
            ("a: { x: 'y', } # c\n", "a: { x: 'y', b: v, } # c\n"),
            ("a: f.avsc # c\n", "a: { file: f.avsc, b: v } # c\n"),
            ("a:\r\n  # c\r\n    x: 1 # d\r\n", "a:\r\n  # c\r\n    x: 1 # d\r\n    b: v\r\n"),
            ("a:\n  x: |\n    y\n\n# c\nz: 1\n", "a:\n  x: |\n    y\n  b: v\n\n# c\nz: 1\n"),
            ("a:\n  b:\n    x: 1 # c\n    y: 2 # d\n", "a:\n  # c\n  b: v # d\n"),
            ("x: &x { y: 1 }\na:\n  <<: *x\n", "x: &x { y: 1 }\na:\n  <<: *x\n  b: v\n"),
            ("x: &x { y: 1 }\na: { <<: *x }\n", "x: &x { y: 1 }\na: { <<: *x, b: v }\n"),
        ] {
            assert_eq!(set(before, &["a", "b"], Yaml::text("v")).as_deref(), Some(after));
        }
    }

    #[test]
    fn a_shared_mapping_is_not_changed() {
        for key in ["a", "b"] {
            assert_eq!(set("a: &x { y: 1 }\nb: *x\n", &[key, "z"], Yaml::text("v")), None);
        }
    }
}
