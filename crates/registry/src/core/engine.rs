//! Parses and compares schemas, with bounded caches that all requests share.
//!
//! The engine holds only cached data: an eviction makes a request slower, but never changes its response.

mod references;
mod documents;
mod draft;
mod candidate;
mod compatibility_cache;
mod compare;
mod output_format;

use std::sync::Arc;

use quick_cache::sync::Cache;
use schema::Document;

pub(crate) use self::candidate::Candidate;
use self::compatibility_cache::CompatibilityCache;
pub(crate) use self::documents::Unparsed;
use self::documents::{CacheKey, Weigher};
pub(crate) use self::output_format::OutputFormat;
pub(crate) use self::references::resolve;

/// The approximate memory limit of the cache of parsed schemas.
const DOCUMENT_CACHE_BYTES: u64 = 16 * 1024 * 1024;

/// The caches of parsed schemas and of compatibility results.
pub(crate) struct Engine {
    documents: Cache<CacheKey, Arc<Document>, Weigher>,
    compatibility_cache: CompatibilityCache,
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine").field("documents", &self.documents.len()).finish_non_exhaustive()
    }
}

impl Default for Engine {
    fn default() -> Self {
        Self {
            documents: Cache::with_weighter(1_000, DOCUMENT_CACHE_BYTES, Weigher),
            compatibility_cache: CompatibilityCache::default(),
        }
    }
}

#[cfg(test)]
impl Engine {
    pub(in crate::core) fn cached_comparisons(&self) -> usize {
        self.compatibility_cache.count()
    }
}
