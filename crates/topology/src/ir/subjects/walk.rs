//! Follows schema references from topics and declared subjects, and lists each version of a subject once.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schema::internal::CollectMap as _;

use super::{SubjectReference, SubjectVersion, subject_context};
use crate::internal::ir::{Reference, SchemaId, Side, Subject, Topic, Topology};
use crate::name::SchemaName;
use crate::source::{FileId, Location};

/// Who registers a subject. A referenced subject has the manager of its referrer, unless a schema declares it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Manager {
    Own,
    Other,
}

/// Sorts the current version after all earlier ones.
const CURRENT: u32 = u32::MAX;

pub(super) struct Walk<'t> {
    topology: &'t Topology,
    index: Index<'t>,
    /// The schemas that declare each subject, by version.
    declared: BTreeMap<String, BTreeMap<u32, SchemaId>>,
    visited: BTreeMap<(String, u32), Visit>,
    list: Vec<SubjectVersion>,
    /// Caches the text of each schema, because thousands of subjects may share one schema.
    texts: BTreeMap<SchemaId, Arc<str>>,
    pub(super) conflicts: Vec<(SchemaId, Location)>,
}

#[derive(Default)]
struct Visit {
    /// Whether each [`Manager`] has reached the version.
    reached: [bool; 2],
    /// Its position in the list, once its references are listed.
    position: Option<usize>,
}

/// A version of a subject that is yet to be listed.
struct Pending<'t> {
    name: String,
    prefix: &'t str,
    version: u32,
    file: FileId,
    schema: Option<SchemaId>,
    location: Location,
    manager: Manager,
}

/// The schemas by file and by name. Most schemas have no references, so it is built on first use.
#[derive(Default)]
pub(super) struct Index<'t> {
    by_file: OnceCell<BTreeSet<(FileId, SchemaId)>>,
    by_name: OnceCell<BTreeMap<&'t SchemaName, SchemaId>>,
}

impl<'t> Walk<'t> {
    /// Starts from the declared subjects, and from the topics of these managers.
    pub(super) fn of(topology: &'t Topology, managers: &[Manager]) -> Self {
        let mut walk = Self {
            topology,
            index: Index::default(),
            declared: BTreeMap::new(),
            visited: BTreeMap::new(),
            list: Vec::new(),
            texts: BTreeMap::new(),
            conflicts: Vec::new(),
        };
        let existing = topology.schemas().filter(|(id, _)| topology.subject_excluded_by(*id).is_none());
        let declared: Vec<_> = existing.filter_map(|(id, _)| Some((id, walk.declaration(id)?))).collect();
        for (id, pending) in &declared {
            walk.declared.entry(pending.name.clone()).or_default().entry(pending.version).or_insert(*id);
        }
        for &manager in managers {
            if manager == Manager::Own {
                walk.topics(topology.managed_topics(), manager);
                walk.internal_topics();
            } else {
                walk.topics(topology.existing_topics().filter(|topic| topic.external.is_some()), manager);
            }
        }
        for (_, pending) in declared {
            walk.visit(pending);
        }
        walk
    }

    /// The versions in dependency order. The highest version of a subject is its current one, even if it has a number.
    pub(super) fn finish(mut self) -> Vec<SubjectVersion> {
        let earlier = |name: &String, version: Option<u32>| {
            let next = version? + 1;
            let later = (name.clone(), next)..=(name.clone(), CURRENT);
            self.visited.range(later).next().and(version)
        };
        for found in &mut self.list {
            found.version = earlier(&found.subject.name, found.version);
            for (pin, (_, subject)) in found.pins.iter_mut().zip(&found.subject.references) {
                *pin = earlier(subject, *pin);
            }
        }
        self.list
    }

    fn topics(&mut self, topics: impl Iterator<Item = &'t Topic>, manager: Manager) {
        for topic in topics {
            // Plain JSON needs no subject. A managed topic gets one anyway, so that the registry checks changes.
            let has_subject = |side: &Side| topic.external.is_none() || !topic.is_unframed(*side);
            for side in [Side::Key, Side::Value].into_iter().filter(has_subject) {
                for (schema, location) in self.topology.named(topic, side) {
                    let Some(name) = self.topology.subject_name(topic, side, schema) else { continue };
                    self.visit(self.root(name, schema, location, manager));
                }
            }
        }
    }

    fn internal_topics(&mut self) {
        let topology = self.topology;
        for service in &topology.services {
            for topic in topology.flow_topics(service) {
                let sides = [Side::Key, Side::Value].into_iter();
                for (schema, name) in sides.flat_map(|side| topic.subjects(topology, side)) {
                    self.visit(self.root(name, schema, service.declared, Manager::Own));
                }
            }
        }
    }

    fn root(&self, name: String, schema: SchemaId, location: Location, manager: Manager) -> Pending<'t> {
        let topology = self.topology;
        let prefix = if subject_context(&name).1.starts_with(topology.prefix()) { topology.prefix() } else { "" };
        Pending {
            name,
            prefix,
            version: CURRENT,
            file: topology[schema].source,
            schema: Some(schema),
            location,
            manager,
        }
    }

    /// The version that a schema declares with `subject`.
    fn declaration(&self, schema: SchemaId) -> Option<Pending<'t>> {
        let topology = self.topology;
        let declared = topology.declared_subject(schema)?;
        let (name, prefix) = declared.with_prefix(topology.prefix());
        let manager = if declared.is_external { Manager::Other } else { Manager::Own };
        let version = declared.version.unwrap_or(CURRENT);
        Some(Pending { prefix, version, ..self.root(name, schema, declared.name.location, manager) })
    }

    fn visit(&mut self, root: Pending<'t>) {
        let mut work: Vec<(Pending<'t>, Option<Vec<SubjectReference<'t>>>)> = vec![(root, None)];
        while let Some((pending, listed)) = work.pop() {
            if let Some(references) = listed {
                self.add(pending, references);
                continue;
            }
            let pending = self.prefer_declaration(pending);
            let visit = self.visited.entry((pending.name.clone(), pending.version)).or_default();
            if std::mem::replace(&mut visit.reached[pending.manager as usize], true) {
                continue;
            }
            let references = self.references_of(&pending);
            let mut first: Vec<_> = references.iter().rev().map(|to| self.target(to, pending.manager)).collect();
            let previous = self.declared.get(&pending.name).and_then(|all| all.range(..pending.version).next_back());
            first.extend(previous.and_then(|(_, schema)| self.declaration(*schema)));
            work.push((pending, Some(references)));
            work.extend(first.into_iter().map(|pending| (pending, None)));
        }
    }

    fn references_of(&self, pending: &Pending<'t>) -> Vec<SubjectReference<'t>> {
        references(self.topology, pending.file, (&pending.name, pending.prefix), &self.index)
    }

    fn target(&self, to: &SubjectReference<'t>, referrer: Manager) -> Pending<'t> {
        let declared = to.schema.and_then(|schema| self.topology.declared_subject(schema));
        Pending {
            name: to.subject.clone(),
            prefix: to.prefix,
            version: to.version.unwrap_or(CURRENT),
            file: to.reference.file,
            schema: to.schema,
            location: to.reference.location,
            manager: if declared.is_some_and(|declared| declared.is_external) { Manager::Other } else { referrer },
        }
    }

    /// Replaces a use of a subject by its declaration, which decides about its settings and its manager.
    fn prefer_declaration(&mut self, used: Pending<'t>) -> Pending<'t> {
        let Some(all) = self.declared.get(&used.name) else { return used };
        let schema = all.get(&used.version).copied();
        let Some((schema, declared)) = schema.and_then(|it| Some((it, self.declaration(it)?))) else {
            let manager = all.values().find_map(|other| self.declaration(*other)).map_or(used.manager, |it| it.manager);
            return Pending { manager, ..used };
        };
        if used.schema != declared.schema {
            let targets = |pending: &Pending<'t>| -> Vec<_> {
                self.references_of(pending).into_iter().map(|to| (to.subject, to.version)).collect()
            };
            if targets(&used) != targets(&declared) || self.text(&used) != self.text(&declared) {
                self.conflicts.push((schema, used.location));
            }
        }
        declared
    }

    fn text(&mut self, pending: &Pending<'t>) -> Option<Arc<str>> {
        Some(match pending.schema {
            Some(schema) => self.texts.entry(schema).or_insert_with(|| self.topology.registered_text(schema)).clone(),
            None => self.topology.registered_file_text(pending.file)?,
        })
    }

    fn add(&mut self, pending: Pending<'t>, references: Vec<SubjectReference<'t>>) {
        let format = self.topology.files.get(&pending.file).map(|file| file.format);
        let Some((format, text)) = format.zip(self.text(&pending)) else { return };
        let Pending { name, version, file, schema, location, manager, .. } = pending;
        let position =
            *self.visited.entry((name.clone(), version)).or_default().position.get_or_insert(self.list.len());
        if position == self.list.len() {
            let pins = references.iter().map(|to| to.version).collect();
            let references = references.into_iter().map(|to| (to.reference.name.clone(), to.subject)).collect();
            let subject = Subject { name, format, text, references, file, schema, location };
            let version = (version != CURRENT).then_some(version);
            self.list.push(SubjectVersion { subject, version, pins, is_managed: false, is_external: false });
        }
        match manager {
            Manager::Own => self.list[position].is_managed = true,
            Manager::Other => self.list[position].is_external = true,
        }
    }
}

/// Resolves the references of a file. An undeclared subject is named after the reference, in the referrer's context.
pub(super) fn references<'t>(
    topology: &'t Topology,
    file: FileId,
    (referrer, prefix): (&str, &'t str),
    index: &Index<'t>,
) -> Vec<SubjectReference<'t>> {
    let references = topology.files.get(&file).into_iter().flat_map(|file| &file.references);
    let resolved = references.map(|reference| {
        let schema = index.target(topology, file, reference);
        let declared = schema.and_then(|schema| topology.declared_subject(schema));
        let (subject, prefix) = match declared {
            Some(declared) => declared.with_prefix(prefix),
            None => (format!("{}{prefix}{}", subject_context(referrer).0, reference.name), prefix),
        };
        SubjectReference { reference, schema, subject, prefix, version: declared.and_then(|it| it.version) }
    });
    resolved.collect()
}

impl<'t> Index<'t> {
    /// The schema that a reference of `file` leads to. Among those of one file, a schema with `subject` comes first,
    /// and among these the one that `references` names.
    fn target(&self, topology: &'t Topology, file: FileId, reference: &Reference) -> Option<SchemaId> {
        let by_file = self.by_file.get_or_init(|| topology.schemas().map(|(id, it)| (it.source, id)).collect());
        let of = |file: FileId| by_file.range((file, SchemaId(0))..=(file, SchemaId(usize::MAX))).map(|(_, id)| *id);
        let has_subject = |id: &SchemaId| topology.declared_subject(*id).is_some();
        let Some(first) = of(reference.file).find(has_subject) else { return of(reference.file).next() };
        let by_name = self.by_name.get_or_init(|| topology.schemas().map(|(id, it)| (&it.name, id)).collect_map());
        let listed = of(file).find_map(|id| topology[id].references.get(&reference.name));
        listed.and_then(|name| by_name.get(&name.value).copied()).filter(has_subject).or(Some(first))
    }
}
