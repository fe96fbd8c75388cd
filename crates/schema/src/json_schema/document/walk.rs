//! Lists every subschema of a document once, including those that are reachable only through a reference.

use std::collections::BTreeSet;

use super::{Document, Node};
use crate::span::Place;

/// The subschemas of all files, starting with those of the document itself.
pub(super) fn schemas(document: &Document) -> Vec<Node<'_>> {
    let mut seen: BTreeSet<Place> = BTreeSet::new();
    let mut found = Vec::new();
    for file in 0..document.index.texts.len() {
        let mut pending = vec![document.text(file)];
        while let Some(node) = pending.pop() {
            if node.is_built_in() || !seen.insert(node.own_place()) {
                continue;
            }
            found.push(node);
            pending.extend(node.children());
            let targets = node.references().filter_map(|member| node.resolve(member.value.as_str()?));
            pending.extend(targets.collect::<Vec<_>>());
        }
    }
    found
}
