//! The scope of an expression: the fields of the value, `event`, `key`, and the types of the events crate.

use std::collections::{BTreeMap, BTreeSet};

use schema::avro::{NamedKind, TypeId};

use crate::case::snake_case;
use crate::internal::ir::{Payload, RecordContext, Setting, Topology};
use crate::internal::rust::{NullPlace, RustField, RustType, RustTypes, record};
use crate::source::Location;

/// The types of the events crate, by the paths under which expressions name them.
pub(super) struct Types<'t> {
    pub(super) topology: &'t Topology,
    pub(super) rust: &'t RustTypes,
    by_path: BTreeMap<String, Defined>,
    /// For each variant name, the first enum that has it.
    by_variant: BTreeMap<&'t str, String>,
}

#[derive(Clone, Copy)]
pub(super) enum Defined {
    Record(TypeId),
    Enum(TypeId),
    Other,
}

/// A field of the value, which is a variable of the expression.
pub(super) struct Variable {
    /// Its type, if it is known.
    pub(super) rust_type: Option<RustType>,
    /// Where the schema declares it.
    pub(super) location: Option<Location>,
}

/// The names that are in scope in one expression.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(super) struct Scope<'s> {
    pub(super) types: &'s Types<'s>,
    pub(super) event: Payload,
    pub(super) key: Payload,
    /// The record type of `event`.
    pub(super) record: Option<TypeId>,
    /// Additional variables, whose types only the compiler knows: `window`, `before` and `other`, or `state` and
    /// `stage`.
    pub(super) extra_names: &'s [&'static str],
    /// Whether the expression is evaluated for all records of a key together, as in the result of an aggregate. `event`
    /// is not in scope in such an expression.
    pub(super) covers_all_records: bool,
    /// The type of the joined record, and whether it is optional.
    pub(super) other: Option<(Payload, bool)>,
    /// Whether `event` is optional.
    pub(super) is_optional: bool,
    /// Whether the expression may assign to variables.
    pub(super) may_assign: bool,
    /// Whether the expression can read the headers of the consumed record.
    pub(super) has_headers: bool,
    /// Whether the expression can use the event time and the window of the record.
    pub(super) context: RecordContext,
    /// The processor's user-defined functions.
    pub(super) functions: Option<&'s BTreeSet<String>>,
    /// The fields of the variable `settings`.
    pub(super) settings: &'s [Setting],
}

impl<'t> Types<'t> {
    pub(super) fn of(topology: &'t Topology, rust: &'t RustTypes) -> Self {
        let mut types = Self { topology, rust, by_path: BTreeMap::new(), by_variant: BTreeMap::new() };
        for (id, named) in topology.avro.iter() {
            let path = rust.path(id).segments().collect::<Vec<_>>().join("::");
            let defined = match &named.kind {
                NamedKind::Record(_) => Defined::Record(id),
                NamedKind::Enum { .. } => Defined::Enum(id),
                NamedKind::Fixed { .. } => Defined::Other,
            };
            for variant in rust.symbols(id) {
                types.by_variant.entry(variant).or_insert_with(|| path.clone());
            }
            types.by_path.insert(path, defined);
        }
        for path in rust.unions().flat_map(|(_, union)| union.paths()) {
            types.by_path.insert(path.segments().collect::<Vec<_>>().join("::"), Defined::Other);
        }
        types
    }

    /// The type of the events crate that a path in an expression names, if any.
    pub(super) fn find<'p>(&self, segments: impl Iterator<Item = &'p syn::PathSegment>) -> Option<Defined> {
        let path: Vec<String> = segments.map(|segment| segment.ident.to_string()).collect();
        self.by_path.get(&path.join("::")).copied()
    }

    /// The type of a payload, if it is known.
    pub(super) fn payload(&self, payload: Payload) -> Option<RustType> {
        Some(match payload {
            Payload::Nothing => RustType::Unit,
            Payload::Bytes => RustType::Bytes,
            Payload::String => RustType::String,
            Payload::Int => RustType::I32,
            Payload::Long => RustType::I64,
            Payload::Schema(schema) => RustType::Named(self.topology[schema].avro_root()?),
            Payload::OneOf(_) => return None,
        })
    }

    /// The type of the root that a wrapper stands for; `None` for any other type.
    pub(super) fn wrapped(&self, rust_type: &RustType) -> Option<&RustType> {
        let RustType::Named(id) = rust_type else { return None };
        self.topology.avro.wrapped(*id)?;
        Some(&self.rust.fields(*id).first()?.rust_type)
    }

    /// Whether a payload has a schema without named fields.
    pub(super) fn has_no_fields(&self, payload: Payload) -> bool {
        matches!(payload, Payload::Schema(schema) if record::fields(&self.topology[schema], &self.topology.avro).is_none())
    }

    /// The path of an enum that has a variant of this name.
    pub(super) fn enum_with(&self, variant: &str) -> Option<&str> {
        self.by_variant.get(variant).map(String::as_str)
    }

    /// The name of a record or enum in messages.
    pub(super) fn name(&self, id: TypeId) -> String {
        self.rust.display(&RustType::Named(id))
    }
}

impl<'s> Scope<'s> {
    /// The fields of the value; empty if it is not a record.
    pub(super) fn fields(&self) -> &'s [RustField] {
        self.record.map_or(&[], |record| self.types.rust.fields(record))
    }

    /// Whether the type of the value, the key or the joined record is unknown. The names in scope are known even in
    /// that case.
    pub(super) fn is_opaque(&self) -> bool {
        let is_known = |payload| self.payload(payload).is_some();
        let is_key_known = self.covers_all_records || is_known(self.key);
        !is_known(self.event) || !is_key_known || self.other.is_some_and(|(other, _)| !is_known(other))
    }

    /// The field of the value that has this Rust name, whatever the format of the value.
    pub(super) fn field(&self, name: &str) -> Option<Variable> {
        let topology = self.types.topology;
        if let Some(record) = self.record {
            let NamedKind::Record(declared) = &topology.avro.get(record).kind else { return None };
            let (field, declared) = self.fields().iter().zip(declared).find(|(field, _)| field.ident == name)?;
            let location = topology.avro_location(declared.place);
            return Some(Variable { rust_type: Some(field.rust_type.clone()), location });
        }
        let (Payload::Schema(schema), false) = (self.event, self.is_optional) else { return None };
        let fields = record::fields(&topology[schema], &topology.avro)?.into_iter();
        // The members of a `oneof` are not variables; expressions see only the `oneof` itself.
        let seen = fields.filter(|field| field.one_of.as_ref().is_none_or(|one_of| *one_of == field.name));
        let mut named = seen.filter(|field| snake_case(&field.name) == name);
        let field = named.next()?;
        // If two fields have the same Rust name, the generator renames one of them, so the type is unknown.
        Some(Variable { rust_type: field.rust_type.filter(|_| named.next().is_none()), location: field.location })
    }

    /// The type of a variable; `None` if it is not in scope, or if its type is unknown.
    pub(super) fn name(&self, name: &str) -> Option<RustType> {
        if let Some(field) = self.field(name) {
            return field.rust_type;
        }
        let optional = |inferred, is_optional| {
            if is_optional { RustType::Option(Box::new(inferred), NullPlace::First) } else { inferred }
        };
        match name {
            "event" if self.covers_all_records => None,
            "event" => self.payload(self.event).map(|event| optional(event, self.is_optional)),
            "other" => self.other.and_then(|(other, is_optional)| Some(optional(self.payload(other)?, is_optional))),
            "key" => self.payload(self.key),
            _ => None,
        }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        let is_in_scope = name == "key"
            || self.extra_names.contains(&name)
            || (self.other.is_some() && name == "other")
            || (!self.settings.is_empty() && name == Setting::VARIABLE)
            || self.context.has(name)
            || (self.has_headers && name == "header");
        is_in_scope || self.functions.is_some_and(|functions| functions.contains(name)) || self.name(name).is_some()
    }

    fn payload(&self, payload: Payload) -> Option<RustType> {
        self.types.payload(payload)
    }
}
