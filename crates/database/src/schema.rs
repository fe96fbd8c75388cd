//! Derives the JSON Schemas of a table, and refreshes them so that they still accept the records in its topic.
//!
//! A registry lets only a closed schema gain a property, and does not let it lose one. So the schemas are closed, an added
//! column is not required, and a dropped column stays. Generated readers ignore unknown properties all the same.

use std::fmt;

use serde_json::{Map, Value, json};

use crate::catalog::Catalog;
use crate::encoding::FREE_SCALE;
use crate::finding::Finding;

/// The keywords of a property that follow from its column, besides `type` and `items`. A refresh keeps all others.
const DERIVED: [&str; 5] = ["x-topology-type", "x-topology-scale", "x-connect-type", "x-connect-name", "minimum"];

/// Marks the property of a dropped column, which sinks omit.
const DROPPED: &str = "x-topology-dropped";

/// A part of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// The primary key.
    Key,
    /// The row.
    Value,
}

/// The schema of the keys or the values of a table.
#[derive(Debug)]
pub struct TableSchema {
    /// The JSON Schema.
    pub document: Value,
    /// The columns that allow more digits than their decimals, and did not in the earlier schema.
    pub wide_decimals: Vec<String>,
    /// Whether a record can lack a value that the earlier schema requires.
    pub loses_required: bool,
    part: Part,
}

/// A difference between a schema and its table.
#[derive(Debug, PartialEq, Eq)]
pub enum ColumnChange {
    /// The table has a new column.
    Added(String),
    /// The table no longer has a column.
    Dropped(String),
    /// A column has another type, which can represent the earlier records.
    Altered(String),
    /// A column has another encoding than the earlier records.
    Retyped(String),
    /// The key has other columns, or another order.
    Key,
}

impl Catalog {
    /// The schema of a table as it is now, or why it has none.
    pub fn schema(&self, table: &str, part: Part, title: &str) -> Result<TableSchema, Finding> {
        let table = self.keyed_table(table)?;
        let (columns, converter, noun) = match part {
            Part::Key => (self.source.key_columns(table), "key.converter", "The primary key"),
            Part::Value => (self.source.value_columns(table), "value.converter", "A row"),
        };
        let mut properties = Map::new();
        let mut required = Vec::new();
        for column in columns.into_iter().filter(|column| column.is_replicated) {
            let Some(encoding) = self.encoding(table, column) else { continue };
            let encoding = if part == Part::Key { encoding.in_key(column, &self.source) } else { encoding };
            let mut schema = encoding.schema(&self.source, converter);
            if column.dimensions > 0 {
                schema = json!({ "type": "array", "items": nullable(schema) });
            }
            required.extend((part == Part::Key || !column.is_nullable).then_some(&column.name));
            properties.insert(column.name.clone(), if column.is_nullable { nullable(schema) } else { schema });
        }
        let wide_decimals = properties.keys().filter(|name| is_wide(&properties[*name])).cloned().collect();
        let document = json!({
            "$schema": "http://json-schema.org/draft-07/schema#",
            "title": title,
            "description": format!("{noun} of the table `{}`.", table.name),
            "type": "object",
            "properties": properties,
            "required": required,
            "additionalProperties": false,
        });
        Ok(TableSchema { document, wide_decimals, loses_required: false, part })
    }
}

impl TableSchema {
    /// Makes it the successor of an earlier schema. Returns no changes if that one is up to date.
    pub fn refresh(&mut self, earlier: Map<String, Value>) -> Vec<ColumnChange> {
        let current = std::mem::replace(&mut self.document, Value::Object(earlier));
        let properties_of = |schema: &Value| schema["properties"].as_object().cloned().unwrap_or_default();
        let required_of = |schema: &Value| schema["required"].as_array().cloned().unwrap_or_default();
        let before = properties_of(&self.document);
        let columns = properties_of(&current);
        let was_required = required_of(&self.document);
        let mut required = required_of(&current);
        let mut properties = Map::new();
        if self.part == Part::Value {
            required.retain(|name| was_required.contains(name));
            properties.extend(before.iter().map(|(name, schema)| (name.clone(), dropped(schema.clone()))));
        }
        properties.extend(columns.iter().map(|(name, schema)| (name.clone(), merged(before.get(name), schema))));
        let change = |(name, after): (&String, &Value)| {
            let Some(before) = before.get(name) else { return Some(ColumnChange::Added(name.clone())) };
            if before == after && was_required.contains(&json!(name)) == required.contains(&json!(name)) {
                None
            } else if !columns.contains_key(name) {
                Some(ColumnChange::Dropped(name.clone()))
            } else if can_read(after, before) {
                Some(ColumnChange::Altered(name.clone()))
            } else {
                Some(ColumnChange::Retyped(name.clone()))
            }
        };
        let is_other_key = self.part == Part::Key && !before.keys().eq(columns.keys());
        let changes =
            if is_other_key { vec![ColumnChange::Key] } else { properties.iter().filter_map(change).collect() };
        self.wide_decimals.retain(|name| !before.get(name).is_some_and(is_wide));
        self.loses_required = was_required.iter().any(|name| !required.contains(name));
        self.document["properties"] = Value::Object(properties);
        self.document["required"] = Value::Array(required);
        changes
    }
}

impl ColumnChange {
    /// Whether the new schema describes the earlier records too.
    pub fn is_compatible(&self) -> bool {
        !matches!(self, Self::Retyped(_) | Self::Key)
    }
}

impl fmt::Display for ColumnChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Added(name) => write!(f, "`{name}` was added"),
            Self::Dropped(name) => write!(f, "`{name}` was dropped"),
            Self::Altered(name) => write!(f, "`{name}` was altered"),
            Self::Retyped(name) => write!(f, "`{name}` has another encoding"),
            Self::Key => f.write_str("the primary key has changed"),
        }
    }
}

fn nullable(mut schema: Value) -> Value {
    if schema["type"].is_string() {
        schema["type"] = json!([schema["type"], "null"]);
    }
    schema
}

fn is_wide(schema: &Value) -> bool {
    schema.get("items").unwrap_or(schema)["$comment"] == FREE_SCALE
}

fn dropped(mut schema: Value) -> Value {
    if schema.is_object() {
        schema[DROPPED] = json!(true);
    }
    schema
}

/// The JSON type of the values that are not null.
fn json_type(schema: &Value) -> &Value {
    let types = schema["type"].as_array();
    types.and_then(|types| types.iter().find(|name| *name != "null")).unwrap_or(&schema["type"])
}

/// The schema of a column, with what a user has added to its earlier schema.
fn merged(earlier: Option<&Value>, current: &Value) -> Value {
    let Some((earlier, mut kept)) = earlier.zip(earlier.and_then(Value::as_object).cloned()) else {
        return current.clone();
    };
    let was_free = earlier["$comment"] == FREE_SCALE;
    let is_chosen = |keyword: &str| was_free && current["$comment"] == FREE_SCALE && DERIVED.contains(&keyword);
    kept.retain(|keyword, _| {
        let is_derived = DERIVED.contains(&keyword.as_str())
            || matches!(keyword.as_str(), "items" | DROPPED)
            || (was_free && keyword == "$comment");
        !is_derived || is_chosen(keyword) || current.get(keyword).is_some()
    });
    for (keyword, value) in current.as_object().into_iter().flatten().filter(|(keyword, _)| !is_chosen(keyword)) {
        let value = if keyword == "items" { merged(earlier.get(keyword), value) } else { value.clone() };
        kept.insert(keyword.clone(), value);
    }
    let mut schema = Value::Object(kept);
    // Earlier records keep their digits and their nulls.
    if schema["x-topology-scale"].is_u64() && scale(earlier) > scale(&schema) {
        schema["x-topology-scale"] = json!(scale(earlier));
    }
    if earlier["type"].is_array() { nullable(schema) } else { schema }
}

fn scale(schema: &Value) -> Option<u64> {
    schema["x-topology-scale"].as_u64()
}

fn can_read(reader: &Value, writer: &Value) -> bool {
    let is_widened = json_type(reader) == "number" && json_type(writer) == "integer";
    let is_text = json_type(reader) == "string" && reader["x-topology-type"].is_null();
    (is_widened || json_type(reader) == json_type(writer))
        && (is_text || reader["x-topology-type"] == writer["x-topology-type"])
        && reader.get("items").is_none_or(|items| can_read(items, &writer["items"]))
}
