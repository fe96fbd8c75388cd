//! Generates the modules below `events`, in which the name of a type follows from its own schema alone.
//!
//! As in Rust, there is one for each Avro namespace, Protobuf package and JSON Schema file. They contain only aliases.

use std::collections::BTreeMap;

use schema::Format;
use topology::internal::ir::Topology;
use topology::internal::rust::{NameKey, NameScope, definition_keys};

use super::names::{Names, class, has_word, is_keyword, lower, unique};
use super::{protobuf, source};
use crate::internal::languages::description::{Description, proto_paths};
use crate::proto_set::declared_package;

/// A module of such a name would replace a global of `events`, or be in a directory that Git and Docker ignore.
const RESERVED: &str = "annotations bool bytes dict float int list str target";

/// A type of any format.
#[derive(Debug)]
pub(super) struct NamedType {
    pub(super) key: NameKey,
    format: Format,
    /// Its Avro namespace, its Protobuf package, or the name of its JSON Schema file.
    pub(super) namespace: String,
    pub(super) name: String,
}

/// The definitions of a description, and then its Protobuf types.
pub(super) fn types(topology: &Topology, description: &Description<'_>, type_names: &[&str]) -> Vec<NamedType> {
    let definitions = description.definitions.iter().zip(type_names).zip(definition_keys(topology));
    let definitions = definitions.map(|((definition, name), key)| NamedType {
        key,
        format: definition.format,
        namespace: definition.module.join("."),
        name: (*name).to_owned(),
    });
    let paths = proto_paths(topology);
    let declared = protobuf::declarations(description).into_iter().map(|declared| {
        let namespace = declared_package(declared.package).to_owned();
        let key = NameKey::new(format!("{namespace}.{}", declared.path), &paths[&declared.file.name]);
        NamedType { key, format: Format::Protobuf, namespace, name: declared.path }
    });
    definitions.chain(declared).collect()
}

/// The path in the package and the content of each module.
pub(super) fn modules(topology: &Topology, names: &Names<'_>, types: &[NamedType]) -> Vec<(String, String)> {
    let declarations = protobuf::declarations(names.description);
    let messages = declarations.iter().map(|declared| &names.protobuf[&declared.full_name()]);
    let mut modules: BTreeMap<Vec<String>, Vec<(&NamedType, &String)>> = BTreeMap::new();
    for (named, short) in types.iter().zip(names.definitions.iter().chain(messages)) {
        let path = named.module();
        for end in 1..=path.len() {
            modules.entry(path[..end].to_vec()).or_default().extend((end == path.len()).then_some((named, short)));
        }
    }
    let files = modules.iter().map(|(path, members)| {
        let is_package = modules.keys().any(|other| other.len() > path.len() && other.starts_with(path));
        let file = format!("events/{}{}.py", path.join("/"), if is_package { "/__init__" } else { "" });
        let import = format!("from {} import events as _events", ".".repeat(path.len() + 1 + usize::from(is_package)));
        (file, source::module("", &[&[("_events", import.as_str())]], &aliases(topology, path, members)))
    });
    files.collect()
}

/// `members` are the types of a module, with their short names.
fn aliases(topology: &Topology, module: &[String], members: &[(&NamedType, &String)]) -> String {
    let keys = members.iter().map(|(named, _)| named.key.clone()).collect();
    let scope = NameScope::new(topology, &format!("python.{}", module.join(".")), keys);
    let aliases = scope.keep(|items| unique(items.iter().map(|item| members[*item].0.name.as_str()), class, &[]));
    aliases.iter().zip(members).map(|(alias, (_, short))| format!("{alias} = _events.{short}\n")).collect()
}

impl NamedType {
    fn module(&self) -> Vec<String> {
        let root = match self.format {
            Format::Avro => "",
            Format::Protobuf => "protobuf",
            Format::Json => "json",
        };
        let parts = [root].into_iter().chain(self.namespace.split('.')).filter(|part| !part.is_empty());
        let parts = parts.map(|part| lower(part, "module"));
        parts.map(|part| if is_keyword(&part) || has_word(RESERVED, &part) { part + "_" } else { part }).collect()
    }
}
