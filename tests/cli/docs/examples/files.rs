//! Writes and edits the files that a page shows.

use std::fs;
use std::path::Path;

use crate::docs::manual::Block;

const MANIFEST: &str = "topology.yaml";

/// Applies a block to the file that its introduction names.
pub(crate) fn write_file(directory: &Path, block: &Block) {
    assert_eq!(apply(directory, block, &block.text), Ok(()), "{}", block.location);
}

/// Like [`write_file`], with `text` in place of the block's own.
pub(super) fn apply(directory: &Path, block: &Block, text: &str) -> Result<(), String> {
    let introduction = block.introduction.trim_start_matches("<!-- ").trim_end_matches(" -->");
    let sentence: Vec<&str> = introduction.rsplit(". ").next().unwrap_or_default().split('`').collect();
    let read = |path: &str| fs::read_to_string(directory.join(path)).map_err(|error| format!("{path}: {error}"));
    let (path, content) = match (sentence.as_slice(), block.language.as_str()) {
        (&["Create ", path, ":"], _) if read(path).is_ok() => return Err(format!("{path} already exists")),
        (&["Create ", path, ":"], _) => (path, text.to_owned()),
        (&["Replace ", path, ":"], _) => (path, read(path).map(|_| text.to_owned())?),
        (&["Append to ", path, ":"], _) => (path, read(path)? + text),
        (&["Add under ", key, " in ", path, ":"], _) => {
            let line = format!("\n{key}:\n");
            let old = read(path)?;
            let (before, after) = old.split_once(&line).ok_or_else(|| format!("{path} has no line `{key}:`"))?;
            (path, [before, &line, text, after].concat())
        }
        (&["Edit ", path, ":"], "diff") => (path, patch(&read(path)?, text)?),
        (_, "diff") => (MANIFEST, patch(&read(MANIFEST)?, text)?),
        (_, "yaml") => (MANIFEST, text.to_owned()),
        _ => return Err("the line before this block names no file; name one, or add `<!-- skip -->`".to_owned()),
    };
    let path = directory.join(path);
    fs::create_dir_all(path.parent().expect("a file is in a directory")).expect("the project is writable");
    fs::write(path, content).map_err(|error| error.to_string())
}

/// Applies a diff whose old lines occur exactly once, at any indentation.
fn patch(content: &str, diff: &str) -> Result<String, String> {
    let [old, new] = ['+', '-'].map(|other| {
        let lines = diff.lines().filter(|line| !line.starts_with(other));
        lines.map(|line| line.get(2..).unwrap_or_default()).collect::<Vec<_>>()
    });
    let first = *old.first().ok_or("the diff needs an unchanged or removed line")?;
    let lines: Vec<&str> = content.lines().collect();
    let places = lines.windows(old.len()).enumerate().filter_map(|(start, window)| {
        let is_equal = window.iter().zip(&old).all(|(line, old)| line.trim() == old.trim());
        is_equal.then_some((start, window[0].strip_suffix(first)?))
    });
    let places: Vec<(usize, &str)> = places.collect();
    let &[(start, indentation)] = places.as_slice() else {
        return Err(format!("the diff matches {} places in:\n{content}", places.len()));
    };
    let new: Vec<String> = new.iter().map(|line| format!("{indentation}{line}")).collect();
    let new: Vec<&str> = new.iter().map(String::as_str).collect();
    Ok([&lines[..start], new.as_slice(), &lines[start + old.len()..]].concat().join("\n") + "\n")
}
