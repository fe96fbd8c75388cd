//! Derives Java identifiers from the names of a manifest and of its schemas.

use std::collections::BTreeSet;

use topology::internal::rust::ident::{allocate, snake_case, type_name, upper_camel_case};
use topology::name::internal::JAVA_KEYWORDS;

/// The methods that every record and its builder have.
const METHODS: &str = "build builder clone components equals finalize getClass hashCode notify notifyAll toBuilder \
    toString wait yield";

/// The package and the Maven group of a topology whose manifest sets none. The JVM reserves the package `java`.
pub(super) fn default_package(topology: &str) -> String {
    Some(segment(topology)).filter(|root| root != "java").unwrap_or_else(|| "java_".to_owned())
}

/// The default package, and below it that of an Avro namespace without dots.
pub(crate) fn default_packages(topology: &str, namespace: &str) -> (String, String) {
    let root = default_package(topology);
    let events = format!("{root}.events.{}", segment(namespace));
    (root, events)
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
    JAVA_KEYWORDS.split(' ').any(|keyword| keyword == name)
}

/// One part of a package name. Git and Docker are told to ignore directories named `target`.
pub(super) fn segment(name: &str) -> String {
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
