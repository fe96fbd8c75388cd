//! The names in the scope of an expression: the fields of the value, `event`, `key`, `other`, and the functions.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::avro::Logical;

use super::catalog::{Member, Types};
use super::model::{Named, Record, Type};
use super::written::Signature;
use crate::internal::ir::{JoinKind, Payload, Processor, RecordContext, Service, Setting, SettingKind};

/// The names that all expressions of a processor share.
#[derive(Debug)]
pub struct ProcessorScope<'s> {
    pub(crate) types: &'s Types<'s>,
    /// The user-defined functions.
    pub(crate) functions: Option<&'s BTreeSet<String>>,
    /// The signatures of those functions, where they are known.
    pub(crate) signatures: BTreeMap<String, Signature>,
    /// The fields of the variable `settings`.
    pub(crate) settings: &'s [Setting],
}

/// The names that are in scope in one expression.
#[derive(Clone, Debug)]
pub struct Scope<'s> {
    pub(crate) processor: &'s ProcessorScope<'s>,
    pub(crate) key: Type,
    /// The type of `event`; `None` if the expression is evaluated for all records of a key together.
    pub(crate) event: Option<Type>,
    /// The fields of `event`, which are variables too.
    pub(crate) fields: Vec<Member>,
    /// The type of the joined record.
    pub(crate) other: Option<Type>,
    /// Additional variables: `window`, `before` and `other`, or `state` and `stage`.
    pub(crate) extra_names: Vec<&'static str>,
    /// Whether the expression can read the headers of the consumed record.
    pub(crate) has_headers: bool,
    /// Whether the expression can use the event time and the window of the record.
    pub(crate) context: RecordContext,
}

impl<'s> ProcessorScope<'s> {
    /// Reads the functions and settings of a processor.
    pub fn new(types: &'s Types<'s>, service: &'s Service, processor: &'s Processor) -> Self {
        let functions = processor.functions.as_ref();
        Self {
            types,
            functions: functions.map(|functions| &functions.names),
            signatures: functions.map_or_default(|functions| types.signatures(functions)),
            settings: service.expression_settings(),
        }
    }

    /// The scope of an expression over records of these types.
    pub fn over(&self, key: Payload, value: Payload) -> Scope<'_> {
        Scope { fields: self.types.members(&self.types.payload(value)), ..self.of(self.seen(key), self.seen(value)) }
    }

    pub(crate) fn of(&self, key: Type, event: Type) -> Scope<'_> {
        Scope {
            processor: self,
            key,
            fields: self.types.members(&event),
            event: Some(event),
            other: None,
            extra_names: Vec::new(),
            has_headers: false,
            context: RecordContext::default(),
        }
    }

    /// The type of the variable for a key or value.
    pub fn seen(&self, payload: Payload) -> Type {
        let value = self.types.payload(payload);
        self.types.wrapped(&value).filter(|_| self.types.topology.is_unwrapped(payload)).unwrap_or(value)
    }

    /// The type of the variable `settings`, if there is one.
    pub(crate) fn settings_type(&self) -> Option<Type> {
        (!self.settings.is_empty()).then(|| record("Settings", self.settings.iter().map(setting).collect()))
    }

    pub(crate) fn is_function(&self, name: &str) -> bool {
        self.functions.is_some_and(|functions| functions.contains(name))
    }
}

impl Scope<'_> {
    /// The scope of the mapping of a join.
    #[must_use]
    pub fn joined(self, other: Type, kind: JoinKind) -> Self {
        let other = Some(if kind == JoinKind::Inner { other } else { other.optional() });
        Self { other, ..if kind == JoinKind::Outer { self.with_optional_event() } else { self } }
    }

    /// The scope in which `event` is an `Option`, and so its fields are no variables.
    #[must_use]
    pub fn with_optional_event(self) -> Self {
        Self { event: self.event.map(Type::optional), fields: Vec::new(), ..self }
    }

    /// The scope of an expression that is evaluated for all records of a key together.
    pub(crate) fn of_group(&self, extra_names: &[&'static str]) -> Self {
        Self { event: None, extra_names: extra_names.to_vec(), ..self.processor.of(self.key.clone(), Type::Unit) }
    }

    /// The field of the value that has this Rust name.
    pub(crate) fn field(&self, name: &str) -> Option<&Member> {
        self.fields.iter().find(|field| field.ident == name)
    }

    /// The type of a field, of `event`, of `key` or of the joined record; `None` if there is no such variable.
    pub(crate) fn variable(&self, name: &str) -> Option<&Type> {
        self.field(name).map(|field| &field.value).or(match name {
            "event" => self.event.as_ref(),
            "other" => self.other.as_ref(),
            "key" => Some(&self.key),
            _ => None,
        })
    }

    /// The type of any name.
    pub(super) fn name(&self, name: &str) -> Type {
        let time = || Type::Logical(Logical::TimestampMillis);
        match self.variable(name) {
            // A wrapper can often be used as its value, which only the compiler can decide.
            Some(value) if self.processor.types.wrapped(value.not_null()).is_some() => {
                if value.is_nullable() {
                    Type::Unknown.optional()
                } else {
                    Type::Unknown
                }
            }
            Some(value) => value.clone(),
            None if self.processor.is_function(name) || !self.has(name) => Type::Unknown,
            None => match name {
                RecordContext::TIME => time(),
                RecordContext::WINDOW => record("Window", ["start", "end"].map(|end| Member::new(end, time())).into()),
                Setting::VARIABLE => self.processor.settings_type().unwrap_or(Type::Unknown),
                _ => Type::Unknown,
            },
        }
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.variable(name).is_some()
            || self.extra_names.contains(&name)
            || (!self.processor.settings.is_empty() && name == Setting::VARIABLE)
            || self.context.has(name)
            || (self.has_headers && name == "header")
            || self.processor.is_function(name)
    }
}

/// The type of a record that has no schema.
pub(crate) fn record(name: &str, members: Vec<Member>) -> Type {
    Type::Named(Named::Record(Arc::new(Record { name: name.into(), full_name: None, members })))
}

fn setting(setting: &Setting) -> Member {
    let value = match setting.kind {
        SettingKind::String => Type::String,
        SettingKind::Int => Type::I64,
        SettingKind::Float => Type::F64,
        SettingKind::Bool => Type::Bool,
        SettingKind::Duration | SettingKind::Secret => Type::Unknown,
    };
    Member { ident: setting.field(), ..Member::new(setting.name.as_str(), value) }
}
