//! The Python type of an Avro or JSON Schema type.
//!
//! A union is a union of Python types. Where two branches would have the same, one gets a subclass as its tag; the
//! run-time code has the same rule in `avro/classes.py`.

use schema::Format;
use schema::avro::{FixedLogical, Logical};

use super::names::{Names, built_in};
use crate::internal::languages::description::{DefinitionId, Kind, Type};

/// The place of an annotation in the module `events`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scope<'a> {
    pub(super) names: &'a Names<'a>,
    /// The attributes of the enclosing class.
    pub(super) members: &'a [String],
}

impl Scope<'_> {
    pub(super) fn annotation(&self, value: &Type) -> String {
        union(self.alternatives(value))
    }

    /// The definition of an alias. It is evaluated at once, so it can name other aliases only inside a string.
    pub(super) fn alias(&self, id: DefinitionId) -> String {
        let definition = &self.names.description.definitions[id];
        if let (Format::Avro, Kind::Alias(root)) = (definition.format, &definition.kind) {
            return self.annotation(root);
        }
        let quoted = |item: &Type| {
            let annotation = self.annotation(item);
            if self.has_alias(item) { format!("\"{annotation}\"") } else { annotation }
        };
        let alternatives = self.expanded(&Type::Named(id)).into_iter().map(|value| match value {
            Type::List(item) => format!("list[{}]", quoted(&item)),
            Type::Map(item) => format!("dict[str, {}]", quoted(&item)),
            other => self.annotation(&other),
        });
        union(alternatives.collect())
    }

    /// Whether JSON's null is a value of the type.
    pub(super) fn is_nullable(&self, value: &Type) -> bool {
        self.expanded(value).iter().any(|value| matches!(value, Type::Null | Type::Any))
    }

    /// The subclass that distinguishes a branch from the other `branches`, if it needs one.
    pub(super) fn tag(&self, branch: &Type, branches: &[Type]) -> Option<String> {
        let unless_alone = |wider: Type, class: &str| branches.contains(&wider).then(|| format!("_runtime.{class}"));
        match branch {
            Type::Int => unless_alone(Type::Long, "Int32"),
            Type::Float => unless_alone(Type::Double, "Float32"),
            Type::Logical(Logical::TimeMillis) => unless_alone(Type::Logical(Logical::TimeMicros), "TimeMillis"),
            Type::Named(id) if matches!(self.kind(*id), Kind::Fixed { .. }) => {
                let is_tagged = branches.iter().filter(|branch| **branch != Type::Null).count() > 1;
                is_tagged.then(|| self.names.definitions[*id].clone())
            }
            _ => None,
        }
    }

    /// The type of the values of a fixed, which its own class extends.
    pub(super) fn fixed(&self, logical: Option<FixedLogical>) -> String {
        match logical {
            None => built_in("bytes", self.members),
            Some(FixedLogical::Decimal { .. }) => "_decimal.Decimal".to_owned(),
            Some(FixedLogical::Duration) => "_runtime.Duration".to_owned(),
            Some(FixedLogical::Uuid) => "_uuid.UUID".to_owned(),
        }
    }

    pub(super) fn kind(&self, id: DefinitionId) -> &Kind<'_> {
        &self.names.description.definitions[id].kind
    }

    pub(super) fn alternatives(&self, value: &Type) -> Vec<String> {
        let own = |name| built_in(name, self.members);
        vec![match value {
            Type::Null => "None".to_owned(),
            Type::Boolean => own("bool"),
            Type::Int | Type::Long | Type::UnsignedLong => own("int"),
            Type::Float | Type::Double => own("float"),
            Type::Bytes => own("bytes"),
            Type::String => own("str"),
            Type::Any => "_runtime.JsonValue".to_owned(),
            Type::Logical(logical) => logical_type(*logical).to_owned(),
            Type::List(item) => format!("{}[{}]", own("list"), self.annotation(item)),
            Type::Map(item) => format!("{}[{}, {}]", own("dict"), own("str"), self.annotation(item)),
            Type::Named(id) => match self.kind(*id) {
                Kind::Fixed { logical, .. } => self.fixed(*logical),
                _ => self.names.definitions[*id].clone(),
            },
            Type::Union(branches) => {
                let of = |branch| self.tag(branch, branches).map_or_else(|| self.alternatives(branch), |tag| vec![tag]);
                return branches.iter().flat_map(of).collect();
            }
        }]
    }

    /// The branches of a JSON type, with those of aliases and unions in their place.
    fn expanded(&self, value: &Type) -> Vec<Type> {
        let (mut found, mut seen, mut work) = (Vec::new(), Vec::new(), vec![value]);
        while let Some(value) = work.pop() {
            match value {
                Type::Union(branches) => work.extend(branches.iter().rev()),
                Type::Named(id) if seen.contains(id) => {}
                Type::Named(id) => {
                    seen.push(*id);
                    match self.kind(*id) {
                        Kind::Alias(inner) => work.push(inner),
                        Kind::OneOf(branches) => work.extend(branches.iter().rev().map(|(_, branch)| branch)),
                        _ => found.push(value.clone()),
                    }
                }
                _ => found.push(value.clone()),
            }
        }
        found
    }

    fn has_alias(&self, value: &Type) -> bool {
        match value {
            Type::List(item) | Type::Map(item) => self.has_alias(item),
            Type::Union(branches) => branches.iter().any(|branch| self.has_alias(branch)),
            Type::Named(id) => matches!(self.kind(*id), Kind::Alias(_) | Kind::OneOf(_)),
            _ => false,
        }
    }
}

/// The union of types, each once, and `None` last.
pub(super) fn union(mut alternatives: Vec<String>) -> String {
    alternatives.sort_by_key(|alternative| alternative == "None");
    let distinct = alternatives.iter().enumerate().filter(|(at, it)| !alternatives[..*at].contains(it));
    let distinct: Vec<&str> = distinct.map(|(_, alternative)| alternative.as_str()).collect();
    if distinct.is_empty() { "_typing.Never".to_owned() } else { distinct.join(" | ") }
}

fn logical_type(logical: Logical) -> &'static str {
    match logical {
        Logical::Date => "_datetime.date",
        Logical::TimeMillis | Logical::TimeMicros => "_datetime.time",
        Logical::TimestampMillis
        | Logical::TimestampMicros
        | Logical::LocalTimestampMillis
        | Logical::LocalTimestampMicros => "_datetime.datetime",
        Logical::TimestampNanos => "_runtime.TimestampNanos",
        Logical::LocalTimestampNanos => "_runtime.LocalTimestampNanos",
        Logical::Uuid => "_uuid.UUID",
        Logical::Decimal { .. } => "_decimal.Decimal",
    }
}
