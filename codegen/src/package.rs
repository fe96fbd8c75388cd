//! The `Cargo.toml` of one package.

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, Value};
use topology::internal::ir::{CrateDependency, RuntimeSource, Topology};

use crate::internal::crates::{events_alias, events_package};
use crate::render::HEADER;

/// The version of the user's packages, and of generated ones unless the manifest sets it.
const INITIAL_VERSION: &str = "0.1.0";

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
    /// The keys that say where the package comes from, in file order.
    pub(crate) origin: Vec<(&'static str, String)>,
    pub(crate) features: Vec<&'static str>,
    /// The declaration with its own features, if the manifest has one.
    pub(crate) declared: Option<CrateDependency>,
}

impl Dependency {
    pub(crate) fn path(name: impl Into<String>, path: impl Into<String>) -> Self {
        Self { name: name.into(), origin: vec![("path", path.into())], features: Vec::new(), declared: None }
    }

    pub(crate) fn version(name: &str, version: &str, features: &[&'static str]) -> Self {
        Self {
            name: name.to_owned(),
            origin: vec![("version", version.to_owned())],
            features: features.to_vec(),
            declared: None,
        }
    }

    /// The events crate, for a service's library. The version is exact, because a flow names every field of a record.
    pub(crate) fn events(topology: &Topology) -> Self {
        let alias = events_alias(topology);
        let package = events_package(topology);
        Self::path(&alias, "../events")
            .with("package", (package != alias).then_some(package.as_str()))
            .with("version", Some(&format!("={}", version(topology))))
            .with("registry", registry(topology))
    }

    /// A crate that the manifest declares, for a crate in `generated/`.
    pub(crate) fn declared(declared: &CrateDependency) -> Self {
        let origin = declared.origin.iter().map(|(key, value)| match *key {
            "path" if !value.starts_with('/') => (*key, format!("../../{value}")),
            _ => (*key, value.clone()),
        });
        let (name, origin) = (declared.name.clone(), origin.collect());
        Self { name, origin, features: Vec::new(), declared: Some(declared.clone()) }
    }

    /// The crate `topology-{folder}`, for a crate in `generated/`.
    pub(crate) fn runtime(topology: &Topology, folder: &str) -> Self {
        let name = format!("topology-{folder}");
        let Some(source) = topology.runtime_dependency() else {
            return Self::path(name, runtime_crate_path(&topology.runtime, folder));
        };
        if let Some(git) = &source.git {
            return Self {
                name,
                origin: vec![("git", git.url.clone()), ("rev", git.rev.clone())],
                features: Vec::new(),
                declared: None,
            };
        }
        let requirement = format!(">={}", source.version.as_deref().unwrap_or(env!("CARGO_PKG_VERSION")));
        Self::version(&name, &requirement, &[]).with("registry", source.registry.as_deref())
    }

    fn with(mut self, key: &'static str, value: Option<&str>) -> Self {
        self.origin.extend(value.map(|value| (key, value.to_owned())));
        self
    }

    fn value(&self) -> Value {
        let mut table: InlineTable = self.origin.iter().map(|(key, value)| (*key, value.as_str())).collect();
        if self.declared.as_ref().is_some_and(|declared| !declared.has_default_features) {
            table.insert("default-features", false.into());
        }
        let declared = self.declared.iter().flat_map(|declared| &declared.features).map(String::as_str);
        let features: Array = self.features.iter().copied().chain(declared).collect();
        if !features.is_empty() {
            table.insert("features", features.into());
        }
        if let (1, Some(version)) = (table.len(), table.get("version")) {
            return version.clone();
        }
        table.into()
    }
}

impl Package<'_> {
    /// The text of a `Cargo.toml` that the generator owns. Each feature enables a feature of a dependency.
    pub(crate) fn generated(&self, topology: &Topology, features: &[(&str, &str)]) -> String {
        let mut document = self.document();
        let package = &mut document["package"];
        package["version"] = text(version(topology));
        if let Some(registry) = registry(topology) {
            package["publish"] = toml_edit::value([registry].into_iter().collect::<Array>());
        }
        if let Some(license) = &topology.package().license {
            package["license"] = text(license);
        }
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
        package.insert("version", text(INITIAL_VERSION));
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

/// Whether the Rust runtime is copied into the project.
pub fn is_vendored(topology: &Topology) -> bool {
    topology.runtime_dependency().is_none() && topology.runtime == RuntimeSource::Vendored
}

fn version(topology: &Topology) -> &str {
    topology.package().version().unwrap_or(INITIAL_VERSION)
}

/// The registry that the crates can be published to, which requires a runtime from a registry. Otherwise it is not
/// named, because Cargo builds nothing until every named registry is configured.
fn registry(topology: &Topology) -> Option<&str> {
    let is_publishable = topology.runtime_dependency().is_some_and(|source| source.git.is_none());
    topology.package().rust.as_ref()?.registry.as_deref().filter(|_| is_publishable)
}

fn text(text: &str) -> Item {
    toml_edit::value(text)
}

/// The directory of the runtime crate `name`, relative to a crate in `generated/`.
fn runtime_crate_path(runtime: &RuntimeSource, name: &str) -> String {
    match runtime {
        RuntimeSource::Vendored => format!("../{name}"),
        RuntimeSource::Path(path) if path.starts_with('/') => format!("{}/{name}", path.trim_end_matches('/')),
        RuntimeSource::Path(path) => format!("../../{}/{name}", path.trim_end_matches('/')),
    }
}
