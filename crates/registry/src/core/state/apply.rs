//! Applies records to the state. Schemas are not parsed here, so that startup is fast even with 100,000 schemas.

use std::sync::Arc;

use super::{Entry, State};
use crate::core::config::Config;
use crate::core::content::Content;
use crate::core::mode::Mode;
use crate::core::names::{Context, SchemaId, Scope, Subject, SubjectPrefix, Version, VersionSelector};
use crate::core::record::{Position, Record, SchemaValue};

/// Why a well-formed record was not applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Conflict {
    /// The record assigns an id that belongs to another schema of the context. Only another registry implementation can
    /// write such a record: in this implementation, only the leader assigns ids, and earlier leaders are fenced.
    IdTaken { subject: Subject, version: Version, id: SchemaId },
}

impl State {
    /// Applies the next record of the log. `key` is the record's key as it was serialized.
    pub(crate) fn apply(&mut self, key: &[u8], record: Record, at: Position) -> Option<Conflict> {
        self.track_foreign_key(key, &record);
        self.change(record, at)
    }

    /// Applies the records of a decision before they are committed, so that the next request in the batch sees them.
    ///
    /// Call this only on a clone. The state that serves requests must contain only committed records.
    pub(crate) fn apply_speculatively(&mut self, records: &[Record]) {
        for record in records {
            let conflict = self.change(record.clone(), Position::default());
            debug_assert_eq!(conflict, None, "a decision never assigns an id twice");
        }
    }

    fn change(&mut self, record: Record, at: Position) -> Option<Conflict> {
        match record {
            Record::Schema { subject, version, value: Some(value) } => return self.put(subject, version, value, at),
            Record::Schema { subject, version, value: None } => self.remove(&subject, version),
            Record::Config { scope, value } => self.set_config(&scope, value.map(Arc::from)),
            Record::Mode { scope, mode } => self.set_mode(scope, mode),
            Record::DeleteSubject { subject, up_to } => self.soft_delete(&subject, up_to),
            Record::ClearSubject { scope } => self.clear(&scope),
            Record::Context { context, exists } => self.declare(context, exists),
            Record::HighestIds(ids) => ids.into_iter().for_each(|(context, id)| self.record_highest_id(context, id)),
            Record::Noop | Record::Unknown => {}
        }
        None
    }

    fn put(&mut self, subject: Subject, version: Version, value: SchemaValue, at: Position) -> Option<Conflict> {
        let SchemaValue { id, content, deleted } = value;
        let context = subject.context();
        let context_state = self.contexts.get_or_default_cow(context.clone());
        context_state.highest_id = context_state.highest_id.max(Some(id));
        if self.is_taken(&context, id, &content, (&subject, version)) {
            return Some(Conflict::IdTaken { subject, version, id });
        }
        self.remove(&subject, version);
        let content = self.intern(&context, id, content);
        self.index_references(&subject, version, &content, true);
        self.index.add_use(context.clone(), id, subject.clone(), version);
        let entry = Entry { version, id, content, deleted, timestamp: at.timestamp };
        let versions = self.subjects.get_or_default_cow(subject);
        let (known, was_live) = (!versions.is_empty(), versions.is_live());
        Arc::make_mut(versions).put(entry);
        self.size.versions += usize::from(!deleted);
        self.size.subjects += usize::from(!deleted && !was_live);
        if !known {
            self.contexts.get_or_default_cow(context).subjects += 1;
        }
        None
    }

    /// Whether the id belongs to another schema. A version may replace its own schema if no other version uses the id.
    fn is_taken(&self, context: &Context, id: SchemaId, content: &Content, own: (&Subject, Version)) -> bool {
        let Some(known) = self.schema(context, id) else { return false };
        **known != *content && self.index.uses(context, id).any(|one| one != own)
    }

    /// Returns the shared content for this id, and inserts `content` if the id is new. An identical schema in another
    /// context shares the same allocation.
    fn intern(&mut self, context: &Context, id: SchemaId, content: Arc<Content>) -> Arc<Content> {
        let key = (context.clone(), id);
        if let Some(known) = self.schemas.get(&key) {
            return Arc::clone(known);
        }
        let elsewhere = self.index.ids(content.identity()).next().map(|(context, id)| (context.clone(), id));
        let same = elsewhere.and_then(|key| self.schemas.get(&key)).filter(|known| ***known == *content);
        let content = same.map_or(content, Arc::clone);
        self.index.add_id(content.identity(), context.clone(), id);
        self.schemas.insert_cow(key, Arc::clone(&content));
        self.size.schemas += 1;
        content
    }

    fn remove(&mut self, subject: &Subject, version: Version) {
        let Some(versions) = self.subjects.get_mut_cow(subject) else { return };
        let versions = Arc::make_mut(versions);
        let was_live = versions.is_live();
        let Some(entry) = versions.remove(version) else { return };
        let (is_live, is_empty) = (versions.is_live(), versions.is_empty());
        let context = subject.context();
        self.size.versions -= usize::from(!entry.deleted);
        self.size.subjects -= usize::from(was_live && !is_live);
        if is_empty {
            self.subjects.remove_cow(subject);
            self.contexts.get_or_default_cow(context.clone()).subjects -= 1;
        }
        self.index_references(subject, version, &entry.content, false);
        self.index.remove_use(context.clone(), entry.id, subject.clone(), version);
        if self.index.uses(&context, entry.id).next().is_none() {
            self.index.remove_id(entry.content.identity(), context.clone(), entry.id);
            self.schemas.remove_cow(&(context, entry.id));
            self.size.schemas -= 1;
        }
    }

    /// Adds the references of a version to the index if `refers` is true, and otherwise removes them.
    fn index_references(&mut self, subject: &Subject, version: Version, content: &Content, refers: bool) {
        let context = subject.context();
        for reference in content.references() {
            // An invalid or unpinned reference, which no request could have stored, protects no version from deletion.
            let (Ok(target), Ok(VersionSelector::Exactly(of))) = (reference.target(&context), reference.selector())
            else {
                continue;
            };
            let referrer = (subject.clone(), version);
            if refers {
                self.index.add_referrer((target, of), referrer);
            } else {
                self.index.remove_referrer(&(target, of), &referrer);
            }
        }
    }

    fn soft_delete(&mut self, subject: &Subject, up_to: Version) {
        let Some(versions) = self.subjects.get_mut_cow(subject) else { return };
        let before = versions.live();
        Arc::make_mut(versions).soft_delete(up_to);
        let after = versions.live();
        self.size.versions -= before - after;
        self.size.subjects -= usize::from(before > 0 && after == 0);
    }

    fn clear(&mut self, scope: &Scope) {
        let subjects: Vec<Subject> = match scope {
            Scope::Subject(subject) => vec![subject.clone()],
            Scope::Context(context) if context.is_global() => self.names(&SubjectPrefix::all()),
            Scope::Context(context) => self.names(&SubjectPrefix::of_context(context.clone())),
            Scope::Global => self.names(&SubjectPrefix::of_context(Context::DEFAULT)),
        };
        for subject in subjects {
            let deleted = self.versions(&subject, super::Visibility::Deleted).map(|entry| entry.version);
            for version in deleted.collect::<Vec<_>>() {
                self.remove(&subject, version);
            }
        }
    }

    fn names(&self, prefix: &SubjectPrefix) -> Vec<Subject> {
        self.subjects(prefix, super::Visibility::All).into_iter().cloned().collect()
    }

    fn declare(&mut self, context: Context, exists: bool) {
        self.contexts.get_or_default_cow(context).declared = exists;
    }

    fn record_highest_id(&mut self, context: Context, id: SchemaId) {
        let context_state = self.contexts.get_or_default_cow(context);
        context_state.highest_id = context_state.highest_id.max(Some(id));
        context_state.recorded_id = context_state.recorded_id.max(Some(id));
    }

    fn set_config(&mut self, scope: &Scope, config: Option<Arc<Config>>) {
        if let Scope::Subject(subject) = scope {
            let before = self.target(subject);
            self.index.remove_alias(&before, subject);
        }
        match config {
            Some(config) => self.configs.insert_cow(scope.clone(), config),
            None => self.configs.remove_cow(scope),
        };
        if let Scope::Subject(subject) = scope {
            let after = self.target(subject);
            if after != *subject {
                self.index.add_alias(after, subject.clone());
            }
        }
    }

    fn set_mode(&mut self, scope: Scope, mode: Option<Mode>) {
        match mode {
            Some(mode) => self.modes.insert_cow(scope, mode),
            None => self.modes.remove_cow(&scope),
        };
    }

    fn track_foreign_key(&mut self, key: &[u8], record: &Record) {
        // Serialize only the key: serializing the value would cost as much as parsing it.
        let Some(ours) = record.key() else { return };
        if ours == key {
            return;
        }
        let removes = record.is_tombstone();
        let keys = self.foreign_keys.get_or_default_cow(ours.clone());
        if removes {
            Arc::make_mut(keys).remove(key);
        } else {
            Arc::make_mut(keys).insert(key.to_owned());
        }
        if keys.is_empty() {
            self.foreign_keys.remove_cow(&ours);
        }
    }
}
