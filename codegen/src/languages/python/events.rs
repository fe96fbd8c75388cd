//! Generates the module `events`: a dataclass for each record, and the enums, fixeds and aliases that they use.

use std::collections::BTreeSet;

use super::annotation::{Scope, union};
use super::default;
use super::names::{Names, attribute, built_in, constant, unique};
use super::source::{self, Import, docstring, documented, string};
use crate::internal::languages::description::{Codec, Definition, DefinitionId, Description, Field, Kind, Root, Type};
use crate::internal::languages::template::fill;

const STANDARD: [Import<'_>; 7] = [
    ("_builtins", "import builtins as _builtins"),
    ("_dataclasses", "import dataclasses as _dataclasses"),
    ("_datetime", "import datetime as _datetime"),
    ("_decimal", "import decimal as _decimal"),
    ("_enum", "import enum as _enum"),
    ("_typing", "import typing as _typing"),
    ("_uuid", "import uuid as _uuid"),
];

const HASH: &str = "\ndef __hash__(self) -> _builtins.int:\n    return _values.hash_of(self)\n";

/// Only type checkers import the class here, so the package loads without it.
const APPLICATION_CLASS: &str = "
    if _typing.TYPE_CHECKING:
        from {{module}} import {{class}} as _{{alias}}

        {{alias}}: _typing.TypeAlias = _{{alias}}
    else:
        {{alias}} = _typing.Any
";

pub(super) fn module(names: &Names<'_>) -> String {
    let mut definitions: Vec<_> = names.description.definitions.iter().enumerate().collect();
    // Defaults need enums, and aliases need classes, when the module is imported.
    definitions.sort_by_key(|(_, definition)| match definition.kind {
        Kind::Enum { .. } | Kind::Fixed { .. } => 0,
        Kind::Record { .. } => 1,
        Kind::OneOf(_) | Kind::Alias(_) => 2,
    });
    let keys = key_definitions(names.description);
    let mut items: Vec<String> =
        definitions.into_iter().map(|(id, definition)| item(names, id, definition, &keys)).collect();
    for (alias, full_name) in names.application.values() {
        let (module, class) = full_name.rsplit_once('.').unwrap_or_default();
        items.push(fill!(APPLICATION_CLASS, alias, module, class));
    }
    let mut own = vec![
        ("_runtime", "from .. import runtime as _runtime"),
        ("_values", "from ..runtime import values as _values"),
        ("_logical", "from ..runtime.avro import logical as _logical"),
    ];
    if !names.description.proto_files.is_empty() {
        own.insert(1, ("", "from .._protobuf import *  # noqa: F403"));
    }
    let doc = format!("The types of all schemas of `{}`.", names.description.name);
    source::module(&doc, &[&[("", "from __future__ import annotations")], &STANDARD, &own], &items.join("\n\n"))
}

/// The types that the key of a topic can have.
fn key_definitions(description: &Description<'_>) -> BTreeSet<DefinitionId> {
    let mut pending = Vec::new();
    for topic in &description.topics {
        let Codec::Registered { alternatives, .. } = &topic.key else { continue };
        for alternative in alternatives {
            if let Root::Definition(id) = description.schemas[alternative.schema].root {
                pending.push(Type::Named(id));
            }
        }
    }
    let mut found = BTreeSet::new();
    while let Some(next) = pending.pop() {
        match next {
            Type::Union(branches) => pending.extend(branches),
            Type::Named(id) if found.insert(id) => match &description.definitions[id].kind {
                Kind::Alias(inner) => pending.push(inner.clone()),
                Kind::OneOf(branches) => pending.extend(branches.iter().map(|(_, branch)| branch.clone())),
                Kind::Record { .. } | Kind::Enum { .. } | Kind::Fixed { .. } => {}
            },
            _ => {}
        }
    }
    found
}

fn item(names: &Names<'_>, id: usize, definition: &Definition<'_>, keys: &BTreeSet<DefinitionId>) -> String {
    let class = &names.definitions[id];
    let scope = Scope { names, members: &[] };
    let (decorator, bases, body) = match &definition.kind {
        Kind::Record { fields, rest, .. } => {
            let hash = if keys.contains(&id) { HASH } else { "" };
            let body = record(names, id, fields, rest.as_ref()) + hash;
            ("@_dataclasses.dataclass(kw_only=True, slots=True)", String::new(), body.trim_start().to_owned())
        }
        Kind::Enum { symbols, .. } => {
            let member = |(member, symbol): (String, &String)| format!("{member} = {}\n", string(symbol));
            ("", "(_enum.StrEnum)".to_owned(), members(symbols).into_iter().zip(symbols).map(member).collect())
        }
        Kind::Fixed { logical, .. } => ("", format!("({})", scope.fixed(*logical)), String::new()),
        Kind::OneOf(_) | Kind::Alias(_) => {
            return documented(&format!("{class}: _typing.TypeAlias = {}", scope.alias(id)), definition.doc.as_deref());
        }
    };
    let doc = docstring(definition.doc.as_deref().unwrap_or_default());
    let body = if doc.is_empty() && body.is_empty() { "pass" } else { body.as_str() };
    let template = "
        {{decorator}}
        class {{class}}{{bases}}:
            {{doc}}

            {{body}}
    ";
    fill!(template, decorator, class, bases, doc, body)
}

fn record(names: &Names<'_>, id: DefinitionId, fields: &[Field<'_>], rest: Option<&Type>) -> String {
    let members = attributes(fields, rest.is_some());
    let scope = Scope { names, members: &members };
    let mut body = String::new();
    for (index, (field, attribute)) in fields.iter().zip(&members).enumerate() {
        let mut alternatives = scope.alternatives(&field.value);
        let default = if field.is_required {
            names.description.default(id, index).and_then(|json| default::of(scope, &field.value, json))
        } else if scope.is_nullable(&field.value) {
            alternatives.push("_runtime.Absent".to_owned());
            Some("_runtime.ABSENT".to_owned())
        } else {
            alternatives.push("None".to_owned());
            Some("None".to_owned())
        };
        let default = default.map_or_default(|default| format!(" = {default}"));
        body += &documented(&format!("{attribute}: {}{default}", union(alternatives)), field.doc.as_deref());
    }
    if let Some((rest, attribute)) = rest.zip(members.last()) {
        let annotation = scope.annotation(&Type::Map(Box::new(rest.clone())));
        let dict = built_in("dict", &members);
        let field = format!("{attribute}: {annotation} = _dataclasses.field(default_factory={dict})");
        body += &documented(&field, Some("The properties that the schema does not declare."));
    }
    body
}

/// The attribute of each field, and then that of the additional properties.
pub(super) fn attributes(fields: &[Field<'_>], has_rest: bool) -> Vec<String> {
    unique(fields.iter().map(|field| field.name.as_str()).chain(has_rest.then_some("rest")), attribute, &[])
}

/// The member of each symbol of an enum.
pub(super) fn members(symbols: &[String]) -> Vec<String> {
    unique(symbols.iter().map(String::as_str), constant, &[])
}
