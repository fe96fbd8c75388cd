//! Computes the parts of an archive that a registry lacks, and the conflicts between them.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use schema::internal::CollectMap as _;
use serde_json::{Map, Value};
use topology::internal::ir::Mode;

use super::identity::SchemaIdentity;
use super::{Archive, ImportPlan, Settings, context, qualified};
use crate::client::registry::wire::SchemaVersion;

impl Archive {
    /// Plans the import of this archive into `target`.
    pub fn missing_in(&self, target: &Self) -> ImportPlan {
        let mut plan = ImportPlan::default();
        let mut ids = IdIndex::of(target, self);
        let mut missing = BTreeMap::new();
        let mut deleted = BTreeMap::new();
        for (name, number, version) in self.versions() {
            let existing = target.version(name, number);
            if version.deleted && existing.is_none_or(|existing| !existing.deleted) {
                deleted.insert((name, number), version);
            }
            let identity = SchemaIdentity::of(version, self, target);
            let Some(existing) = existing else {
                plan.conflicts.extend(ids.conflict(version, &identity));
                plan.conflicts.extend(self.dangling_references(version, target));
                ids.add(version, identity);
                missing.insert((name, number), version);
                continue;
            };
            match conflict((version, &identity), (existing, &SchemaIdentity::of(existing, target, self))) {
                Some(how) => plan.conflicts.push(format!("version {number} of subject `{name}` already exists {how}")),
                None => plan.present += 1,
            }
        }
        let written: BTreeSet<&str> = missing.keys().map(|(name, _)| *name).collect();
        plan.conflicts.extend(written.into_iter().filter_map(|name| alias_conflict(name, target)));
        plan.settings = self.settings_missing_in(target);
        plan.left_open = self.left_open(target);
        plan.steps = steps(&missing);
        let in_order = steps(&deleted).into_iter().flatten().rev();
        plan.deletions = in_order.map(|version| (version.subject, version.version)).collect();
        plan
    }

    /// The conflicts for references of a version that exist neither in this archive nor in `target`.
    fn dangling_references(&self, version: &SchemaVersion, target: &Self) -> Vec<String> {
        let is_somewhere = |subject: &str, number: i32| match u32::try_from(number) {
            Ok(number) => [self, target].iter().any(|archive| archive.version(subject, number).is_some()),
            // Version -1 means the latest version.
            Err(_) => [self, target]
                .iter()
                .any(|archive| archive.subjects.get(subject).is_some_and(|one| !one.versions.is_empty())),
        };
        let lost = version
            .references
            .iter()
            .filter(|to| !is_somewhere(&qualified(&version.subject, &to.subject), to.version))
            .map(|to| {
                format!(
                    "version {} of subject `{}` refers to version {} of subject `{}`, which is neither in the export nor \
                     in the registry",
                    version.version, version.subject, to.version, to.subject
                )
            });
        lost.collect()
    }

    fn left_open(&self, target: &Self) -> BTreeSet<String> {
        let is_import = |archive: &Self, name: &str| {
            let mode = archive.subjects.get(name).and_then(|subject| subject.settings.mode.as_deref());
            mode == Some(Mode::Import.as_str())
        };
        self.subjects.keys().filter(|name| is_import(target, name) && !is_import(self, name)).cloned().collect()
    }

    fn settings_missing_in(&self, target: &Self) -> BTreeMap<String, Settings> {
        let none = Settings::default();
        let scopes = std::iter::once((String::new(), &self.global, &target.global));
        let contexts =
            self.contexts.iter().map(|(name, ours)| (name.clone(), ours, target.contexts.get(name).unwrap_or(&none)));
        let subjects = self.subjects.iter().map(|(name, ours)| {
            let theirs = target.subjects.get(name).map_or(&none, |subject| &subject.settings);
            (name.clone(), &ours.settings, theirs)
        });
        let changes =
            scopes.chain(contexts).chain(subjects).map(|(name, ours, theirs)| (name, ours.update_from(theirs)));
        changes.filter(|(_, change)| *change != none).collect_map()
    }
}

impl Settings {
    /// The update that turns `others` into these settings; empty if they are equal. A request leaves omitted keys
    /// unchanged, and `null` removes a key. A scope without settings in the archive is left unchanged.
    fn update_from(&self, others: &Self) -> Self {
        let mode = self.mode.clone().filter(|_| self.mode != others.mode);
        if self.config.is_empty() || self.config == others.config {
            return Self { config: Map::new(), mode };
        }
        let removed = others.config.keys().filter(|key| !self.config.contains_key(*key));
        let config = self.config.clone().into_iter().chain(removed.map(|key| (key.clone(), Value::Null)));
        Self { config: config.collect(), mode }
    }
}

/// The schema ids that are already assigned, in both directions.
#[derive(Default)]
struct IdIndex<'a> {
    by_id: BTreeMap<(&'a str, u32), (&'a SchemaVersion, SchemaIdentity)>,
    /// The versions that only the target has, by context and schema. The archive itself may have several ids for a
    /// schema, because Apicurio assigns one to each spelling.
    by_schema: BTreeMap<(&'a str, SchemaIdentity), &'a SchemaVersion>,
}

impl<'a> IdIndex<'a> {
    fn of(target: &'a Archive, source: &Archive) -> Self {
        let mut ids = Self::default();
        for (name, number, version) in target.versions() {
            let identity = SchemaIdentity::of(version, target, source);
            if source.version(name, number).is_none() {
                ids.by_schema.entry((context(name), identity.clone())).or_insert(version);
            }
            ids.add(version, identity);
        }
        ids
    }

    fn add(&mut self, version: &'a SchemaVersion, identity: SchemaIdentity) {
        let context = context(&version.subject);
        self.by_id.entry((context, version.id)).or_insert((version, identity));
    }

    /// The conflict that prevents a version from getting its id.
    fn conflict(&self, version: &SchemaVersion, identity: &SchemaIdentity) -> Option<String> {
        let SchemaVersion { subject, version: number, id, .. } = version;
        let context = context(subject);
        if let Some((other, known)) = self.by_id.get(&(context, *id))
            && known != identity
        {
            let what = if known.differs_only_in_contract(identity) {
                "the same schema with other metadata or rules"
            } else {
                "another schema"
            };
            let whose = &other.subject;
            return Some(format!(
                "id {id} of version {number} of subject `{subject}` is taken by {what}, of subject `{whose}`"
            ));
        }
        let other = self.by_schema.get(&(context, identity.clone())).filter(|other| other.id != *id)?;
        Some(format!(
            "version {number} of subject `{subject}` has id {id}, but the same schema has id {} as version {} of subject \
             `{}`: producers could get either id",
            other.id, other.version, other.subject
        ))
    }
}

/// How a version differs from the existing version with the same number.
fn conflict(
    (version, identity): (&SchemaVersion, &SchemaIdentity),
    (existing, known): (&SchemaVersion, &SchemaIdentity),
) -> Option<String> {
    if existing.id != version.id {
        return Some(format!("with id {} instead of {}", existing.id, version.id));
    }
    if known.differs_only_in_contract(identity) {
        return Some("with other metadata or rules".to_owned());
    }
    if known != identity {
        return Some("with another schema".to_owned());
    }
    // Registries cannot undo a soft deletion.
    (existing.deleted && !version.deleted).then(|| "but is soft-deleted, which cannot be undone".to_owned())
}

/// The conflict if the target registry has the subject as an alias of another subject.
fn alias_conflict(name: &str, target: &Archive) -> Option<String> {
    let alias = target.subjects.get(name)?.settings.config.get("alias")?.as_str().filter(|alias| !alias.is_empty())?;
    (qualified(name, alias) != name).then(|| {
        format!("subject `{name}` is an alias of `{alias}` in the registry, so its versions would be imported there")
    })
}

/// Orders versions into steps, each version after its references and its predecessor.
fn steps(missing: &BTreeMap<(&str, u32), &SchemaVersion>) -> Vec<Vec<SchemaVersion>> {
    let keys: BTreeMap<(String, u32), (&str, u32)> =
        missing.keys().map(|key| ((key.0.to_owned(), key.1), *key)).collect_map();
    let mut waits: BTreeMap<(&str, u32), BTreeSet<(&str, u32)>> = BTreeMap::new();
    let mut previous: Option<(&str, u32)> = None;
    for (&key, version) in missing {
        let referred = version.references.iter().filter_map(|reference| {
            let number = u32::try_from(reference.version).ok()?;
            keys.get(&(qualified(key.0, &reference.subject), number)).copied()
        });
        let earlier = previous.filter(|(subject, _)| *subject == key.0);
        waits.insert(key, referred.chain(earlier).filter(|needed| *needed != key).collect());
        previous = Some(key);
    }
    let mut steps = Vec::new();
    while !waits.is_empty() {
        let free: Vec<_> = waits.iter().filter(|(_, needed)| needed.is_empty()).map(|(key, _)| *key).collect();
        // A reference cycle cannot be registered. The registry reports that for the first version that is sent.
        let free = if free.is_empty() { waits.keys().copied().take(1).collect() } else { free };
        for key in &free {
            waits.remove(key);
        }
        let done: BTreeSet<_> = free.iter().copied().collect();
        for needed in waits.values_mut() {
            needed.retain(|key| !done.contains(key));
        }
        steps.push(free.iter().filter_map(|key| missing.get(key)).map(|version| (*version).clone()).collect());
    }
    steps
}
