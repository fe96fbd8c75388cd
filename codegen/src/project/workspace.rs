//! Maintains the parts of the project's `Cargo.toml` that depend on the manifest.
//!
//! * `workspace.exclude`: Cargo expects a Rust package in every directory that a member pattern matches, and the packages
//!   and services of other languages are in such directories.
//! * The overflow checks of processors: Cargo reads profiles only from the workspace.

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, TableLike, Value};
use topology::internal::ir::Topology;

use crate::internal::crates::library_crates;

const OVERFLOW_CHECKS: &str = "overflow-checks";

const OVERFLOW_COMMENT: &str = "\n# In a flow, an integer overflow fails its record instead of wrapping around.\n";

/// Follows the entries that are removed with their processors.
const MARK: &str = " # by `topology generate`";

/// Enables overflow checks for the library of each processor in release builds, and forgets the libraries that are gone.
/// The user's own choice of `overflow-checks` is preserved, and so is a file that cannot be parsed.
pub fn with_overflow_checks(cargo_toml: &str, topology: &Topology) -> String {
    let libraries = topology.rust_libraries().zip(library_crates(topology));
    let flows = libraries.filter(|(service, _)| service.processor().is_some());
    let flows: Vec<String> = flows.map(|(_, crates)| crates.library).collect();
    match checked(cargo_toml, &flows) {
        Some(text) if cargo_toml.contains("\r\n") => text.replace("\r\n", "\n").replace('\n', "\r\n"),
        text => text.unwrap_or_else(|| cargo_toml.to_owned()),
    }
}

fn checked(cargo_toml: &str, flows: &[String]) -> Option<String> {
    let mut document: DocumentMut = cargo_toml.parse().ok()?;
    document.get("workspace")?;
    // An inline table cannot contain comments.
    let path = ["profile", "release", "package"].into_iter();
    let is_inline =
        path.scan(document.as_item(), |item, key| item.get(key).inspect(|child| *item = child)).any(Item::is_value);
    let mark = if is_inline { "" } else { MARK };
    let release = child(child(document.as_table_mut(), "profile")?, "release")?;
    let has_own_choice = release.contains_key(OVERFLOW_CHECKS);
    let packages = release.entry("package").or_insert_with(|| {
        let mut table = Table::new();
        table.decor_mut().set_prefix(OVERFLOW_COMMENT);
        table.into()
    });
    let packages = packages.as_table_like_mut()?;
    let is_ours = |settings: &Item| settings.to_string().trim() == format!("{{ {OVERFLOW_CHECKS} = true }}{MARK}");
    let gone = packages.iter().filter(|(name, settings)| flows.iter().all(|flow| flow != name) && is_ours(settings));
    let gone: Vec<String> = gone.map(|(name, _)| name.to_owned()).collect();
    let mut is_changed = false;
    for name in gone {
        is_changed |= packages.remove(&name).is_some();
    }
    for flow in flows.iter().filter(|_| !has_own_choice) {
        let settings =
            packages.entry(flow).or_insert_with(|| Value::from(InlineTable::new()).decorated(" ", mark).into());
        let settings = settings.as_table_like_mut()?;
        if !settings.contains_key(OVERFLOW_CHECKS) {
            settings.insert(OVERFLOW_CHECKS, toml_edit::value(true));
            is_changed = true;
        }
    }
    is_changed.then(|| document.to_string())
}

/// The table with this key. A new one gets no header of its own.
fn child<'t>(parent: &'t mut dyn TableLike, key: &str) -> Option<&'t mut dyn TableLike> {
    let mut table = Table::new();
    table.set_implicit(true);
    parent.entry(key).or_insert(table.into()).as_table_like_mut()
}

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
    use super::{checked, with_exclusions};

    #[test]
    fn overflow_checks_follow_the_flows_and_respect_the_users_choice() {
        let (old_flow, new_flow) = (["shop-old".to_owned()], ["shop-new".to_owned()]);
        let old = "[workspace]\n\n[profile.release.package]\nshop-mine = { overflow-checks = true } # mine\n";
        let new = checked(old, &old_flow).unwrap();
        assert_eq!(new, format!("{old}shop-old = {{ overflow-checks = true }} # by `topology generate`\n"));
        assert_eq!(checked(&new, &old_flow), None);
        assert_eq!(checked(&new, &new_flow), Some(new.replace("shop-old", "shop-new")));
        let tuned = checked("[workspace]\n[profile.release.package.shop-new]\nopt-level = 2\n", &new_flow);
        assert!(tuned.unwrap().ends_with("opt-level = 2\noverflow-checks = true\n"));
        for own in ["release.overflow-checks = true", "release.package.shop-new.overflow-checks = false"] {
            assert_eq!(checked(&format!("[profile]\n{own}\n[workspace]\n"), &new_flow), None);
        }
        for other in ["profile = { release = { lto = true } }", "profile.release.package = {}"] {
            let text = checked(&format!("{other}\n[workspace]\n"), &new_flow).unwrap();
            assert_eq!(checked(&text, &new_flow), None, "{text}");
            assert!(text.parse::<toml_edit::DocumentMut>().is_ok() && text.contains("shop-new"), "{text}");
        }
        assert_eq!(checked("[workspace]\n", &[]), None);
    }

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
