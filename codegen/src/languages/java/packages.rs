//! Allocates the classes of the generated packages, so that each keeps the name that it has in the lock file.
//!
//! The generator declares its classes twice. The first round shows which classes exist; before the second, the locked
//! names of those classes are reserved.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use topology::internal::ir::Topology;
use topology::internal::rust::{NameKey, NameScope};

use super::SOURCES;
use super::names::{default_package, free, segment};
use super::source::with_header;
use crate::file::File;
use crate::internal::languages::template::fill;

const PACKAGE_INFO: &str = "
    @NullMarked
    package {{package}};

    import org.jspecify.annotations.NullMarked;
    ";

/// The classes of all generated packages.
pub(super) struct Packages {
    /// The package of the topology, which contains all others.
    pub(super) root: String,
    all: BTreeMap<String, Package>,
}

/// A request for the name of a class.
#[derive(Clone)]
pub(super) struct Claim {
    pub(super) key: NameKey,
    pub(super) wanted: String,
    pub(super) role: Role,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Plain,
    /// It gets the suffix `Union` if its name is taken.
    Union,
    /// protoc adds an interface with the suffix `OrBuilder`.
    Protobuf,
}

#[derive(Default)]
struct Package {
    classes: BTreeSet<String>,
    /// The claims so far, with their names.
    granted: Vec<(Claim, String)>,
    /// The reserved name of each claim that is still to come.
    reserved: VecDeque<Option<String>>,
}

impl Packages {
    pub(super) fn new(topology: &Topology) -> Self {
        let declared = topology.package().java.as_ref().and_then(|java| java.package.clone());
        let root = declared.unwrap_or_else(|| default_package(topology.name.value.as_str()));
        let classes = ["Topics", "Schemas"].map(str::to_owned).into();
        Self { all: [(root.clone(), Package { classes, ..Package::default() })].into(), root }
    }

    /// The packages for a second round, which makes the same claims in the same order.
    pub(super) fn locked(&self, topology: &Topology) -> Self {
        let mut locked = Self::new(topology);
        for (name, package) in &self.all {
            let previous = self.scope(topology, name, package.keys()).previous(|items| {
                let mut alone = Package::default();
                items.iter().map(|item| alone.grant(package.granted[*item].0.clone())).collect()
            });
            let next = locked.all.entry(name.clone()).or_default();
            for ((claim, _), previous) in package.granted.iter().zip(previous) {
                let reserved = previous.map(|class| next.take(&class, claim.role));
                next.reserved.push_back(reserved);
            }
        }
        locked
    }

    /// Adds the names to the next lock file.
    pub(super) fn record(&self, topology: &Topology) {
        for (name, package) in &self.all {
            let scope = self.scope(topology, name, package.keys());
            for (item, (_, class)) in package.granted.iter().enumerate() {
                scope.record(item, class);
            }
        }
    }

    /// The locked names in a package or a class. They remain when the manifest changes the root.
    pub(super) fn scope<'t>(&self, topology: &'t Topology, name: &str, keys: Vec<NameKey>) -> NameScope<'t> {
        NameScope::new(topology, &format!("java{}", &name[self.root.len()..]), keys)
    }

    /// The package with these parts below the root.
    pub(super) fn below<'a>(&self, parts: impl IntoIterator<Item = &'a str>) -> String {
        let parts = parts.into_iter().filter(|part| !part.is_empty());
        parts.fold(self.root.clone(), |package, part| format!("{package}.{}", segment(part)))
    }

    /// Returns the locked name, or else the wanted one, or else a numbered one.
    pub(super) fn claim(&mut self, package: &str, claim: Claim) -> String {
        self.all.entry(package.to_owned()).or_default().grant(claim)
    }

    pub(super) fn has(&self, package: &str, class: &str) -> bool {
        self.all.get(package).is_some_and(|package| package.classes.contains(class))
    }

    /// Declares that the types of each package are not null unless they are annotated. protoc annotates nothing.
    pub(super) fn infos(&self) -> impl Iterator<Item = File> {
        let protobuf = self.below(["events", "protobuf"]);
        self.all.keys().filter(move |package| !package.starts_with(&protobuf)).map(|package| {
            let text = with_header(&fill!(PACKAGE_INFO, package));
            File::generated(format!("{SOURCES}/{}/package-info.java", package.replace('.', "/")), text)
        })
    }
}

impl Claim {
    /// The claim for a topic or a service, which no schema file declares.
    pub(super) fn of_manifest(noun: &str, name: &str, wanted: String) -> Self {
        Self { key: NameKey::new(format!("{noun}:{name}"), "the manifest"), wanted, role: Role::Plain }
    }
}

impl Package {
    fn keys(&self) -> Vec<NameKey> {
        self.granted.iter().map(|(claim, _)| claim.key.clone()).collect()
    }

    fn grant(&mut self, claim: Claim) -> String {
        let reserved = self.reserved.pop_front().flatten();
        let suffix = if claim.role == Role::Union && self.classes.contains(&claim.wanted) { "Union" } else { "" };
        let name = reserved.unwrap_or_else(|| self.take(&format!("{}{suffix}", claim.wanted), claim.role));
        self.granted.push((claim, name.clone()));
        name
    }

    /// Names that differ only in case collide, as they do in some file systems.
    fn take(&mut self, wanted: &str, role: Role) -> String {
        let name = free(wanted, |name| self.classes.iter().any(|class| class.eq_ignore_ascii_case(name)));
        self.classes.insert(name.clone());
        if role == Role::Protobuf {
            self.classes.insert(format!("{name}OrBuilder"));
        }
        name
    }
}
