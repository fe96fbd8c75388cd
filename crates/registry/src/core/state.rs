//! The registry's in-memory state: contexts, subjects, versions, ids and settings.
//!
//! The state is a pure function of the records applied so far, so all registries that read the same log give the same
//! responses. This module makes no decisions: see [`crate::core::decide`].
//!
//! # Sharing and speculation
//!
//! The state consists of persistent (copy-on-write) maps. `clone` takes constant time, and changing a clone copies only
//! the affected nodes. No lock is therefore held for longer than a clone takes:
//!
//! * Request handlers read from a clone, or share a clone in an `Arc`.
//! * The log reader applies records to its own state, and publishes the result.
//! * The log writer decides a batch of requests on a clone. After each decision it calls
//!   [`State::apply_speculatively`], so that the next request sees the earlier records. After the commit, the log
//!   reader applies the same records from the log. If the commit fails, the clone is simply dropped.
//!
//! While no clone exists, changes are made in place, so replaying the log copies nothing.
//!
//! # Indexes
//!
//! Every read is a map lookup or a range scan over its results (see `seek`). Only listings across all contexts scan all
//! subjects.

mod apply;
mod entry;
mod index;
mod seek;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use immutable_chunkmap::map::Map;
use schema::identity::Identity;

use crate::core::config::Config;
use crate::core::content::Content;
use crate::core::mode::Mode;
use crate::core::names::{Context, SchemaId, Scope, Subject, SubjectPrefix, Version};
use crate::core::record::{Encoded, Record};

pub(crate) use apply::Conflict;
pub(crate) use entry::{Entry, Versions, Visibility};
use index::Index;

/// The number of entries in a map node. Nodes are small, because a write to a shared map copies several nodes.
const NODE_SIZE: usize = 32;

type Persistent<K, V> = Map<K, V, NODE_SIZE>;

#[derive(Clone, Default)]
pub(crate) struct State {
    subjects: Persistent<Subject, Arc<Versions>>,
    contexts: Persistent<Context, ContextState>,
    schemas: Persistent<(Context, SchemaId), Arc<Content>>,
    index: Index,
    configs: Persistent<Scope, Arc<Config>>,
    modes: Persistent<Scope, Mode>,
    /// Maps a key to its other serializations, which other registries wrote. A tombstone must be written for each.
    foreign_keys: Persistent<Vec<u8>, Arc<BTreeSet<Vec<u8>>>>,
    size: Size,
}

impl std::fmt::Debug for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("State").field("size", &self.size).finish_non_exhaustive()
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct ContextState {
    highest_id: Option<SchemaId>,
    /// The highest id in a `HighestIds` record, which outlives the schema that had the id.
    recorded_id: Option<SchemaId>,
    /// Whether a `CONTEXT` record exists. A context with subjects also exists without that record.
    declared: bool,
    subjects: u32,
}

/// Counts for the metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Size {
    /// The number of subjects that have a live version.
    pub(crate) subjects: usize,
    /// The number of live versions.
    pub(crate) versions: usize,
    pub(crate) schemas: usize,
}

impl State {
    /// The other serializations of `encoded`'s key, which other registries wrote.
    pub(crate) fn foreign_keys(&self, encoded: &Encoded) -> Vec<Vec<u8>> {
        self.foreign_keys.get(&encoded.key).into_iter().flat_map(|keys| keys.iter()).cloned().collect()
    }

    /// The subjects that match `prefix` and `visibility`, sorted.
    pub(crate) fn subjects(&self, prefix: &SubjectPrefix, visibility: Visibility) -> Vec<&Subject> {
        let all_contexts = prefix.context.is_none().then(|| self.subjects.into_iter());
        let all_contexts =
            all_contexts.into_iter().flatten().filter(|(subject, _)| subject.name().starts_with(&prefix.name));
        let in_context = prefix.context.iter().flat_map(|context| self.with_prefix(context, &prefix.name));
        let found = all_contexts.chain(in_context).filter(|(_, versions)| versions.is_visible(visibility));
        found.map(|(subject, _)| subject).collect()
    }

    /// The subjects of one context whose names start with `name`, with all their versions.
    fn with_prefix<'a>(
        &'a self,
        context: &Context,
        name: &str,
    ) -> impl Iterator<Item = (&'a Subject, &'a Arc<Versions>)> + use<'a> {
        let start = format!("{}{name}", context.qualifier());
        let found = seek::from(&self.subjects, &start);
        let context = context.clone();
        found
            .take_while(move |(subject, _)| subject.as_str().starts_with(&start))
            .filter(move |(subject, _)| subject.context() == context)
    }

    /// The versions of a subject, including soft-deleted versions. Returns `None` if there are none.
    pub(crate) fn subject(&self, subject: &Subject) -> Option<&Versions> {
        self.subjects.get(subject).map(|versions| &**versions)
    }

    /// The versions of a subject, oldest first.
    pub(crate) fn versions(
        &self,
        subject: &Subject,
        visibility: Visibility,
    ) -> impl DoubleEndedIterator<Item = &Entry> {
        let entries = self.subject(subject).into_iter().flat_map(Versions::all);
        entries.filter(move |entry| visibility.includes(entry.deleted))
    }

    /// One version of a subject, even if it is soft-deleted.
    pub(crate) fn version(&self, subject: &Subject, version: Version) -> Option<&Entry> {
        self.subject(subject)?.get(version)
    }

    /// Whether the subject exists and matches `visibility`.
    pub(crate) fn has(&self, subject: &Subject, visibility: Visibility) -> bool {
        self.subject(subject).is_some_and(|versions| versions.is_visible(visibility))
    }

    /// The number of the subject's next version. The numbers of soft-deleted versions stay reserved.
    pub(crate) fn next_version(&self, subject: &Subject) -> Option<Version> {
        let last = self.versions(subject, Visibility::All).next_back();
        last.map_or(Some(Version::FIRST), |entry| entry.version.next())
    }

    /// The default context, and the contexts that have subjects or a `CONTEXT` record, sorted.
    pub(crate) fn contexts(&self) -> Vec<Context> {
        let known =
            self.contexts.into_iter().filter(|(_, context_state)| context_state.declared || context_state.subjects > 0);
        let others = known.map(|(context, _)| context.clone()).filter(|context| !context.is_default());
        std::iter::once(Context::DEFAULT).chain(others).collect()
    }

    /// Whether the context has a `CONTEXT` record.
    pub(crate) fn is_declared(&self, context: &Context) -> bool {
        self.contexts.get(context).is_some_and(|context_state| context_state.declared)
    }

    pub(crate) fn schema(&self, context: &Context, id: SchemaId) -> Option<&Arc<Content>> {
        self.schemas.get(&(context.clone(), id))
    }

    /// The id of this schema in a context. If another registry assigned several ids, returns the lowest.
    ///
    /// The identity hash alone is not enough, because the same text can be a schema of two types.
    pub(crate) fn id_of(&self, context: &Context, content: &Content) -> Option<SchemaId> {
        let ids = self.ids_of(content.identity()).filter(|(of, _)| *of == context).map(|(_, id)| id);
        ids.into_iter().find(|id| self.schema(context, *id).is_some_and(|known| **known == *content))
    }

    /// The ids of the schemas with this identity (GUID), by context.
    pub(crate) fn ids_of(&self, identity: Identity) -> impl Iterator<Item = (&Context, SchemaId)> {
        self.index.ids(identity)
    }

    /// The versions that have this schema id, with their subjects, sorted.
    pub(crate) fn uses<'a>(
        &'a self,
        context: &Context,
        id: SchemaId,
    ) -> impl Iterator<Item = (&'a Subject, &'a Entry)> {
        let uses = self.index.uses(context, id);
        uses.filter_map(|(subject, version)| Some((subject, self.version(subject, version)?)))
    }

    /// The versions that reference the given version, with their subjects, sorted.
    pub(crate) fn referrers<'a>(
        &'a self,
        subject: &Subject,
        version: Version,
    ) -> impl Iterator<Item = (&'a Subject, &'a Entry)> {
        let referrers = self.index.referrers(subject, version);
        referrers.filter_map(|(subject, version)| Some((subject, self.version(subject, version)?)))
    }

    /// The highest id that any record of the log has in a context.
    pub(crate) fn highest_id(&self, context: &Context) -> Option<SchemaId> {
        self.contexts.get(context)?.highest_id
    }

    /// The `HighestIds` record to write with `removals`, so that no id is reused after compaction. Returns `None` if
    /// the log retains the highest ids anyway.
    pub(crate) fn highest_ids_without(&self, removals: &[Record]) -> Option<Record> {
        let removed = removals.iter().filter_map(|record| match record {
            Record::Schema { subject, version, .. } => Some((subject.context(), self.version(subject, *version)?.id)),
            _ => None,
        });
        let is_highest = |(context, id): &(Context, SchemaId)| {
            self.contexts.get(context).is_some_and(|context_state| {
                context_state.highest_id == Some(*id) && context_state.recorded_id != Some(*id)
            })
        };
        let newly_removed: BTreeMap<_, _> = removed.filter(is_highest).collect();
        if newly_removed.is_empty() {
            return None;
        }
        // The new record replaces the previous record, so it must cover all contexts.
        let known = self
            .contexts
            .into_iter()
            .filter_map(|(context, context_state)| Some((context.clone(), context_state.recorded_id?)));
        Some(Record::HighestIds(known.chain(newly_removed).collect()))
    }

    /// The id for the next new schema in a context, or `None` if the ids are exhausted.
    pub(crate) fn next_id(&self, context: &Context) -> Option<SchemaId> {
        self.highest_id(context).map_or(Some(SchemaId::FIRST), SchemaId::next)
    }

    /// The configuration of exactly this scope, without inheritance.
    pub(crate) fn config(&self, scope: &Scope) -> Option<&Config> {
        self.configs.get(scope).map(|config| &**config)
    }

    /// The mode of exactly this scope, without inheritance.
    pub(crate) fn mode(&self, scope: &Scope) -> Option<Mode> {
        self.modes.get(scope).copied()
    }

    /// The subject scopes within `scope` that have a mode.
    pub(crate) fn modes_within<'a>(&'a self, scope: &'a Scope) -> impl Iterator<Item = &'a Scope> {
        let subjects = self.modes.into_iter().map(|(scope_with_mode, _)| scope_with_mode);
        subjects
            .filter(move |scope_with_mode| matches!(scope_with_mode, Scope::Subject(subject) if scope.covers(subject)))
    }

    /// Resolves an alias: returns the `alias` in this subject's configuration, or else this subject.
    pub(crate) fn target(&self, subject: &Subject) -> Subject {
        let alias = self.config(&Scope::Subject(subject.clone())).and_then(|config| config.alias.as_deref());
        let target = alias.filter(|alias| !alias.is_empty());
        let target = target.and_then(|alias| Subject::within(&subject.context(), alias).ok());
        target.unwrap_or_else(|| subject.clone())
    }

    pub(crate) fn aliases_of<'a>(&'a self, subject: &'a Subject) -> impl Iterator<Item = &'a Subject> {
        self.index.aliases(subject)
    }

    pub(crate) fn size(&self) -> Size {
        self.size
    }
}
