//! Compares the current API with that of a release.
//!
//! A released path must keep every property on which a program can rely, and must gain no restriction.

use std::collections::BTreeSet;

use crate::api::{Api, DEPRECATED, EXHAUSTIVE, REQUIRES, SEALED};

/// A message for each released path that is missing or has changed.
pub(crate) fn breaks(released: &Api, current: &Api) -> Vec<String> {
    let is_missing = |path: &str| released.properties.contains_key(path) && !current.properties.contains_key(path);
    let changes = released.properties.iter().filter_map(|(path, before)| {
        let Some(now) = current.properties.get(path) else {
            let is_reported = path.rsplit_once("::").is_some_and(|(parent, _)| is_missing(parent));
            return (!is_reported).then(|| format!("`{path}` is missing"));
        };
        let has_lost = before.difference(now).any(|property| !is_restriction(property));
        let is_restricted = !before.contains(SEALED) && now.difference(before).any(|property| is_restriction(property));
        let removed: String = before.difference(now).map(|property| format!("\n  - {property}")).collect();
        let added: String = now.difference(before).map(|property| format!("\n  + {property}")).collect();
        (has_lost || is_restricted).then(|| format!("`{path}` has changed{removed}{added}"))
    });
    changes.collect()
}

/// The structs and enums that the release does not have, and that a literal or a `match` could name in full.
pub(crate) fn new_exhaustive_types(released: &Api, current: &Api) -> BTreeSet<String> {
    let added = current.properties.iter().filter(|(path, properties)| {
        let has = |prefix: &str| properties.iter().any(|property| property.starts_with(prefix));
        !released.properties.contains_key(*path) && has(EXHAUSTIVE) && (has("struct") || has("enum"))
    });
    added.map(|(path, _)| path.clone()).collect()
}

fn is_restriction(property: &str) -> bool {
    property.starts_with(REQUIRES) || property == SEALED || property == DEPRECATED
}
