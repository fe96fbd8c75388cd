//! Maintains `workspace.exclude` in the project's `Cargo.toml`.
//!
//! Cargo expects a Rust package in every directory that a member pattern matches, and the packages and services of
//! other languages are in such directories.

use toml_edit::{Array, DocumentMut, Item, Value};

/// Excludes the `added` directories that a member pattern matches, and no longer excludes the `removed` ones. Everything
/// else is preserved. A file that cannot be parsed is returned unchanged, so that cargo reports the error.
pub fn with_exclusions(cargo_toml: &str, added: &[String], removed: &[String]) -> String {
    edited(cargo_toml, added, removed).unwrap_or_else(|| cargo_toml.to_owned())
}

fn edited(cargo_toml: &str, added: &[String], removed: &[String]) -> Option<String> {
    let mut document: DocumentMut = cargo_toml.parse().ok()?;
    let workspace = document.get_mut("workspace")?.as_table_like_mut()?;
    let members = workspace.get("members")?.as_array()?;
    let patterns = members.iter().filter_map(|member| normalized(member)?.strip_suffix('*'));
    let prefixes: Vec<String> = patterns.map(str::to_owned).collect();
    let excluded = workspace.entry("exclude").or_insert(Item::Value(Array::new().into())).as_array_mut()?;
    let before = excluded.len();
    excluded.retain(|entry| removed.iter().all(|folder| normalized(entry) != Some(folder.as_str())));
    let mut is_changed = excluded.len() != before;
    for folder in added.iter().filter(|folder| prefixes.iter().any(|prefix| folder.starts_with(prefix))) {
        if excluded.iter().all(|entry| normalized(entry) != Some(folder.as_str())) {
            excluded.push(folder.as_str());
            is_changed = true;
        }
    }
    is_changed.then(|| document.to_string())
}

fn normalized(path: &Value) -> Option<&str> {
    Some(path.as_str()?.trim_start_matches("./").trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use super::with_exclusions;

    #[test]
    fn changes_only_the_exclusions_that_cargo_needs() {
        let folders = ["generated/python", "services/a"].map(str::to_owned);
        let old = "# mine\n[workspace]\nmembers = [ 'generated/*', \"services/b\" ] # all\n\n[profile.dev]\n";
        let new = with_exclusions(old, &folders, &[]);
        assert_eq!(new, old.replace("all\n", "all\nexclude = [\"generated/python\"]\n"));
        assert_eq!(with_exclusions(&new, &folders, &[]), new);
        assert_eq!(with_exclusions(&new, &[], &folders), old.replace("all\n", "all\nexclude = []\n"));
        for other in [old, "[package]\n", "[workspace"] {
            assert_eq!(with_exclusions(other, &folders[1..], &[]), other);
        }
    }
}
