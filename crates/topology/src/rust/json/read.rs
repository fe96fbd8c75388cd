//! Converts JSON Schemas to shapes.

use std::collections::{BTreeMap, BTreeSet};

use super::super::ident::{allocate, snake_case};
use super::object::{self, collect_objects, has_members, members};
use super::tag::{self, Tag};
use super::{Definition, DefinitionId, Fallback, Field, Kind, Misuse, Shape};
use crate::internal::ir::Schema;
use crate::source::FileId;
use schema::internal::{LogicalType, LogicalTypeError};
use schema::json::{Json, JsonKind};
use schema::json_schema::{Document, Node};

/// The nesting limit of the recursive reader. Deeper schemas become arbitrary JSON.
pub(super) const MAX_DEPTH: usize = 128;

/// The nesting limit for unnamed types, because the compiler has a recursion limit too.
const MAX_UNNAMED_DEPTH: usize = 24;

/// The fallback reason for a schema that exceeds a nesting limit, or refers only to itself.
const TOO_DEEP: &str = "the schema is nested too deeply, or refers only to itself";

/// Identifies a part of a schema file by module name, file number and byte offset. The file number is 0 if the file has
/// its own module.
type Key = (String, usize, u32);

/// Reads schemas, each part of a file once.
pub(super) struct Reader {
    modules: BTreeMap<FileId, String>,
    known: BTreeMap<Key, DefinitionId>,
    /// The references that have been followed since the last definition. This detects a cycle of only references and
    /// lists, which would recurse forever.
    following: BTreeSet<Key>,
    /// The logical type within the shape that was just read. The definition that gets the shape takes it.
    logical: Option<LogicalType>,
    pub(super) misuses: BTreeSet<Misuse>,
    pub(super) definitions: Vec<Definition>,
    pub(super) fallbacks: BTreeSet<Fallback>,
}

/// The schema that is being read, with its position and the name for a type derived from it.
#[derive(Clone, Copy)]
struct At<'a> {
    schema: &'a Schema,
    node: Node<'a>,
    wanted: &'a str,
    depth: usize,
    /// The nesting depth since the last named type.
    unnamed: usize,
}

impl<'a> At<'a> {
    fn inner(self, json: &'a Json, wanted: &'a str) -> Self {
        Self { node: self.node.child(json), wanted, ..self.deeper() }
    }

    fn deeper(self) -> Self {
        Self { depth: self.depth + 1, unnamed: self.unnamed + 1, ..self }
    }

    fn text(self, keyword: &str) -> Option<&'a str> {
        self.node.get(keyword)?.as_str()
    }

    fn is_annotated(self) -> bool {
        self.schema.json_typing.is_annotated(self.schema.location(self.node.place()))
    }

    /// The name for a derived type: the schema's title, or else a name from its position.
    fn name(self) -> &'a str {
        self.text("title").filter(|title| title.chars().any(|c| c.is_ascii_alphanumeric())).unwrap_or(self.wanted)
    }
}

impl Reader {
    pub(super) fn new(modules: BTreeMap<FileId, String>) -> Self {
        Self {
            modules,
            known: BTreeMap::new(),
            following: BTreeSet::new(),
            logical: None,
            misuses: BTreeSet::new(),
            definitions: Vec::new(),
            fallbacks: BTreeSet::new(),
        }
    }

    /// The type of a schema's records. An unnamed shape is wrapped in a named type.
    pub(super) fn root(&mut self, schema: &Schema, document: &Document) -> DefinitionId {
        let at = At { schema, node: document.root(), wanted: schema.name.as_str(), depth: 0, unnamed: 0 };
        match self.shape(at) {
            // If the root is a reference, use its target type. A type from another file gets a wrapper instead.
            Shape::Named(id) if self.key(at).0 == self.definitions[id].module => id,
            shape => {
                let id = self.add(at, Kind::Wrapper(shape));
                self.definitions[id].logical.push(self.logical.take());
                id
            }
        }
    }

    fn key(&self, at: At<'_>) -> Key {
        let place = at.node.place();
        let file = at.schema.document_files.get(place.file);
        if let Some(module) = file.and_then(|file| self.modules.get(file)) {
            return (module.clone(), 0, place.span.start);
        }
        let own = self.modules.get(&at.schema.source).cloned().unwrap_or_else(|| "schemas".to_owned());
        (own, place.file + 1, place.span.start)
    }

    fn add(&mut self, at: At<'_>, kind: Kind) -> DefinitionId {
        let doc = at.text("description").or_else(|| at.text("title")).map(str::to_owned);
        let (module, ..) = self.key(at);
        let wanted = at.name().to_owned();
        let location = at.schema.location(at.node.place());
        self.definitions.push(Definition {
            module,
            wanted,
            name: String::new(),
            doc,
            kind,
            location,
            logical: Vec::new(),
            is_annotated: at.is_annotated(),
            defaults: BTreeMap::new(),
            tag: None,
        });
        self.definitions.len() - 1
    }

    /// Adds a definition that may be recursive, by registering it before its content is read.
    fn define(&mut self, at: At<'_>, make: impl FnOnce(&mut Self) -> Kind) -> Shape {
        let key = self.key(at);
        if let Some(id) = self.known.get(&key) {
            return Shape::Named(*id);
        }
        let id = self.add(at, Kind::Wrapper(Shape::Any(TOO_DEEP)));
        self.known.insert(key, id);
        let around = std::mem::take(&mut self.following);
        self.definitions[id].kind = make(self);
        self.following = around;
        Shape::Named(id)
    }

    /// The shape of a reference's target.
    fn referenced(&mut self, at: At<'_>) -> Shape {
        let key = self.key(at);
        if self.known.contains_key(&key) {
            return self.shape(at);
        }
        if !self.following.insert(key.clone()) {
            self.fall_back(at.node, at, TOO_DEEP);
            return Shape::Any(TOO_DEEP);
        }
        let shape = self.shape(at);
        self.following.remove(&key);
        shape
    }

    /// The shape of a schema. A fallback to arbitrary JSON is recorded with its reason and location.
    fn shape(&mut self, at: At<'_>) -> Shape {
        let shape = self.shape_of(at);
        if let Shape::Any(reason) = shape {
            self.fall_back(at.node, at, reason);
        }
        shape
    }

    fn fall_back(&mut self, node: Node<'_>, at: At<'_>, reason: &'static str) {
        let location = at.schema.location(node.place()).filter(|_| !reason.is_empty());
        self.fallbacks.extend(location.map(|location| Fallback { location, reason }));
    }

    fn report(&mut self, at: At<'_>, LogicalTypeError { place, message, help }: LogicalTypeError) {
        self.misuses.extend(at.schema.location(place).map(|location| Misuse { location, message, help }));
    }

    fn shape_of(&mut self, at: At<'_>) -> Shape {
        if at.depth > MAX_DEPTH || at.unnamed > MAX_UNNAMED_DEPTH {
            return Shape::Any(TOO_DEEP);
        }
        if at.node.is_built_in() {
            return Shape::Any("it is a schema itself");
        }
        let JsonKind::Object(_) = &at.node.json().kind else { return Shape::Any("") };
        match LogicalType::of(at.node) {
            Ok(logical) => self.logical = logical,
            Err(error) => self.report(at, error),
        }
        if at.is_annotated()
            && object::extends_reference(at.node)
            && let Some(parts) = object::parts(at.node)
        {
            return self.object(at, &parts);
        }
        if let Some(reference) = at.node.reference() {
            let Some(node) = at.node.resolve(reference) else { return Shape::Any("its reference does not resolve") };
            let name = reference.rsplit(['/', '#']).find(|part| !part.is_empty()).unwrap_or(at.wanted);
            let wanted = name.split('.').next().filter(|name| !name.is_empty()).unwrap_or(at.wanted);
            return self.referenced(At { node, wanted, ..at.deeper() });
        }
        if let Some(values) = at.node.get("enum").and_then(Json::as_array) {
            return self.values(at, &values.iter().collect::<Vec<_>>());
        }
        if let Some(value) = at.node.get("const") {
            return self.values(at, &[value]);
        }
        if let Some(parts) = at.node.get("allOf").and_then(Json::as_array) {
            return self.all_of(at, parts);
        }
        for keyword in ["oneOf", "anyOf"] {
            if let Some(branches) = at.node.get(keyword).and_then(Json::as_array) {
                // Branches that only list required properties do not affect the type.
                let is_condition = |json: &Json| json.get("type").is_none() && json.get("required").is_some();
                if !(has_members(at.node) && branches.iter().all(is_condition)) {
                    return self.branches(at, branches);
                }
            }
        }
        self.typed(at)
    }

    /// The shape of enumerated values. Strings become an enum.
    fn values(&mut self, at: At<'_>, values: &[&Json]) -> Shape {
        let texts: Vec<String> = values.iter().filter_map(|value| value.as_str().map(str::to_owned)).collect();
        let nulls = values.iter().filter(|value| value.kind == JsonKind::Null).count();
        let is_number = |value: &&Json| matches!(value.kind, JsonKind::Number(_));
        let is_bool = |value: &&Json| matches!(value.kind, JsonKind::Bool(_));
        if !texts.is_empty() && texts.len() + nulls == values.len() {
            let mut distinct: Vec<String> = Vec::new();
            for text in texts {
                if !distinct.contains(&text) {
                    distinct.push(text);
                }
            }
            let named = self.define(at, |_| Kind::Enum(distinct));
            return if nulls > 0 { optional(named) } else { named };
        }
        if !values.is_empty() && nulls == values.len() {
            return Shape::Null;
        }
        if !values.is_empty() && values.iter().all(is_bool) {
            return Shape::Bool;
        }
        if !values.is_empty() && values.iter().all(is_number) {
            let all = |is: fn(&str) -> bool| {
                values.iter().all(|value| matches!(&value.kind, JsonKind::Number(text) if is(text)))
            };
            return match (all(|text| text.parse::<i64>().is_ok()), all(|text| text.parse::<u64>().is_ok())) {
                (true, _) => Shape::Signed,
                (false, true) => Shape::Unsigned,
                (false, false) => Shape::Number,
            };
        }
        Shape::Any("its values have different types")
    }

    fn all_of(&mut self, at: At<'_>, parts: &[Json]) -> Shape {
        if let ([only], false) = (parts, has_members(at.node)) {
            return self.shape(At { node: at.node.child(only), ..at.deeper() });
        }
        let mut objects = Vec::new();
        if !collect_objects(at.node, &mut objects, 0) {
            return Shape::Any("it has an `allOf` of schemas that are not all objects");
        }
        self.object(at, &objects)
    }

    fn branches(&mut self, at: At<'_>, branches: &[Json]) -> Shape {
        if has_members(at.node) {
            return Shape::Any("it has its own properties in addition to its branches");
        }
        let is_null = |json: &&Json| json.get("type").and_then(Json::as_str) == Some("null");
        let nullable = branches.iter().any(|branch| is_null(&branch));
        let others: Vec<&Json> = branches.iter().filter(|branch| !is_null(branch)).collect();
        let shape = match others.as_slice() {
            [] => return Shape::Null,
            [only] => self.shape(At { node: at.node.child(only), ..at.deeper() }),
            several => self.define(at, |reader| Kind::OneOf(reader.named_branches(at, several))),
        };
        if nullable { optional(shape) } else { shape }
    }

    fn named_branches(&mut self, at: At<'_>, branches: &[&Json]) -> Vec<(String, Shape)> {
        let mut named: Vec<(String, Shape)> = Vec::new();
        let id = self.definitions.len() - 1;
        let (property, values) = at.is_annotated().then(|| tag::find(at.node, branches)).flatten().unzip();
        let (mut values, mut selected) = (values.into_iter().flatten(), Vec::new());
        for branch in branches {
            let values = values.next().unwrap_or_default();
            let label = values.first().copied().or_else(|| tag::external(branch).filter(|_| at.is_annotated()));
            let wanted = at.name().to_owned() + &label.map_or((named.len() + 1).to_string(), |it| format!(" {it}"));
            let shape = self.shape(At { wanted: &wanted, unnamed: 0, ..at.inner(branch, at.wanted) });
            if self.logical.take().is_some() {
                let message = "a branch of a union cannot have a logical type".to_owned();
                let help =
                    "make the value a property of an object, or remove all other branches except `null`".to_owned();
                self.report(at, LogicalTypeError { place: at.node.place_of(branch), message, help });
            }
            let index = named.iter().position(|(_, other)| *other == shape).unwrap_or(named.len());
            selected.extend(values.iter().map(|value| ((*value).to_owned(), index)));
            if index == named.len() {
                named.push((label.map_or_else(|| self.describe(&shape), str::to_owned), shape));
            }
        }
        self.definitions[id].tag = property.map(|property| Tag { property: property.to_owned(), values: selected });
        named
    }

    /// The variant name of a branch.
    fn describe(&self, shape: &Shape) -> String {
        match shape {
            Shape::Any(_) => "Any".to_owned(),
            Shape::Null => "Null".to_owned(),
            Shape::Bool => "Bool".to_owned(),
            Shape::Signed | Shape::Unsigned => "Integer".to_owned(),
            Shape::Number => "Number".to_owned(),
            Shape::Text => "Text".to_owned(),
            Shape::List(inner) => format!("{}List", self.describe(inner)),
            Shape::Map(inner) => format!("{}Map", self.describe(inner)),
            Shape::Option(inner) => self.describe(inner),
            Shape::Named(id) => self.definitions[*id].wanted.clone(),
        }
    }

    fn typed(&mut self, at: At<'_>) -> Shape {
        match at.node.get("type").map(|json| &json.kind) {
            Some(JsonKind::String(name)) => self.of_type(at, name),
            Some(JsonKind::Array(names)) => {
                let names: Vec<&str> = names.iter().filter_map(Json::as_str).collect();
                let others: Vec<&str> = names.iter().copied().filter(|name| *name != "null").collect();
                let shape = match others.as_slice() {
                    [] => Shape::Null,
                    [only] => self.of_type(at, only),
                    ["integer", "number"] | ["number", "integer"] => Shape::Number,
                    _ => return Shape::Any("it allows several types"),
                };
                if others.len() < names.len() { optional(shape) } else { shape }
            }
            _ if has_members(at.node) => self.of_type(at, "object"),
            _ if at.node.get("items").is_some() => self.of_type(at, "array"),
            _ => Shape::Any(""),
        }
    }

    fn of_type(&mut self, at: At<'_>, name: &str) -> Shape {
        match name {
            "null" => Shape::Null,
            "boolean" => Shape::Bool,
            "integer" if is_unsigned(at.node) => Shape::Unsigned,
            "integer" => Shape::Signed,
            "number" => Shape::Number,
            "string" => Shape::Text,
            "array" => self.list(at),
            "object" if has_members(at.node) => self.object(at, &[at.node]),
            "object" => match at.node.get("additionalProperties") {
                Some(values) if members(values).is_some() && at.node.get("patternProperties").is_none() => {
                    let wanted = format!("{}Value", at.name());
                    let values = self.shape(At { wanted: &wanted, ..at.inner(values, at.wanted) });
                    Shape::Map(Box::new(values))
                }
                _ => Shape::Map(Box::new(Shape::Any(""))),
            },
            _ => Shape::Any("its type is not a JSON Schema type"),
        }
    }

    fn list(&mut self, at: At<'_>) -> Shape {
        let items = at.node.get("items");
        let is_tuple = at.node.get("prefixItems").is_some() || items.is_some_and(|items| items.as_array().is_some());
        let items = match items {
            _ if is_tuple => {
                const REASON: &str = "its items are typed by position";
                self.fall_back(at.node, at, REASON);
                Shape::Any(REASON)
            }
            Some(items) => {
                let wanted = format!("{}Item", at.name());
                self.shape(At { wanted: &wanted, ..at.inner(items, at.wanted) })
            }
            None => Shape::Any(""),
        };
        Shape::List(Box::new(items))
    }

    /// The shape of additional properties, if the schema constrains them.
    fn rest(&mut self, at: At<'_>, part: Node<'_>) -> Option<Shape> {
        if let Some(patterns) =
            part.get("patternProperties").filter(|json| members(json).is_some_and(|all| !all.is_empty()))
        {
            const REASON: &str = "its properties are typed by a name pattern";
            self.fall_back(part.child(patterns), at, REASON);
            return Some(Shape::Any(REASON));
        }
        let values = part.get("additionalProperties").filter(|json| members(json).is_some())?;
        let wanted = format!("{}Rest", at.name());
        let node = part.child(values);
        Some(self.shape(At { schema: at.schema, node, wanted: &wanted, depth: at.depth + 1, unnamed: 0 }))
    }

    /// A struct with the properties of all these parts.
    fn object(&mut self, at: At<'_>, parts: &[Node<'_>]) -> Shape {
        self.define(at, |reader| {
            let id = reader.definitions.len() - 1;
            let required: Vec<&str> = parts
                .iter()
                .filter_map(|part| part.get("required")?.as_array())
                .flat_map(|names| names.iter().filter_map(Json::as_str))
                .collect();
            let mut fields: Vec<Field> = Vec::new();
            for part in parts {
                for member in part.get("properties").and_then(members).unwrap_or_default() {
                    if fields.iter().any(|field| *field.key == *member.key) {
                        continue;
                    }
                    let node = part.child(&member.value);
                    let wanted = format!("{} {}", at.name(), member.key);
                    let inner = At { schema: at.schema, node, wanted: &wanted, depth: at.depth + 1, unnamed: 0 };
                    let default = node.get("default").or_else(|| node.resolve(node.reference()?)?.get("default"));
                    if let Some(default) = default.filter(|_| at.is_annotated()) {
                        reader.definitions[id].defaults.insert(fields.len(), default.clone());
                    }
                    let next = reader.definitions.len();
                    fields.push(Field {
                        key: member.key.to_string(),
                        ident: String::new(),
                        location: at.schema.location(node.place()),
                        doc: inner.text("description").or_else(|| inner.text("title")).map(str::to_owned),
                        is_required: required.contains(&&*member.key),
                        shape: reader.shape(inner),
                    });
                    reader.definitions[id].logical.push(reader.logical.take());
                    // Pydantic gives the tags of all branches the same title, so their types would be numbered.
                    let is_constant = node.get("const").is_some() && node.reference().is_none();
                    if let Some(new) = reader.definitions.get_mut(next).filter(|new| is_constant && new.is_annotated) {
                        new.wanted = wanted;
                    }
                }
            }
            let rest = match parts {
                [only] => reader.rest(at, *only),
                _ => None,
            };
            reader.definitions[id].logical.push(reader.logical.take());
            let keys: Vec<&str> = fields.iter().map(|field| field.key.as_str()).collect();
            let idents = allocate(&keys, snake_case, &BTreeSet::new());
            let is_taken = idents.iter().any(|ident| ident == "rest");
            for (field, ident) in fields.iter_mut().zip(idents) {
                field.ident = ident;
            }
            let name = if is_taken { "rest_of_object" } else { "rest" };
            let is_closed = matches!(parts, [only] if is_false(*only, "additionalProperties")) && rest.is_none();
            Kind::Struct { fields, rest: rest.map(|shape| (name.to_owned(), shape)), is_closed }
        })
    }
}

fn is_false(node: Node<'_>, keyword: &str) -> bool {
    node.get(keyword).is_some_and(|json| json.kind == JsonKind::Bool(false))
}

fn is_unsigned(node: Node<'_>) -> bool {
    let Some(JsonKind::Number(text)) = node.get("minimum").map(|json| &json.kind) else { return false };
    text.parse::<f64>().is_ok_and(|minimum| minimum >= 0.0)
}

fn optional(shape: Shape) -> Shape {
    if let Shape::Option(_) = shape { shape } else { Shape::Option(Box::new(shape)) }
}
