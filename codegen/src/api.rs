//! Compares the packages of two revisions, and finds the changes that break their callers.
//!
//! Each package is reduced to a `Surface`, and one comparison serves all languages. It assumes that callers create
//! values as the manual says: with `new` or `Default`, with keyword arguments, and with builders.
//!
//! * `surface`: the items of an API, and their comparison.
//! * `definitions`, `messages`: the types of Avro and JSON Schema; those of Protobuf.
//! * `clients`: topics and services.
//! * `names`: the names that the lock file assigns.

mod surface;
mod definitions;
mod messages;
mod clients;
mod names;

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;
use topology::internal::compatibility::PackageChanges;
use topology::internal::ir::{Language, Topology};

use self::names::Names;
use self::surface::{Ecosystem, PACKAGE, Surface};
use crate::file::{File, Options, Ownership};
use crate::internal::crates::{events_package, library_crates};
use crate::internal::languages::description::Description;

/// The files of a package, and its API.
#[derive(Default)]
struct PackageContent {
    files: BTreeMap<String, String>,
    surface: Surface,
    names: Names,
}

/// How the packages of `old` have changed. Both topologies must be free of errors.
pub fn package_changes(new: &Topology, old: &Topology) -> PackageChanges {
    let mut packages = contents(&new.with_environment(None));
    let mut changes = PackageChanges::default();
    for (ecosystem, before) in contents(&old.with_environment(None)) {
        let after = packages.remove(&ecosystem).unwrap_or_default();
        if after.files != before.files {
            changes.changed.push(ecosystem.name());
        }
        let mut breaks = after.surface.breaks_since(&before.surface);
        // A removed type loses its names too, and they would only repeat that finding.
        if breaks.is_empty() {
            breaks = after.names.lost_since(&before.names);
        }
        for change in breaks {
            changes.breaking.entry(change).or_default().push(ecosystem.name());
        }
    }
    changes
}

fn contents(topology: &Topology) -> BTreeMap<Ecosystem, PackageContent> {
    let generated = crate::internal::generate(topology, &Options { vendored: Vec::new() });
    let topology = &*topology.without_inferred_types();
    // Only the services of a description depend on the language.
    let description = Description::new(topology, Language::Python);
    let names = definitions::names(topology, &description);
    let mut packages = BTreeMap::new();
    for ecosystem in Ecosystem::of(topology) {
        let files = packaged_files(topology, ecosystem, &generated);
        let mut surface = Surface::default();
        surface.add("", PACKAGE.to_owned(), "");
        for (what, name) in package_names(topology, ecosystem, &files) {
            surface.add(PACKAGE, format!("the {what}"), &name.unwrap_or_default());
        }
        let types = definitions::Types { description: &description, names: &names, ecosystem };
        types.add_to(&mut surface);
        messages::add(&mut surface, &description.proto_files, ecosystem);
        clients::add(&mut surface, topology, &types);
        packages.insert(ecosystem, PackageContent { files, surface, names: Names::of(&generated, ecosystem) });
    }
    packages
}

fn packaged_files(topology: &Topology, ecosystem: Ecosystem, generated: &[File]) -> BTreeMap<String, String> {
    let prefixes: Vec<String> = match ecosystem {
        Ecosystem::Rust => {
            let services = ecosystem.services(topology);
            let crates =
                library_crates(topology).into_iter().filter(|it| services.iter().any(|own| own.name == it.service));
            crates.map(|it| it.library_folder + "/").chain(["generated/events/".to_owned()]).collect()
        }
        Ecosystem::Python => vec!["generated/python/src/".to_owned(), "generated/python/pyproject.toml".to_owned()],
        Ecosystem::Java => vec!["generated/java/src/".to_owned(), "generated/java/pom.xml".to_owned()],
    };
    let files = generated.iter().filter(|file| file.ownership == Ownership::Generated);
    let files = files.filter(|file| prefixes.iter().any(|prefix| file.path.starts_with(prefix.as_str())));
    files.map(|file| (file.path.clone(), file.text.clone())).collect_map()
}

/// The names by which callers depend on a package and import it. The files have them with their defaults applied.
fn package_names(
    topology: &Topology,
    ecosystem: Ecosystem,
    files: &BTreeMap<String, String>,
) -> Vec<(&'static str, Option<String>)> {
    let value = |path: &str, opening: &str| {
        let (_, rest) = files.get(path)?.split_once(opening)?;
        rest.split(['"', '<']).next().map(str::to_owned)
    };
    let directory = |root: &str, file: &str| {
        let directories = files.keys().filter_map(|path| path.strip_prefix(root)?.strip_suffix(file));
        directories.min_by_key(|directory| directory.len()).map(|directory| directory.replace('/', "."))
    };
    match ecosystem {
        Ecosystem::Rust => vec![("crate name", Some(events_package(topology)))],
        Ecosystem::Python => vec![
            ("distribution name", value("generated/python/pyproject.toml", "\nname = \"")),
            ("module name", directory("generated/python/src/", "/__init__.py")),
        ],
        Ecosystem::Java => vec![
            ("group id", value("generated/java/pom.xml", "<groupId>")),
            ("artifact id", value("generated/java/pom.xml", "<artifactId>")),
            ("package name", directory("generated/java/src/main/java/", "/Topics.java")),
        ],
    }
}
