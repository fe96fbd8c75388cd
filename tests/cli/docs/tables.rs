//! Generates the manual's tables of manifest keys and of flags from their definitions.
//!
//! "Generated tables" in `CONTRIBUTING.md` describes the notation.

use std::collections::BTreeSet;
use std::{env, fs};

use similar::TextDiff;
use topology::grammar::{Key, MANIFEST, Type};
use topology_tests::binary;

use super::manual;

struct Row {
    name: String,
    cells: Vec<String>,
}

#[test]
fn generated_tables_are_current() {
    let mut outdated = Vec::new();
    for page in manual::pages().into_iter().filter(|page| manual::is_selected(&page.path)) {
        let current = regenerate(&page.text);
        if current.trim_end() == page.text.trim_end() {
            continue;
        }
        if env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always") {
            fs::write(manual::root().join(&page.path), current).expect("the page is writable");
        } else {
            let diff = TextDiff::from_lines(page.text.as_str(), current.as_str());
            outdated.push(format!("{}\n{}", page.path, diff.unified_diff()));
        }
    }
    assert!(outdated.is_empty(), "{}\nINSTA_UPDATE=always rewrites these tables", outdated.join("\n"));
}

fn regenerate(text: &str) -> String {
    let mut current = String::new();
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        current.extend([line, "\n"]);
        if let Some(table) = table(line) {
            while lines.next_if(|line| line.starts_with('|')).is_some() {}
            current += &table;
        }
    }
    current
}

/// The table that a line asks for, if it is such a comment.
fn table(line: &str) -> Option<String> {
    let (kind, request) = line.strip_prefix("<!-- ")?.strip_suffix(" -->")?.split_once(": ")?;
    let (subject, names) = request.split_once(" | ").unwrap_or((request, ""));
    let (header, rows) = match kind {
        "keys" => ("| Key | Value | Description |\n|---|---|---|\n", key_rows(subject)),
        "flags" => ("| Flag | Description |\n|---|---|\n", flag_rows(subject)),
        _ => return None,
    };
    assert!(!rows.is_empty(), "{line}: `{subject}` has no {kind}");
    let find = |name: &str| rows.iter().find(|row| row.name == name).unwrap_or_else(|| panic!("{line}: no `{name}`"));
    let selected: Vec<&Row> =
        if names.is_empty() { rows.iter().collect() } else { names.split(' ').map(find).collect() };
    let mut table = header.to_owned();
    for row in selected {
        let cells: Vec<String> = row.cells.iter().map(|cell| cell.replace('|', "\\|")).collect();
        table.extend(["| ", cells.join(" | ").as_str(), " |\n"]);
    }
    Some(table)
}

fn key_rows(path: &str) -> Vec<Row> {
    let mut keys = MANIFEST.keys.to_vec();
    for name in path.split('.').filter(|name| !name.is_empty()) {
        keys = keys.iter().filter(|key| key.name == name).flat_map(|key| nested_keys(key.value)).collect();
    }
    // The alternative forms of a mapping share keys.
    let mut seen = BTreeSet::new();
    keys.retain(|key| seen.insert((key.name, key.doc)));
    let rows = keys.iter().map(|key| Row {
        name: key.name.to_owned(),
        cells: vec![format!("`{}`", key.name), describe(key.value), key.doc.replace('\n', " ")],
    });
    rows.collect()
}

fn nested_keys(value: Type) -> Vec<Key> {
    match value {
        Type::Mapping(shape) => shape.keys.to_vec(),
        Type::List(inner) | Type::Map(_, inner) => nested_keys(*inner),
        Type::Either(types) => types.iter().copied().flat_map(nested_keys).collect(),
        _ => Vec::new(),
    }
}

fn describe(value: Type) -> String {
    let noun = match value {
        Type::Any => "any",
        Type::Text => "string",
        Type::Path => "path",
        Type::Expression => "expression",
        Type::Duration => "duration",
        Type::Integer => "integer",
        Type::Number => "number",
        Type::Flag => "boolean",
        Type::List(_) => "list",
        Type::Mapping(_) | Type::Map(..) => "mapping",
        Type::Reference(symbol) => return format!("{symbol:?}").to_lowercase(),
        Type::Word(words) => return format!("`{}`", words().join("`, `")),
        Type::Either(types) => {
            let mut forms: Vec<String> = types.iter().copied().map(describe).collect();
            forms.dedup();
            return forms.join(", ");
        }
    };
    noun.to_owned()
}

/// The flags in the help of a command, without the global ones.
fn flag_rows(command: &str) -> Vec<Row> {
    let arguments: Vec<&str> = command.split(' ').chain(["-h"]).collect();
    let help = binary::run(&manual::root(), &arguments).expect_code(0).stdout;
    let sections = help.split("\n\n").filter(|section| !section.starts_with("Global options:"));
    let sections: Vec<String> = sections.map(|section| section.replace("\n      --", "\n  --")).collect();
    let rows = sections.iter().flat_map(|section| section.split("\n  -").skip(1)).filter_map(|entry| {
        let (usage, description) = entry.split_once("  ")?;
        let usage = format!("-{}", usage.trim());
        let name = usage.split([' ', '[', '=']).find(|word| word.starts_with("--"))?.to_owned();
        Some(Row { name, cells: vec![format!("`{usage}`"), sentences(description)] })
    });
    rows.filter(|row| row.name != "--help" && row.name != "--version").collect()
}

/// Joins the lines of a flag's description, and turns notes such as `[default: 8]` into sentences.
fn sentences(description: &str) -> String {
    let mut text = description.split_whitespace().collect::<Vec<_>>().join(" ");
    for (note, label) in [(" [env: ", "Variable"), (" [default: ", "Default"), (" [possible values: ", "Values")] {
        let Some((before, rest)) = text.split_once(note) else { continue };
        let (values, after) = rest.split_once(']').expect("the note is closed");
        let values = values.split('=').next().unwrap_or_default().replace(", ", "`, `");
        text = format!("{before}. {label}: `{values}`{after}");
    }
    text + "."
}
