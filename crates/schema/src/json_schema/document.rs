//! One JSON Schema with its references, as a registry stores it.
//!
//! * `draft` lists the drafts, and `keyword` their keywords.
//! * `uri` and `index` map URIs and anchors to subschemas; `built_in` provides the metaschemas.
//! * `node` navigates between subschemas, and `walk` lists them all.
//! * `read` parses the source into an index, and `check` validates a new schema.
//! * `canonical` produces the text that a registry stores.

mod draft;
mod keyword;
mod uri;
mod index;
mod built_in;
mod node;
mod walk;
mod read;
mod check;
mod canonical;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use crate::json::Keys;
use crate::span::Place;
use crate::{Finding, Source, Strictness};

pub use draft::Draft;
use index::Index;
pub use node::Node;

/// A parsed JSON Schema.
#[derive(Clone, Debug)]
pub struct Document {
    source: Source,
    index: Arc<Index>,
}

impl Document {
    pub(crate) fn parse(source: &Source, strictness: Strictness, findings: &mut Vec<Finding>) -> Option<Self> {
        let index = read::index(source, strictness, findings)?;
        let document = Self { source: source.clone(), index: Arc::new(index) };
        if strictness == Strictness::Lenient {
            return Some(document);
        }
        let is_usable = check::check(&document, findings);
        is_usable.then_some(document)
    }

    /// The source text of the schema and of its references.
    pub fn source(&self) -> &Source {
        &self.source
    }

    /// The draft that `$schema` names, or draft 7 by default.
    pub fn draft(&self) -> Draft {
        self.root().draft()
    }

    /// The root schema.
    pub fn root(&self) -> Node<'_> {
        self.text(0)
    }

    /// The root of the schema (file 0) or of one of its references.
    fn text(&self, file: usize) -> Node<'_> {
        let json = &self.index.texts[file];
        let resource = self.index.resource_at(Place { file, span: json.span }).expect("every file is a resource");
        Node { index: &self.index, json, file, resource, referenced_from: None }
    }

    /// The schema as Jackson serializes it: without whitespace, and with keys in source order.
    pub fn canonical(&self) -> String {
        canonical::print(self.root().json(), Keys::SourceOrder)
    }

    /// Confluent's normalized form, in which keys are sorted.
    pub fn normalized(&self) -> String {
        canonical::print(self.root().json(), Keys::Sorted)
    }

    /// The `title`.
    pub fn record_name(&self) -> Option<String> {
        Some(self.root().get("title")?.as_str()?.to_owned())
    }

    /// Every reference to another document, with its location. The name is the URI or file name as written, without its
    /// fragment. References to metaschemas are omitted.
    pub fn references(&self) -> Vec<(String, Place)> {
        let mut found = Vec::new();
        for node in walk::schemas(self).into_iter().filter(|node| node.own_place().file == 0) {
            for member in node.references() {
                let (location, _) = uri::split_fragment(member.value.as_str().unwrap_or_default());
                let root = node.resource_root(location);
                if root.is_none_or(|root| !root.is_built_in() && root.own_place().file != 0) {
                    found.push((location.to_owned(), node.place_of(&member.value)));
                }
            }
        }
        found.sort_by_key(|(_, place)| *place);
        found
    }

    /// The subschema at a JSON Pointer from the root, such as `/definitions/order`. A leading `#` is allowed.
    #[cfg(test)]
    pub(crate) fn resolve_pointer(&self, pointer: &str) -> Option<Node<'_>> {
        let pointer = pointer.strip_prefix('#').unwrap_or(pointer);
        if pointer.is_empty() { Some(self.root()) } else { self.root().pointer(pointer) }
    }
}
