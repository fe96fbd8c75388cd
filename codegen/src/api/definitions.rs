//! The items of the types of Avro and JSON Schema.

use std::collections::{BTreeMap, BTreeSet};

use heck::ToKebabCase as _;
use schema::Format;
use schema::avro::{FixedLogical, Logical};
use topology::internal::ir::Topology;
use topology::internal::rust::locked_types;

use super::surface::{Ecosystem, PACKAGE, Surface};
use crate::internal::events::constructor::MAX_PARAMETERS;
use crate::internal::languages::description::{DefinitionId, Description, Field, Kind, Type};

/// The named types as one language sees them.
pub(super) struct Types<'a> {
    pub(super) description: &'a Description<'a>,
    pub(super) names: &'a [String],
    pub(super) ecosystem: Ecosystem,
}

/// The full name of each definition. Further definitions of one name have a number.
pub(super) fn names(topology: &Topology, description: &Description<'_>) -> Vec<String> {
    let locked = locked_types(topology);
    let mut of_avro = topology.avro.iter().map(|(id, _)| locked.path(id).ident.as_str());
    let mut counts: BTreeMap<String, usize> = BTreeMap::new();
    let names = description.definitions.iter().map(|definition| {
        let root = (definition.format == Format::Json).then_some("json");
        let modules = root.into_iter().chain(definition.module.iter().map(String::as_str));
        let name = modules.chain([of_avro.next().unwrap_or(definition.name.as_str())]).collect::<Vec<_>>().join(".");
        let count = counts.entry(name.clone()).or_default();
        *count += 1;
        if *count == 1 { name } else { format!("{name} ({count})") }
    });
    names.collect()
}

impl Types<'_> {
    pub(super) fn add_to(&self, surface: &mut Surface) {
        for (id, (definition, name)) in self.description.definitions.iter().zip(self.names).enumerate() {
            let item = format!("type `{name}`");
            let shape = match &definition.kind {
                Kind::Record { fields, rest, .. } => {
                    self.add_fields(surface, id, fields);
                    if let Some(rest) = rest {
                        surface.add(&item, format!("the map of additional properties of `{name}`"), &self.shape(rest));
                    }
                    "record".to_owned()
                }
                Kind::Enum { symbols, .. } => {
                    for symbol in symbols {
                        surface.add(&item, format!("symbol `{name}.{symbol}`"), "").obligation =
                            self.ecosystem.case_obligation();
                    }
                    "enum".to_owned()
                }
                Kind::Fixed { size, logical: None } => format!("fixed({size})"),
                Kind::Fixed { logical: Some(FixedLogical::Decimal { scale, .. }), .. } => self.decimal(*scale),
                Kind::Fixed { logical: Some(logical), .. } => format!("{logical:?}").to_kebab_case(),
                Kind::OneOf(branches) => union(branches.iter().map(|(name, of)| match self.ecosystem {
                    Ecosystem::Python => self.shape(of),
                    Ecosystem::Rust | Ecosystem::Java => format!("{name}({})", self.shape(of)),
                })),
                Kind::Alias(of) => self.shape(of),
            };
            surface.add(PACKAGE, item, &shape);
        }
    }

    fn add_fields(&self, surface: &mut Surface, id: DefinitionId, fields: &[Field<'_>]) {
        let (record, format) = (&self.names[id], self.description.definitions[id].format);
        let parent = format!("type `{record}`");
        let mut required = Vec::new();
        for (index, field) in fields.iter().enumerate() {
            let is_nullable =
                field.value == Type::Null || matches!(&field.value, Type::Union(all) if all.contains(&Type::Null));
            let has_default =
                self.description.default(id, index).is_some() || (is_nullable && self.ecosystem != Ecosystem::Python);
            let shape = format!("{}{}", if field.is_required { "" } else { "optional " }, self.shape(&field.value));
            let item = surface.add(&parent, format!("field `{record}.{}`", field.name), &shape);
            if field.is_required && !has_default {
                item.obligation = Some("must be set");
                required.push(field.name.as_str());
            }
        }
        if self.ecosystem == Ecosystem::Rust && format == Format::Avro {
            if required.len() > MAX_PARAMETERS {
                required.sort_unstable();
            }
            surface.add(&parent, format!("the constructor of `{record}`"), &format!("new({})", required.join(", ")));
        }
    }

    fn shape(&self, of: &Type) -> String {
        match (of, self.ecosystem) {
            (Type::Long | Type::UnsignedLong, Ecosystem::Python) => "int".to_owned(),
            (Type::Double, Ecosystem::Python) => "float".to_owned(),
            (Type::Logical(Logical::Decimal { scale, .. }), _) => self.decimal(*scale),
            (Type::Logical(logical), Ecosystem::Rust) => format!("{logical:?}").to_kebab_case(),
            (Type::Logical(logical), _) => {
                format!("{logical:?}").replace("Millis", "").replace("Micros", "").to_kebab_case()
            }
            (Type::List(items), _) => format!("array<{}>", self.shape(items)),
            (Type::Map(values), _) => format!("map<{}>", self.shape(values)),
            (Type::Union(branches), _) => union(branches.iter().map(|branch| self.shape(branch))),
            (Type::Named(id), _) => self.names[*id].clone(),
            (primitive, _) => format!("{primitive:?}").to_kebab_case(),
        }
    }

    fn decimal(&self, scale: u32) -> String {
        if self.ecosystem == Ecosystem::Rust { format!("decimal<{scale}>") } else { "decimal".to_owned() }
    }
}

/// The shape of a union, in which the order of the branches does not matter.
pub(super) fn union(branches: impl Iterator<Item = String>) -> String {
    Vec::from_iter(branches.collect::<BTreeSet<_>>()).join(" | ")
}
