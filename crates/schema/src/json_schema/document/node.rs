//! Navigates a document: reads the keywords and subschemas of a schema, and resolves its references.

use super::index::Index;
use super::keyword::{is_schema, subschemas};
use super::{Draft, built_in, uri};
use crate::json::{Json, JsonKind, Member};
use crate::span::Place;

/// A schema or subschema in a [`Document`](super::Document), with the base URI for its references.
#[derive(Clone, Copy, Debug)]
pub struct Node<'a> {
    pub(super) index: &'a Index,
    pub(super) json: &'a Json,
    pub(super) file: usize,
    pub(super) resource: usize,
    /// For a node in a built-in metaschema, the location of the schema that references the metaschema.
    pub(super) referenced_from: Option<Place>,
}

impl<'a> Node<'a> {
    /// The JSON of the schema: an object or a boolean.
    pub fn json(self) -> &'a Json {
        self.json
    }

    /// The source location. For a node in a metaschema, this is the location of the schema that references it.
    pub fn place(self) -> Place {
        self.referenced_from.unwrap_or(self.own_place())
    }

    /// A keyword's value.
    pub fn get(self, keyword: &str) -> Option<&'a Json> {
        self.member(keyword).map(|member| &member.value)
    }

    /// A keyword with its value.
    pub fn member(self, keyword: &str) -> Option<&'a Member> {
        self.index.member(self.file, self.json, keyword)
    }

    /// Looks up a key in an object that is nested in this node.
    pub(crate) fn part_member(self, part: &'a Json, key: &str) -> Option<&'a Member> {
        self.index.member(self.file, part, key)
    }

    /// The location of a value that is nested in this node.
    pub fn place_of(self, json: &Json) -> Place {
        self.referenced_from.unwrap_or(Place { file: self.file, span: json.span })
    }

    /// The node of a subschema, whose `json` must be nested in this node. Its own `$id` becomes its base URI.
    pub fn child(self, json: &'a Json) -> Self {
        if self.index.resources.len() == self.index.texts.len() {
            // No file has an embedded resource.
            return Self { json, ..self };
        }
        let place = Place { file: self.file, span: json.span };
        let resource = self.index.descend(self.json, place, self.resource).map_or(self.resource, |(_, found)| found);
        Self { json, resource, ..self }
    }

    /// The direct subschemas in source order, under the keywords of any draft.
    pub fn children(self) -> impl Iterator<Item = Self> {
        subschemas(self.json).into_iter().map(move |json| self.child(json))
    }

    /// The draft in effect: that of the file, or of an embedded resource with its own `$schema`.
    pub fn draft(self) -> Draft {
        self.index.resources[self.resource].draft
    }

    /// The absolute base URI for references, or `None` if the file has only a name.
    #[cfg(test)]
    pub(crate) fn base(self) -> Option<&'a str> {
        self.index.resources[self.resource].base.as_deref().and_then(uri::absolute)
    }

    /// Whether this node is in a built-in metaschema.
    pub fn is_built_in(self) -> bool {
        self.referenced_from.is_some()
    }

    /// Whether this schema has a `$ref` whose siblings are ignored, as they are up to draft 7.
    pub fn ref_overrides_siblings(self) -> bool {
        self.draft().ref_overrides_siblings() && self.get("$ref").is_some_and(|json| json.as_str().is_some())
    }

    /// The value of the `$ref`.
    pub fn reference(self) -> Option<&'a str> {
        self.get("$ref")?.as_str()
    }

    /// The reference keywords of this draft that the schema has with a string value.
    pub fn references(self) -> impl Iterator<Item = &'a Member> {
        let other = match self.draft() {
            Draft::Draft2019 => self.member("$recursiveRef"),
            Draft::Draft2020 => self.member("$dynamicRef"),
            _ => None,
        };
        self.member("$ref").into_iter().chain(other).filter(|member| member.value.as_str().is_some())
    }

    /// Resolves the value of a `$ref`, `$dynamicRef` or `$recursiveRef` in this node: a JSON Pointer, an anchor, an
    /// `$id` or another file. Returns `None` if the target does not exist or is not a schema.
    pub fn resolve(self, reference: &str) -> Option<Self> {
        let (location, fragment) = uri::split_fragment(reference);
        self.resource_root(location)?.fragment(fragment).filter(|target| is_schema(target.json))
    }

    /// Follows a chain of `$ref`s that override their siblings. Returns `None` if the chain is unresolved or circular.
    #[cfg(test)]
    pub(crate) fn dereferenced(self) -> Option<Self> {
        let (mut slow, mut fast) = (self, self);
        loop {
            for _ in 0..2 {
                if !fast.ref_overrides_siblings() {
                    return Some(fast);
                }
                fast = fast.resolve(fast.reference()?)?;
            }
            slow = slow.resolve(slow.reference()?)?;
            if slow.is_same(fast) {
                return None;
            }
        }
    }

    /// Whether both nodes are the same value in the same file.
    pub fn is_same(self, other: Self) -> bool {
        std::ptr::eq(self.json, other.json)
    }

    pub(super) fn own_place(self) -> Place {
        Place { file: self.file, span: self.json.span }
    }

    /// The root of the resource that a URI without a fragment identifies, relative to this node.
    pub(super) fn resource_root(self, location: &str) -> Option<Self> {
        if location.is_empty() {
            return self.root_of(self.index, self.resource);
        }
        if let Some(found) = self.index.named(Some(self.resource), location) {
            return self.root_of(self.index, found);
        }
        let built_in = built_in::metaschemas();
        let found = built_in.named(None, location)?;
        Self { referenced_from: Some(self.place()), ..self }.root_of(built_in, found)
    }

    fn root_of(self, index: &'a Index, resource: usize) -> Option<Self> {
        let place = index.resources[resource].place;
        let (json, _) = index.at_place(place)?;
        Some(Self { index, json, file: place.file, resource, ..self })
    }

    /// The value that a fragment identifies in this resource. It need not be a schema.
    pub(super) fn fragment(self, fragment: &str) -> Option<Self> {
        let fragment = uri::decode(fragment)?;
        if fragment.is_empty() {
            return Some(self);
        }
        if fragment.starts_with('/') {
            return self.pointer(&fragment);
        }
        let anchor = self.index.anchor(self.resource, &fragment)?;
        let (json, resource) = self.index.at_place(anchor.place)?;
        Some(Self { json, resource, file: anchor.place.file, ..self })
    }

    /// Evaluates a JSON Pointer from this node.
    pub(super) fn pointer(self, pointer: &str) -> Option<Self> {
        let mut node = self;
        for token in pointer.strip_prefix('/')?.split('/') {
            node = node.step(&token.replace("~1", "/").replace("~0", "~"))?;
        }
        Some(node)
    }

    pub(super) fn anchors(self) -> impl Iterator<Item = &'a str> {
        self.index.anchors(self.resource)
    }

    /// Evaluates `path` (such as `#/definitions`) and `token` from the root of the file instead of this embedded
    /// resource. Returns `None` if the resource is the whole file.
    pub(super) fn place_from_file_root(self, path: &str, token: &str) -> Option<Place> {
        let text = &self.index.texts[self.file];
        let inner = self.index.resources[self.resource].place;
        if inner.span == text.span {
            return None;
        }
        let (json, resource) = self.index.at_place(Place { file: self.file, span: text.span })?;
        let (_, pointer) = uri::split_fragment(path);
        Some(Self { json, resource, ..self }.pointer(&format!("{pointer}/{token}"))?.place())
    }

    fn step(self, token: &str) -> Option<Self> {
        let json = match &self.json.kind {
            JsonKind::Object(_) => self.get(token)?,
            JsonKind::Array(items) => items.get(array_index(token)?)?,
            _ => return None,
        };
        let place = Place { file: self.file, span: json.span };
        let resource = self.index.resource_at(place).unwrap_or(self.resource);
        Some(Self { json, resource, ..self })
    }
}

/// Parses an array index in a JSON Pointer: digits without a leading zero.
fn array_index(token: &str) -> Option<usize> {
    let is_plain = token == "0" || (!token.starts_with('0') && token.bytes().all(|byte| byte.is_ascii_digit()));
    if is_plain { token.parse().ok() } else { None }
}
