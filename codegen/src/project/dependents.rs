//! Reads and updates the user's Cargo files where they refer to generated crates.

use toml_edit::{Document, DocumentMut, Item, TableLike};

/// The name and the version of a package.
#[derive(Debug, PartialEq, Eq)]
pub struct PackageId {
    /// The name, such as `shop-events`.
    pub name: String,
    version: String,
}

impl PackageId {
    /// The package that a `Cargo.toml` declares.
    pub fn read(cargo_toml: &str) -> Option<Self> {
        let document = Document::parse(cargo_toml).ok()?;
        let text = |key: &str| document.get("package")?.get(key)?.as_str().map(str::to_owned);
        Some(Self { name: text("name")?, version: text("version")? })
    }

    /// Replaces this path package with `new` in a `Cargo.lock`. Packages from Git or a registry are left alone.
    pub fn replace_in_lock(&self, cargo_lock: &str, new: &Self) -> String {
        let entry = |id: &Self| format!("\nname = \"{}\"\nversion = \"{}\"\n", id.name, id.version);
        let old_entry = entry(self);
        if !cargo_lock.contains(&old_entry) || cargo_lock.contains(&format!("{old_entry}source = ")) {
            return cargo_lock.to_owned();
        }
        // A reference has a version only if several packages have the name.
        let references = |id: &Self| [format!(" \"{}\",\n", id.name), format!(" \"{} {}\",\n", id.name, id.version)];
        let text = cargo_lock.replace(&old_entry, &entry(new));
        references(self).iter().zip(references(new)).fold(text, |text, (from, to)| text.replace(from, &to))
    }
}

/// The `path` of every dependency in a `Cargo.toml` that has one.
pub fn dependency_paths(cargo_toml: &str) -> Vec<String> {
    let mut document: DocumentMut = cargo_toml.parse().unwrap_or_default();
    let mut paths = Vec::new();
    visit(document.as_table_mut(), &mut |_, dependency| paths.extend(path(dependency).map(str::to_owned)));
    paths
}

/// Sets `package` on each dependency whose path has a package of another name; `None` if nothing changes.
///
/// The key of a dependency is its name in Rust and in features, so the user's code needs no edit.
pub fn with_package_names(cargo_toml: &str, name_at: impl Fn(&str) -> Option<String>) -> Option<String> {
    let mut document: DocumentMut = cargo_toml.parse().ok()?;
    let mut is_changed = false;
    visit(document.as_table_mut(), &mut |key, dependency| {
        let Some(name) = path(dependency).and_then(&name_at) else { return };
        if dependency.get("package").and_then(Item::as_str).unwrap_or(key) == name {
            return;
        }
        dependency["package"] = toml_edit::value(name);
        if let Some(table) = dependency.as_inline_table_mut() {
            table.fmt();
        }
        is_changed = true;
    });
    is_changed.then(|| document.to_string())
}

fn path(dependency: &Item) -> Option<&str> {
    dependency.get("path")?.as_str()
}

/// Calls `action` with each dependency and its key, including those of a workspace or a target.
fn visit(table: &mut dyn TableLike, action: &mut dyn FnMut(&str, &mut Item)) {
    for (name, item) in table.iter_mut() {
        let Some(inner) = item.as_table_like_mut() else { continue };
        if name.get().ends_with("dependencies") {
            for (key, dependency) in inner.iter_mut() {
                action(key.get(), dependency);
            }
        } else {
            visit(inner, action);
        }
    }
}
