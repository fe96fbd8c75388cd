//! Provides Rust identifiers for names: case conversion, and the resolution of collisions.

use std::collections::{BTreeMap, BTreeSet};

pub use crate::case::{snake_case, type_name, upper_camel_case};

/// Assigns each name a unique identifier: `wanted(name)`, with a numeric suffix if that collides with another.
///
/// In a collision, a name that already equals the identifier gets it without a suffix. Otherwise the first name in sort
/// order does. The result is in the order of the input.
pub fn allocate(names: &[&str], wanted: impl Fn(&str) -> String, taken: &BTreeSet<String>) -> Vec<String> {
    let mut allocated = BTreeSet::new();
    let mut order: Vec<(bool, &str, usize, String)> = Vec::with_capacity(names.len());
    for (index, name) in names.iter().enumerate() {
        let ident = wanted(name);
        order.push((ident.trim_start_matches("r#") != *name, name, index, ident));
    }
    order.sort();
    let mut idents: BTreeMap<usize, String> = BTreeMap::new();
    for (_, _, index, ident) in order {
        let ident = free(&ident, |ident| taken.contains(ident) || allocated.contains(ident));
        allocated.insert(ident.clone());
        idents.insert(index, ident);
    }
    idents.into_values().collect()
}

/// The identifier, or the first numbered one that is not taken.
fn free(ident: &str, is_taken: impl Fn(&str) -> bool) -> String {
    if !is_taken(ident) {
        return ident.to_owned();
    }
    // A numbered identifier does not need the underscore that escapes a keyword.
    let base = ident.trim_start_matches("r#").trim_end_matches('_');
    let is_type = base.starts_with(|c: char| c.is_ascii_uppercase());
    let separator = if is_type && !base.ends_with(|c: char| c.is_ascii_digit()) { "" } else { "_" };
    let mut number = 2_u64;
    loop {
        let numbered = format!("{base}{separator}{number}");
        if !is_taken(&numbered) {
            return numbered;
        }
        number += 1;
    }
}
