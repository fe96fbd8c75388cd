//! Decides whether schemas are disjoint, which `oneOf` relies on.
//!
//! Two schemas are known to be disjoint if they accept different types or different enumerated values, or if they have
//! a discriminator: a required property with different constants.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::comparison::Comparison;
use super::model::{Combined, Criterion, Kind, Object, Part, Schema};
use super::value;
use crate::json::{Json, JsonKind};

/// The maximum depth of nested combinations to inspect.
const MAX_DEPTH: usize = 8;

/// With more schemas than this, only their types are compared.
const MAX_PAIRWISE: usize = 128;

/// The budget for inspecting schemas in one comparison. Once it is spent, schemas are assumed to overlap.
const MAX_OVERLAP_STEPS: usize = 200_000;

/// A bit set of instance types. Integers count as numbers.
type Types = u8;

const OBJECT: Types = 1;
const ARRAY: Types = 2;
const NUMBER: Types = 4;
const STRING: Types = 8;
const BOOLEAN: Types = 16;
const NULL: Types = 32;
const ALL_TYPES: Types = 63;

impl<'a> Comparison<'a> {
    /// Whether every instance satisfies at most one of the schemas.
    pub(super) fn are_disjoint(&mut self, parts: &[Part<'a>]) -> bool {
        let types: Vec<Types> = parts.iter().map(|part| self.types(*part, MAX_DEPTH)).collect();
        let mut seen = 0;
        if types.iter().all(|types| {
            let is_new = seen & types == 0;
            seen |= types;
            is_new
        }) {
            return true;
        }
        if parts.len() > MAX_PAIRWISE {
            return false;
        }
        let constraints: Vec<_> = parts.iter().map(|part| self.constraints(*part, MAX_DEPTH)).collect();
        (0..parts.len()).all(|right| {
            (0..right).all(|left| types[left] & types[right] == 0 || constraints[left].excludes(&constraints[right]))
        })
    }

    /// The instance types that a schema may accept.
    fn types(&mut self, part: Part<'a>, depth: usize) -> Types {
        self.overlap_steps += 1;
        if self.overlap_steps > MAX_OVERLAP_STEPS {
            return ALL_TYPES;
        }
        let schema = self.load(part);
        match &schema.kind {
            Kind::False => 0,
            Kind::Combined(combined) if depth > 0 => self.combined_types(combined, depth - 1),
            Kind::Enum(values) => values.iter().fold(0, |types, value| types | type_of(value)),
            Kind::Const(value) => type_of(value),
            kind if schema.is_typed => match kind {
                Kind::Object(_) => OBJECT,
                Kind::Array(_) => ARRAY,
                Kind::Number | Kind::Integer => NUMBER,
                Kind::String => STRING,
                Kind::Boolean => BOOLEAN,
                Kind::Null => NULL,
                _ => ALL_TYPES,
            },
            _ => ALL_TYPES,
        }
    }

    fn combined_types(&mut self, combined: &Combined<'a>, depth: usize) -> Types {
        let types = combined.parts.iter().map(|part| self.types(*part, depth));
        match combined.criterion {
            Criterion::All => types.fold(ALL_TYPES, |all, types| all & types),
            Criterion::Any | Criterion::One => types.fold(0, |all, types| all | types),
        }
    }

    /// Collects the constraints that every valid instance satisfies.
    fn constraints(&mut self, part: Part<'a>, depth: usize) -> Constraints {
        let schema = self.load(part);
        let mut constraints = Constraints { types: self.types(part, depth), ..Constraints::default() };
        self.add_constraints(&schema, &mut constraints, depth);
        constraints
    }

    fn add_constraints(&mut self, schema: &Rc<Schema<'a>>, constraints: &mut Constraints, depth: usize) {
        match &schema.kind {
            Kind::Object(object) => self.add_constants(object, constraints, depth),
            Kind::Enum(_) | Kind::Const(_) => constraints.values = self.listed(schema),
            Kind::Combined(combined)
                if combined.criterion == Criterion::All && depth > 0 && self.overlap_steps < MAX_OVERLAP_STEPS =>
            {
                self.overlap_steps += 1;
                for part in &combined.parts {
                    let schema = self.load(*part);
                    self.add_constraints(&schema, constraints, depth - 1);
                }
            }
            _ => {}
        }
    }

    fn add_constants(&mut self, object: &Object<'a>, constraints: &mut Constraints, depth: usize) {
        constraints.required.extend(object.required.keys().map(|name| (*name).to_owned()));
        for (name, declared) in object.properties.iter() {
            if let Some(values) = self.only_values(declared.part, depth) {
                constraints.constants.insert(name.to_owned(), values);
            }
        }
    }

    /// The complete set of values that a schema accepts, if `enum` or `const` defines one.
    fn only_values(&mut self, part: Part<'a>, depth: usize) -> Option<BTreeSet<String>> {
        self.overlap_steps += 1;
        let schema = self.load(part);
        match &schema.kind {
            Kind::Combined(combined)
                if combined.criterion == Criterion::All && depth > 0 && self.overlap_steps < MAX_OVERLAP_STEPS =>
            {
                combined.parts.iter().find_map(|part| self.only_values(*part, depth - 1))
            }
            _ => self.listed(&schema),
        }
    }

    /// The values of an `enum` or `const`. Each value costs one step.
    fn listed(&mut self, schema: &Schema<'a>) -> Option<BTreeSet<String>> {
        let values = match schema.kind {
            Kind::Enum(values) => values,
            Kind::Const(value) => std::slice::from_ref(value),
            _ => return None,
        };
        self.overlap_steps += values.len();
        (self.overlap_steps < MAX_OVERLAP_STEPS).then(|| values.iter().map(value::key).collect())
    }
}

/// Constraints that every valid instance of a schema satisfies.
#[derive(Debug, Default)]
struct Constraints {
    types: Types,
    /// The allowed values, if they are enumerated.
    values: Option<BTreeSet<String>>,
    /// The allowed values of each property whose values are enumerated.
    constants: BTreeMap<String, BTreeSet<String>>,
    required: BTreeSet<String>,
}

impl Constraints {
    fn excludes(&self, other: &Self) -> bool {
        if let (Some(own), Some(others)) = (&self.values, &other.values) {
            return own.is_disjoint(others);
        }
        let are_objects = self.types & other.types & !OBJECT == 0;
        are_objects
            && self.constants.iter().any(|(name, own)| {
                let is_there = self.required.contains(name) || other.required.contains(name);
                is_there && other.constants.get(name).is_some_and(|others| own.is_disjoint(others))
            })
    }
}

fn type_of(json: &Json) -> Types {
    match json.kind {
        JsonKind::Object(_) => OBJECT,
        JsonKind::Array(_) => ARRAY,
        JsonKind::Number(_) => NUMBER,
        JsonKind::String(_) => STRING,
        JsonKind::Bool(_) => BOOLEAN,
        JsonKind::Null => NULL,
    }
}
