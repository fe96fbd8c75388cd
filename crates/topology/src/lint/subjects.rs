//! Checks that the declarations of a subject agree with each other, and with the topics and references that use it.

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;

use super::contracts::CLAIMED_TWICE;
use crate::diagnostic::Diagnostic;
use crate::internal::ir::{DeclaredSubject, Topology};

pub(super) fn check(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    if topology.declares_subjects() {
        schemas(topology, findings);
        managers(topology, findings);
        shared_files(topology, findings);
    }
}

fn schemas(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    for (schema, location) in BTreeSet::from_iter(topology.subject_conflicts()) {
        let Some(DeclaredSubject { name, .. }) = topology.declared_subject(schema) else { continue };
        findings.push(
            CLAIMED_TWICE
                .finding(format!("two schemas would be the same version of subject `{}`", name.value))
                .label(location, "this needs the subject for another schema")
                .label(name.location, format!("`{}` is registered under it", topology[schema].name))
                .help("give each earlier schema its own `version`, or choose another `subject`"),
        );
    }
}

fn managers(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let mut known: BTreeMap<&str, &DeclaredSubject> = BTreeMap::new();
    for declared in topology.schemas().filter_map(|(id, _)| topology.declared_subject(id)) {
        let first = *known.entry(&declared.name.value).or_insert(declared);
        if (first.is_external, first.is_prefixed) != (declared.is_external, declared.is_prefixed) {
            let key = if first.is_external == declared.is_external { "prefixed" } else { "external" };
            findings.push(
                CLAIMED_TWICE
                    .finding(format!("the schemas of subject `{}` differ in `{key}`", declared.name.value))
                    .label(declared.name.location, "this declaration")
                    .label(first.name.location, "differs from this one")
                    .help(format!("give `{key}` the same value in both, because it applies to the whole subject")),
            );
        }
    }
}

/// References belong to a file, so its schemas cannot refer to different subjects or versions.
fn shared_files(topology: &Topology, findings: &mut Vec<Diagnostic>) {
    let subjects = topology.schemas().filter_map(|(id, schema)| Some((&schema.name, topology.declared_subject(id)?)));
    let subjects: BTreeMap<_, _> = subjects.map(|(schema, it)| (schema, (&it.name.value, it.version))).collect_map();
    let mut known = BTreeMap::new();
    for schema in &topology.schemas {
        for (name, target) in &schema.references {
            let first = *known.entry((schema.source, name)).or_insert(target);
            if subjects.get(&first.value) != subjects.get(&target.value) {
                findings.push(
                    CLAIMED_TWICE
                        .finding(format!("file `{}` refers to two schemas as `{name}`", schema.file))
                        .label(target.location, "this schema")
                        .label(first.location, "and this one")
                        .help(format!("give schema `{}` its own copy of the file", schema.name)),
                );
            }
        }
    }
}
