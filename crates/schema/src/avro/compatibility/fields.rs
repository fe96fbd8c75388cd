//! Matches each field of the reader's record to the writer's field that supplies its value.
//!
//! Between two versions, most fields keep their order and their exact source text. The lookup therefore tries the
//! writer's next field first, and each document caches the spans of every field's name, type and default. Checking
//! against hundreds of versions then mostly compares bytes, without visiting the JSON trees.

use super::{Node, has_no_named_type};
use crate::Span;
use crate::avro::model::{Field, NamedKind, NamedType, Schemas, Type, TypeId};
use crate::avro::name::hash;
use crate::json::Json;

/// The source spans of a record's fields in declaration order, and an index by name.
#[derive(Clone, Debug, Default)]
pub(in crate::avro) struct FieldIndex {
    spans: Box<[FieldSpans]>,
    /// The hash of each field's name with the field's position, sorted by hash and then by name.
    by_name: Box<[(u64, u32)]>,
}

#[derive(Clone, Copy, Debug, Default)]
struct FieldSpans {
    name: Span,
    schema: Span,
    /// Empty if the field has no default.
    default: Span,
    /// Whether the field has no aliases and its type contains no named type.
    is_plain: bool,
}

impl FieldIndex {
    /// Builds an index for every named type. The index of an enum or a fixed is empty.
    pub(in crate::avro) fn all(schemas: &Schemas) -> Vec<Self> {
        schemas.iter().map(|(id, named)| Self::of(schemas, id, named)).collect()
    }

    fn of(schemas: &Schemas, id: TypeId, named: &NamedType) -> Self {
        let NamedKind::Record(fields) = &named.kind else { return Self::default() };
        let items = items(schemas.definition(id));
        let spans = fields.iter().zip(items).map(|(field, json)| FieldSpans::of(field, json)).collect();
        let names = fields.iter().map(|field| hash(field.name.as_bytes()));
        let mut by_name: Box<[(u64, u32)]> = names.zip(0..).collect();
        let name = |position: u32| &*fields[position as usize].name;
        by_name.sort_unstable_by(|left, right| left.0.cmp(&right.0).then_with(|| name(left.1).cmp(name(right.1))));
        Self { spans, by_name }
    }

    /// The position of the field called `name`. `fields` must be the fields that this index was built from.
    pub(in crate::avro) fn position(&self, fields: &[Field], name: &str) -> Option<usize> {
        let hash = hash(name.as_bytes());
        let order = |(other, position): &(u64, u32)| {
            other.cmp(&hash).then_with(|| (*fields[*position as usize].name).cmp(name))
        };
        let found = self.by_name.binary_search_by(order).ok()?;
        Some(self.by_name[found].1 as usize)
    }
}

impl FieldSpans {
    fn of(field: &Field, json: &Json) -> Self {
        let span = |key: &str| json.get(key).map_or_default(|json| json.span);
        let is_plain = field.aliases.is_empty() && has_no_named_type(&field.schema);
        Self { name: span("name"), schema: span("type"), default: span("default"), is_plain }
    }
}

/// The fields in the definition of a record.
fn items(definition: &Json) -> &[Json] {
    definition.get("fields").and_then(Json::as_array).unwrap_or_default()
}

/// The fields of a record, with the JSON that they were parsed from.
#[derive(Clone, Copy)]
pub(super) struct Fields<'a> {
    pub(super) declared: &'a [Field],
    items: &'a [Json],
    node: Node<'a>,
}

impl<'a> Fields<'a> {
    /// `node` must be the definition of a record.
    pub(super) fn of(node: Node<'a>) -> Self {
        let fields = match node.named().map(|named| &named.kind) {
            Some(NamedKind::Record(fields)) => &fields[..],
            _ => &[],
        };
        Self { declared: fields, items: items(node.json), node }
    }

    /// The field at this position, with its type.
    pub(super) fn get(&self, position: usize) -> Option<(&'a Field, Node<'a>)> {
        let (field, json) = (self.declared.get(position)?, self.items.get(position)?);
        let node = Node { schema: &field.schema, json: json.get("type").unwrap_or(json), ..self.node };
        Some((field, node))
    }

    fn field_index(&self) -> Option<&'a FieldIndex> {
        match self.node.schema {
            Type::Named(id) => Some(self.node.document.schemas().field_index(*id)),
            _ => None,
        }
    }
}

/// Finds the writer's field for each of the reader's fields. Lookups are fastest in declaration order.
pub(super) struct Lookup<'a> {
    reader: Fields<'a>,
    writer: Fields<'a>,
    spans: [&'a [FieldSpans]; 2],
    /// The source texts of the reader and the writer. `None` if either is IDL, whose spans do not contain JSON.
    texts: Option<[&'a str; 2]>,
    next: usize,
}

/// The writer's fields that match one field of the reader.
#[derive(Clone, Copy)]
pub(super) enum FieldMatch {
    /// No field matches the name or an alias.
    None,
    /// The field at this position.
    One(usize),
    /// Several fields match, which is ambiguous.
    Several,
}

impl<'a> Lookup<'a> {
    pub(super) fn new(reader: Fields<'a>, writer: Fields<'a>) -> Self {
        let spans = [reader, writer].map(|side| side.field_index().map_or(&[][..], |index| &index.spans));
        let text = |side: Fields<'a>| side.node.document.json_text(side.node.file);
        let texts = text(reader).zip(text(writer)).map(|(left, right)| [left, right]);
        Self { reader, writer, spans, texts, next: 0 }
    }

    /// The fast path: if the writer's next field has the same name and type byte for byte, returns its position and
    /// whether its default is also identical. `None` is inconclusive, and the caller must use `find`.
    pub(super) fn same(&mut self, position: usize) -> Option<(usize, bool)> {
        let (field_spans, other) = (self.spans[0].get(position)?, self.spans[1].get(self.next)?);
        let [left, right] = self.texts?;
        let is_same =
            |field_spans: Span, other: Span| left.as_bytes()[field_spans.range()] == right.as_bytes()[other.range()];
        if !field_spans.is_plain || !is_same(field_spans.name, other.name) || !is_same(field_spans.schema, other.schema)
        {
            return None;
        }
        self.next += 1;
        Some((self.next - 1, is_same(field_spans.default, other.default)))
    }

    /// Matches the reader's field at `position` by name and aliases.
    pub(super) fn find(&mut self, position: usize) -> FieldMatch {
        let Some(reader) = self.reader.declared.get(position) else { return FieldMatch::None };
        let mut found = self.position(&reader.name);
        for alias in &reader.aliases {
            match (found, self.position(alias)) {
                (Some(_), Some(_)) => return FieldMatch::Several,
                (None, one) => found = one,
                (Some(_), None) => {}
            }
        }
        found.map_or(FieldMatch::None, FieldMatch::One)
    }

    fn position(&mut self, name: &str) -> Option<usize> {
        let fields = self.writer.declared;
        if fields.get(self.next).is_some_and(|field| &*field.name == name) {
            self.next += 1;
            return Some(self.next - 1);
        }
        let position = self.writer.field_index()?.position(fields, name)?;
        self.next = position + 1;
        Some(position)
    }
}
