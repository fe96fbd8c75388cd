//! Renames Protobuf declarations that would collide in Rust.
//!
//! `prost` maps `Foo_Bar` and `FooBar` to one type, puts nested declarations in a module named after their message, and
//! generates methods for fields. If two such names collide, its output does not compile. A colliding declaration
//! therefore gets a numeric suffix in the descriptors that `prost` reads. A declaration already spelled like its Rust
//! name has priority, then the first in name order. Original names are recorded, because records and registries use
//! them.

use std::collections::{BTreeMap, BTreeSet};

use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use schema::internal::CollectMap as _;

use super::case::{camel, snake, variant};

/// Module names that would shadow primitive types or the root's re-exports.
const RESERVED_MODULES: [&str; 16] = [
    "bool",
    "char",
    "f32",
    "f64",
    "i128",
    "i16",
    "i32",
    "i64",
    "i8",
    "isize",
    "prost_types",
    "str",
    "u32",
    "u64",
    "u8",
    "usize",
];

const WELL_KNOWN_PACKAGE: &str = "google.protobuf";

/// Where the well-known types come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// They come from `prost-types`, and keep their names.
    Linked,
    /// They are generated like other messages.
    Generated,
}

pub(super) fn is_well_known(name: &str) -> bool {
    name.strip_prefix(WELL_KNOWN_PACKAGE).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

/// The mapping between original and new names.
#[derive(Debug, Default)]
pub(super) struct Names {
    /// The original full name of each message, keyed by its new full name.
    pub(super) messages: BTreeMap<String, String>,
    /// The renamed values of each enum, keyed by its module and type.
    pub(super) renamed_values: BTreeMap<(Vec<String>, String), RenamedValues>,
    /// The original and the new package of each message, keyed by its original full name.
    pub(super) packages: BTreeMap<String, (String, String)>,
    /// The fields of each message, keyed by its original full name.
    pub(super) fields: BTreeMap<String, Vec<NamedField>>,
    /// The new full name of each type, keyed by its original one. Both have a leading dot.
    types: BTreeMap<String, String>,
    /// The new name of each enum value, keyed by the enum's new full name and the value's original name.
    values: BTreeMap<String, String>,
}

impl Names {
    /// A mapping of messages alone: their original full names by their new ones.
    pub(super) fn of_messages(messages: BTreeMap<String, String>) -> Self {
        Self { messages, ..Self::default() }
    }
}

/// Pairs of new and original names.
type RenamedValues = Vec<(String, String)>;

/// Whether singular fields track presence by default.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    /// They track presence, as in proto2.
    Explicit,
    /// They do not track presence, as in proto3.
    Implicit,
}

#[derive(Clone, Debug)]
pub(super) struct NamedField {
    pub(super) name: String,
    pub(super) json: String,
    /// The struct field that holds it, or that holds its `oneof`.
    pub(super) ident: String,
    /// The name of its `oneof` in the schema, if it is in one.
    pub(super) one_of: Option<String>,
    /// The variant in its `oneof`, if it is in one.
    pub(super) variant: Option<String>,
}

/// The declarations of one Rust module, while their names are being assigned.
#[derive(Default)]
struct Scope {
    entries: Vec<Entry>,
    /// The names that are already assigned to types and modules.
    taken: BTreeSet<String>,
}

/// A message or an enum of a module.
struct Entry {
    /// The indexes that lead to its descriptor: the file, the enclosing messages, and the message or enum itself.
    path: Vec<usize>,
    is_enum: bool,
    name: String,
    /// Whether it has a module for nested declarations.
    has_module: bool,
    /// The old and new full names of its parent, each with a leading dot, or empty.
    parent: (String, String),
}

/// Renames colliding declarations.
pub(super) fn rename(files: &mut [FileDescriptorProto], known: Origin) -> Names {
    let is_generated = |file: &FileDescriptorProto| known == Origin::Generated || !is_well_known(file.package());
    let mut names = Names::default();
    let packages: BTreeMap<String, String> =
        files.iter().map(|file| (file.package().to_owned(), package(file.package()))).collect_map();
    let mut originals: BTreeMap<usize, (String, String)> = BTreeMap::new();
    let mut scopes: BTreeMap<(usize, Vec<String>), Scope> = BTreeMap::new();
    let mut modules: BTreeSet<Vec<String>> = BTreeSet::new();
    for (number, file) in files.iter_mut().enumerate().filter(|(_, file)| is_generated(file)) {
        let old = file.package().to_owned();
        let new = &packages[&old];
        if old != *new {
            file.package = Some(new.clone());
        }
        originals.insert(number, (old.clone(), new.clone()));
        let module: Vec<String> = parts(new).map(snake).collect();
        modules.extend((1..=module.len()).map(|end| module[..end].to_vec()));
        let dotted = |package: &str| if package.is_empty() { String::new() } else { format!(".{package}") };
        let parent = (dotted(&old), dotted(new));
        let scope = scopes.entry((module.len(), module)).or_default();
        scope.extend(&[number], &file.message_type, &file.enum_type, &parent);
    }
    // Parents are named first, because their names determine the modules of nested declarations.
    while let Some(((depth, module), mut scope)) = scopes.pop_first() {
        let below: BTreeSet<String> = modules
            .iter()
            .filter(|path| path.len() == depth + 1 && path.starts_with(&module))
            .filter_map(|path| path.last().cloned())
            .collect();
        scope.entries.sort_by(|a, b| {
            (camel(&a.name) != a.name, &a.name, &a.path).cmp(&(camel(&b.name) != b.name, &b.name, &b.path))
        });
        for entry in std::mem::take(&mut scope.entries) {
            let name = scope.name(&entry, &below);
            let (old, new) = (format!("{}.{}", entry.parent.0, entry.name), format!("{}.{name}", entry.parent.1));
            names.types.insert(old.clone(), new.clone());
            if entry.is_enum {
                let renamed = enumeration(files, &entry.path);
                renamed.name = Some(name.clone());
                let renamed_values = values(renamed, &new, &mut names.values);
                names.renamed_values.insert((module.clone(), camel(&name)), renamed_values);
                continue;
            }
            let message = message(files, &entry.path);
            message.name = Some(name.clone());
            for inner in message.nested_type.iter().filter(|inner| is_map_entry(inner)) {
                names.types.insert(format!("{old}.{}", inner.name()), format!("{new}.{}", inner.name()));
            }
            names.packages.insert(old[1..].to_owned(), originals[&entry.path[0]].clone());
            names.messages.insert(new[1..].to_owned(), old[1..].to_owned());
            if entry.has_module {
                let inner = module.iter().cloned().chain([snake(&name)]).collect::<Vec<_>>();
                let scope = scopes.entry((depth + 1, inner)).or_default();
                scope.extend(&entry.path, &message.nested_type, &message.enum_type, &(old, new));
            }
        }
    }
    for file in files.iter_mut().filter(|file| is_generated(file)) {
        let parent = if file.package().is_empty() { String::new() } else { format!(".{}", file.package()) };
        let presence = if file.syntax() == "proto3" { Presence::Implicit } else { Presence::Explicit };
        for message in &mut file.message_type {
            members(message, &format!("{parent}.{}", message.name()), presence, &mut names);
        }
    }
    names
}

impl Scope {
    fn extend(
        &mut self,
        path: &[usize],
        messages: &[DescriptorProto],
        enums: &[EnumDescriptorProto],
        parent: &(String, String),
    ) {
        let at = |position: usize| path.iter().copied().chain([position]).collect();
        let messages = messages.iter().enumerate().filter(|(_, message)| !is_map_entry(message));
        self.entries.extend(messages.map(|(position, message)| Entry {
            path: at(position),
            is_enum: false,
            name: message.name().to_owned(),
            has_module: has_module(message),
            parent: parent.clone(),
        }));
        self.entries.extend(enums.iter().enumerate().map(|(position, declared)| Entry {
            path: at(position),
            is_enum: true,
            name: declared.name().to_owned(),
            has_module: false,
            parent: parent.clone(),
        }));
    }

    /// The first name whose type and module are free. A message may share its module with a package.
    fn name(&mut self, entry: &Entry, packages: &BTreeSet<String>) -> String {
        let name = candidates(&entry.name)
            .find(|name| {
                let (type_name, module) = (camel(name), snake(name));
                let is_free = !self.taken.contains(&type_name) && !packages.contains(&type_name);
                let is_module_free = !self.taken.contains(&module)
                    && module != type_name
                    && !RESERVED_MODULES.contains(&module.as_str());
                is_free && (!entry.has_module || is_module_free)
            })
            .expect("the candidates are infinite");
        self.taken.insert(camel(&name));
        if entry.has_module {
            self.taken.insert(snake(&name));
        }
        name
    }
}

/// Yields `name`, followed by `name` with increasing numeric suffixes.
fn candidates(name: &str) -> impl Iterator<Item = String> {
    let is_blank = !name.contains(|c: char| c.is_ascii_alphanumeric());
    let name = if is_blank { "Underscore".to_owned() } else { name.to_owned() };
    std::iter::once(name.clone()).chain((2_u64..).map(move |number| {
        // Without a separator, `V1` and `2` would read as `V12`.
        let gap = if name.ends_with(|c: char| c.is_ascii_digit()) { "_" } else { "" };
        format!("{name}{gap}{number}")
    }))
}

fn parts(package: &str) -> impl Iterator<Item = &str> {
    package.split('.').filter(|part| !part.is_empty())
}

/// Renames a package so that its modules shadow nothing. `mod.rs` would denote the parent module.
fn package(name: &str) -> String {
    let part = |part: &str| {
        let module = snake(part);
        if module.is_empty() {
            "underscore".to_owned()
        } else if RESERVED_MODULES.contains(&module.as_str()) || module == "r#mod" {
            format!("{part}_package")
        } else {
            part.to_owned()
        }
    };
    parts(name).map(part).collect::<Vec<_>>().join(".")
}

fn is_map_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(prost_types::MessageOptions::map_entry)
}

fn has_module(message: &DescriptorProto) -> bool {
    let has_one_of = message.field.iter().any(|field| one_of(field).is_some());
    has_one_of || !message.enum_type.is_empty() || message.nested_type.iter().any(|inner| !is_map_entry(inner))
}

/// The index of a field's `oneof`, ignoring the synthetic one of a proto3 `optional`.
fn one_of(field: &FieldDescriptorProto) -> Option<usize> {
    let position = field.oneof_index.filter(|_| !field.proto3_optional())?;
    usize::try_from(position).ok()
}

fn message<'f>(files: &'f mut [FileDescriptorProto], path: &[usize]) -> &'f mut DescriptorProto {
    let message = &mut files[path[0]].message_type[path[1]];
    path[2..].iter().fold(message, |message, position| &mut message.nested_type[*position])
}

fn enumeration<'f>(files: &'f mut [FileDescriptorProto], path: &[usize]) -> &'f mut EnumDescriptorProto {
    match path {
        [file, position] => &mut files[*file].enum_type[*position],
        [parent @ .., position] => &mut message(files, parent).enum_type[*position],
        [] => unreachable!("a path begins with a file"),
    }
}

/// Assigns names to the values of an enum. Among aliases of one number, only the first becomes a variant. Returns pairs
/// of new and original names.
fn values(
    declared: &mut EnumDescriptorProto,
    full_name: &str,
    renamed: &mut BTreeMap<String, String>,
) -> RenamedValues {
    let mut renamed_values = Vec::new();
    let enum_type = camel(declared.name());
    let mut taken = BTreeSet::new();
    let mut numbers = BTreeMap::new();
    for value in &mut declared.value {
        let old = value.name().to_owned();
        let number = value.number();
        if let Some(first) = numbers.get(&number) {
            renamed.insert(format!("{full_name}.{old}"), String::clone(first));
            continue;
        }
        let name = candidates(&old)
            .find(|name| !taken.contains(&variant(&enum_type, name)))
            .expect("the candidates are infinite");
        taken.insert(variant(&enum_type, &name));
        renamed.insert(format!("{full_name}.{old}"), name.clone());
        numbers.insert(number, name.clone());
        if name != old {
            renamed_values.push((name.clone(), old));
        }
        value.name = Some(name);
    }
    renamed_values
}

/// Names the fields of a message and its nested messages, and updates their type references.
fn members(message: &mut DescriptorProto, full_name: &str, presence: Presence, names: &mut Names) {
    for inner in &mut message.nested_type {
        members(inner, &format!("{full_name}.{}", inner.name()), presence, names);
    }
    for field in &mut message.field {
        if let Some(new) = field.type_name.as_ref().and_then(|old| names.types.get(old)) {
            field.type_name = Some(new.clone());
        }
        if let (Type::Enum, Some(default)) = (field.r#type(), &field.default_value) {
            let value = names.values.get(&format!("{}.{default}", field.type_name()));
            field.default_value = value.cloned().or_else(|| field.default_value.clone());
        }
    }
    if is_map_entry(message) {
        return;
    }
    let mut struct_names = StructNames::default();
    let mut renamed: BTreeMap<usize, NamedField> = BTreeMap::new();
    let entries: BTreeSet<String> = message
        .nested_type
        .iter()
        .filter(|inner| is_map_entry(inner))
        .map(|inner| format!("{full_name}.{}", inner.name()))
        .collect();
    let enum_entries: BTreeSet<String> = message
        .nested_type
        .iter()
        .filter(|inner| {
            is_map_entry(inner)
                && inner.field.iter().any(|field| field.name() == "value" && field.r#type() == Type::Enum)
        })
        .map(|inner| format!("{full_name}.{}", inner.name()))
        .collect();
    let mut order: Vec<usize> = (0..message.field.len()).filter(|at| one_of(&message.field[*at]).is_none()).collect();
    order.sort_by_key(|at| {
        let name = message.field[*at].name();
        (snake(name) != name, name.to_owned())
    });
    for at in order {
        let field = &mut message.field[at];
        let (old, json) = (field.name().to_owned(), json_name(field));
        let of_map = field.type_name.as_ref().filter(|name| entries.contains(*name));
        let methods = match of_map {
            Some(entry) if enum_entries.contains(entry) => &["get_", "insert_"][..],
            Some(_) => &[],
            None => methods(field, presence),
        };
        let name = struct_names.field(&old, methods);
        renamed.insert(at, NamedField { name: old, json, ident: snake(&name), one_of: None, variant: None });
        field.name = Some(name);
    }
    let nested: BTreeSet<String> = message
        .nested_type
        .iter()
        .filter(|inner| !is_map_entry(inner))
        .map(|inner| camel(inner.name()))
        .chain(message.enum_type.iter().map(|inner| camel(inner.name())))
        .collect();
    let mut types = nested.clone();
    types.extend(message.nested_type.iter().filter(|inner| has_module(inner)).map(|inner| snake(inner.name())));
    for position in 0..message.oneof_decl.len() {
        let fields: Vec<usize> =
            (0..message.field.len()).filter(|at| one_of(&message.field[*at]) == Some(position)).collect();
        if fields.is_empty() {
            continue;
        }
        let declared = &mut message.oneof_decl[position];
        // `prost` appends `OneOf` if a nested type has the same name.
        let enum_name = |name: &str| {
            let ident = camel(name);
            if nested.contains(&ident) { format!("{ident}OneOf") } else { ident }
        };
        let is_free = |name: &String| struct_names.is_free(name, &[]) && !types.contains(&enum_name(name));
        let name = candidates(declared.name()).find(is_free).expect("the candidates are infinite");
        types.insert(enum_name(&name));
        let ident = snake(&struct_names.field(&name, &[]));
        let one_of = declared.name().to_owned();
        declared.name = Some(name);
        let mut taken = BTreeSet::new();
        for at in fields {
            let field = &mut message.field[at];
            let (old, json) = (field.name().to_owned(), json_name(field));
            let name =
                candidates(&old).find(|name| !taken.contains(&camel(name))).expect("the candidates are infinite");
            taken.insert(camel(&name));
            let (one_of, variant) = (Some(one_of.clone()), Some(camel(&name)));
            renamed.insert(at, NamedField { name: old, json, ident: ident.clone(), one_of, variant });
            field.name = Some(name);
        }
    }
    let original = names.messages.get(&full_name[1..]).cloned().unwrap_or_else(|| full_name[1..].to_owned());
    names.fields.insert(original, renamed.into_values().collect());
}

/// The JSON name of a field: the schema's `json_name`, or its name in camel case.
fn json_name(field: &FieldDescriptorProto) -> String {
    let written = || {
        let mut parts = field.name().split('_');
        let first = parts.next().unwrap_or_default().to_owned();
        parts.fold(first, |name, part| {
            let mut letters = part.chars();
            let capital = letters.next().map(|letter| letter.to_ascii_uppercase());
            name + &capital.into_iter().chain(letters).collect::<String>()
        })
    };
    field.json_name.clone().unwrap_or_else(written)
}

/// The prefixes of the methods that `prost` generates for a field; empty for the getter.
fn methods(field: &FieldDescriptorProto, presence: Presence) -> &'static [&'static str] {
    match (field.r#type(), field.label()) {
        (Type::Enum, Label::Repeated) => &["", "push_"],
        (Type::Enum, _) => &["", "set_"],
        (Type::Message | Type::Group, _) | (_, Label::Repeated) => &[],
        (_, Label::Optional) if presence == Presence::Explicit || field.proto3_optional() => &[""],
        _ => &[],
    }
}

/// The field and method names that are already assigned in a struct.
#[derive(Default)]
struct StructNames {
    fields: BTreeSet<String>,
    methods: BTreeSet<String>,
}

impl StructNames {
    fn is_free(&self, name: &str, prefixes: &[&str]) -> bool {
        let ident = snake(name);
        let methods = method_names(&ident, prefixes);
        !self.fields.contains(&ident) && methods.iter().all(|method| !self.methods.contains(method))
    }

    fn field(&mut self, name: &str, prefixes: &[&str]) -> String {
        let name = candidates(name).find(|name| self.is_free(name, prefixes)).expect("the candidates are infinite");
        let ident = snake(&name);
        self.methods.extend(method_names(&ident, prefixes));
        self.fields.insert(ident);
        name
    }
}

fn method_names(ident: &str, prefixes: &[&str]) -> Vec<String> {
    let plain = ident.trim_start_matches("r#");
    prefixes.iter().map(|prefix| format!("{prefix}{plain}")).collect()
}
