//! Lays out the crates as a Cargo workspace, because `cargo publish` takes directories and not archives.
//!
//! Processors and aggregates are omitted: their crates are implementations, which include files of the project.

use codegen::File;
use codegen::internal::crates::library_crates;
use toml_edit::{Array, DocumentMut, InlineTable, Item, table, value};
use topology::internal::ir::Topology;

use super::{Bundle, FileTree, OutputDirectory, Package, Role, below, toml};
use crate::args::PackageLanguage;
use crate::failure::Failure;
use crate::runtime_source;
use crate::shell::quoted;

const MANIFEST: &str = "Cargo.toml";
/// The directories of the runtime's crates, each after its dependencies.
const RUNTIME: [&str; 3] = ["generated/codec", "generated/runtime/auth", "generated/runtime"];

struct Crate<'a> {
    name: String,
    version: String,
    role: Role,
    registry: &'a str,
    manifest: DocumentMut,
    /// The files in `src`.
    sources: FileTree,
}

pub(super) fn bundle(topology: &Topology, generated: &[File], output: &OutputDirectory) -> Result<Bundle, Failure> {
    let (registry, runtime_registry) = registries(topology)?;
    if let Some(local) = topology.rust_dependencies().iter().find(|dependency| dependency.get("version").is_none()) {
        let failure =
            Failure::findings(format!("the crates cannot be published, because `{}` has only a path", local.name));
        return Err(
            failure.help("publish that crate, and add its `version` and `registry` in `package.rust.dependencies`")
        );
    }
    let runtime = runtime_source::files();
    let mut crates = Vec::from(RUNTIME.map(|folder| Crate::read(&runtime, folder, Role::Runtime, runtime_registry)));
    crates.push(Crate::read(generated, "generated/events", Role::Generated, registry));
    let libraries = topology.rust_libraries().zip(library_crates(topology));
    for (_, library) in libraries.filter(|(service, _)| service.processor().is_none()) {
        crates.push(Crate::read(generated, &library.library_folder, Role::Generated, registry));
    }

    let mut bundle = Bundle::new(PackageLanguage::Rust);
    for member in &crates {
        let name = &member.name;
        bundle.packages.push(member.package(output));
        bundle.files.insert(format!("{name}/{MANIFEST}"), member.publishable_manifest(&crates).into_bytes());
        bundle.files.extend(member.sources.iter().map(|(path, bytes)| (format!("{name}/src/{path}"), bytes.clone())));
    }
    bundle.files.insert(MANIFEST.to_owned(), workspace(&crates).into_bytes());
    Ok(bundle)
}

/// The registry of the generated crates, and that of the runtime. There is no default, because Cargo's is crates.io,
/// where anyone can take the runtime's names.
fn registries(topology: &Topology) -> Result<(&str, &str), Failure> {
    let own = topology.package().rust.as_ref().and_then(|rust| rust.registry.as_deref());
    let runtime = topology.runtime_dependency().and_then(|runtime| runtime.registry.as_deref());
    own.or(runtime).zip(runtime.or(own)).filter(|(_, runtime)| *runtime != "crates-io").ok_or_else(|| {
        Failure::findings("the crates need a registry of your own, because their runtime is not on crates.io").help(
            "add `rust: { registry: NAME }` under `package` in the manifest, with the name that the registry has in \
             Cargo's configuration",
        )
    })
}

impl<'a> Crate<'a> {
    fn read(files: &[File], folder: &str, role: Role, registry: &'a str) -> Self {
        let manifest = toml(&below(files, &format!("{folder}/"))[MANIFEST]);
        let field = |key: &str| manifest["package"][key].as_str().expect("the field is a string").to_owned();
        let sources = below(files, &format!("{folder}/src/"));
        Self { name: field("name"), version: field("version"), role, registry, manifest, sources }
    }

    /// Its manifest, in which each dependency on one of the `crates` has a path, a version and a registry.
    fn publishable_manifest(&self, crates: &[Self]) -> String {
        let mut manifest = self.manifest.clone();
        manifest["package"]["publish"] = value(Array::from_iter([self.registry]));
        if let Some(dependencies) = manifest.get_mut("dependencies").and_then(Item::as_table_mut) {
            for (key, dependency) in dependencies.iter_mut() {
                let name = dependency.get("package").and_then(Item::as_str).unwrap_or(key.get());
                if let Some(target) = crates.iter().find(|other| other.name == name) {
                    *dependency = value(target.dependency(self.role, dependency));
                } else if let Some(foreign) = dependency.as_inline_table_mut() {
                    // The path of an application's crate leads out of the bundle.
                    foreign.remove("path");
                }
            }
        }
        manifest.to_string()
    }

    /// A dependency of a crate with the role `dependent` on this one, with the features of the `declared` one.
    fn dependency(&self, dependent: Role, declared: &Item) -> InlineTable {
        let operator = match (dependent, self.role) {
            // A service's crate embeds the schemas of its types, so it needs the events crate of its own version.
            (_, Role::Generated) => "=",
            (Role::Generated, Role::Runtime) => ">=",
            // The runtime's crates share internal modules.
            (Role::Runtime, Role::Runtime) => "~",
        };
        let mut dependency = declared.as_inline_table().cloned().unwrap_or_default();
        dependency.insert("version", format!("{operator}{}", self.version).into());
        dependency.insert("registry", self.registry.into());
        dependency.insert("path", format!("../{}", self.name).into());
        dependency.fmt();
        dependency
    }

    fn package(&self, output: &OutputDirectory) -> Package {
        let Self { name, version, role, .. } = self;
        let registry = quoted(self.registry);
        let path = output.shown(PackageLanguage::Rust, name);
        let manifest = quoted(&format!("{path}/{MANIFEST}"));
        let mut publish = format!("cargo publish --registry {registry} --no-verify --manifest-path {manifest}");
        if *role == Role::Runtime {
            publish = format!("cargo info --registry {registry} {name}@{version} >/dev/null 2>&1 || {publish}");
        }
        Package { name: name.clone(), version: version.clone(), role: *role, paths: vec![path], publish }
    }
}

fn workspace(crates: &[Crate<'_>]) -> String {
    let mut document = DocumentMut::new();
    document["workspace"] = table();
    document["workspace"]["resolver"] = value("3");
    document["workspace"]["members"] = value(crates.iter().map(|member| member.name.as_str()).collect::<Array>());
    document.to_string()
}
