//! Writes the attributes that follow the structure of a type or field: docs, defaults, aliases and properties.

use super::{Style, Writer, qualified};
use crate::avro::model::{Field, FixedLogical, FullName, Logical, NamedKind, NamedType, Type};
use crate::json::{
    Json, JsonKind, Keys, Member, java_double, write_double, write_float, write_jackson, write_quoted, write_with,
};

/// Whether Avro defines this attribute. All other attributes are properties.
pub(in crate::avro) fn is_reserved(key: &str) -> bool {
    matches!(
        key,
        "type" | "name" | "namespace" | "doc" | "fields" | "items" | "values" | "symbols" | "size" | "aliases"
    )
}

fn is_reserved_in_enums(key: &str) -> bool {
    is_reserved(key) || key == "default"
}

fn is_reserved_in_fields(key: &str) -> bool {
    matches!(key, "name" | "type" | "doc" | "default" | "order" | "aliases")
}

/// The attributes of a valid logical type, which precede the other properties in every style except `Style::Plain`.
const LOGICAL: [&str; 3] = ["logicalType", "precision", "scale"];

/// Whether a primitive has to be written as an object.
pub(super) fn has_properties(json: &Json) -> bool {
    members(json).iter().any(|member| !is_reserved(&member.key))
}

impl<'a> Writer<'a> {
    pub(super) fn doc(&mut self, doc: Option<&str>) {
        if let Some(doc) = doc {
            self.out.push_str(",\"doc\":");
            write_quoted(&mut self.out, doc);
        }
    }

    pub(super) fn named_end(&mut self, named: &NamedType, json: &Json) {
        let reserved = match named.kind {
            NamedKind::Enum { .. } => is_reserved_in_enums,
            _ => is_reserved,
        };
        let logical = match &named.kind {
            NamedKind::Fixed { logical: Some(logical), .. } => Some(matches!(logical, FixedLogical::Decimal { .. })),
            _ => None,
        };
        self.properties_after(json, reserved, logical);
        if !named.aliases.is_empty() {
            let namespace = named.name.namespace.as_deref();
            let mut aliases: Vec<&FullName> = named.aliases.iter().collect();
            if self.style.is_sorted() {
                aliases.sort_by_key(|alias| java_alias(alias, namespace));
            }
            let written = |alias: &FullName| match self.style {
                Style::Equivalence => alias.to_string(),
                _ => qualified(alias, namespace),
            };
            let aliases: Vec<String> = aliases.into_iter().map(written).collect();
            self.out.push_str(",\"aliases\":");
            self.string_array(aliases.iter().map(String::as_str));
        }
        self.out.push('}');
    }

    pub(super) fn field_end(&mut self, field: &'a Field, json: &Json) {
        self.doc(field.doc.as_deref());
        if let Some(default) = &field.default {
            self.out.push_str(",\"default\":");
            self.default(default, &field.schema);
        }
        let order = json.get("order").and_then(Json::as_str).map(str::to_ascii_lowercase);
        if let Some(order) = order.filter(|order| order != "ascending") {
            self.out.push_str(",\"order\":");
            write_quoted(&mut self.out, &order);
        }
        if !field.aliases.is_empty() {
            let mut aliases: Vec<&str> = field.aliases.iter().map(|alias| &**alias).collect();
            if self.style.is_sorted() {
                aliases.sort_unstable();
            }
            self.out.push_str(",\"aliases\":");
            self.string_array(aliases.into_iter());
        }
        self.properties(json, is_reserved_in_fields);
        self.out.push('}');
    }

    fn default(&mut self, default: &Json, schema: &'a Type) {
        match (self.style, &default.kind, schema) {
            (Style::Normalized, ..) => self.sorted_default(default, schema),
            (Style::Plain | Style::Equivalence, JsonKind::String(text), Type::Float | Type::Double) => {
                match java_double(text) {
                    Some(number) => write_double(&mut self.out, number),
                    None => write_quoted(&mut self.out, text),
                }
            }
            _ => self.value(default),
        }
    }

    /// Writes a JSON value, with the key order and number format of the style.
    fn value(&mut self, json: &Json) {
        match self.style {
            Style::Standalone => write_with(&mut self.out, json, Keys::SourceOrder, String::push_str),
            Style::Plain => write_jackson(&mut self.out, json, Keys::SourceOrder),
            Style::Normalized | Style::Equivalence => write_jackson(&mut self.out, json, Keys::Sorted),
        }
    }

    /// Writes a default in normalized form. For example, an integer default of a float is written as a float.
    fn sorted_default(&mut self, default: &Json, schema: &'a Type) {
        let schema = match schema {
            Type::Union(branches) => branches.first().unwrap_or(schema),
            other => other,
        };
        match (&default.kind, schema) {
            (JsonKind::Number(text), Type::Double) => write_double(&mut self.out, text.parse().unwrap_or(f64::NAN)),
            (JsonKind::Number(text), Type::Float) => write_float(&mut self.out, text.parse().unwrap_or(f32::NAN)),
            (JsonKind::String(text), Type::Float | Type::Double) if java_double(text).is_some() => {
                write_double(&mut self.out, java_double(text).unwrap_or(f64::NAN));
            }
            (JsonKind::Array(items), Type::Array(item)) => {
                self.out.push('[');
                for (index, value) in items.iter().enumerate() {
                    self.out.push_str(if index == 0 { "" } else { "," });
                    self.sorted_default(value, item);
                }
                self.out.push(']');
            }
            (JsonKind::Object(members), Type::Map(_) | Type::Named(_)) => self.sorted_object(members, schema),
            _ => write_jackson(&mut self.out, default, Keys::Sorted),
        }
    }

    fn sorted_object(&mut self, members: &[Member], schema: &'a Type) {
        let mut sorted: Vec<&Member> = members.iter().collect();
        sorted.sort_by(|left, right| left.key.encode_utf16().cmp(right.key.encode_utf16()));
        self.out.push('{');
        for (index, member) in sorted.into_iter().enumerate() {
            self.out.push_str(if index == 0 { "" } else { "," });
            write_quoted(&mut self.out, &member.key);
            self.out.push(':');
            match self.type_of_member(schema, &member.key) {
                Some(inner) => self.sorted_default(&member.value, inner),
                None => write_jackson(&mut self.out, &member.value, Keys::Sorted),
            }
        }
        self.out.push('}');
    }

    fn type_of_member(&self, schema: &'a Type, key: &str) -> Option<&'a Type> {
        match schema {
            Type::Map(value) => Some(value),
            Type::Named(id) => match &self.schemas.get(*id).kind {
                NamedKind::Record(fields) => {
                    let position = self.schemas.field_index(*id).position(fields, key)?;
                    Some(&fields[position].schema)
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// Writes the properties of a field, array or map, which have no logical type.
    pub(super) fn properties(&mut self, json: &Json, reserved: fn(&str) -> bool) {
        self.properties_after(json, reserved, None);
    }

    pub(super) fn primitive_properties(&mut self, schema: &Type, json: &Json) {
        let logical = match schema {
            Type::Logical(logical) => Some(matches!(logical, Logical::Decimal { .. })),
            Type::Bytes => json.get("logicalType").filter(|name| name.as_str() == Some("big-decimal")).map(|_| false),
            _ => None,
        };
        self.properties_after(json, is_reserved, logical);
    }

    /// `logical` is `Some(true)` for a decimal, `Some(false)` for any other valid logical type, and otherwise `None`.
    fn properties_after(&mut self, json: &Json, reserved: fn(&str) -> bool, logical: Option<bool>) {
        let mut properties: Vec<&Member> = members(json).iter().filter(|member| !reserved(&member.key)).collect();
        let first = match logical.filter(|_| self.style != Style::Plain) {
            None => 0,
            Some(false) => 1,
            Some(true) => LOGICAL.len(),
        };
        let rank = |member: &Member| LOGICAL[..first].iter().position(|key| member.key == *key).unwrap_or(first);
        if self.style.is_sorted() {
            properties.sort_by(|left, right| left.key.encode_utf16().cmp(right.key.encode_utf16()));
        }
        properties.sort_by_key(|member| rank(member));
        for member in properties {
            self.out.push(',');
            write_quoted(&mut self.out, &member.key);
            self.out.push(':');
            self.value(&member.value);
        }
    }
}

fn members(json: &Json) -> &[Member] {
    match &json.kind {
        JsonKind::Object(members) => members,
        _ => &[],
    }
}

/// Formats an alias as Java stores it: a leading dot marks an alias in the null namespace on a type with a namespace.
pub(in crate::avro) fn java_alias(alias: &FullName, namespace: Option<&str>) -> String {
    if alias.namespace.is_none() && namespace.is_some() { format!(".{}", alias.name) } else { alias.to_string() }
}
