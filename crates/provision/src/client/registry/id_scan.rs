//! Finds versions by trying schema ids, for registries that do not list or return all of them by subject.
//!
//! Every registry tells which versions have an id, and assigns ids in sequence. Apicurio needs this twice: it returns
//! the schemas of a soft-deleted subject only by id, and before 3.2 it lists at most 1,000 subjects.

use std::collections::{BTreeMap, BTreeSet};

use topology::internal::ir::subject_context;

use super::Client;
use super::concurrency::try_concurrently;
use super::wire::{Listing, Refusal, SchemaVersion};

/// How many unused ids in a row end a scan.
pub(crate) const NEAR: u32 = 32;
/// The same, if there is reason to believe that versions are missing.
pub(crate) const FAR: u32 = 2000;

/// The ids of each subject and version. There are several if Apicurio has equal names in several groups.
pub(crate) type IdsByVersion = BTreeMap<(String, u32), BTreeSet<u32>>;

impl Client {
    /// Tries the first ids, the `known` ones, and the `reach` ids after each one that is in use.
    pub(crate) fn scan_ids(&self, known: impl IntoIterator<Item = u32>, reach: u32) -> Result<IdsByVersion, Refusal> {
        let (mut found, mut tried) = (IdsByVersion::new(), BTreeSet::new());
        let mut used: BTreeSet<u32> = known.into_iter().chain([1]).collect();
        while !used.is_empty() {
            let (mut ids, mut next) = (Vec::new(), 0);
            for id in std::mem::take(&mut used) {
                let end = id.saturating_add(reach);
                ids.extend((id.max(next)..=end).filter(|id| tried.insert(*id)));
                next = end;
            }
            for (&id, versions) in try_concurrently(&ids, |id| self.users_of(*id))? {
                for SchemaVersion { subject, version, .. } in versions {
                    let ids = found.entry((subject, version)).or_default();
                    used.extend(ids.is_empty().then_some(id));
                    ids.insert(id);
                }
            }
        }
        Ok(found)
    }

    fn users_of(&self, id: u32) -> Result<Vec<SchemaVersion>, Refusal> {
        match self.get(&format!("/schemas/ids/{id}/versions?deleted=true")) {
            Err(refusal) if refusal.is_absent() || refusal.is_unknown_request() || refusal.status == 403 => {
                Ok(Vec::new())
            }
            response => response,
        }
    }

    /// Fails if a scan has found a subject that belongs in a listing, but is not among its sorted `names`.
    pub(crate) fn require_listed(
        &self,
        listing: Listing<'_>,
        names: &[String],
        scanned: &IdsByVersion,
    ) -> Result<(), Refusal> {
        for ((subject, number), ids) in scanned {
            // A registry with contexts may answer with the id of another context.
            let is_elsewhere = !subject_context(&self.unqualified(subject.clone())).0.is_empty();
            if is_elsewhere || !listing.selects(subject) || names.binary_search(subject).is_ok() {
                continue;
            }
            // Apicurio also names artifacts of other groups, and those that are not schemas.
            if !self.versions(subject, listing.deleted)?.contains(number) || !self.is_schema(ids)? {
                continue;
            }
            // The subject may have been created since the listing.
            let again = self.subject_pages(listing)?.entries;
            if !again.iter().any(|name| self.unqualified(name.clone()) == self.unqualified(subject.clone())) {
                return Err(Refusal::other(format!(
                    "its list of subjects lacks `{subject}` and has no further pages, so the result would be \
                     incomplete; raise its limit on listings (`apicurio.ccompat.max-subjects` in Apicurio)"
                )));
            }
        }
        Ok(())
    }

    /// Whether one of these ids has a known schema format.
    pub(crate) fn is_schema(&self, ids: &BTreeSet<u32>) -> Result<bool, Refusal> {
        for id in ids {
            match self.schema(*id) {
                Ok(found) if found.as_ref().and_then(SchemaVersion::format).is_some() => return Ok(true),
                // Apicurio refuses content whose type it cannot tell.
                Ok(_) | Err(Refusal { status: 400 | 422, .. }) => {}
                Err(refusal) => return Err(refusal),
            }
        }
        Ok(false)
    }
}
