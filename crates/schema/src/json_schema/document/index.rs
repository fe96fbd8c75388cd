//! Maps URIs and anchors to the subschemas of a set of files.
//!
//! A schema resource is a file, or a subschema with its own URI (`$id`). References are resolved against the enclosing
//! resource. The index is built once, and every lookup takes logarithmic time, because a schema can have as many
//! references as definitions.

use std::collections::BTreeMap;

use super::keyword::{is_schema, subschemas};
use super::{Draft, uri};
use crate::json::{Json, JsonKind, Member};
use crate::span::{Place, Span};

/// Objects with more members than this get a sorted index of their keys.
const WIDE: usize = 32;

/// The parsed files, with their resources and anchors.
#[derive(Debug, Default)]
pub(super) struct Index {
    pub(super) texts: Vec<Json>,
    pub(super) resources: Vec<Resource>,
    /// Resources by the file and start offset of their root.
    at: BTreeMap<(usize, u32), usize>,
    /// Resources by URI, and files by their reference name.
    names: BTreeMap<String, usize>,
    /// For each wide object, the positions of its members, sorted by key.
    wide: BTreeMap<(usize, u32), Box<[u32]>>,
    /// URIs and anchors that are defined twice.
    pub(super) conflicts: Vec<Conflict>,
}

/// A schema resource: a file or subschema with its own base URI.
#[derive(Debug)]
pub(super) struct Resource {
    pub(super) place: Place,
    pub(super) draft: Draft,
    pub(super) base: Option<String>,
    anchors: BTreeMap<String, Anchor>,
    /// Whether the root has `$recursiveAnchor: true`.
    pub(super) is_recursive: bool,
}

/// A subschema with a plain-name fragment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Anchor {
    pub(super) place: Place,
    /// Whether this is a `$dynamicAnchor`, so that a `$dynamicRef` may resolve to the same name in another resource.
    pub(super) is_dynamic: bool,
}

/// Two subschemas with the same URI or anchor.
#[derive(Debug)]
pub(super) struct Conflict {
    pub(super) name: String,
    pub(super) first: Place,
    pub(super) again: Place,
}

/// A parsed file, with the names by which other files can reference it.
pub(super) struct File {
    pub(super) json: Json,
    pub(super) names: Vec<String>,
}

impl Index {
    /// Indexes the files. The first name of each file is its initial base URI.
    pub(super) fn new(texts: Vec<File>) -> Self {
        let mut index = Self::default();
        let mut aliases = Vec::new();
        for File { json, names } in texts {
            index.add_text(&json, names.first().cloned());
            index.texts.push(json);
            aliases.push(names);
        }
        for (file, names) in aliases.into_iter().enumerate() {
            for name in names {
                index.names.entry(name).or_insert_with(|| index.at[&(file, index.texts[file].span.start)]);
            }
        }
        index
    }

    fn add_text(&mut self, json: &Json, base: Option<String>) {
        let file = self.texts.len();
        let draft = declared_draft(json).unwrap_or(Draft::Draft7);
        let place = Place { file, span: json.span };
        let resource = self.add_resource(place, draft, base);
        self.find_wide(file, json);
        self.visit(json, file, resource);
    }

    fn add_resource(&mut self, place: Place, draft: Draft, base: Option<String>) -> usize {
        self.resources.push(Resource { place, draft, base, anchors: BTreeMap::new(), is_recursive: false });
        self.at.insert((place.file, place.span.start), self.resources.len() - 1);
        self.resources.len() - 1
    }

    fn visit(&mut self, schema: &Json, file: usize, outer: usize) {
        let resource = self.enter(schema, file, outer);
        for subschema in subschemas(schema) {
            self.visit(subschema, file, resource);
        }
    }

    /// Registers the URI and anchors of a schema. Returns the resource that its subschemas belong to.
    fn enter(&mut self, schema: &Json, file: usize, outer: usize) -> usize {
        let place = Place { file, span: schema.span };
        let is_root = self.resources[outer].place == place;
        let outer_draft = self.resources[outer].draft;
        let draft = declared_draft(schema).filter(|_| identifier(schema, outer_draft).is_some()).unwrap_or(outer_draft);
        let Some(identifier) = identifier(schema, draft) else {
            self.register_anchors(schema, outer, draft, place);
            return outer;
        };
        let (location, fragment) = uri::split_fragment(identifier);
        let joined = uri::join(self.resources[outer].base.as_deref(), location).filter(|_| !location.is_empty());
        let resource = match joined {
            Some(uri) if is_root => {
                self.resources[outer].base = Some(uri.clone());
                self.register_uri(uri, outer);
                outer
            }
            Some(uri) => {
                let resource = self.add_resource(place, draft, Some(uri.clone()));
                self.register_uri(uri, resource);
                resource
            }
            None => outer,
        };
        if draft <= Draft::Draft7 && !fragment.is_empty() {
            self.add_anchor(resource, fragment, Anchor { place, is_dynamic: false });
        }
        self.register_anchors(schema, resource, draft, place);
        resource
    }

    fn register_anchors(&mut self, schema: &Json, resource: usize, draft: Draft, place: Place) {
        if draft < Draft::Draft2019 {
            return;
        }
        if let Some(name) = schema.get("$anchor").and_then(Json::as_str) {
            self.add_anchor(resource, name, Anchor { place, is_dynamic: false });
        }
        if draft == Draft::Draft2020
            && let Some(name) = schema.get("$dynamicAnchor").and_then(Json::as_str)
        {
            self.add_anchor(resource, name, Anchor { place, is_dynamic: true });
        }
        let recursive = schema.get("$recursiveAnchor").map(|json| &json.kind);
        if draft == Draft::Draft2019
            && self.resources[resource].place == place
            && recursive == Some(&JsonKind::Bool(true))
        {
            self.resources[resource].is_recursive = true;
        }
    }

    fn add_anchor(&mut self, resource: usize, name: &str, anchor: Anchor) {
        let anchors = &mut self.resources[resource].anchors;
        match anchors.get_mut(name) {
            None => {
                anchors.insert(name.to_owned(), anchor);
            }
            Some(first) if first.place == anchor.place => first.is_dynamic |= anchor.is_dynamic,
            Some(first) => {
                self.conflicts.push(Conflict { name: format!("#{name}"), first: first.place, again: anchor.place });
            }
        }
    }

    fn register_uri(&mut self, uri: String, resource: usize) {
        let first = *self.names.entry(uri).or_insert(resource);
        if first != resource {
            let again = self.resources[resource].place;
            let name = self.resources[resource].base.clone().unwrap_or_default();
            self.conflicts.push(Conflict { name, first: self.resources[first].place, again });
        }
    }

    fn find_wide(&mut self, file: usize, json: &Json) {
        match &json.kind {
            JsonKind::Array(items) => items.iter().for_each(|item| self.find_wide(file, item)),
            JsonKind::Object(members) => {
                if members.len() > WIDE {
                    let mut order: Vec<u32> = (0..).take(members.len()).collect();
                    order.sort_by_key(|&position| &members[position as usize].key);
                    self.wide.insert((file, json.span.start), order.into_boxed_slice());
                }
                for member in members {
                    self.find_wide(file, &member.value);
                }
            }
            _ => {}
        }
    }

    /// Looks up a key in an object. Of duplicate keys, the first wins.
    pub(super) fn member<'a>(&'a self, file: usize, json: &'a Json, key: &str) -> Option<&'a Member> {
        let JsonKind::Object(members) = &json.kind else { return None };
        let Some(order) = self.wide.get(&(file, json.span.start)).filter(|_| members.len() > WIDE) else {
            return json.member(key);
        };
        let position = order.partition_point(|&position| &*members[position as usize].key < key);
        order.get(position).map(|&position| &members[position as usize]).filter(|member| member.key == key)
    }

    /// The resource whose root is at this location.
    pub(super) fn resource_at(&self, place: Place) -> Option<usize> {
        self.at.get(&(place.file, place.span.start)).copied().filter(|&found| self.resources[found].place == place)
    }

    /// Looks up a resource by URI or name, relative to the resource `from`.
    pub(super) fn named(&self, from: Option<usize>, name: &str) -> Option<usize> {
        let base = from.and_then(|from| self.resources[from].base.as_deref());
        let find = |uri: Option<String>| self.names.get(&uri?).copied();
        find(uri::join(base, name)).or_else(|| find(Some(name.to_owned()))).or_else(|| find(uri::join(None, name)))
    }

    pub(super) fn anchor(&self, resource: usize, name: &str) -> Option<Anchor> {
        self.resources[resource].anchors.get(name).copied()
    }

    /// The names of all files and resources, for suggestions.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.names.keys().map(String::as_str)
    }

    pub(super) fn anchors(&self, resource: usize) -> impl Iterator<Item = &str> {
        self.resources[resource].anchors.keys().map(String::as_str)
    }

    /// The JSON value at a location, with its enclosing resource.
    pub(super) fn at_place(&self, place: Place) -> Option<(&Json, usize)> {
        let text = self.texts.get(place.file)?;
        let resource = self.resource_at(Place { file: place.file, span: text.span })?;
        self.descend(text, place, resource)
    }

    /// The value at a location inside `json`, with its enclosing resource.
    pub(super) fn descend<'a>(&self, json: &'a Json, place: Place, outer: usize) -> Option<(&'a Json, usize)> {
        let mut json = json;
        let mut resource = outer;
        loop {
            resource = self.resource_at(Place { file: place.file, span: json.span }).unwrap_or(resource);
            if json.span == place.span {
                return Some((json, resource));
            }
            json = part_at(json, place.span)?;
        }
    }
}

/// The array item or member value that contains a span.
fn part_at(json: &Json, span: Span) -> Option<&Json> {
    let found = match &json.kind {
        JsonKind::Array(items) => items.get(items.partition_point(|item| item.span.end < span.end))?,
        JsonKind::Object(members) => {
            &members.get(members.partition_point(|member| member.value.span.end < span.end))?.value
        }
        _ => return None,
    };
    (found.span.start <= span.start).then_some(found)
}

/// The `$id` of a schema, unless a sibling `$ref` overrides it.
pub(super) fn identifier(schema: &Json, draft: Draft) -> Option<&str> {
    if draft.ref_overrides_siblings() && schema.get("$ref").is_some_and(|json| json.as_str().is_some()) {
        return None;
    }
    schema.get(draft.id_keyword())?.as_str()
}

/// The draft that a schema's `$schema` names.
pub(super) fn declared_draft(schema: &Json) -> Option<Draft> {
    Draft::of_metaschema(schema.get("$schema")?.as_str()?).filter(|_| is_schema(schema))
}
