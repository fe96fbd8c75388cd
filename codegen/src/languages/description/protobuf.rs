//! The Protobuf files of all schemas as one set that `protoc`, or one descriptor pool, accepts.
//!
//! Each schema is linked on its own, so one file can have several import names, and one import name can mean several
//! files. Here every file has one name, and the imports use it.

use std::collections::BTreeMap;

use prost_types::FileDescriptorProto;
use schema::Document;
use schema::protobuf::{FileDescriptor, well_known_text};
use topology::Topology;
use topology::ir::{Schema, SchemaId};

/// A Protobuf file.
#[derive(Clone, Debug)]
pub struct ProtoFile {
    /// Its unique name: a relative path without `..`, such as `schemas/order.proto` or `google/type/money.proto`.
    pub name: String,
    /// Its source. `None` for `google/protobuf/*`, which every Protobuf library includes.
    pub text: Option<String>,
    /// Its descriptor, without the values of custom options.
    pub descriptor: FileDescriptorProto,
    /// The descriptor in Protobuf's encoding, without source information.
    pub encoded: Vec<u8>,
}

#[derive(Default)]
pub(super) struct Files {
    pub(super) all: Vec<ProtoFile>,
    /// The index of the file that declares each schema's message.
    pub(super) roots: BTreeMap<SchemaId, usize>,
    /// The index of each file by its path, and by the full name of each of its top-level types.
    known: BTreeMap<String, usize>,
}

impl Files {
    pub(super) fn new(topology: &Topology) -> Self {
        let mut found = Self::default();
        for (id, schema) in topology.schemas() {
            let Document::Protobuf(document) = &*schema.document else { continue };
            let root = found.add(topology, (schema, document), document.file());
            found.roots.insert(id, root);
        }
        found
    }

    /// Adds a file after its imports, unless it or a copy of it is known, and returns its index.
    fn add(
        &mut self,
        topology: &Topology,
        (schema, document): (&Schema, &schema::protobuf::Document),
        file: &FileDescriptor,
    ) -> usize {
        let reference = document.source().references.iter().position(|reference| *reference.name == *file.name());
        let number = if file == document.file() { Some(0) } else { reference.map(|reference| reference + 1) };
        let source = number.and_then(|number| topology.files.get(schema.document_files.get(number)?));
        let is_standard = file.package_name() == "google.protobuf" && number != Some(0);
        let source = source.filter(|_| !is_standard);
        let path = source.map_or(file.name(), |source| source.path.as_str());
        let mut keys = vec![format!("/{path}")];
        keys.extend(file.messages().map(|message| message.full_name().to_owned()));
        keys.extend(file.enums().map(|declared| declared.full_name().to_owned()));
        if let Some(index) = keys.iter().find_map(|key| self.known.get(key)) {
            return *index;
        }
        let mut imports = BTreeMap::new();
        for import in file.dependencies() {
            let index = self.add(topology, (schema, document), &import);
            imports.insert(import.name().to_owned(), self.all[index].name.clone());
        }
        let name = self.free_name(path);
        let mut descriptor = file.file_descriptor_proto().clone();
        descriptor.name = Some(name.clone());
        for import in &mut descriptor.dependency {
            *import = imports.get(import.as_str()).unwrap_or(&*import).clone();
        }
        let text = source.map(|source| &*source.text).or_else(|| well_known_text(file.name()));
        let text = text.map(|text| with_imports(text, &imports));
        let encoded = schema::protobuf::encode(&FileDescriptorProto { source_code_info: None, ..descriptor.clone() });
        let index = self.all.len();
        self.known.extend(keys.into_iter().map(|key| (key, index)));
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
