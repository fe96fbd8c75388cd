//! The Python identifiers of a topology.
//!
//! All types are defined in one module, so that namespaces that refer to each other need no circular imports.
//! Classes begin with a capital letter and attributes with a small one. Generated modules import other modules under
//! names that begin with an underscore, which no name from a schema does.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use topology::internal::ir::Topology;
use topology::internal::rust::NameScope;
use topology::internal::rust::ident::{allocate, snake_case, type_name};
use topology::name::internal::{PYTHON_KEYWORDS, PYTHON_MODULES};

use super::namespaces::NamedType;
use super::protobuf;
use crate::internal::languages::description::{Binding, Description, JsonNotations, json_notations};

/// The names that a stub uses beside the module of its service.
const IN_STUBS: &str = "bytes context events int list message messages output print produce producer self str topics";

#[derive(Debug)]
pub(super) struct Names<'d> {
    pub(super) description: &'d Description<'d>,
    pub(super) package: String,
    /// The class or alias of each definition.
    pub(super) definitions: Vec<String>,
    pub(super) json_notations: JsonNotations,
    /// The class of each Protobuf message and enum, by its full name.
    pub(super) protobuf: BTreeMap<String, String>,
    /// The constant of each schema.
    pub(super) schemas: Vec<String>,
    /// For each schema with a class of the application, its alias in `events` and its full name.
    pub(super) application: BTreeMap<&'d str, (String, String)>,
    /// For each topic, the part of method names that follows `on_` or `send_`.
    topics: Vec<String>,
    /// The module of each service.
    pub(super) services: Vec<String>,
}

impl<'d> Names<'d> {
    pub(super) fn new(topology: &Topology, description: &'d Description<'d>, types: &[NamedType]) -> Self {
        let declared = protobuf::declarations(description);
        let scope = NameScope::new(topology, "python", types.iter().map(|it| it.key.clone()).collect());
        let mut definitions = scope.keep(|items| classes(&items.iter().map(|item| &types[*item]).collect::<Vec<_>>()));
        let messages = definitions.split_off(description.definitions.len());
        let module = |name: &str| {
            let name = attribute(name);
            if has_word(IN_STUBS, &name) { format!("{name}_") } else { name }
        };
        let bound = description.schemas.iter().filter_map(|schema| {
            let (id, _) = topology.schemas().find(|(_, it)| it.name.as_str() == schema.name)?;
            Some((schema.name, topology.python_class(id)?.value.clone()))
        });
        let (bound, models): (Vec<&str>, Vec<String>) = bound.unzip();
        let taken: Vec<&str> = definitions.iter().chain(&messages).map(String::as_str).collect();
        let aliases = unique(bound.iter().copied(), |name| format!("Application{}", class(name)), &taken);
        Self {
            description,
            application: bound.into_iter().zip(aliases.into_iter().zip(models)).collect_map(),
            package: package(topology),
            definitions,
            json_notations: json_notations(topology),
            protobuf: declared.iter().map(protobuf::Declaration::full_name).zip(messages).collect_map(),
            schemas: unique(description.schemas.iter().map(|it| it.name), constant, &[]),
            topics: unique(description.topics.iter().map(|it| it.name), |name| lower(name, "topic"), &[]),
            services: unique(description.services.iter().map(|it| it.name), module, &[]),
        }
    }

    /// A topic, and its name in methods. In upper case, that name is its constant.
    pub(super) fn topic(&self, index: usize) -> (&'d Binding<'d>, &str) {
        (&self.description.topics[index], &self.topics[index])
    }
}

/// The name under which the package is imported.
pub(in crate::internal::languages) fn package(topology: &Topology) -> String {
    let declared = topology.package().python.as_ref().and_then(|python| python.module.clone());
    let name = declared.map_or_else(|| default_package(topology.name.value.as_str()), importable);
    if name == "topology_runtime" && topology.runtime_dependency().is_some() { name + "_topology" } else { name }
}

/// The package of a topology whose manifest names none.
pub(super) fn default_package(topology: &str) -> String {
    importable(lower(topology, "topology"))
}

fn importable(name: String) -> String {
    if is_keyword(&name) || has_word(PYTHON_MODULES, &name) { name + "_topology" } else { name }
}

/// The short name of each type. Types with the same name get their namespace as a prefix.
fn classes(types: &[&NamedType]) -> Vec<String> {
    let mut counts: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for NamedType { namespace, name, .. } in types {
        counts.entry(class(name)).or_default().insert(namespace);
    }
    let qualified = |NamedType { namespace, name, .. }: &NamedType| {
        let is_shared = counts[&class(name)].len() > 1 && !namespace.is_empty();
        if is_shared { format!("{namespace}.{name}") } else { name.clone() }
    };
    let qualified: Vec<String> = types.iter().copied().map(qualified).collect();
    unique(qualified.iter().map(String::as_str), class, &[])
}

/// A different identifier for each name, none of which is `reserved`.
pub(super) fn unique<'a>(
    names: impl Iterator<Item = &'a str>,
    wanted: impl Fn(&str) -> String,
    reserved: &[&str],
) -> Vec<String> {
    allocate(&names.collect::<Vec<_>>(), wanted, &reserved.iter().map(ToString::to_string).collect())
}

/// The name of a class. The parts of a dotted name are joined.
pub(super) fn class(name: &str) -> String {
    let part = |part: &str| type_name(&part.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
    let joined: String = name.split('.').map(|it| part(it).trim_matches('_').to_owned()).collect();
    let name = if joined.starts_with(|c: char| c.is_ascii_uppercase()) { joined } else { format!("Type{joined}") };
    if is_keyword(&name) { name + "_" } else { name }
}

pub(super) fn attribute(name: &str) -> String {
    let name = lower(name, "field");
    if is_keyword(&name) { name + "_" } else { name }
}

pub(super) fn constant(name: &str) -> String {
    lower(name, "value").to_uppercase()
}

/// The name in snake case, after `noun` if it would not begin with a letter.
pub(super) fn lower(name: &str, noun: &str) -> String {
    if !name.contains(|c: char| c.is_ascii_alphanumeric()) {
        return noun.to_owned();
    }
    let snake = snake_case(name);
    let snake = snake.trim_start_matches("r#").trim_end_matches('_');
    if snake.starts_with('_') { format!("{noun}{snake}") } else { snake.to_owned() }
}

pub(super) fn is_keyword(name: &str) -> bool {
    has_word(PYTHON_KEYWORDS, name)
}

pub(super) fn has_word(words: &str, word: &str) -> bool {
    words.split_whitespace().any(|known| known == word)
}

/// How to name a built-in type in a class that has these members, which hide it.
pub(super) fn built_in(name: &str, members: &[String]) -> String {
    if members.iter().any(|member| member == name) { format!("_builtins.{name}") } else { name.to_owned() }
}
