//! Checks that `--help` still lists every released command, flag, value, default and environment variable.

use std::collections::BTreeSet;

use topology_tests::binary;
use topology_tests::released::assert_still_present;

/// The documented commands that `--help` does not list.
const HIDDEN: [&str; 4] = ["lsp", "manifest-schema", "man", "schema explain"];

#[test]
fn every_released_command_and_flag_still_exists() {
    let mut surface = BTreeSet::new();
    collect(&[], &mut surface);
    for command in HIDDEN {
        surface.insert(command.to_owned());
        collect(&command.split(' ').map(str::to_owned).collect::<Vec<_>>(), &mut surface);
    }
    // A script can still pass an argument that has become optional.
    surface
        .extend(surface.clone().iter().filter(|line| line.contains(" argument ")).map(|line| line.replace("[]", "<>")));
    assert!(surface.contains("lint --format=sarif"), "the help was parsed: {surface:?}");
    assert_still_present("surface.txt", &surface);
}

/// Adds the arguments, options and subcommands of a command, recursively.
fn collect(command: &[String], surface: &mut BTreeSet<String>) {
    let mut args: Vec<&str> = command.iter().map(String::as_str).collect();
    args.push("-h");
    let help = binary::run(&binary::repository(), &args).expect_code(0).stdout;
    let name = command.join(" ");
    let mut position = 0;
    for (section, entry) in entries(&help) {
        // The top-level help lists its commands in several sections, by task.
        let is_group = command.is_empty() && !section.to_lowercase().contains("options");
        match if is_group { "Commands" } else { section } {
            "Commands" => {
                let inner = entry.split_whitespace().next().expect("an entry has a word");
                if inner != "help" {
                    let inner = [command, &[inner.to_owned()]].concat();
                    surface.insert(inner.join(" "));
                    let aliases = listed(&entry, "alias: ").chain(listed(&entry, "aliases: "));
                    surface.extend(aliases.map(|alias| format!("{name} {alias}").trim().to_owned()));
                    collect(&inner, surface);
                }
            }
            // These options apply to every command, so only the top level records them.
            "Global options" if !command.is_empty() => {}
            "Options" if !command.is_empty() && entry.contains("Print help") => {}
            "Options" if !command.is_empty() && entry.contains("Print version") => {}
            "Arguments" => {
                let argument = entry.split_whitespace().next().expect("an entry has a word");
                // Scripts depend on an argument's position and brackets, but not on its name.
                position += 1;
                let brackets = argument.replace(|character| !"<>[].".contains(character), "");
                surface.insert(format!("{name} argument {position} {brackets}"));
            }
            _ => surface.extend(option(&entry).into_iter().map(|line| format!("{name} {line}").trim().to_owned())),
        }
    }
}

/// The entries of a help text, each with its section. Wrapped lines are joined.
fn entries(help: &str) -> Vec<(&str, String)> {
    let mut found: Vec<(&str, String)> = Vec::new();
    let mut section = "";
    for line in help.lines() {
        let text = line.trim_start();
        let depth = line.len() - text.len();
        if let Some(name) = line.strip_suffix(':').filter(|_| depth == 0) {
            section = name;
        } else if depth == 0 {
            // An empty line ends a section. Text that follows without a heading is prose.
            section = "";
        } else if !matches!(section, "" | "Examples") {
            add(&mut found, section, depth, text);
        }
    }
    found
}

/// Starts an entry, or continues the last entry.
fn add<'a>(found: &mut Vec<(&'a str, String)>, section: &'a str, depth: usize, text: &str) {
    if depth == 2 || (depth == 6 && text.starts_with("--")) {
        found.push((section, text.to_owned()));
    } else if let Some((_, entry)) = found.last_mut() {
        // Two spaces separate the names from the description, also when the description begins on the next line.
        *entry += if entry.contains("  ") { " " } else { "  " };
        *entry += text;
    }
}

/// One line for each released property of an option: its names, whether it takes a value, its possible values, its
/// default and its environment variable.
fn option(entry: &str) -> Vec<String> {
    let names = entry.split("  ").next().unwrap_or(entry);
    let takes_value = names.contains(['<', '[']);
    let names: Vec<&str> =
        names.split([',', ' ']).filter(|word| word.starts_with('-')).map(|word| word.trim_end_matches("...")).collect();
    let Some(long) = names.last() else { return Vec::new() };
    let mut properties: Vec<String> =
        names.iter().map(|name| format!("{name}{}", if takes_value { " VALUE" } else { "" })).collect();
    properties.extend(listed(entry, "possible values: ").map(|value| format!("{long}={value}")));
    properties.extend(listed(entry, "default: ").map(|value| format!("{long} is {value} by default")));
    properties.extend(listed(entry, "env: ").map(|variable| format!("{long} is ${}", variable.trim_end_matches('='))));
    properties
}

/// The values that clap lists in brackets after a description.
fn listed<'a>(entry: &'a str, title: &str) -> impl Iterator<Item = &'a str> {
    let list = entry.split_once(&format!("[{title}")).and_then(|(_, rest)| rest.split_once(']'));
    list.map(|(list, _)| list).into_iter().flat_map(|list| list.split(", "))
}
