//! Assigns a Java class to each named type and to each union of the description.

use schema::Format;
use schema::avro::{FixedLogical, Logical};
use schema::internal::LogicalType;
use schema::json::Json;
use topology::internal::rust::{NameKey, Tag};

use super::names;
use super::packages::{Claim, Packages, Role};
use super::source::{nullable, reference};
use super::syntax::javadoc;
use crate::internal::languages::description::{self, Definition, Description, JsonNotations, Kind, Type};

/// The Java form of a value.
#[derive(Clone, Debug)]
pub(super) enum Shape {
    /// A type without parts.
    Scalar(Type),
    /// A logical type or bytes, with its notation in JSON.
    Json(Type, LogicalType),
    /// A `fixed` of this size that stands for a native value, and so has no class.
    Fixed(u32, FixedLogical),
    List(Box<Shape>),
    Map(Box<Shape>),
    /// A union of null, which has this index, and one other type.
    Nullable(usize, Box<Shape>),
    /// A union with one branch.
    Only(Box<Shape>),
    /// An index into [`Model::classes`].
    Class(usize),
}

pub(super) struct Class<'d> {
    pub(super) package: String,
    pub(super) name: String,
    /// Javadoc.
    pub(super) doc: String,
    /// The format of its codec; none for the union of a topic's schemas.
    pub(super) format: Option<Format>,
    pub(super) body: Body<'d>,
}

pub(super) enum Body<'d> {
    Record(Record<'d>),
    Enum(&'d [String]),
    Fixed(u32),
    /// A sealed interface.
    Union(Union),
    Alias(Shape),
    /// No class is generated.
    Native,
}

pub(super) struct Record<'d> {
    pub(super) fields: Vec<(&'d description::Field<'d>, Shape)>,
    /// The default of each field.
    pub(super) defaults: Vec<Option<&'d Json>>,
    /// The values of the additional properties of a JSON object.
    pub(super) rest: Option<Shape>,
    pub(super) is_closed: bool,
}

pub(super) struct Union {
    pub(super) branches: Vec<Branch>,
    /// The index of Avro's null branch, which is Java's null.
    pub(super) null: Option<usize>,
    /// The JSON property that selects the branch.
    pub(super) tag: Option<Tag>,
}

/// A record that implements the interface of a union.
pub(super) struct Branch {
    pub(super) name: String,
    /// The type of its value.
    pub(super) java: String,
    /// Its index in the encoding, and the shape of its value; none in the union of a topic's schemas.
    pub(super) encoding: Option<(usize, Shape)>,
}

pub(super) struct Model<'d> {
    pub(super) packages: Packages,
    /// The classes of the definitions, in their order, and then those of unions.
    pub(super) classes: Vec<Class<'d>>,
    description: &'d Description<'d>,
    /// What identifies each definition in the lock file.
    pub(super) keys: Vec<NameKey>,
}

impl<'d> Model<'d> {
    pub(super) fn new(
        description: &'d Description<'d>,
        type_names: &[&str],
        keys: Vec<NameKey>,
        mut packages: Packages,
    ) -> Self {
        let definitions = description.definitions.as_slice();
        let mut classes: Vec<Class<'d>> =
            definitions.iter().zip(type_names).map(|(it, name)| Class::new(it, name, &packages)).collect();
        // A name that needs no conversion has the first choice.
        let mut order: Vec<usize> = (0..definitions.len()).collect();
        order.sort_by_key(|id| (classes[*id].name != definitions[*id].name, definitions[*id].full_name()));
        for id in order {
            let claim = Claim { key: keys[id].clone(), wanted: classes[id].name.clone(), role: Role::Plain };
            classes[id].name = packages.claim(&classes[id].package, claim);
        }
        let mut model = Self { packages, classes, description, keys };
        for id in 0..definitions.len() {
            model.classes[id].body = model.body(id);
        }
        model
    }

    pub(super) fn set_json_notations(&mut self, notations: &JsonNotations) {
        for (&(id, part), &declared) in notations {
            let shape = match &mut self.classes[id].body {
                Body::Record(record) => record.fields.get_mut(part).map(|(_, shape)| shape).or(record.rest.as_mut()),
                Body::Alias(shape) => Some(shape),
                _ => None,
            };
            if let Some(shape) = shape {
                shape.set_json_notation(declared);
            }
        }
    }

    fn body(&mut self, id: usize) -> Body<'d> {
        let (description, name) = (self.description, self.classes[id].name.clone());
        match &description.definitions[id].kind {
            Kind::Record { fields, rest, is_closed } => {
                let defaults = (0..fields.len()).map(|index| description.default(id, index)).collect();
                let mut shape = |of, part: &str| self.shape(of, id, &format!("{name}{}", names::capitalized(part)));
                let fields = fields.iter().map(|field| (field, shape(&field.value, &field.name))).collect();
                let rest = rest.as_ref().map(|of| shape(of, "value"));
                Body::Record(Record { fields, defaults, rest, is_closed: *is_closed })
            }
            Kind::Enum { symbols, .. } => Body::Enum(symbols),
            Kind::Fixed { size, logical: None } => Body::Fixed(*size),
            Kind::Fixed { .. } => Body::Native,
            Kind::Alias(of @ Type::Union(types)) if types.len() > 1 && of.optional().is_none() => {
                self.union_body(types, id, &name)
            }
            Kind::Alias(of) => Body::Alias(self.shape(of, id, &name)),
            Kind::OneOf(branches) => {
                let branches = branches.iter().enumerate().map(|(index, (label, of))| (index, names::class(label), of));
                let tag = description.tags.get(&id).cloned();
                Body::Union(Union { branches: self.branches(branches, id, &name), null: None, tag })
            }
        }
    }

    /// The form of a definition's values. An Avro root without a name has no class, unless it is a sealed interface.
    pub(super) fn named(&self, id: usize) -> Shape {
        let definition = &self.description.definitions[id];
        match (&definition.kind, &self.classes[id].body) {
            (Kind::Fixed { size, logical: Some(logical) }, _) => Shape::Fixed(*size, *logical),
            (_, Body::Alias(root)) if definition.format == Format::Avro => root.clone(),
            _ => Shape::Class(id),
        }
    }

    /// `wanted` is the name of the class that a union gets, in the package of the class `owner`.
    fn shape(&mut self, of: &Type, owner: usize, wanted: &str) -> Shape {
        match of {
            Type::List(items) => Shape::List(Box::new(self.shape(items, owner, &format!("{wanted}Item")))),
            Type::Map(values) => Shape::Map(Box::new(self.shape(values, owner, &format!("{wanted}Value")))),
            Type::Named(id) => self.named(*id),
            Type::Union(branches) => match (branches.as_slice(), of.optional()) {
                ([only], _) => Shape::Only(Box::new(self.shape(only, owner, wanted))),
                (_, Some(other)) => {
                    Shape::Nullable(usize::from(branches[0] != Type::Null), Box::new(self.shape(other, owner, wanted)))
                }
                _ => self.union(branches, owner, wanted),
            },
            scalar => Shape::Scalar(scalar.clone()),
        }
    }

    fn union(&mut self, types: &[Type], owner: usize, wanted: &str) -> Shape {
        let package = self.classes[owner].package.clone();
        let key = self.keys[owner].part(wanted.strip_prefix(self.classes[owner].name.as_str()).unwrap_or(wanted));
        let name = self.packages.claim(&package, Claim { key, wanted: wanted.to_owned(), role: Role::Union });
        let body = self.union_body(types, owner, &name);
        self.classes.push(Class { package, name, doc: String::new(), format: Some(Format::Avro), body });
        Shape::Class(self.classes.len() - 1)
    }

    fn union_body(&mut self, types: &[Type], owner: usize, name: &str) -> Body<'d> {
        let others = types.iter().enumerate().filter(|(_, of)| **of != Type::Null);
        let labelled: Vec<_> = others.map(|(index, of)| (index, self.label(of), of)).collect();
        let branches = self.branches(labelled.into_iter(), owner, name);
        Body::Union(Union { branches, null: types.iter().position(|of| *of == Type::Null), tag: None })
    }

    fn branches<'t>(
        &mut self,
        labelled: impl Iterator<Item = (usize, String, &'t Type)>,
        owner: usize,
        union: &str,
    ) -> Vec<Branch> {
        let mut branches = Vec::new();
        for (index, label, of) in labelled {
            let shape = self.shape(of, owner, union);
            let name = Branch::free_name(&label, union, &branches);
            branches.push(Branch { name, java: self.java(&shape), encoding: Some((index, shape)) });
        }
        branches
    }

    fn label(&self, of: &Type) -> String {
        match of {
            Type::Named(id) => self.classes[*id].name.clone(),
            Type::List(_) => "List".to_owned(),
            Type::Map(_) => "Map".to_owned(),
            Type::Int => "Int".to_owned(),
            other => scalar(other).1.to_owned(),
        }
    }

    /// The type of a field.
    pub(super) fn java(&self, shape: &Shape) -> String {
        match shape {
            Shape::Scalar(of) => scalar(of).0.map_or_else(|| self.boxed(shape), str::to_owned),
            Shape::Only(inner) => self.java(inner),
            _ => self.boxed(shape),
        }
    }

    /// The type of an item.
    pub(super) fn boxed(&self, shape: &Shape) -> String {
        let name = match shape {
            Shape::Scalar(of) | Shape::Json(of, _) => code!(scalar(of).1),
            Shape::Fixed(_, FixedLogical::Decimal { .. }) => code!("BigDecimal"),
            Shape::Fixed(_, FixedLogical::Duration) => code!("AvroDuration"),
            Shape::Fixed(_, FixedLogical::Uuid) => code!("UUID"),
            Shape::List(items) => code!("List<{{item}}>", item = self.boxed(items)),
            Shape::Map(values) => code!("Map<String, {{value}}>", value = self.boxed(values)),
            Shape::Nullable(_, inner) | Shape::Only(inner) => self.boxed(inner),
            Shape::Class(id) => self.classes[*id].reference(),
        };
        if self.is_nullable(shape) { nullable(&name) } else { name }
    }

    pub(super) fn is_nullable(&self, shape: &Shape) -> bool {
        match shape {
            Shape::Scalar(Type::Null) | Shape::Nullable(..) => true,
            Shape::Only(inner) => self.is_nullable(inner),
            Shape::Class(id) => matches!(self.classes[*id].body, Body::Union(Union { null: Some(_), .. })),
            _ => false,
        }
    }
}

impl Shape {
    fn set_json_notation(&mut self, declared: LogicalType) {
        match self {
            Self::Scalar(of) => *self = Self::Json(of.clone(), declared),
            Self::List(inner) | Self::Map(inner) | Self::Nullable(_, inner) => inner.set_json_notation(declared),
            _ => {}
        }
    }
}

impl Class<'_> {
    /// A class whose name is not yet unique, and whose body is not yet known.
    fn new(definition: &Definition<'_>, name: &str, packages: &Packages) -> Self {
        let folder = if definition.format == Format::Avro { "" } else { "json" };
        Self {
            package: packages.below(["events", folder].into_iter().chain(definition.module.iter().map(String::as_str))),
            name: names::class(name),
            doc: javadoc(definition.doc.as_deref()),
            format: Some(definition.format),
            body: Body::Native,
        }
    }

    pub(super) fn reference(&self) -> String {
        reference(&self.package, &self.name)
    }
}

impl Branch {
    /// A name that differs from those of the interface and of the earlier branches.
    pub(super) fn free_name(label: &str, union: &str, earlier: &[Self]) -> String {
        let is_taken = |name: &str| name == union || earlier.iter().any(|it| it.name.eq_ignore_ascii_case(name));
        names::free(&format!("Of{label}"), is_taken)
    }
}

/// The primitive type and the class of a type without parts.
fn scalar(of: &Type) -> (Option<&'static str>, &'static str) {
    match of {
        Type::Boolean => (Some("boolean"), "Boolean"),
        Type::Int => (Some("int"), "Integer"),
        Type::Long => (Some("long"), "Long"),
        Type::Float => (Some("float"), "Float"),
        Type::Double => (Some("double"), "Double"),
        Type::UnsignedLong => (None, "BigInteger"),
        Type::Bytes => (None, "Bytes"),
        Type::String => (None, "String"),
        Type::Any => (None, "JsonNode"),
        Type::Logical(Logical::Date) => (None, "LocalDate"),
        Type::Logical(Logical::TimeMillis | Logical::TimeMicros) => (None, "LocalTime"),
        Type::Logical(Logical::TimestampMillis | Logical::TimestampMicros | Logical::TimestampNanos) => {
            (None, "Instant")
        }
        Type::Logical(Logical::Uuid) => (None, "UUID"),
        Type::Logical(Logical::Decimal { .. }) => (None, "BigDecimal"),
        Type::Logical(_) => (None, "LocalDateTime"),
        Type::Null | Type::List(_) | Type::Map(_) | Type::Union(_) | Type::Named(_) => (None, "Void"),
    }
}
