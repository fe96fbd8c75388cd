//! The Protobuf files of all schemas as one set that `protoc`, or one descriptor pool, accepts.
//!
//! Each schema is linked on its own, so one file can have several import names, and one import name can mean several
//! files. Here every file has one name, and the imports use it.

use std::collections::BTreeMap;

use prost_types::FileDescriptorProto;
use schema::protobuf::well_known_text;
use topology::internal::ir::{SchemaFile, SchemaId, Topology};

use crate::proto_set::{Placement, ProtoSet, STANDARD_PACKAGE, declared_package};

/// A Protobuf file.
#[derive(Clone, Debug)]
pub struct ProtoFile {
    /// Its unique name: a relative path without `..`, such as `schemas/order.proto` or `google/type/money.proto`.
    pub name: String,
    /// Its source. `None` for `google/protobuf/*`, which every Protobuf library includes.
    pub text: Option<String>,
    /// Its descriptor, without the values of custom options. If another file declares one of its symbols, it has a
    /// package of its own, and the types whose names are taken have a suffix.
    pub descriptor: FileDescriptorProto,
    /// The descriptor in Protobuf's encoding, without source information.
    pub encoded: Vec<u8>,
}

impl ProtoFile {
    /// The full name in the descriptor of the message that its schema declares with this name and these indexes.
    pub(crate) fn message_name(&self, declared: &str, indexes: &[u32]) -> String {
        let package = self.descriptor.package();
        let outer = indexes.first().and_then(|index| self.descriptor.message_type.get(*index as usize));
        let Some(outer) = outer.filter(|_| declared_package(package) != package) else { return declared.to_owned() };
        let mut parts: Vec<&str> =
            declared.rsplit('.').take(indexes.len() - 1).chain([outer.name(), package]).collect();
        parts.reverse();
        parts.join(".")
    }
}

#[derive(Default)]
pub(super) struct Files {
    pub(super) all: Vec<ProtoFile>,
    /// The index of the file that declares each schema's message.
    pub(super) roots: BTreeMap<SchemaId, usize>,
    /// The path of each file in the project, by its name.
    pub(super) paths: BTreeMap<String, String>,
    /// The index of each file, by its index in the [`ProtoSet`].
    known: BTreeMap<usize, usize>,
}

impl Files {
    pub(super) fn new(topology: &Topology) -> Self {
        let set = ProtoSet::new(topology);
        let mut found = Self::default();
        for (id, member) in &set.roots {
            let root = found.add(&set, *member, set.files[*member].source);
            found.roots.insert(*id, root);
        }
        found
    }

    /// Adds a member of the set after its imports, unless it is known, and returns its index.
    fn add(&mut self, set: &ProtoSet<'_>, member: usize, source: Option<&SchemaFile>) -> usize {
        if let Some(index) = self.known.get(&member) {
            return *index;
        }
        let file = &set.files[member].file;
        let path = source.map_or(file.name(), |source| source.path.as_str());
        let mut imports = BTreeMap::new();
        for (name, import) in &set.files[member].imports {
            let imported = &set.files[*import];
            let source = imported.source.filter(|_| imported.file.package_name() != STANDARD_PACKAGE);
            let index = self.add(set, *import, source);
            imports.insert(name.clone(), self.all[index].name.clone());
        }
        let name = self.free_name(path);
        let mut descriptor = set.descriptor(member, Placement::Isolated);
        descriptor.name = Some(name.clone());
        for import in &mut descriptor.dependency {
            *import = imports.get(import.as_str()).unwrap_or(&*import).clone();
        }
        let text = source.map(|source| &*source.text).or_else(|| well_known_text(file.name()));
        let text = text.map(|text| with_imports(text, &imports));
        let encoded = schema::protobuf::encode(&FileDescriptorProto { source_code_info: None, ..descriptor.clone() });
        let index = self.all.len();
        self.known.insert(member, index);
        self.paths.insert(name.clone(), path.to_owned());
        self.all.push(ProtoFile { name, text, descriptor, encoded });
        index
    }

    fn free_name(&self, path: &str) -> String {
        let parts: Vec<&str> = path.split('/').filter(|part| !matches!(*part, "" | "." | "..")).collect();
        let plain = |c: char| if c.is_ascii_alphanumeric() || c == '/' { c } else { '_' };
        let mut stem: String = parts.join("/").trim_end_matches(".proto").chars().map(plain).collect();
        while self.all.iter().any(|file| file.name.eq_ignore_ascii_case(&format!("{stem}.proto"))) {
            stem.push('_');
        }
        format!("{stem}.proto")
    }
}

/// Replaces the names in the `import` statements of a file.
fn with_imports(text: &str, imports: &BTreeMap<String, String>) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    let mut result = String::with_capacity(text.len());
    let mut is_import = false;
    for part in text.split_inclusive(QUOTES) {
        let content = part.trim_end_matches(QUOTES);
        result += imports.get(content).filter(|_| is_import).map_or(content, String::as_str);
        result += &part[content.len()..];
        is_import = ["import", "public", "weak"].iter().any(|word| content.trim_end().ends_with(word));
    }
    result
}
