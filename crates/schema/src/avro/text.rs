//! Serializes a schema as one line of JSON, with all its attributes.
//!
//! The writer walks the types and their source JSON together. The types resolve names, and the JSON supplies docs,
//! defaults and custom attributes as they were written. Attributes are in Java's order (`type, name, namespace, doc,
//! ..., aliases`), which registries preserve. The writer uses a work stack instead of recursion, because each type is
//! inlined at its first use, and a chain of types can be arbitrarily long.

mod attribute;
#[cfg(test)]
mod tests;

pub(super) use attribute::{is_reserved, java_alias};

use std::collections::BTreeSet;

use super::NamedType;
use super::model::{Field, FullName, NamedKind, Schemas, Type, TypeId};
use super::tree::Tree;
use crate::Span;
use crate::json::{Json, JsonKind, write_quoted};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Style {
    /// The output of Java's `Schema.toString`.
    Plain,
    /// Confluent's normalized form, which sorts everything whose order is irrelevant.
    Normalized,
    /// Values as they were written, and full names for references. Used for generated code and for registration.
    Standalone,
    /// A form in which two schemas have equal text if and only if Avro considers them equal.
    Equivalence,
}

impl Style {
    /// Whether references always use full names, and `error` is written as `record`.
    fn is_explicit(self) -> bool {
        matches!(self, Self::Standalone | Self::Equivalence)
    }

    /// Whether aliases and properties are sorted.
    fn is_sorted(self) -> bool {
        matches!(self, Self::Normalized | Self::Equivalence)
    }
}

/// A placeholder for types that have no source JSON.
static NO_JSON: Json = Json { span: Span { start: 0, end: 0 }, kind: JsonKind::Null };

impl Schemas {
    /// Serializes a named type, or the root of a file, as one line of self-contained JSON. The output has all docs,
    /// defaults, aliases, logical types and custom attributes, including those of types from other files.
    pub fn self_contained(&self, schema: &Type) -> String {
        let is_root = |root: &Option<Type>| root.as_ref() == Some(schema);
        let json = match schema {
            // The writer looks up the JSON of a named type itself.
            Type::Named(_) => None,
            _ => self.roots.iter().position(is_root).and_then(|file| self.tree(file)?.root()),
        };
        write(self, (schema, json.unwrap_or(&NO_JSON)), Style::Standalone, BTreeSet::new())
    }
}

/// Serializes a type that was parsed from `json`. The types in `known` are written as names.
pub(super) fn write(
    schemas: &Schemas,
    (schema, json): (&Type, &Json),
    style: Style,
    known: BTreeSet<TypeId>,
) -> String {
    // A plan serializes the root of every file once, so that does not store the file's tree.
    let file = if let Type::Named(id) = schema { Some(schemas.definition_place(*id).file) } else { None };
    let file = file.filter(|file| schemas.root(*file) == Some(schema));
    let tree = file.and_then(|file| schemas.trees.get(file)?.read_again());
    let mut writer = Writer {
        schemas,
        root_file: file.zip(tree.as_ref()),
        style,
        known,
        out: String::new(),
        work: Vec::with_capacity(64),
    };
    writer.out.reserve(json.span.range().len());
    writer.work.push(Work::Type(schema, json, None));
    while let Some(work) = writer.work.pop() {
        writer.step(work);
    }
    writer.out
}

/// Unwraps objects whose `type` is another schema rather than a type name.
fn innermost(mut json: &Json) -> &Json {
    while let Some(inner) = json.get("type").filter(|inner| inner.as_str().is_none()) {
        json = inner;
    }
    json
}

/// An entry in the stack of pending output.
#[derive(Clone, Copy)]
enum Work<'a> {
    Text(&'static str),
    /// A type, its JSON, and the enclosing namespace.
    Type(&'a Type, &'a Json, Option<&'a str>),
    Field(&'a Field, &'a Json, Option<&'a str>),
    FieldEnd(&'a Field, &'a Json),
    ContainerEnd(&'a Json),
    NamedEnd(&'a NamedType, &'a Json),
}

struct Writer<'a> {
    schemas: &'a Schemas,
    /// The index and the tree of a file that was read only for this writer.
    root_file: Option<(usize, &'a Tree)>,
    style: Style,
    known: BTreeSet<TypeId>,
    out: String,
    work: Vec<Work<'a>>,
}

impl<'a> Writer<'a> {
    fn step(&mut self, work: Work<'a>) {
        match work {
            Work::Text(text) => self.out.push_str(text),
            Work::Type(schema, json, namespace) => self.schema(schema, json, namespace),
            Work::Field(field, json, namespace) => {
                self.out.push_str("{\"name\":");
                write_quoted(&mut self.out, &field.name);
                self.out.push_str(",\"type\":");
                self.work.push(Work::FieldEnd(field, json));
                self.work.push(Work::Type(&field.schema, json.get("type").unwrap_or(json), namespace));
            }
            Work::FieldEnd(field, json) => self.field_end(field, json),
            Work::ContainerEnd(json) => {
                self.properties(json, attribute::is_reserved);
                self.out.push('}');
            }
            Work::NamedEnd(named, json) => self.named_end(named, json),
        }
    }

    fn schema(&mut self, schema: &'a Type, json: &'a Json, namespace: Option<&'a str>) {
        let json = innermost(json);
        match schema {
            Type::Named(id) if self.known.insert(*id) => self.definition(*id, namespace),
            Type::Named(id) => {
                let name = &self.schemas.get(*id).name;
                self.name(name, namespace);
            }
            Type::Array(item) => self.container("{\"type\":\"array\",\"items\":", (item, "items"), json, namespace),
            Type::Map(value) => self.container("{\"type\":\"map\",\"values\":", (value, "values"), json, namespace),
            Type::Union(branches) => {
                self.out.push('[');
                let items = json.as_array().unwrap_or_default();
                let item = |position: usize| items.get(position).unwrap_or(&NO_JSON);
                let branches = branches.iter().enumerate();
                self.list(branches.map(|(position, branch)| Work::Type(branch, item(position), namespace)), "]");
            }
            primitive => self.primitive(primitive, json),
        }
    }

    fn primitive(&mut self, schema: &Type, json: &Json) {
        let name = schema.primitive_name();
        if !attribute::has_properties(json) {
            return match schema {
                // The type may have no source JSON, so its attributes come from the model.
                Type::Logical(logical) => self.out.push_str(&logical.definition()),
                _ => write_quoted(&mut self.out, name),
            };
        }
        self.out.push_str("{\"type\":");
        write_quoted(&mut self.out, name);
        self.primitive_properties(schema, json);
        self.out.push('}');
    }

    fn container(&mut self, start: &str, (inner, key): (&'a Type, &str), json: &'a Json, namespace: Option<&'a str>) {
        self.out.push_str(start);
        self.work.push(Work::ContainerEnd(json));
        self.work.push(Work::Type(inner, json.get(key).unwrap_or(json), namespace));
    }

    fn definition(&mut self, id: TypeId, namespace: Option<&str>) {
        let named = self.schemas.get(id);
        let place = self.schemas.definition_place(id);
        let own = self.root_file.filter(|(file, _)| *file == place.file).and_then(|(_, tree)| tree.at(place.span));
        let json = own.unwrap_or_else(|| self.schemas.definition(id));
        if let Some(root) = self.schemas.wrapped(id) {
            return self.work.push(Work::Type(root, json, None));
        }
        self.out.push_str("{\"type\":");
        let kind = json.get("type").and_then(Json::as_str).unwrap_or("record");
        write_quoted(&mut self.out, if kind == "error" && self.style.is_explicit() { "record" } else { kind });
        self.out.push_str(",\"name\":");
        write_quoted(&mut self.out, &named.name.name);
        let own = named.name.namespace.as_deref();
        if own != namespace {
            self.out.push_str(",\"namespace\":");
            write_quoted(&mut self.out, own.unwrap_or_default());
        }
        self.doc(named.doc.as_deref().filter(|doc| self.style != Style::Normalized || !doc.is_empty()));
        self.work.push(Work::NamedEnd(named, json));
        match &named.kind {
            NamedKind::Record(fields) => {
                self.out.push_str(",\"fields\":[");
                let items = json.get("fields").and_then(Json::as_array).unwrap_or_default();
                self.list(fields.iter().zip(items).map(|(field, json)| Work::Field(field, json, own)), "]");
            }
            NamedKind::Enum { symbols, default } => {
                self.out.push_str(",\"symbols\":");
                self.string_array(symbols.iter().map(|symbol| &*symbol.name));
                if let Some(default) = default {
                    self.out.push_str(",\"default\":");
                    write_quoted(&mut self.out, default);
                }
            }
            NamedKind::Fixed { size, .. } => {
                self.out.push_str(",\"size\":");
                self.out.push_str(&size.to_string());
            }
        }
    }

    fn list(&mut self, items: impl DoubleEndedIterator<Item = Work<'a>> + ExactSizeIterator, end: &'static str) {
        self.work.push(Work::Text(end));
        for (index, item) in items.enumerate().rev() {
            self.work.push(item);
            if index > 0 {
                self.work.push(Work::Text(","));
            }
        }
    }

    fn name(&mut self, name: &FullName, namespace: Option<&str>) {
        let name = if self.style.is_explicit() { name.to_string() } else { qualified(name, namespace) };
        write_quoted(&mut self.out, &name);
    }

    fn string_array<'t>(&mut self, string_array: impl Iterator<Item = &'t str>) {
        self.out.push('[');
        for (index, text) in string_array.enumerate() {
            if index > 0 {
                self.out.push(',');
            }
            write_quoted(&mut self.out, text);
        }
        self.out.push(']');
    }
}

/// Formats a name as Java does: without the namespace if that is the enclosing one, unless the name is a type keyword.
pub(super) fn qualified(name: &FullName, namespace: Option<&str>) -> String {
    const TYPES: [&str; 14] = [
        "record", "enum", "array", "map", "union", "fixed", "string", "bytes", "int", "long", "float", "double",
        "boolean", "null",
    ];
    let is_same = name.namespace.is_some() && name.namespace.as_deref() == namespace;
    if is_same && !TYPES.contains(&&*name.name) { name.name.to_string() } else { name.to_string() }
}
