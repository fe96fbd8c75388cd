//! Checks that no command of the CLI imports another.
//!
//! A command is a module directly under `cli/src/command`. Only the dispatcher, `command.rs`, may name one; shared code
//! belongs in a top-level module of `cli` or in a library. The check reads paths as text and does not expand macros.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::shell;

/// One message for each import of a command from outside that command.
pub(super) fn violations() -> Result<Vec<String>, String> {
    let root = shell::root().join("cli/src");
    let files = sources(&root)?;
    let module = |file: &Path| -> Vec<String> {
        let relative = file.strip_prefix(&root).unwrap_or(file).with_extension("");
        relative.iter().map(|part| part.to_string_lossy().into_owned()).collect()
    };
    let modules: Vec<Vec<String>> = files.iter().map(|file| module(file)).collect();
    let commands: BTreeSet<&str> = modules.iter().filter_map(|module| command_of(module)).collect();
    let mut violations = Vec::new();
    for (file, module) in files.iter().zip(&modules).filter(|(_, module)| **module != ["command"]) {
        let text = fs::read_to_string(file).map_err(|error| format!("`{}`: {error}", file.display()))?;
        let own = command_of(module);
        for name in imports(&text, own.map(|_| module.len() - 1)) {
            if commands.contains(name.as_str()) && own != Some(name.as_str()) {
                violations.push(format!(
                    "`cli/src/{}.rs` imports the command `{name}`\n  \
                     help: move the shared code to a top-level module of `cli`, or to a library",
                    module.join("/")
                ));
            }
        }
    }
    Ok(violations)
}

fn command_of(module: &[String]) -> Option<&str> {
    match module {
        [parent, name, ..] if parent == "command" => Some(name),
        _ => None,
    }
}

/// The names that a file imports from `crate::command`. `depth` is the file's nesting level below that module, or
/// `None` if it is outside.
fn imports(text: &str, depth: Option<usize>) -> BTreeSet<String> {
    // Stop at an inline test module, where `super` means the file itself.
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    let code: Vec<&str> = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
    let code = code.join("\n").replace("crate::command::", "command::");
    let prefixes = ["command::".to_owned()].into_iter().chain(depth.map(|depth| "super::".repeat(depth)));
    let mut names = BTreeSet::new();
    for prefix in prefixes {
        for (start, _) in code.match_indices(&prefix) {
            if !code[..start].ends_with(|c: char| c == ':' || is_identifier(c)) {
                names.extend(first_segments(&code[start + prefix.len()..]));
            }
        }
    }
    names
}

/// The first segment of the path at the start of `text`. For a `{...}` group, the first segment of each path in it.
fn first_segments(text: &str) -> Vec<String> {
    let first = |path: &str| path.trim_start().chars().take_while(|c| is_identifier(*c)).collect();
    let Some(group) = text.strip_prefix('{') else { return vec![first(text)] };
    let (mut segments, mut nesting) = (vec![first(group)], 0);
    for (index, c) in group.char_indices() {
        match (c, nesting) {
            ('}', 0) => break,
            (',', 0) => segments.push(first(&group[index + 1..])),
            ('{', _) => nesting += 1,
            ('}', _) => nesting -= 1,
            _ => {}
        }
    }
    segments
}

fn is_identifier(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The Rust files under a directory, sorted.
fn sources(directory: &Path) -> Result<Vec<PathBuf>, String> {
    let unreadable = |error| format!("`{}`: {error}", directory.display());
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if path.is_dir() {
            files.extend(sources(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files.sort();
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(text: &str, depth: usize) -> Vec<String> {
        imports(text, Some(depth)).into_iter().collect()
    }

    #[test]
    fn finds_absolute_grouped_and_relative_imports() {
        assert_eq!(names("use crate::command::{Scope, apply::{self, Work}, plan};", 1), ["Scope", "apply", "plan"]);
        assert_eq!(names("crate::command::status::duration(1)", 1), ["status"]);
        assert_eq!(names("use super::{new, plan};", 1), ["new", "plan"]);
        assert_eq!(names("use super::super::down;", 2), ["down"]);
    }

    #[test]
    fn ignores_siblings_other_crates_and_comments() {
        let text = "use super::status;\nuse launch::command::plan;\n/// See [`crate::command::up`].";
        assert_eq!(names(text, 2), [""; 0]);
    }
}
