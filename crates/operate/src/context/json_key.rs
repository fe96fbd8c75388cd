//! Rewrites a key with a JSON Schema as its generated type writes it.
//!
//! Declared properties are in the order of the schema, all others are sorted, and a number has the notation of its Rust
//! type. A key that the type cannot hold unchanged is an error. This module does not validate the schema's constraints.

#[cfg(test)]
mod tests;

use codec::dynamic::whole_number;
use records::validation::ValidationError;
use serde_json::{Map, Value};
use topology::internal::ir::{SchemaId, Topology};
use topology::internal::rust::json::{DefinitionId, Field, JsonTypes, Kind, Shape};

/// The limit on nested named types, which ends the recursion of a union that is its own branch.
const MAX_DEPTH: usize = 256;

/// The generated type of a key.
#[derive(Debug)]
pub(crate) struct JsonKey {
    types: JsonTypes,
    root: DefinitionId,
}

type Rewritten = Result<Value, ValidationError>;

impl JsonKey {
    /// The type of a schema; `None` unless it is a JSON Schema.
    pub(crate) fn of(topology: &Topology, schema: SchemaId) -> Option<Self> {
        let schema::Document::Json(_) = &*topology[schema].document else { return None };
        let types = topology.json_types();
        Some(Self { root: types.root_id(schema)?, types })
    }

    /// The value whose compact text has the bytes that a service writes.
    pub(crate) fn rewrite(&self, key: &Value) -> Rewritten {
        self.value(&Shape::Named(self.root), key, 0)
    }

    fn value(&self, shape: &Shape, value: &Value, depth: usize) -> Rewritten {
        let rewritten = match (shape, value) {
            (Shape::Any(_), _) => {
                let mut sorted = value.clone();
                sorted.sort_all_objects();
                Some(sorted)
            }
            (Shape::Null | Shape::Option(_), Value::Null)
            | (Shape::Bool, Value::Bool(_))
            | (Shape::Text, Value::String(_)) => Some(value.clone()),
            (Shape::Signed, _) => whole_number(value).map(Value::from),
            (Shape::Unsigned, _) => {
                value.as_u64().or_else(|| u64::try_from(whole_number(value)?).ok()).map(Value::from)
            }
            (Shape::Number, Value::Number(number)) => {
                let is_exact = |double: &f64| number.is_f64() || format!("{double:.0}") == number.to_string();
                number.as_f64().filter(is_exact).map(Value::from)
            }
            (Shape::Option(inner), _) => Some(self.value(inner, value, depth)?),
            (Shape::List(inner), Value::Array(items)) => {
                let item = |(index, item)| self.value(inner, item, depth).map_err(|error| error.in_item(index));
                Some(items.iter().enumerate().map(item).collect::<Rewritten>()?)
            }
            (Shape::Map(inner), Value::Object(given)) => Some(self.object(&[], Some(inner), given, depth)?),
            (Shape::Named(id), _) if depth < MAX_DEPTH => match (&self.types.definitions()[*id].kind, value) {
                (Kind::Struct { fields, rest, .. }, Value::Object(given)) => {
                    Some(self.object(fields, rest.as_ref().map(|(_, shape)| shape), given, depth + 1)?)
                }
                (Kind::Enum(texts), Value::String(text)) if texts.contains(text) => Some(value.clone()),
                (Kind::OneOf(branches), _) => self.branch(branches, value, depth + 1),
                (Kind::Wrapper(inner), _) => Some(self.value(inner, value, depth + 1)?),
                _ => None,
            },
            _ => None,
        };
        rewritten.ok_or_else(|| ValidationError::new(format!("the generated type cannot hold {value} exactly")))
    }

    /// Uses the first branch that holds the value. One that keeps its numbers wins, because a union of an integer and
    /// a number can write both `1` and `1.0`.
    fn branch(&self, branches: &[(String, Shape)], value: &Value, depth: usize) -> Option<Value> {
        let mut first = None;
        for rewritten in branches.iter().filter_map(|(_, shape)| self.value(shape, value, depth).ok()) {
            if rewritten == *value {
                return Some(rewritten);
            }
            first.get_or_insert(rewritten);
        }
        first
    }

    fn object(&self, fields: &[Field], rest: Option<&Shape>, given: &Map<String, Value>, depth: usize) -> Rewritten {
        let (mut others, mut object) = (given.clone(), Map::new());
        let member = |name: &str, shape: &Shape, value: &Value| {
            self.value(shape, value, depth).map_err(|error| error.in_field(name))
        };
        for Field { key, shape, is_required, .. } in fields {
            match others.remove(key) {
                None if *is_required => return Err(ValidationError::at(key, "the generated type requires it")),
                None => {}
                Some(Value::Null) if !is_required => {
                    return Err(ValidationError::at(key, "Rust services omit an optional property that is null"));
                }
                Some(value) => drop(object.insert(key.clone(), member(key, shape, &value)?)),
            }
        }
        others.sort_keys();
        for (name, value) in others {
            let undeclared = || ValidationError::at(&name, "generated services drop a property that is not declared");
            let value = member(&name, rest.ok_or_else(undeclared)?, &value)?;
            object.insert(name, value);
        }
        Ok(object.into())
    }
}
