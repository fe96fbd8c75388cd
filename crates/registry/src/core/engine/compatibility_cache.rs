//! Caches successful compatibility checks, so that the log writer does not repeat the check of a dry run.
//!
//! The document cache returns the same `Arc` for the same schema, so a comparison is identified by the addresses of its
//! documents. Failed checks are not cached, because those requests do not reach the writer.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use schema::Document;
use schema::compatibility::{Level, Policy};

/// The maximum number of documents in all cached comparisons.
const MAX_DOCUMENTS: usize = 16 * 1024;

/// The maximum number of cached comparisons. Larger than the number of requests in one transaction.
const MAX_COMPARISONS: usize = 1024;

/// The comparisons that succeeded, oldest first.
#[derive(Debug, Default)]
pub(super) struct CompatibilityCache(Mutex<CacheEntries>);

#[derive(Debug, Default)]
struct CacheEntries {
    comparisons: VecDeque<Comparison>,
    document_count: usize,
}

/// The inputs of a compatibility check. Weak pointers let a document be dropped, but prevent the reuse of its address.
#[derive(Clone, Debug)]
pub(super) struct Comparison {
    /// The new schema, followed by the earlier versions.
    documents: Vec<Weak<Document>>,
    level: Level,
    policy: Policy,
}

impl Comparison {
    pub(super) fn new(new: &Arc<Document>, older: &[Arc<Document>], level: Level, policy: Policy) -> Self {
        let documents = std::iter::once(new).chain(older).map(Arc::downgrade).collect();
        Self { documents, level, policy }
    }

    fn is_same(&self, other: &Self) -> bool {
        let pairs = || self.documents.iter().zip(&other.documents);
        (self.level, self.policy, self.documents.len()) == (other.level, other.policy, other.documents.len())
            && pairs().all(|(one, other)| Weak::ptr_eq(one, other))
    }
}

impl CompatibilityCache {
    fn lock(&self) -> MutexGuard<'_, CacheEntries> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this comparison succeeded recently.
    pub(super) fn contains(&self, comparison: &Comparison) -> bool {
        self.lock().comparisons.iter().rev().any(|one| one.is_same(comparison))
    }

    /// Records a successful comparison, and evicts the oldest comparisons if the cache is full.
    pub(super) fn insert(&self, comparison: Comparison) {
        let mut entries = self.lock();
        entries.document_count += comparison.documents.len();
        entries.comparisons.push_back(comparison);
        while (entries.document_count > MAX_DOCUMENTS || entries.comparisons.len() > MAX_COMPARISONS)
            && let Some(oldest) = entries.comparisons.pop_front()
        {
            entries.document_count -= oldest.documents.len();
        }
    }

    #[cfg(test)]
    pub(super) fn count(&self) -> usize {
        self.lock().comparisons.len()
    }
}

#[cfg(test)]
mod tests {
    use schema::{Format, Source, Strictness};

    use super::*;

    fn document() -> Arc<Document> {
        let source = Source { format: Format::Avro, text: "\"int\"".into(), references: Vec::new() };
        Arc::new(Document::parse(&source, Strictness::Strict).document.unwrap())
    }

    #[test]
    fn a_hit_requires_the_same_documents_level_and_policy() {
        let (cache, [new, old, other]) = (CompatibilityCache::default(), [document(), document(), document()]);
        let of = |older: &[&Arc<Document>], level, policy| {
            let older: Vec<_> = older.iter().copied().cloned().collect();
            Comparison::new(&new, &older, level, policy)
        };
        cache.insert(of(&[&old], Level::Backward, Policy::Strict));
        assert!(cache.contains(&of(&[&old], Level::Backward, Policy::Strict)));
        assert!(!cache.contains(&of(&[&old], Level::Full, Policy::Strict)));
        assert!(!cache.contains(&of(&[&old], Level::Backward, Policy::Lenient)));
        assert!(
            !cache.contains(&of(&[&other], Level::Backward, Policy::Strict)),
            "an equal text in another document must not hit"
        );
        assert!(!cache.contains(&of(&[&old, &other], Level::Backward, Policy::Strict)));
    }

    #[test]
    fn the_oldest_comparisons_are_evicted() {
        let (cache, document) = (CompatibilityCache::default(), document());
        let older = vec![Arc::clone(&document); MAX_DOCUMENTS / 2 - 1];
        let levels = [Level::Backward, Level::Forward, Level::Full];
        let of = |level| Comparison::new(&document, &older, level, Policy::Strict);
        for level in levels {
            cache.insert(of(level));
        }
        assert_eq!(levels.map(|level| cache.contains(&of(level))), [false, true, true]);
        let small = || Comparison::new(&document, &[], Level::None, Policy::Strict);
        (0..2 * MAX_COMPARISONS).for_each(|_| cache.insert(small()));
        assert_eq!(cache.count(), MAX_COMPARISONS);
    }
}
