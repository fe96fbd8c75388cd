//! Lists the commands and routes of the product, so that a new one is searched for secrets too.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use topology_tests::binary;

/// The values to try for a path parameter, by the segment that precedes it.
const PARAMETERS: [(&str, &str); 9] = [
    ("actions", "move restart replay elect reassign cancel pause-connector"),
    ("brokers", "1"),
    ("connectors", "copy"),
    ("groups", "shop-log"),
    ("runs", "none"),
    ("schemas", "sales-value"),
    ("services", "log"),
    ("state", "accounts"),
    ("topics", "sales"),
];

/// Every command that has no subcommands, such as `topic tail`. `help` returns what `--help` prints for a command.
pub(super) fn commands(mut help: impl FnMut(&str) -> String) -> Vec<String> {
    let (mut open, mut found) = (vec![String::new()], Vec::new());
    while let Some(command) = open.pop() {
        let text = help(&command);
        let is_list =
            |section: &&str| section.lines().next().is_some_and(|title| title.to_lowercase().ends_with("commands:"));
        let lines = text.split("\n\n").filter(is_list).flat_map(str::lines);
        let names = lines.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
        let names: Vec<&str> = names.filter(|name| !name.is_empty() && *name != "help").collect();
        open.extend(names.iter().map(|name| format!("{command} {name}").trim().to_owned()));
        if names.is_empty() {
            found.push(command);
        }
    }
    found
}

/// A path for every route of a crate, found in its source because a running router cannot list its routes.
pub(super) fn routes(directory: &str) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for file in files(&binary::repository().join(directory).join("src")) {
        let source = fs::read_to_string(file).unwrap_or_default();
        let literals =
            source.split(".route(").skip(1).filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next());
        found.extend(literals.filter(|route| route.starts_with('/')).flat_map(paths));
    }
    assert!(found.contains("/metrics"), "the routes of `{directory}` are not recognized: {found:?}");
    found
}

/// The files in a directory and its subdirectories.
pub(super) fn files(directory: &Path) -> Vec<PathBuf> {
    let (mut open, mut found) = (vec![directory.to_owned()], Vec::new());
    while let Some(path) = open.pop() {
        open.extend(fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()));
        if path.is_file() {
            found.push(path);
        }
    }
    found
}

fn paths(route: &str) -> Vec<String> {
    let Some((before, rest)) = route.split_once("/{") else { return vec![route.to_owned()] };
    let known = PARAMETERS.iter().find(|(segment, _)| before.ends_with(segment));
    let (_, values) = known.unwrap_or_else(|| panic!("this test has no value for the parameter of `{route}`"));
    let after = rest.split_once('}').map_or("", |(_, after)| after);
    values.split(' ').flat_map(|value| paths(&format!("{before}/{value}{after}"))).collect()
}
