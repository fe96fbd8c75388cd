//! Maps JSON Schemas to Rust structs and enums, or to an untyped JSON value where Rust has no equivalent.
//!
//! The types can hold every value that a schema accepts. Further constraints (lengths, patterns, ranges, conditions)
//! are not checked. Unknown properties are ignored on read, so that a reader tolerates additions in later versions.
//!
//! * `read`: converts schemas to shapes, each definition once.
//! * `object`: the parts of an object's schema.
//! * `logical`: the logical types of their strings and integers.
//! * `tag`: the property that selects and names the branches of a union.
//! * `default`: the defaults of properties.

mod read;
mod object;
pub(crate) mod logical;
pub(crate) mod tag;
pub(crate) mod default;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::internal::{CollectMap as _, LogicalType};
use schema::json::Json;
use schema::{Document, Format};

use super::ident::{allocate, snake_case, type_name, upper_camel_case};
use super::locked::{NameScope, file_at};
use crate::internal::ir::name_lock::NameKey;
use crate::internal::ir::{JsonTypeStyle, JsonTyping, Schema, SchemaId, Topology};
use crate::source::{FileId, Location};
use logical::Misuse;
use read::Reader;
use tag::Tag;

/// The reason why a set of branches cannot become an enum.
const AMBIGUOUS: &str = "its branches cannot be distinguished by their properties";

/// The index of a definition.
pub type DefinitionId = usize;

/// The Rust type of a value.
#[derive(Clone, Debug, PartialEq)]
pub enum Shape {
    /// Any JSON, with the reason why no better type exists; empty if the schema itself allows any value.
    Any(&'static str),
    /// `null`.
    Null,
    /// `bool`.
    Bool,
    /// `i64`.
    Signed,
    /// `u64`.
    Unsigned,
    /// `f64`.
    Number,
    /// `String`.
    Text,
    /// `Vec`.
    List(Box<Shape>),
    /// `BTreeMap` with string keys.
    Map(Box<Shape>),
    /// `Option`.
    Option(Box<Shape>),
    /// A named type.
    Named(DefinitionId),
}

/// A named type.
#[derive(Debug)]
pub struct Definition {
    /// The module that contains it.
    pub module: String,
    /// Its preferred name, before collisions are resolved.
    pub wanted: String,
    /// Its name.
    pub name: String,
    /// Its description in the schema.
    pub doc: Option<String>,
    /// Its kind.
    pub kind: Kind,
    /// Its location in the schema.
    pub(crate) location: Option<Location>,
    /// The logical type within each of [`Kind::shapes`]. The branches of a union have none.
    logical: Vec<Option<LogicalType>>,
    /// Whether it follows the defaults and tags of its schema.
    is_annotated: bool,
    /// The defaults of its properties, by their indexes.
    defaults: BTreeMap<usize, Json>,
    /// The property that selects its branches.
    tag: Option<Tag>,
}

impl Definition {
    pub(super) fn key(&self, topology: &Topology, name: &str) -> NameKey {
        NameKey::new(format!("{}.{name}", self.module), file_at(topology, self.location))
    }
}

/// The kind of a definition.
#[derive(Debug)]
pub enum Kind {
    /// An object.
    Struct {
        /// The declared properties.
        fields: Vec<Field>,
        /// The field and the type for additional properties, if they have a type.
        rest: Option<(String, Shape)>,
        /// Whether the schema forbids additional properties. Deserialization ignores them anyway, except when it has to
        /// choose between branches.
        is_closed: bool,
    },
    /// One of these strings.
    Enum(Vec<String>),
    /// One of several named branches, which are distinguished by their content.
    OneOf(Vec<(String, Shape)>),
    /// A wrapper that gives a name to the key or value type of a topic.
    Wrapper(Shape),
}

impl Kind {
    /// The shapes of its parts.
    pub fn shapes(&self) -> impl Iterator<Item = &Shape> {
        let (fields, others): (&[Field], Vec<&Shape>) = match self {
            Self::Struct { fields, rest, .. } => (fields, rest.iter().map(|(_, shape)| shape).collect()),
            Self::Enum(_) => (&[], Vec::new()),
            Self::OneOf(branches) => (&[], branches.iter().map(|(_, shape)| shape).collect()),
            Self::Wrapper(shape) => (&[], vec![shape]),
        };
        fields.iter().map(|field| &field.shape).chain(others)
    }
}

impl Shape {
    /// The named type of this shape or of its items, at any depth.
    pub fn named(&self) -> Option<DefinitionId> {
        match self {
            Self::List(inner) | Self::Map(inner) | Self::Option(inner) => inner.named(),
            Self::Named(id) => Some(*id),
            _ => None,
        }
    }
}

/// A property of an object.
#[derive(Debug)]
pub struct Field {
    /// Its name in the schema.
    pub key: String,
    /// Its name in Rust.
    pub ident: String,
    /// Its description in the schema.
    pub doc: Option<String>,
    /// Its location in the schema.
    pub location: Option<Location>,
    /// Its type when it is present.
    pub shape: Shape,
    /// Whether every value of the type has it: it is required, or has a default.
    pub is_required: bool,
}

/// A part of a schema that is mapped to arbitrary JSON.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fallback {
    /// Its location in the schema.
    pub location: Location,
    /// The reason; completes the phrase "because ...".
    pub reason: &'static str,
}

/// The types of all JSON Schemas of a topology.
#[derive(Debug, Default)]
pub struct JsonTypes {
    definitions: Vec<Definition>,
    roots: BTreeMap<SchemaId, DefinitionId>,
    fallbacks: BTreeSet<Fallback>,
    pub(crate) misuses: BTreeSet<Misuse>,
}

/// The properties of a schema's records; `None` if they are not objects with named properties.
pub fn fields(schema: &Schema, document: &schema::json_schema::Document) -> Option<Vec<Field>> {
    Some(logical::typed_fields(schema, document)?.into_iter().map(|(field, ..)| field).collect())
}

/// The types of one schema, without their final names, and the index of the type of its records.
fn definitions_of(schema: &Schema, document: &schema::json_schema::Document) -> (Vec<Definition>, DefinitionId) {
    // As in [`JsonTypes`], each file has its own module, so a root that only refers to another file becomes a wrapper
    // type.
    let modules = schema.document_files.iter().enumerate().map(|(number, file)| (*file, number.to_string()));
    let mut reader = Reader::new(modules.collect_map());
    let root = reader.root(schema, document);
    default::apply(&mut reader.definitions);
    (reader.definitions, root)
}

/// Gives this style to the types of all schemas, except those that occur in the schemas of `keys`.
pub(crate) fn assign_style(schemas: &mut [Schema], style: JsonTypeStyle, keys: &BTreeSet<SchemaId>) {
    if style == JsonTypeStyle::Structural {
        return;
    }
    let mut key_types = BTreeSet::new();
    for id in keys {
        let schema = &mut schemas[id.index()];
        schema.json_typing = JsonTyping::default();
        if let Document::Json(document) = &*schema.document {
            key_types.extend(definitions_of(schema, document).0.iter().filter_map(|definition| definition.location));
        }
    }
    let typing = JsonTyping { style, key_types: Arc::new(key_types) };
    for schema in schemas {
        schema.json_typing = typing.clone();
    }
}

impl Topology {
    /// The Rust types of all JSON Schemas.
    pub fn json_types(&self) -> JsonTypes {
        JsonTypes::read(self)
    }
}

impl JsonTypes {
    pub(crate) fn read(topology: &Topology) -> Self {
        let pinned = topology.pinned_files();
        let mut reader = Reader::new(modules(topology, &pinned));
        let mut by_file: BTreeMap<FileId, DefinitionId> = BTreeMap::new();
        let mut roots = BTreeMap::new();
        for (id, schema) in topology.schemas() {
            let Document::Json(document) = &*schema.document else { continue };
            let root = *by_file.entry(schema.source).or_insert_with(|| reader.root(schema, document));
            roots.insert(id, root);
        }
        default::apply(&mut reader.definitions);
        let mut types =
            Self { definitions: reader.definitions, roots, fallbacks: reader.fallbacks, misuses: reader.misuses };
        types.replace_ambiguous_enums();
        let keys: Vec<NameKey> = types.definitions.iter().map(|it| it.key(topology, &it.wanted)).collect();
        types.add_versions(&pinned);
        types.name(topology, &keys);
        types
    }

    /// Whether no schema is a JSON Schema.
    pub fn is_empty(&self) -> bool {
        self.roots.is_empty()
    }

    /// Every type.
    pub fn definitions(&self) -> &[Definition] {
        &self.definitions
    }

    /// The index of the type of a schema's records.
    pub fn root_id(&self, id: SchemaId) -> Option<DefinitionId> {
        self.roots.get(&id).copied()
    }

    /// The type of a schema's records.
    pub fn root(&self, id: SchemaId) -> Option<&Definition> {
        Some(&self.definitions[*self.roots.get(&id)?])
    }

    /// The properties of a schema's records and the type that has them; `None` if they are not objects with named
    /// properties.
    pub fn fields(&self, id: SchemaId) -> Option<(DefinitionId, &[Field])> {
        let root = *self.roots.get(&id)?;
        match &self.definitions[root].kind {
            Kind::Struct { fields, .. } => Some((root, fields)),
            _ => None,
        }
    }

    /// Every part of a schema that is mapped to arbitrary JSON, in file order.
    pub fn fallbacks(&self) -> impl Iterator<Item = &Fallback> {
        self.fallbacks.iter()
    }

    /// Adds its version to each type of a pinned file whose name a current file or a later version has too.
    fn add_versions(&mut self, pinned: &BTreeMap<FileId, u32>) {
        let version = |definition: &Definition| pinned.get(&definition.location?.file).copied();
        let mut order: Vec<&mut Definition> = self.definitions.iter_mut().collect();
        order.sort_by_key(|definition| version(definition).map(Reverse));
        let mut seen = BTreeSet::new();
        for definition in order {
            let name = camel_case(&definition.wanted);
            if !seen.insert(name.clone())
                && let Some(version) = version(definition)
            {
                definition.wanted = format!("{name}V{version}");
            }
        }
    }

    /// Makes the names unique within each module.
    fn name(&mut self, topology: &Topology, keys: &[NameKey]) {
        let modules: BTreeSet<String> = self.definitions.iter().map(|definition| definition.module.clone()).collect();
        for module in modules {
            let inside: Vec<usize> = (0..keys.len()).filter(|id| self.definitions[*id].module == module).collect();
            let keys = inside.iter().map(|id| keys[*id].clone()).collect();
            let names = NameScope::new(topology, &format!("json.{module}"), keys).keep(|items| {
                let wanted = items.iter().map(|item| self.definitions[inside[*item]].wanted.as_str());
                allocate(&wanted.collect::<Vec<_>>(), camel_case, &BTreeSet::new())
            });
            for (id, name) in inside.into_iter().zip(names) {
                self.definitions[id].name = name;
            }
        }
    }

    /// Replaces each ambiguous enum with arbitrary JSON. Deserialization takes the first branch that matches, so an
    /// enum is ambiguous if an earlier branch would match the value of a later branch and lose part of it.
    fn replace_ambiguous_enums(&mut self) {
        let is_ambiguous = |branches: &[(String, Shape)]| {
            branches
                .iter()
                .enumerate()
                .any(|(at, (_, later))| branches[..at].iter().any(|(_, earlier)| self.takes_from(earlier, later)))
        };
        let ambiguous: Vec<DefinitionId> = (0..self.definitions.len())
            .filter(|id| self.definitions[*id].tag.is_none())
            .filter(|id| matches!(&self.definitions[*id].kind, Kind::OneOf(branches) if is_ambiguous(branches)))
            .collect();
        for id in ambiguous {
            self.definitions[id].kind = Kind::Wrapper(Shape::Any(AMBIGUOUS));
            let fallback = |location| Fallback { location, reason: AMBIGUOUS };
            self.fallbacks.extend(self.definitions[id].location.map(fallback));
        }
    }

    /// Whether a value of `later` could be deserialized as `earlier`, with loss of data.
    fn takes_from(&self, earlier: &Shape, later: &Shape) -> bool {
        match (earlier, later) {
            (Shape::Any(_), _) | (Shape::Number, Shape::Signed | Shape::Unsigned) => true,
            (Shape::Option(earlier), _) => self.takes_from(earlier, later),
            (_, Shape::Option(later)) => self.takes_from(earlier, later),
            (Shape::List(earlier), Shape::List(later)) | (Shape::Map(earlier), Shape::Map(later)) => {
                self.takes_from(earlier, later)
            }
            (Shape::Named(earlier), Shape::Named(later)) => self.definition_takes_from(*earlier, *later),
            (Shape::Named(earlier), later) => match &self.definitions[*earlier].kind {
                Kind::Struct { .. } => matches!(later, Shape::Map(_) | Shape::Any(_)),
                Kind::Enum(_) => false,
                Kind::OneOf(_) | Kind::Wrapper(_) => true,
            },
            (earlier, Shape::Named(later)) => match &self.definitions[*later].kind {
                Kind::Struct { .. } | Kind::Enum(_) => false,
                Kind::OneOf(_) | Kind::Wrapper(_) => *earlier != Shape::Null,
            },
            _ => false,
        }
    }

    fn definition_takes_from(&self, earlier: DefinitionId, later: DefinitionId) -> bool {
        let defaults = &self.definitions[earlier].defaults;
        match (&self.definitions[earlier].kind, &self.definitions[later].kind) {
            (Kind::Struct { fields: earlier, .. }, Kind::Struct { fields: later, .. }) => {
                let is_needed = |(part, field): &(usize, &Field)| field.is_required && !defaults.contains_key(part);
                earlier.iter().enumerate().filter(is_needed).all(|(_, field)| {
                    let same = later.iter().find(|other| other.key == field.key);
                    same.is_some_and(|other| !self.are_disjoint(&field.shape, &other.shape))
                })
            }
            (Kind::Enum(_), _) | (Kind::Struct { .. }, Kind::Enum(_)) => false,
            _ => true,
        }
    }

    /// Whether no value matches both shapes, so that a property can distinguish the branches of a `oneOf`.
    fn are_disjoint(&self, left: &Shape, right: &Shape) -> bool {
        let (Shape::Named(left), Shape::Named(right)) = (left, right) else { return false };
        match (&self.definitions[*left].kind, &self.definitions[*right].kind) {
            (Kind::Enum(left), Kind::Enum(right)) => left.iter().all(|value| !right.contains(value)),
            _ => false,
        }
    }
}

/// A module for each JSON file, named after it.
fn modules(topology: &Topology, pinned: &BTreeMap<FileId, u32>) -> BTreeMap<FileId, String> {
    let mut files: Vec<_> = topology.files.iter().filter(|(_, file)| file.format == Format::Json).collect();
    files.sort_by_key(|(id, _)| pinned.get(*id).map(Reverse));
    let of_tables: BTreeSet<&str> =
        topology.captured_tables().flat_map(|it| [&*it.key_file, &*it.value_file]).collect();
    let stem = |path: &str| {
        let name = path.rsplit('/').next().unwrap_or(path);
        if of_tables.contains(path) {
            return name.strip_suffix(".json").unwrap_or(name).replace('.', "_");
        }
        name.split('.').next().unwrap_or(name).to_owned()
    };
    let stems: Vec<String> = files.iter().map(|(_, file)| stem(&file.path)).collect();
    let keys = stems.iter().zip(&files).map(|(stem, (_, file))| NameKey::new(stem, &file.path)).collect();
    // Two names are reserved: `mod.rs` is the file of the parent module, and the parent module re-exports `serde_json`.
    let names = NameScope::new(topology, "json", keys).keep(|items| {
        let stems: Vec<&str> = items.iter().map(|item| stems[*item].as_str()).collect();
        allocate(&stems, snake_case, &["r#mod", "serde_json"].map(str::to_owned).into())
    });
    files.into_iter().map(|(id, _)| *id).zip(names).collect_map()
}

/// Derives a type name from a title, a key or a manifest name.
pub fn camel_case(name: &str) -> String {
    if name.chars().all(|c| c.is_ascii_alphanumeric()) { type_name(name) } else { upper_camel_case(name) }
}
