//! Decides which defaults the generated types apply.
//!
//! A property with a default is always present in a value, and is always written. JSON Schema does not require a
//! default to be valid, so one that the property's type cannot hold is ignored.

use schema::Span;
use schema::json::{Json, JsonKind};

use super::logical::logical_type;
use super::{Definition, DefinitionId, Kind, Shape};

/// These end a default that contains itself, and the search among nested unions.
const MAX_STEPS: u32 = 10_000;
const MAX_DEPTH: u32 = 32;

/// The default of the property with the index `part`, which its type can hold.
pub fn property_default(definition: &Definition, part: usize) -> Option<&Json> {
    definition.defaults.get(&part)
}

/// Makes the tag of each branch a default, and then retains the defaults that fit their types.
pub(super) fn apply(definitions: &mut [Definition]) {
    for id in 0..definitions.len() {
        add_tags(definitions, id);
    }
    let mut verdicts = Vec::new();
    for (id, definition) in definitions.iter().enumerate() {
        for (part, default) in &definition.defaults {
            verdicts.push((id, *part, Check { definitions, steps: 0 }.part((id, *part), default, 0)));
        }
    }
    for (id, part, fits) in verdicts {
        match &mut definitions[id].kind {
            Kind::Struct { fields, .. } if fits => fields[part].is_required = true,
            _ => drop(definitions[id].defaults.remove(&part)),
        }
    }
}

fn add_tags(definitions: &mut [Definition], union: DefinitionId) {
    let Some(tag) = definitions[union].tag.clone() else { return };
    let branches: Vec<_> = definitions[union].kind.shapes().map(Shape::named).collect();
    for (index, id) in branches.into_iter().enumerate() {
        let Some(branch) = id.map(|id| &mut definitions[id]).filter(|branch| branch.is_annotated) else { continue };
        let Kind::Struct { fields, .. } = &mut branch.kind else { continue };
        let Some(part) = fields.iter().position(|field| field.key == tag.property) else { continue };
        fields[part].is_required = true;
        let values: Vec<_> = tag.values.iter().filter(|(_, selected)| *selected == index).collect();
        if let [(only, _)] = values.as_slice() {
            branch.defaults.insert(part, Json { span: Span::default(), kind: JsonKind::String(only.as_str().into()) });
        }
    }
}

/// Checks that every language reads one default, and reads the same value.
struct Check<'d> {
    definitions: &'d [Definition],
    steps: u32,
}

impl Check<'_> {
    fn part(&mut self, (id, part): (DefinitionId, usize), json: &Json, depth: u32) -> bool {
        let definition = &self.definitions[id];
        // Nothing here parses a date or a decimal, so only a default without one is safe.
        let is_plain = logical_type(definition, part).is_none() || matches!(&*json.to_string(), "null" | "[]" | "{}");
        is_plain && definition.kind.shapes().nth(part).is_some_and(|shape| self.fits(shape, json, depth + 1))
    }

    fn fits(&mut self, shape: &Shape, json: &Json, depth: u32) -> bool {
        self.steps += 1;
        if self.steps > MAX_STEPS || depth > MAX_DEPTH {
            return false;
        }
        let item = if let Shape::List(inner) | Shape::Map(inner) = shape { &**inner } else { shape };
        match (shape, &json.kind) {
            (Shape::Null | Shape::Option(_) | Shape::Any(_), JsonKind::Null)
            | (Shape::Bool | Shape::Any(_), JsonKind::Bool(_))
            | (Shape::Text | Shape::Any(_), JsonKind::String(_)) => true,
            (Shape::Signed, JsonKind::Number(text)) => text.parse::<i64>().is_ok(),
            (Shape::Unsigned, JsonKind::Number(text)) => text.parse::<u64>().is_ok(),
            (Shape::Number | Shape::Any(_), JsonKind::Number(text)) => text.parse().is_ok_and(f64::is_finite),
            (Shape::List(_) | Shape::Any(_), JsonKind::Array(items)) => {
                items.iter().all(|json| self.fits(item, json, depth + 1))
            }
            (Shape::Map(_) | Shape::Any(_), JsonKind::Object(members)) => {
                members.iter().all(|member| self.fits(item, &member.value, depth + 1))
            }
            (Shape::Option(inner), _) => self.fits(inner, json, depth),
            (Shape::Named(id), _) => self.named(*id, json, depth),
            _ => false,
        }
    }

    fn named(&mut self, id: DefinitionId, json: &Json, depth: u32) -> bool {
        let definition = &self.definitions[id];
        match (&definition.kind, &json.kind) {
            (Kind::Enum(values), JsonKind::String(text)) => values.iter().any(|value| **value == **text),
            (Kind::Struct { fields, .. }, JsonKind::Object(members)) => {
                members.iter().all(|member| fields.iter().any(|field| *field.key == *member.key))
                    && fields.iter().enumerate().all(|(part, field)| {
                        let value = json.get(&field.key).or(definition.defaults.get(&part));
                        value.map_or(!field.is_required, |value| self.part((id, part), value, depth))
                    })
            }
            (Kind::OneOf(_), JsonKind::Object(_)) => false,
            (Kind::OneOf(branches), _) => (0..branches.len()).any(|part| self.part((id, part), json, depth)),
            _ => false,
        }
    }
}
