//! The names and the version of the generated packages, and the runtime that they depend on.
//!
//! Values are as the manifest has them, and each generator has its own defaults. No value needs escaping in TOML or XML.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::version::Version;
use codec::state_identity::digest;

use super::{Language, RuntimeSource, SchemaId, Topology};
use crate::source::{Location, Spanned};

/// The manifest's `package`.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Package {
    pub(crate) declared: Option<Location>,
    /// The semantic version of all packages, without build metadata.
    pub version: Option<Spanned<String>>,
    /// An SPDX license expression.
    pub license: Option<String>,
    /// The entry for Rust.
    pub rust: Option<RustPackage>,
    /// The entry for Python.
    pub python: Option<PythonPackage>,
    /// The entry for Java.
    pub java: Option<JavaPackage>,
}

/// The manifest's `package.rust`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RustPackage {
    /// The location of the key.
    pub declared: Location,
    /// The prefix of the crates' names.
    pub name: Option<String>,
    /// Cargo's name for the registry to which the crates are published.
    pub registry: Option<String>,
    /// The paths of the application's types, by JSON Schema.
    pub(crate) types: ApplicationTypes,
    /// The crates that contain those types.
    pub(crate) dependencies: Vec<CrateDependency>,
}

/// The full names of the existing types that take the place of generated ones.
pub type ApplicationTypes = BTreeMap<SchemaId, Spanned<String>>;

/// A crate on which the events crate or a processor depends, with the keys that it has in a `Cargo.toml`.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct CrateDependency {
    /// Its name.
    pub name: String,
    /// The location of its name.
    pub declared: Location,
    /// The keys that say where it comes from, such as `version` or `git`. A `path` is relative to the manifest.
    pub origin: Vec<(&'static str, String)>,
    /// The features that it enables.
    pub features: Vec<String>,
    /// Whether it also enables the default features.
    pub has_default_features: bool,
}

impl CrateDependency {
    /// The value of a key of its origin.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.origin.iter().find(|(known, _)| *known == key).map(|(_, value)| value.as_str())
    }

    /// The name under which it is published.
    pub fn package(&self) -> &str {
        self.get("package").unwrap_or(&self.name)
    }
}

/// The `dependencies` of a processor.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CrateDependencies {
    crates: Vec<CrateDependency>,
    constants: String,
}

impl CrateDependencies {
    pub(crate) fn new(crates: Vec<CrateDependency>) -> Self {
        let constants = crates.iter().map(|it| {
            let features: BTreeSet<&String> = it.features.iter().collect();
            let origin = it.origin.iter().map(|(key, value)| format!("{key}={value}"));
            let words = origin.chain(features.into_iter().cloned()).chain([it.has_default_features.to_string()]);
            format!("const {}: &str = \"{}\";", it.name.replace('-', "_"), digest(words))
        });
        Self { constants: constants.collect::<Vec<_>>().join(" "), crates }
    }

    /// The crates, in the order of the manifest.
    pub fn crates(&self) -> &[CrateDependency] {
        &self.crates
    }

    /// The path and the text of a Rust file in which each crate is a constant of its name. The identity of a state store
    /// covers it like a file of `functions`, and so covers the crates that its code names.
    pub fn as_file(&self) -> Option<(&'static str, &str)> {
        (!self.crates.is_empty()).then_some(("dependencies.rs", &self.constants))
    }
}

/// The manifest's `package.python`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PythonPackage {
    /// The location of the key.
    pub declared: Location,
    /// The name of the distribution.
    pub name: Option<String>,
    /// The top-level module.
    pub module: Option<String>,
    /// The application's Pydantic models, by JSON Schema.
    pub(crate) classes: ApplicationTypes,
}

/// The manifest's `package.java`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JavaPackage {
    /// The location of the key.
    pub declared: Location,
    /// Maven's `groupId`.
    pub group: Option<String>,
    /// Maven's `artifactId`.
    pub name: Option<String>,
    /// The Java package that contains all generated classes.
    pub package: Option<String>,
    /// The existing classes of schemas, by their canonical names.
    pub classes: BTreeMap<SchemaId, Spanned<String>>,
    /// The artifacts that contain those classes.
    pub dependencies: Vec<JavaDependency>,
    /// Whether the library contains the integration with Spring Boot.
    pub spring_boot: bool,
}

/// A Maven artifact on which the Java library depends.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct JavaDependency {
    /// Its `groupId`.
    pub group: String,
    /// Its `artifactId`.
    pub artifact: String,
    /// A version or a range of versions.
    pub version: String,
}

/// A runtime that a package manager fetches. It has a version, a Git revision, or both.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RuntimeDependency {
    /// The location of `version`, or else of `runtime`; `None` if it is not from the manifest.
    pub(crate) declared: Option<Location>,
    /// The oldest acceptable version.
    pub version: Option<String>,
    /// Cargo's name for the registry that has this version.
    pub registry: Option<String>,
    /// The revision that Cargo and pip use.
    pub git: Option<GitRevision>,
}

/// A revision of a Git repository.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct GitRevision {
    /// The URL of the repository, with a scheme and without a password.
    pub url: String,
    /// A commit or a tag.
    pub rev: String,
}

impl Package {
    /// The version of the crates and the JAR, if the manifest sets one.
    pub fn version(&self) -> Option<&str> {
        self.version.as_ref().map(|version| version.value.as_str())
    }

    /// The version in the notation of PEP 440, such as `1.4.0rc1` for `1.4.0-rc.1`, if it has one.
    pub fn python_version(&self) -> Option<String> {
        Version::parse(self.version()?)?.in_python()
    }

    /// The location of a language's entry.
    pub(crate) fn entry(&self, language: Language) -> Option<Location> {
        match language {
            Language::Python => self.python.as_ref().map(|python| python.declared),
            Language::Java => self.java.as_ref().map(|java| java.declared),
        }
    }
}

impl RuntimeDependency {
    /// A version in a registry.
    pub fn released(version: &str, registry: Option<&str>) -> Self {
        Self { declared: None, version: Some(version.to_owned()), registry: registry.map(str::to_owned), git: None }
    }
}

impl Topology {
    /// The topology whose types are the API of the packages. Inferred types are internal to their flows, so it has none,
    /// and its flows are not usable.
    pub fn without_inferred_types(&self) -> Cow<'_, Self> {
        let Some(published) = self.before_inference.as_deref() else { return Cow::Borrowed(self) };
        Cow::Owned(Self { name_lock: self.name_lock.clone(), ..published.clone() })
    }

    /// The manifest's `package`, which is empty if the key is absent.
    pub fn package(&self) -> &Package {
        &self.package
    }

    /// The entries of `package.rust.types`.
    pub fn rust_types(&self) -> Option<&ApplicationTypes> {
        self.package.rust.as_ref().map(|rust| &rust.types).filter(|types| !types.is_empty())
    }

    /// The entries of `package.rust.dependencies`.
    pub fn rust_dependencies(&self) -> &[CrateDependency] {
        self.package.rust.as_ref().map_or(&[], |rust| &rust.dependencies)
    }

    /// The entry of `package.python.classes` for a schema.
    pub fn python_class(&self, schema: SchemaId) -> Option<&Spanned<String>> {
        self.package.python.as_ref()?.classes.get(&schema)
    }

    /// The runtime, if it is a version or a Git revision. [`Topology::runtime`] cannot express those, and is then
    /// [`RuntimeSource::Vendored`].
    pub fn runtime_dependency(&self) -> Option<&RuntimeDependency> {
        self.runtime_dependency.as_deref().filter(|_| self.runtime == RuntimeSource::Vendored)
    }

    /// A copy whose generated code depends on another runtime.
    #[must_use]
    pub fn with_runtime_dependency(&self, dependency: RuntimeDependency) -> Self {
        let declared = self.as_declared.as_ref().map(|declared| declared.with_runtime_dependency(dependency.clone()));
        Self {
            runtime: RuntimeSource::Vendored,
            runtime_dependency: Some(Arc::new(dependency)),
            as_declared: declared.map(Arc::new),
            ..self.clone()
        }
    }
}
