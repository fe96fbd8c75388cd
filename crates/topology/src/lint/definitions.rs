//! Finds full names that several files define differently, unless `version` says that they are versions of one type.

use std::collections::{BTreeMap, BTreeSet};

use schema::Document;

use crate::diagnostic::{Diagnostic, Severity};
use crate::internal::ir::Topology;
use crate::rule::Rule;
use crate::source::{FileId, Location};

const SEVERAL_DEFINITIONS: Rule = Rule {
    code: "schema::several-definitions",
    severity: Severity::Advice,
    summary: "An Avro or Protobuf type that two files define differently.",
    why: "Each schema uses its own definition, so generated code has a type for each, and a new one gets a \
          number. The difference may also be an edit that has missed a copy of the type.",
    example: "\
schemas: { home: home.avsc, work: work.avsc }
topics: { homes: { key: string, value: home }, offices: { key: string, value: work } }
producers: { web: { topics: [homes, offices] } }
consumers: { log: { topics: [homes, offices] } }
",
    fix: "\
schemas: { home: home.avsc }
topics: { homes: { key: string, value: home }, offices: { key: string, value: home } }
producers: { web: { topics: [homes, offices] } }
consumers: { log: { topics: [homes, offices] } }
",
};

pub(super) const RULES: &[Rule] = &[SEVERAL_DEFINITIONS];

/// A file that defines a type, and the location to report.
type Definition = (FileId, Location);

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let pinned = topology.pinned_files();
    let mut names = BTreeSet::new();
    let mut pairs = BTreeSet::new();
    for (name, first, second) in in_avro(topology, &pinned).into_iter().chain(in_protobuf(topology, &pinned)) {
        // The types that contain a changed type differ too, and many files may repeat each of them.
        if !(names.insert(name.clone()) && pairs.insert((first.0, second.0))) {
            continue;
        }
        let [one, other] = [first, second].map(|(file, _)| &topology.files[&file].path);
        findings.push(
            SEVERAL_DEFINITIONS
                .finding(format!("`{one}` and `{other}` define `{name}` differently"))
                .label(second.1, "this definition is generated as a separate type")
                .label(first.1, "the first definition")
                .help("make the definitions equal; if they are meant to differ, commit generated/topology.lock"),
        );
    }
}

fn in_avro(topology: &Topology, pinned: &BTreeMap<FileId, u32>) -> Vec<(String, Definition, Definition)> {
    let mut firsts = BTreeMap::new();
    let mut conflicts = Vec::new();
    for (_, named) in topology.avro.iter().filter(|(id, _)| topology.avro.wrapped(*id).is_none()) {
        let Some(location) = topology.avro_location(named.place) else { continue };
        let first: Location = *firsts.entry(&named.name).or_insert(location);
        if first.file != location.file && !pinned.contains_key(&location.file) {
            conflicts.push((named.name.to_string(), (first.file, first), (location.file, location)));
        }
    }
    conflicts
}

fn in_protobuf(topology: &Topology, pinned: &BTreeMap<FileId, u32>) -> Vec<(String, Definition, Definition)> {
    let mut seen = BTreeSet::new();
    let mut firsts = BTreeMap::new();
    let mut conflicts = Vec::new();
    for schema in &topology.schemas {
        let Document::Protobuf(document) = &*schema.document else { continue };
        let imported = document.source().references.iter().map(|reference| &*reference.name);
        for (import, id) in [document.file().name()].into_iter().chain(imported).zip(&schema.document_files) {
            let file = document.file().parent_pool().get_file_by_name(import);
            let Some(file) = file.filter(|_| !pinned.contains_key(id) && seen.insert(*id)) else { continue };
            let messages = file.messages().map(|message| message.full_name().to_owned());
            for name in messages.chain(file.enums().map(|declared| declared.full_name().to_owned())) {
                let definition = (*id, schema.file.location);
                let (first, other) = firsts.entry(name.clone()).or_insert_with(|| (definition, file.clone()));
                let content = |file: &schema::protobuf::FileDescriptor| {
                    let pool = file.parent_pool();
                    let message = pool.get_message_by_name(&name).map(|message| message.descriptor_proto().clone());
                    (message, pool.get_enum_by_name(&name).map(|declared| declared.enum_descriptor_proto().clone()))
                };
                if first.0 != *id && content(other) != content(&file) {
                    conflicts.push((name, *first, definition));
                }
            }
        }
    }
    conflicts
}
