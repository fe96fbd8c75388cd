//! Secondary indexes, for the queries that would otherwise scan the whole state.

use immutable_chunkmap::map::Map;
use immutable_chunkmap::set::Set;
use schema::identity::Identity;

use super::NODE_SIZE;
use crate::core::names::{Context, SchemaId, Subject, Version};

#[derive(Clone, Default)]
pub(super) struct Index {
    /// Maps an identity hash to its id in each context.
    ids: Multimap<Identity, (Context, SchemaId)>,
    /// Maps an id to the versions that have it.
    uses: Multimap<(Context, SchemaId), (Subject, Version)>,
    /// Maps a version to the versions that reference it.
    referrers: Multimap<(Subject, Version), (Subject, Version)>,
    /// Maps a subject to its aliases.
    aliases: Multimap<Subject, Subject>,
}

impl Index {
    pub(super) fn ids(&self, identity: Identity) -> impl Iterator<Item = (&Context, SchemaId)> {
        self.ids.get(&identity).map(|(context, id)| (context, *id))
    }

    pub(super) fn add_id(&mut self, identity: Identity, context: Context, id: SchemaId) {
        self.ids.add(identity, (context, id));
    }

    pub(super) fn remove_id(&mut self, identity: Identity, context: Context, id: SchemaId) {
        self.ids.remove(&identity, &(context, id));
    }

    pub(super) fn uses(&self, context: &Context, id: SchemaId) -> impl Iterator<Item = (&Subject, Version)> + use<'_> {
        self.uses.get(&(context.clone(), id)).map(|(subject, version)| (subject, *version))
    }

    pub(super) fn add_use(&mut self, context: Context, id: SchemaId, subject: Subject, version: Version) {
        self.uses.add((context, id), (subject, version));
    }

    pub(super) fn remove_use(&mut self, context: Context, id: SchemaId, subject: Subject, version: Version) {
        self.uses.remove(&(context, id), &(subject, version));
    }

    pub(super) fn referrers(
        &self,
        subject: &Subject,
        version: Version,
    ) -> impl Iterator<Item = (&Subject, Version)> + use<'_> {
        self.referrers.get(&(subject.clone(), version)).map(|(subject, version)| (subject, *version))
    }

    pub(super) fn add_referrer(&mut self, to: (Subject, Version), from: (Subject, Version)) {
        self.referrers.add(to, from);
    }

    pub(super) fn remove_referrer(&mut self, to: &(Subject, Version), from: &(Subject, Version)) {
        self.referrers.remove(to, from);
    }

    pub(super) fn aliases<'a>(&'a self, subject: &'a Subject) -> impl Iterator<Item = &'a Subject> {
        self.aliases.get(subject)
    }

    pub(super) fn add_alias(&mut self, target: Subject, alias: Subject) {
        self.aliases.add(target, alias);
    }

    pub(super) fn remove_alias(&mut self, target: &Subject, alias: &Subject) {
        self.aliases.remove(target, alias);
    }
}

/// A sorted map from each key to one or more values.
///
/// A sorted set of pairs would be simpler, but `immutable_chunkmap` finds the start of a range by scanning all earlier
/// entries.
#[derive(Clone)]
struct Multimap<K: Ord + Clone, V: Ord + Clone>(Map<K, Values<V>, NODE_SIZE>);

/// Avoids allocating a set for the common case of a single value.
#[derive(Clone)]
enum Values<V: Ord + Clone> {
    One(V),
    Many(Set<V, NODE_SIZE>),
}

impl<K: Ord + Clone, V: Ord + Clone> Default for Multimap<K, V> {
    fn default() -> Self {
        Self(Map::default())
    }
}

impl<K: Ord + Clone, V: Ord + Clone> Multimap<K, V> {
    fn get(&self, key: &K) -> impl Iterator<Item = &V> + use<'_, K, V> {
        let (one, many) = match self.0.get(key) {
            None => (None, None),
            Some(Values::One(value)) => (Some(value), None),
            Some(Values::Many(values)) => (None, Some(values)),
        };
        one.into_iter().chain(many.into_iter().flatten())
    }

    fn add(&mut self, key: K, value: V) {
        let Some(values) = self.0.get_mut_cow(&key) else {
            self.0.insert_cow(key, Values::One(value));
            return;
        };
        match values {
            Values::One(one) if *one == value => {}
            Values::One(one) => {
                let mut many = Set::default();
                many.insert_cow(one.clone());
                many.insert_cow(value);
                *values = Values::Many(many);
            }
            Values::Many(many) => {
                many.insert_cow(value);
            }
        }
    }

    fn remove(&mut self, key: &K, value: &V) {
        let is_last = match self.0.get_mut_cow(key) {
            None => false,
            Some(Values::One(one)) => one == value,
            Some(Values::Many(many)) => {
                many.remove_cow(value);
                many.len() == 0
            }
        };
        if is_last {
            self.0.remove_cow(key);
        }
    }
}
