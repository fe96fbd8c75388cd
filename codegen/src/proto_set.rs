//! Merges the Protobuf files of all schemas into one set of types, which every language generates.
//!
//! Each schema is linked on its own, so several files can declare one full name. A file that only repeats the types of
//! another is a copy, and is not generated. Any other file keeps its types, and those whose names are taken get a
//! suffix. The registry sees only the original text.

use std::collections::{BTreeMap, BTreeSet};

use prost_types::{DescriptorProto, FieldDescriptorProto, FileDescriptorProto};
use schema::Document;
use schema::internal::CollectMap as _;
use schema::protobuf::FileDescriptor;
use topology::internal::ir::{Schema, SchemaFile, SchemaId, Topology};
use topology::internal::rust::{NameKey, NameScope};
use topology::source::FileId;

/// The package of the types that every Protobuf library includes.
pub(crate) const STANDARD_PACKAGE: &str = "google.protobuf";
/// The start of the last segment of a package that isolates a file.
const ISOLATED: &str = "topology_isolated_";

/// The distinct files of a topology.
#[derive(Default)]
pub(crate) struct ProtoSet<'t> {
    /// The files, each after its imports.
    pub(crate) files: Vec<Member<'t>>,
    /// The index of the file that declares each schema's message.
    pub(crate) roots: BTreeMap<SchemaId, usize>,
    by_path: BTreeMap<String, usize>,
    /// The files that declare each top-level type.
    by_type: BTreeMap<String, Vec<usize>>,
    schemas: BTreeMap<FileId, &'t Schema>,
    versions: BTreeMap<FileId, u32>,
}

/// A file, which also stands for its copies.
pub(crate) struct Member<'t> {
    pub(crate) file: FileDescriptor,
    /// Its path in the project, or the import name of a built-in file.
    pub(crate) path: String,
    /// `None` for a built-in file.
    pub(crate) source: Option<&'t SchemaFile>,
    /// The name and the index of each import.
    pub(crate) imports: Vec<(String, usize)>,
    /// The file of each imported type that it uses.
    targets: BTreeMap<String, usize>,
    /// An entry of the manifest that names the file.
    schema: Option<&'t Schema>,
    version: Option<u32>,
    /// Whether a file with precedence declares one of its symbols.
    has_conflict: bool,
    /// The generated name of each top-level type whose own name is taken.
    renamed: BTreeMap<String, String>,
}

/// The package of a file that has a conflict.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Placement {
    /// Its own.
    Declared,
    /// One below its own. In a descriptor pool, the values of an enum are symbols of the package, and they keep their names.
    Isolated,
}

/// A schema while its files are added.
struct Linking<'t> {
    schema: &'t Schema,
    topology: &'t Topology,
    root: &'t FileDescriptor,
    /// The index of each file, by its name in this schema.
    indexes: BTreeMap<String, usize>,
}

impl<'t> ProtoSet<'t> {
    pub(crate) fn new(topology: &'t Topology) -> Self {
        let schemas = topology.schemas.iter().map(|schema| (schema.source, schema)).collect_map();
        let mut set = Self { schemas, versions: topology.pinned_files(), ..Self::default() };
        for (id, schema) in topology.schemas() {
            let Document::Protobuf(document) = &*schema.document else { continue };
            let mut linking = Linking { schema, topology, root: document.file(), indexes: BTreeMap::new() };
            for file in document.file().parent_pool().files() {
                set.add(&file, &mut linking);
            }
            set.roots.insert(id, linking.indexes[document.file().name()]);
        }
        set.rename(topology);
        set
    }

    /// The descriptor of a file, with the generated names of its types and of those that it uses.
    pub(crate) fn descriptor(&self, index: usize, placement: Placement) -> FileDescriptorProto {
        let member = &self.files[index];
        let mut descriptor = member.file.file_descriptor_proto().clone();
        for used in used_types(&mut descriptor) {
            let name = used.trim_start_matches('.');
            let file = member.targets.get(name).copied().unwrap_or(index);
            if self.files[file].has_conflict {
                *used = format!(".{}", self.generated_name(file, name, placement));
            }
        }
        let messages = descriptor.message_type.iter_mut().map(|message| &mut message.name);
        for name in messages.chain(descriptor.enum_type.iter_mut().map(|declared| &mut declared.name)).flatten() {
            if let Some(renamed) = member.renamed.get(name.as_str()) {
                name.clone_from(renamed);
            }
        }
        if member.has_conflict && placement == Placement::Isolated {
            descriptor.package = Some(self.package(index, placement));
            // A pool has one extension for each number of a message, such as a custom option.
            descriptor.extension.clear();
        }
        descriptor
    }

    /// The full name under which a type of a file is generated.
    pub(crate) fn generated_name(&self, index: usize, full_name: &str, placement: Placement) -> String {
        let member = &self.files[index];
        let path = full_name.strip_prefix(member.file.package_name()).unwrap_or(full_name).trim_start_matches('.');
        let (outer, nested) = path.split_at(path.find('.').unwrap_or(path.len()));
        let outer = member.renamed.get(outer).map_or(outer, String::as_str);
        qualified(&self.package(index, placement), &format!("{outer}{nested}"))
    }

    /// The declared full name of each message of a file that has a conflict, by its generated one.
    pub(crate) fn declared_names(&self) -> BTreeMap<String, String> {
        let mut names = BTreeMap::new();
        for (index, member) in self.files.iter().enumerate().filter(|(_, member)| member.has_conflict) {
            let mut work: Vec<_> = member.file.messages().collect();
            while let Some(message) = work.pop() {
                let declared = message.full_name();
                names.insert(self.generated_name(index, declared, Placement::Declared), declared.to_owned());
                work.extend(message.child_messages());
            }
        }
        names
    }

    fn package(&self, index: usize, placement: Placement) -> String {
        let member = &self.files[index];
        let declared = member.file.package_name();
        if member.has_conflict && placement == Placement::Isolated {
            qualified(declared, &format!("{ISOLATED}{index}"))
        } else {
            declared.to_owned()
        }
    }

    /// Adds a file after its imports, unless it or a copy of it is known, and returns its index.
    fn add(&mut self, file: &FileDescriptor, linking: &mut Linking<'t>) -> usize {
        if let Some(index) = linking.indexes.get(file.name()) {
            return *index;
        }
        let imports =
            file.dependencies().map(|import| (import.name().to_owned(), self.add(&import, linking))).collect();
        let id = linking.source_of(file);
        let source = id.and_then(|id| linking.topology.files.get(&id));
        let path = source.map_or(file.name(), |source| source.path.as_str());
        let index = self.by_path.get(path).copied().unwrap_or_else(|| {
            let member = Member {
                file: file.clone(),
                path: path.to_owned(),
                source,
                imports,
                targets: linking.targets(file),
                schema: id.and_then(|id| self.schemas.get(&id).copied()),
                version: id.and_then(|id| self.versions.get(&id).copied()),
                has_conflict: false,
                renamed: BTreeMap::new(),
            };
            self.insert(member)
        });
        self.by_path.insert(path.to_owned(), index);
        linking.indexes.insert(file.name().to_owned(), index);
        index
    }

    fn insert(&mut self, member: Member<'t>) -> usize {
        let names: Vec<String> = member.types().map(|name| qualified(member.file.package_name(), name)).collect();
        let candidates = names.iter().find_map(|name| self.by_type.get(name));
        let original =
            candidates.into_iter().flatten().copied().find(|index| member.repeats(&self.files[*index], *index));
        if let Some(index) = original {
            let original = &mut self.files[index];
            original.schema = original.schema.or(member.schema);
            original.version = original.version.zip(member.version).map(|(one, other)| one.max(other));
            return index;
        }
        let index = self.files.len();
        for name in names {
            self.by_type.entry(name).or_default().push(index);
        }
        self.files.push(member);
        index
    }

    /// Leaves each name to its owner in the lock, or else to the first file without a version, or the latest version.
    fn rename(&mut self, topology: &Topology) {
        let mut order: Vec<&mut Member<'_>> = self.files.iter_mut().collect();
        order.sort_by_key(|member| (member.source.is_some(), member.version.map(std::cmp::Reverse)));
        let mut packages: BTreeMap<String, Vec<&mut Member<'_>>> = BTreeMap::new();
        for member in order {
            packages.entry(member.file.package_name().to_owned()).or_default().push(member);
        }
        for (package, mut members) in packages {
            let mut types: Vec<(usize, String)> = Vec::new();
            for (index, member) in members.iter().enumerate() {
                types.extend(member.types().map(|name| (index, name.to_owned())));
            }
            let keys = types.iter().map(|(index, name)| NameKey::new(qualified(&package, name), &members[*index].path));
            let names = NameScope::new(topology, &format!("protobuf.{package}"), keys.collect()).keep(|items| {
                let chosen = items.iter().map(|item| (&*members[types[*item].0], types[*item].1.as_str()));
                numbered(&package, &chosen.collect::<Vec<_>>())
            });
            for ((index, declared), name) in types.into_iter().zip(names) {
                if declared != name {
                    members[index].renamed.insert(declared, name);
                }
            }
            members.sort_by_key(|member| !member.renamed.is_empty());
            let mut claimed: BTreeSet<String> = BTreeSet::new();
            for member in members {
                let is_taken = member.symbols().any(|name| claimed.contains(&name));
                claimed.extend(member.symbols());
                member.has_conflict = is_taken || !member.renamed.is_empty();
            }
        }
    }
}

/// The names of top-level types of a package. A type whose name an earlier file declares gets a version or a number.
fn numbered(package: &str, types: &[(&Member<'_>, &str)]) -> Vec<String> {
    let files: Vec<_> = types.chunk_by(|one, other| one.0.path == other.0.path).collect();
    let mut taken: BTreeSet<String> = files.iter().flat_map(|file| file[0].0.symbols()).collect();
    let mut claimed: BTreeSet<String> = BTreeSet::new();
    let mut names = Vec::new();
    for file in files {
        for &(member, name) in file {
            if !claimed.contains(&qualified(package, name)) {
                names.push(name.to_owned());
                continue;
            }
            let wanted = member.version.map_or_else(|| name.to_owned(), |version| format!("{name}V{version}"));
            let mut free = wanted.clone();
            let mut number = 1;
            while !taken.insert(qualified(package, &free)) {
                number += 1;
                free = format!("{wanted}{number}");
            }
            names.push(free);
        }
        claimed.extend(file[0].0.symbols());
    }
    names
}

impl Member<'_> {
    /// The names of its top-level messages and enums.
    fn types(&self) -> impl Iterator<Item = &str> {
        let descriptor = self.file.file_descriptor_proto();
        let enums = descriptor.enum_type.iter().map(prost_types::EnumDescriptorProto::name);
        descriptor.message_type.iter().map(DescriptorProto::name).chain(enums)
    }

    /// The full names of all that it declares in its package.
    fn symbols(&self) -> impl Iterator<Item = String> {
        let descriptor = self.file.file_descriptor_proto();
        let values = descriptor.enum_type.iter().flat_map(|declared| &declared.value);
        let names = self.types().chain(values.map(prost_types::EnumValueDescriptorProto::name));
        let names = names.chain(descriptor.service.iter().map(prost_types::ServiceDescriptorProto::name));
        let names = names.chain(descriptor.extension.iter().map(FieldDescriptorProto::name));
        names.map(move |name| qualified(descriptor.package(), name))
    }

    /// Whether the types of `original`, the file with this index, can stand for all of its own.
    fn repeats(&self, original: &Self, index: usize) -> bool {
        let own = self.file.file_descriptor_proto();
        let other = original.file.file_descriptor_proto();
        if own.package() == STANDARD_PACKAGE {
            return true;
        }
        let has_same_types = self.file.syntax() == original.file.syntax()
            && own.message_type.iter().all(|message| other.message_type.contains(message))
            && own.enum_type.iter().all(|declared| other.enum_type.contains(declared))
            && self.targets.iter().all(|(name, file)| original.targets.get(name).unwrap_or(&index) == file);
        // The type of a record also has the message indexes and the registered text of its schema.
        let is_same_schema = |schema: &Schema| {
            own.message_type == other.message_type
                && original.schema.is_none_or(|first| {
                    self.imports == original.imports && first.document.canonical() == schema.document.canonical()
                })
        };
        has_same_types && self.schema.is_none_or(is_same_schema)
    }
}

impl Linking<'_> {
    fn source_of(&self, file: &FileDescriptor) -> Option<FileId> {
        if file == self.root {
            return Some(self.schema.source);
        }
        let references = &self.schema.document.source().references;
        let position = references.iter().position(|reference| *reference.name == *file.name())?;
        self.schema.document_files.get(position + 1).copied()
    }

    /// The file of each type that `file` uses from the files that were added before it.
    fn targets(&self, file: &FileDescriptor) -> BTreeMap<String, usize> {
        let pool = file.parent_pool();
        let mut descriptor = file.file_descriptor_proto().clone();
        let target = |used: &mut String| {
            let name = used.trim_start_matches('.');
            let of_message = pool.get_message_by_name(name).map(|message| message.parent_file());
            let declaring = of_message.or_else(|| Some(pool.get_enum_by_name(name)?.parent_file()))?;
            Some((name.to_owned(), *self.indexes.get(declaring.name())?))
        };
        used_types(&mut descriptor).into_iter().filter_map(target).collect_map()
    }
}

/// The package that the schema declares for the file of a descriptor from [`ProtoSet::descriptor`].
pub(crate) fn declared_package(package: &str) -> &str {
    package.rsplit_once(ISOLATED).map_or(package, |(declared, _)| declared.trim_end_matches('.'))
}

fn qualified(package: &str, name: &str) -> String {
    if package.is_empty() { name.to_owned() } else { format!("{package}.{name}") }
}

/// Every reference to a type in a file.
fn used_types(file: &mut FileDescriptorProto) -> Vec<&mut String> {
    let mut fields: Vec<&mut FieldDescriptorProto> = file.extension.iter_mut().collect();
    let mut work: Vec<&mut DescriptorProto> = file.message_type.iter_mut().collect();
    while let Some(message) = work.pop() {
        fields.extend(message.field.iter_mut().chain(&mut message.extension));
        work.extend(&mut message.nested_type);
    }
    let methods = file.service.iter_mut().flat_map(|service| &mut service.method);
    let of_methods = methods.flat_map(|method| [&mut method.input_type, &mut method.output_type]);
    let of_fields = fields.into_iter().flat_map(|field| [&mut field.type_name, &mut field.extendee]);
    of_fields.chain(of_methods).flatten().collect()
}
