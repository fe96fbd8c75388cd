//! Finds where an included file decides how a subject of another file is registered.
//!
//! Topics share a subject through the strategy `record`, or through a common import. A shared subject gets the settings
//! of only one of the schemas, and may not be registered at all if an external topic uses it. A schema
//! that declares the subject decides both.

use std::collections::{BTreeMap, BTreeSet};

use super::{Checker, Effect, Target};
use crate::internal::ir::{Action, Declaration, SchemaId, Settings, Side, Topology};
use crate::source::{FileId, Location, Spanned};

struct Use {
    by: Declaration,
    location: Location,
    /// The schema whose settings the subject would get.
    schema: Option<SchemaId>,
    is_external: bool,
}

pub(super) fn check(checker: &mut Checker<'_>) {
    let topology = checker.topology;
    for (subject, uses) in uses(topology).iter().filter(|(_, uses)| uses.len() > 1) {
        for (own, other) in uses.iter().flat_map(|own| uses.iter().map(move |other| (own, other))) {
            // A declaration overrides the other uses of its subject, and not the reverse.
            if declares(topology, other) && !declares(topology, own) {
                continue;
            }
            let differ =
                |(own, other): (SchemaId, SchemaId)| !are_same(&topology[own].settings, &topology[other].settings);
            let verb = match (own.is_external, other.is_external) {
                (true, false) if matches!(other.by, Declaration::Topic(_)) => "declares as external",
                (false, false) if own.schema.zip(other.schema).is_some_and(differ) => "has other registry settings for",
                _ => continue,
            };
            let target = Target::of(topology, other.by).part(&format!("subject `{}`", subject.escape_debug()));
            checker.check(Effect::new(Action::Override, verb, own.location), &target);
        }
    }
}

fn declares(topology: &Topology, used: &Use) -> bool {
    matches!(used.by, Declaration::Schema(id) if topology.declared_subject(id).is_some())
}

/// The uses of each subject. Of equivalent uses in one file, only the first is listed.
fn uses(topology: &Topology) -> BTreeMap<String, Vec<Use>> {
    let mut all: BTreeMap<String, Vec<Use>> = BTreeMap::new();
    let mut add = |subject: String, new: Use| {
        let uses = all.entry(subject).or_default();
        let key = |it: &Use| (it.location.file, it.schema, it.is_external);
        if uses.iter().all(|known| key(known) != key(&new)) {
            uses.push(new);
        }
    };
    let mut imported: BTreeMap<FileId, BTreeSet<&str>> = BTreeMap::new();
    let mut declared = BTreeSet::new();
    for (id, subject) in topology.schemas().filter_map(|(id, _)| Some((id, topology.declared_subject(id)?))) {
        declared.insert(topology[id].source);
        let schema = subject.version.is_none().then_some(id);
        let used = Use {
            by: Declaration::Schema(id),
            location: subject.name.location,
            schema,
            is_external: subject.is_external,
        };
        add(subject.name.value.clone(), used);
    }
    for (id, topic) in topology.topics() {
        let (by, is_external) = (Declaration::Topic(id), topic.external.is_some());
        for side in [Side::Key, Side::Value] {
            for (schema, location) in topology.named(topic, side) {
                if let Some(subject) = topology.subject_name(topic, side, schema) {
                    add(subject, Use { by, location, schema: Some(schema), is_external });
                }
                let imports = imports(topology, topology[schema].source).into_iter();
                for (subject, file) in imports.filter(|(_, file)| !declared.contains(file)) {
                    imported.entry(file).or_default().insert(subject);
                    add(subject.to_owned(), Use { by, location, schema: None, is_external });
                }
            }
        }
    }
    for (id, schema) in topology.schemas() {
        for subject in imported.get(&schema.source).into_iter().flatten() {
            let (by, location) = (Declaration::Schema(id), schema.declared);
            add((*subject).to_owned(), Use { by, location, schema: Some(id), is_external: false });
        }
    }
    all
}

/// The subjects that a schema file references directly or transitively, each with its file.
fn imports(topology: &Topology, file: FileId) -> BTreeSet<(&str, FileId)> {
    let (mut found, mut open) = (BTreeSet::new(), vec![file]);
    while let Some(file) = open.pop() {
        let references = topology.files.get(&file).into_iter().flat_map(|file| &file.references);
        open.extend(references.filter(|it| found.insert((it.name.as_str(), it.file))).map(|it| it.file));
    }
    found
}

fn are_same(one: &Settings, other: &Settings) -> bool {
    fn same<T: PartialEq>(one: Option<&Spanned<T>>, other: Option<&Spanned<T>>) -> bool {
        one.map(|it| &it.value) == other.map(|it| &it.value)
    }
    let Settings { compatibility, policy, mode, normalize, compatibility_group, metadata, rules } = one;
    same(compatibility.as_ref(), other.compatibility.as_ref())
        && same(policy.as_ref(), other.policy.as_ref())
        && same(mode.as_ref(), other.mode.as_ref())
        && same(normalize.as_ref(), other.normalize.as_ref())
        && same(compatibility_group.as_ref(), other.compatibility_group.as_ref())
        && same(metadata.as_ref(), other.metadata.as_ref())
        && same(rules.as_ref(), other.rules.as_ref())
}
