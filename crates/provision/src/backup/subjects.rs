//! Reads every version of the subjects of a registry, or fails.
//!
//! The lists of subjects and of their versions say what exists and what is soft-deleted, because all registries agree
//! on those. `GET /schemas` only saves requests for the contents of versions, and names the aliases.

use std::collections::BTreeMap;

use schema::internal::CollectMap as _;

use super::inventory::SubjectInventory;
use crate::client::registry::Client;
use crate::client::registry::concurrency::try_concurrently;
use crate::client::registry::id_scan::{FAR, IdsByVersion, NEAR};
use crate::client::registry::listing::Pages;
use crate::client::registry::wire::{Config, Listing, Refusal, SchemaVersion, Scope};

/// The versions of the bulk listing, by subject and number.
type Prefetched = BTreeMap<String, BTreeMap<u32, SchemaVersion>>;

/// What the registry returns for one subject.
struct Contents {
    config: Config,
    versions: Vec<SchemaVersion>,
    /// The versions that it lists but does not return, each with whether it is soft-deleted.
    withheld: Vec<(u32, bool)>,
}

impl Client {
    /// Reads the settings and the versions of the subjects that start with `prefix`, and of their aliases.
    pub(super) fn every_subject(&self, prefix: &str) -> Result<SubjectInventory, Refusal> {
        let listing = Listing { prefix: Some(prefix), deleted: true, aliases: true, latest_only: false };
        let names = self.subject_pages(listing)?;
        let (mut prefetched, mut wanted) = (Prefetched::new(), names.entries.clone());
        let listed = match self.schemas(listing) {
            Err(refusal) if refusal.is_unknown_request() || refusal.is_absent() => Vec::new(),
            response => response?,
        };
        for mut version in listed {
            // Most aliases have no versions of their own, so no subject listing includes them.
            wanted.append(&mut version.aliases);
            wanted.push(version.subject.clone());
            prefetched.entry(version.subject.clone()).or_default().insert(version.version, version);
        }
        wanted.sort_unstable();
        wanted.dedup();
        let read = try_concurrently(&wanted, |name| self.contents(name, prefetched.get(name)))?;
        let mut subjects: BTreeMap<&String, Contents> = read.into_iter().collect_map();
        self.complete(listing, &names, &mut subjects)?;
        subjects.retain(|_, subject| !subject.versions.is_empty() || subject.config.alias.is_some());
        Ok(subjects.into_iter().map(|(name, subject)| (name.clone(), (subject.config, subject.versions))).collect_map())
    }

    fn contents(&self, name: &str, prefetched: Option<&BTreeMap<u32, SchemaVersion>>) -> Result<Contents, Refusal> {
        let config = self.config(Scope::Subject(name))?.unwrap_or_default();
        let states = if config.alias.as_ref().is_some_and(|target| !target.is_empty()) {
            self.states_behind_alias(name, prefetched)?
        } else {
            self.deletion_states(name)?
        };
        let mut contents = Contents { config, versions: Vec::new(), withheld: Vec::new() };
        for (version, deleted) in states {
            let found = match prefetched.and_then(|versions| versions.get(&version)) {
                Some(found) => Some(found.clone()),
                None => self.version(name, version, true)?.filter(|found| !found.schema.is_empty()),
            };
            match found {
                Some(found) => {
                    contents.versions.push(SchemaVersion { subject: name.into(), version, deleted, ..found });
                }
                None => contents.withheld.push((version, deleted)),
            }
        }
        Ok(contents)
    }

    /// Requests for an alias are answered for its target, so only the bulk listing has the alias's own versions. The
    /// registries that have aliases filter it correctly.
    fn states_behind_alias(
        &self,
        name: &str,
        prefetched: Option<&BTreeMap<u32, SchemaVersion>>,
    ) -> Result<BTreeMap<u32, bool>, Refusal> {
        let Some(all) = prefetched else { return Ok(BTreeMap::new()) };
        let live = self.schemas(Listing { prefix: Some(name), ..Listing::default() })?;
        let is_live = |number: u32| live.iter().any(|found| found.subject == name && found.version == number);
        Ok(all.keys().map(|number| (*number, !is_live(*number))).collect_map())
    }

    /// Reads the withheld versions by id. If the lists may be incomplete, checks that the ids name nothing else.
    fn complete(
        &self,
        listing: Listing<'_>,
        names: &Pages<String>,
        subjects: &mut BTreeMap<&String, Contents>,
    ) -> Result<(), Refusal> {
        let is_doubtful = |(name, subject): (&&String, &Contents)| {
            !subject.withheld.is_empty() || (subject.versions.is_empty() && names.entries.binary_search(name).is_ok())
        };
        if names.is_whole && !subjects.iter().any(is_doubtful) {
            return Ok(());
        }
        let scan = |reach| self.scan_ids(subjects.values().flat_map(|it| &it.versions).map(|it| it.id), reach);
        let mut scanned = scan(NEAR)?;
        let is_missed = |(name, subject): (&&String, &Contents)| {
            subject.withheld.iter().any(|(number, _)| !scanned.contains_key(&((*name).clone(), *number)))
        };
        if subjects.iter().any(is_missed) || (!names.is_whole && names.has_round_length()) {
            scanned = scan(FAR)?;
        }
        self.require_listed(listing, &subjects.keys().map(|name| (*name).clone()).collect::<Vec<_>>(), &scanned)?;
        for (name, subject) in subjects {
            for (version, deleted) in std::mem::take(&mut subject.withheld) {
                subject.versions.push(SchemaVersion { deleted, ..self.scanned_version(name, version, &scanned)? });
            }
            subject.versions.sort_by_key(|version| version.version);
            // Karapace lists a subject that has only settings, but then no id names it.
            if subject.versions.is_empty()
                && let Some(((_, version), ids)) =
                    scanned.range(((*name).clone(), 0)..=((*name).clone(), u32::MAX)).next()
                && self.is_schema(ids)?
            {
                return Err(withheld(name, *version));
            }
        }
        Ok(())
    }

    fn scanned_version(&self, subject: &str, version: u32, scanned: &IdsByVersion) -> Result<SchemaVersion, Refusal> {
        let ids = scanned.get(&(subject.to_owned(), version)).filter(|ids| ids.len() == 1);
        let found = ids.and_then(|ids| ids.first()).map(|id| self.schema(*id)).transpose()?.flatten();
        let found = found.ok_or_else(|| withheld(subject, version))?;
        Ok(SchemaVersion { subject: subject.to_owned(), version, ..found })
    }
}

fn withheld(subject: &str, version: u32) -> Refusal {
    Refusal::other(format!(
        "it has version {version} of subject `{subject}` but does not return it, so the result would be incomplete; \
         try again, and if this persists, check that the credentials may read the subject"
    ))
}
