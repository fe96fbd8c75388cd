//! The `Cargo.toml` of one package.

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, Value};
use topology::ir::RuntimeSource;

use crate::render::HEADER;

/// The content of a `Cargo.toml`.
pub(crate) struct Package<'a> {
    pub(crate) name: String,
    pub(crate) description: &'a str,
    /// The dependencies, in file order.
    pub(crate) dependencies: Vec<Dependency>,
}

/// A dependency of a package.
pub(crate) struct Dependency {
    pub(crate) name: String,
    pub(crate) origin: Origin,
    pub(crate) features: Vec<&'static str>,
}

/// Where a package comes from.
pub(crate) enum Origin {
    /// A directory, relative to the `Cargo.toml`.
    Path(String),
    /// The registry, with a version requirement.
    Version(&'static str),
}

impl Dependency {
    pub(crate) fn path(name: impl Into<String>, path: impl Into<String>) -> Self {
        Self { name: name.into(), origin: Origin::Path(path.into()), features: Vec::new() }
    }

    pub(crate) fn version(name: &str, version: &'static str, features: &[&'static str]) -> Self {
        Self { name: name.to_owned(), origin: Origin::Version(version), features: features.to_vec() }
    }

    fn value(&self) -> Value {
        let (key, source) = match &self.origin {
            Origin::Version(version) if self.features.is_empty() => return (*version).into(),
            Origin::Version(version) => ("version", *version),
            Origin::Path(path) => ("path", path.as_str()),
        };
        let mut table = InlineTable::new();
        table.insert(key, source.into());
        if !self.features.is_empty() {
            table.insert("features", self.features.iter().copied().collect::<Array>().into());
        }
        table.into()
    }
}

impl Package<'_> {
    /// The text of a `Cargo.toml` that the generator owns. Each feature enables a feature of a dependency.
    pub(crate) fn generated(&self, features: &[(&str, &str)]) -> String {
        let mut document = self.document();
        if !features.is_empty() {
            let mut table = Table::new();
            for (feature, other) in features {
                table.insert(feature, toml_edit::value([*other].into_iter().collect::<Array>()));
            }
            document.insert("features", Item::Table(table));
        }
        format!("# {HEADER}\n\n{document}")
    }

    /// The text of a `Cargo.toml` that the user will own.
    pub(crate) fn scaffold(&self) -> String {
        self.document().to_string()
    }

    fn document(&self) -> DocumentMut {
        let mut package = Table::new();
        package.insert("name", text(&self.name));
        package.insert("description", text(self.description));
        package.insert("version", text("0.1.0"));
        package.insert("edition", text("2024"));
        package.insert("publish", toml_edit::value(false));

        let mut dependencies = Table::new();
        for dependency in &self.dependencies {
            dependencies.insert(&dependency.name, Item::Value(dependency.value()));
        }

        let mut document = DocumentMut::new();
        document.insert("package", Item::Table(package));
        document.insert("dependencies", Item::Table(dependencies));
        document
    }
}

fn text(text: &str) -> Item {
    toml_edit::value(text)
}

/// The directory of the runtime crate `name`, relative to a crate in `generated/`.
pub(crate) fn runtime_crate_path(runtime: &RuntimeSource, name: &str) -> String {
    match runtime {
        RuntimeSource::Vendored => format!("../{name}"),
        RuntimeSource::Path(path) if path.starts_with('/') => format!("{}/{name}", path.trim_end_matches('/')),
        RuntimeSource::Path(path) => format!("../../{}/{name}", path.trim_end_matches('/')),
    }
}
