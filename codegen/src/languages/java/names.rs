//! Derives Java identifiers from the names of a manifest and of its schemas, and allocates the classes of packages.

use std::collections::{BTreeMap, BTreeSet};

use topology::Topology;
use topology::rust::ident::{allocate, snake_case, type_name, upper_camel_case};

use super::SOURCES;
use super::source::with_header;
use crate::file::File;
use crate::languages::template::fill;

const KEYWORDS: &str = "_ abstract assert boolean break byte case catch char class const continue default do double \
    else enum extends false final finally float for goto if implements import instanceof int interface long native new \
    null package private protected public return short static strictfp super switch synchronized this throw throws \
    transient true try void volatile while";
/// The methods that every record and its builder have.
const METHODS: &str = "build builder clone components equals finalize getClass hashCode notify notifyAll toBuilder \
    toString wait yield";
const PACKAGE_INFO: &str = "
    @NullMarked
    package {{package}};

    import org.jspecify.annotations.NullMarked;
    ";

/// The classes of all generated packages.
pub(super) struct Packages {
    /// The package of the topology, which contains all others.
    pub(super) root: String,
    classes: BTreeMap<String, BTreeSet<String>>,
}

impl Packages {
    pub(super) fn new(topology: &Topology) -> Self {
        let declared = topology.package().java.as_ref().and_then(|java| java.package.clone());
        let root = declared.unwrap_or_else(|| default_package(topology.name.value.as_str()));
        let classes = [(root.clone(), ["Topics", "Schemas"].map(str::to_owned).into())].into();
        Self { root, classes }
    }

    /// The package with these parts below the root.
    pub(super) fn below<'a>(&self, parts: impl IntoIterator<Item = &'a str>) -> String {
        let parts = parts.into_iter().filter(|part| !part.is_empty());
        parts.fold(self.root.clone(), |package, part| format!("{package}.{}", segment(part)))
    }

    /// Takes the name, or a numbered one. Names that differ only in case collide, as they do in some file systems.
    pub(super) fn claim(&mut self, package: &str, wanted: &str) -> String {
        let classes = self.classes.entry(package.to_owned()).or_default();
        let name = free(wanted, |name| classes.iter().any(|class| class.eq_ignore_ascii_case(name)));
        classes.insert(name.clone());
        name
    }

    pub(super) fn has(&self, package: &str, class: &str) -> bool {
        self.classes.get(package).is_some_and(|classes| classes.contains(class))
    }

    /// Declares that the types of each package are not null unless they are annotated. protoc annotates nothing.
    pub(super) fn infos(&self) -> impl Iterator<Item = File> {
        let protobuf = self.below(["events", "protobuf"]);
        self.classes.keys().filter(move |package| !package.starts_with(&protobuf)).map(|package| {
            let text = with_header(&fill!(PACKAGE_INFO, package));
            File::generated(format!("{SOURCES}/{}/package-info.java", package.replace('.', "/")), text)
        })
    }
}

/// The package and the Maven group of a topology whose manifest sets none. The JVM reserves the package `java`.
pub(crate) fn default_package(topology: &str) -> String {
    Some(segment(topology)).filter(|root| root != "java").unwrap_or_else(|| "java_".to_owned())
}

/// The package of a service's own code. It does not follow that of the library, because the user's files would not move.
pub(super) fn stub_package(topology: &str, service: &str) -> String {
    format!("{}.{}", default_package(topology), segment(service))
}

/// The name, or the first numbered one that is not taken.
pub(super) fn free(wanted: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let (mut name, mut number) = (wanted.to_owned(), 1);
    while is_taken(&name) {
        number += 1;
        name = format!("{wanted}{number}");
    }
    name
}

pub(super) fn is_keyword(name: &str) -> bool {
    KEYWORDS.split(' ').any(|keyword| keyword == name)
}

/// One part of a package name. Git and Docker are told to ignore directories named `target`.
fn segment(name: &str) -> String {
    let part = name.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "");
    if part.is_empty() || part.starts_with(|c: char| c.is_ascii_digit()) {
        return format!("_0{part}");
    }
    if is_keyword(&part) || part == "target" { part + "_" } else { part }
}

/// The name of a class. `Builder` would clash with the builder inside it.
pub(super) fn class(name: &str) -> String {
    let words = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    let class = type_name(&words).trim_end_matches('_').to_owned();
    if class == "Builder" { class + "_" } else { class }
}

/// The name as the last words of a method, as in `sendOrders`.
pub(super) fn capitalized(name: &str) -> String {
    upper_camel_case(name).trim_end_matches('_').to_owned()
}

/// The name of a method or a field.
pub(super) fn member(name: &str) -> String {
    let mut member = capitalized(name);
    member[..1].make_ascii_lowercase();
    if is_keyword(&member) || METHODS.split(' ').any(|method| method == member) { member + "_" } else { member }
}

/// The name of a constant.
pub(super) fn constant(name: &str) -> String {
    snake_case(name).trim_start_matches("r#").trim_end_matches('_').to_ascii_uppercase()
}

/// One distinct identifier for each name.
pub(super) fn distinct<'a>(names: impl IntoIterator<Item = &'a str>, style: fn(&str) -> String) -> Vec<String> {
    allocate(&names.into_iter().collect::<Vec<_>>(), style, &BTreeSet::new())
}
