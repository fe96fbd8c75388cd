//! Lists subjects and versions completely, although registries disagree about pages.
//!
//! Confluent's registry may cap a page, so only an empty page ends a list. Karapace and older releases of the others
//! ignore `offset`, and Apicurio then cuts its lists without a sign. Such a list is not known to be whole: a caller
//! either asks for the entries that it misses, or looks for evidence of others with `id_scan`.

use std::collections::{BTreeMap, BTreeSet};

use serde::de::DeserializeOwned;
use topology::internal::ir::subject_context;

use super::concurrency::try_concurrently;
use super::id_scan::NEAR;
use super::wire::{Listing, Refusal, SchemaVersion};
use super::{Client, absent, encode};

/// The page size for schemas, which is Confluent's default maximum.
const SCHEMAS_PER_PAGE: usize = 1000;

/// The page size for names and numbers. Apicurio filters a page after it cuts it, so a small one could be empty.
const NAMES_PER_PAGE: usize = 100_000;

/// The most version numbers that are tried between the end of a list and the latest version.
const MAX_UNLISTED_VERSIONS: u32 = 10_000;

/// An entry of a list.
pub(crate) trait Entry: DeserializeOwned {
    const PER_PAGE: usize = NAMES_PER_PAGE;

    /// A subject and a number that no other entry of the list has.
    fn key(&self) -> (String, u32);
}

/// The entries of all pages of a list.
#[derive(Debug)]
pub(crate) struct Pages<T> {
    pub(crate) entries: Vec<T>,
    /// Whether the end of the list is certain. It is not if the registry ignores `offset`.
    pub(crate) is_whole: bool,
}

/// The subjects that a registry lists.
#[derive(Debug, Default)]
pub struct SubjectNames {
    /// The names, without the context of the client's URL.
    pub(crate) listed: BTreeSet<String>,
    /// Whether the registry may have others.
    is_partial: bool,
}

impl SubjectNames {
    /// Lists the live subjects.
    pub fn read(client: &Client) -> Result<Self, Refusal> {
        let Pages { entries, is_whole } = client.subject_pages(Listing::default())?;
        Ok(Self { listed: entries.into_iter().map(|name| client.unqualified(name)).collect(), is_partial: !is_whole })
    }

    /// Whether it takes a request to rule out that the subject exists.
    pub fn may_have(&self, subject: &str) -> bool {
        self.is_partial || self.listed.contains(subject)
    }
}

impl Client {
    /// The names of subjects, sorted. Fails if the registry is found to cut the list.
    pub fn subjects(&self, listing: Listing<'_>) -> Result<Vec<String>, Refusal> {
        let names = self.subject_pages(listing)?;
        if !names.is_whole && names.has_round_length() {
            self.require_listed(listing, &names.entries, &self.scan_ids([], NEAR)?)?;
        }
        Ok(names.entries)
    }

    pub(crate) fn subject_pages(&self, listing: Listing<'_>) -> Result<Pages<String>, Refusal> {
        let mut names: Pages<String> = self.pages("/subjects", &listing.query(), |_| false)?;
        // Karapace and Apicurio ignore the prefix.
        names.entries.retain(|name| listing.selects(name));
        names.entries.sort_unstable();
        Ok(names)
    }

    /// Lists the versions of the selected subjects, with their schemas, in bulk.
    ///
    /// Not every registry has this listing, and Karapace inverts its filter `deleted`. [`Client::archive`] is complete
    /// with all of them.
    pub fn schemas(&self, listing: Listing<'_>) -> Result<Vec<SchemaVersion>, Refusal> {
        self.schemas_up_to(listing, usize::MAX)
    }

    fn schemas_up_to(&self, listing: Listing<'_>, count: usize) -> Result<Vec<SchemaVersion>, Refusal> {
        let mut query = listing.query();
        query.extend(listing.latest_only.then(|| "latestOnly=true".to_owned()));
        query.extend(listing.aliases.then(|| "aliases=true".to_owned()));
        // Apicurio lists only the texts of schemas.
        let is_anonymous = |found: &[SchemaVersion]| found.iter().any(|it| it.version == 0 || it.schema.is_empty());
        let mut found = self.pages("/schemas", &query, |found| found.len() == count || is_anonymous(found))?.entries;
        if is_anonymous(&found) {
            return Err(Refusal {
                status: 501,
                ..Refusal::other("it lists schemas without their subjects".to_owned())
            });
        }
        found.retain(|it| it.aliases.iter().chain([&it.subject]).any(|name| listing.selects(name)));
        Ok(found)
    }

    /// The latest live versions of as many subjects as the registry lists in bulk, which may be none, by their
    /// unqualified names. The registry has `subjects` subjects.
    pub(crate) fn latest_in_bulk(&self, subjects: usize) -> BTreeMap<String, SchemaVersion> {
        let list = |deleted: bool| {
            let listing = Listing { latest_only: true, deleted, ..Listing::default() };
            // Missing subjects are requested one by one later, so an error can be ignored.
            let mut found = self.schemas_up_to(listing, subjects).unwrap_or_default();
            found.sort_by_key(|version| version.version);
            found.into_iter().map(|it| (self.unqualified(it.subject.clone()), it)).collect::<BTreeMap<_, _>>()
        };
        let mut latest = list(false);
        // Karapace lists a deleted version unless `deleted=true`, and the others only then. The registries that have
        // GUIDs mark such a version; otherwise it is live if both listings have it.
        if latest.values().any(|version| version.guid.is_none()) {
            let others = list(true);
            latest.retain(|name, version| others.get(name).is_some_and(|other| other.version == version.version));
        }
        latest.retain(|_, version| !version.deleted);
        latest
    }

    /// The versions of a subject, oldest first; empty if the subject does not exist.
    pub fn versions(&self, subject: &str, deleted: bool) -> Result<Vec<u32>, Refusal> {
        let pages = self.version_pages(subject, deleted, |_| false)?;
        // Apicurio pages within the first 500 versions.
        if pages.is_whole && !pages.has_round_length() {
            return Ok(pages.entries);
        }
        let latest = self.latest(subject)?.map_or(0, |latest| latest.version);
        self.with_unlisted(subject, pages.entries, latest, deleted)
    }

    /// The live versions of a subject whose latest version is known, which usually takes a single request.
    pub(crate) fn versions_up_to(&self, subject: &str, latest: u32) -> Result<Vec<u32>, Refusal> {
        let pages = self.version_pages(subject, false, |numbers| numbers.last() == Some(&latest))?;
        self.with_unlisted(subject, pages.entries, latest, false)
    }

    fn version_pages(
        &self,
        subject: &str,
        deleted: bool,
        is_whole: impl Fn(&[u32]) -> bool,
    ) -> Result<Pages<u32>, Refusal> {
        let (path, listing) =
            (format!("/subjects/{}/versions", encode(subject)), Listing { deleted, ..Listing::default() });
        let pages = absent(self.pages(&path, &listing.query(), is_whole))?;
        let mut pages = pages.unwrap_or(Pages { entries: Vec::new(), is_whole: true });
        pages.entries.sort_unstable();
        Ok(pages)
    }

    /// Completes a list that the registry may have cut, by trying the next numbers. Only deleted versions can follow
    /// the latest one.
    fn with_unlisted(
        &self,
        subject: &str,
        mut numbers: Vec<u32>,
        latest: u32,
        deleted: bool,
    ) -> Result<Vec<u32>, Refusal> {
        let Some(&last) = numbers.last() else { return Ok(numbers) };
        if latest.saturating_sub(last) > MAX_UNLISTED_VERSIONS {
            return Err(Refusal::other(format!(
                "it lists the versions of `{subject}` only up to {last} of {latest}; raise its limit on listings"
            )));
        }
        let end = if deleted { latest.max(last).saturating_add(MAX_UNLISTED_VERSIONS) } else { latest };
        for number in (last..=end).skip(1) {
            match self.version(subject, number, deleted)? {
                Some(found) if found.version == number => numbers.push(number),
                _ if number > latest => break,
                _ => {}
            }
        }
        Ok(numbers)
    }

    /// Every version of a subject, with whether it is soft-deleted. Not every registry marks such versions, so this
    /// compares two lists.
    pub(crate) fn deletion_states(&self, subject: &str) -> Result<BTreeMap<u32, bool>, Refusal> {
        let all = self.versions(subject, true)?;
        let Some(&last) = all.last() else { return Ok(BTreeMap::new()) };
        // A version that was registered between the two requests is live.
        let live = self.versions_up_to(subject, last)?.into_iter().map(|number| (number, false));
        Ok(all.into_iter().map(|number| (number, true)).chain(live).collect())
    }

    /// Fetches a list page by page, until a page has nothing new, or `is_whole` says that the list is complete.
    pub(crate) fn pages<T: Entry>(
        &self,
        path: &str,
        query: &[String],
        is_whole: impl Fn(&[T]) -> bool,
    ) -> Result<Pages<T>, Refusal> {
        let (mut entries, mut keys, mut offset) = (Vec::new(), BTreeSet::new(), 0);
        loop {
            let range = [format!("offset={offset}"), format!("limit={}", T::PER_PAGE)];
            let page: Vec<T> = match self.get(&format!("{path}?{}", [query, &range].concat().join("&"))) {
                // This must not pass for a missing list.
                Err(refusal) if offset > 0 && (refusal.is_absent() || refusal.is_unknown_request()) => {
                    return Ok(Pages { entries, is_whole: false });
                }
                response => response?,
            };
            let (is_empty, known) = (page.is_empty(), entries.len());
            offset += page.len();
            entries.extend(page.into_iter().filter(|entry| keys.insert(entry.key())));
            let is_whole = is_empty || is_whole(&entries);
            if is_whole || entries.len() == known {
                return Ok(Pages { entries, is_whole });
            }
        }
    }
}

/// The versions of a subject, oldest first, including the soft-deleted ones that the registry returns.
pub fn subject_history(client: &Client, subject: &str) -> Result<Vec<SchemaVersion>, Refusal> {
    let states = Vec::from_iter(client.deletion_states(subject)?);
    let found = try_concurrently(&states, |(number, deleted)| client.version(subject, *number, *deleted))?;
    Ok(found.into_iter().filter_map(|(&(_, deleted), found)| Some(SchemaVersion { deleted, ..found? })).collect())
}

/// The latest version of every live subject, sorted by name.
pub fn latest_versions(client: &Client) -> Result<Vec<SchemaVersion>, Refusal> {
    let names = client.subjects(Listing::default())?;
    let listed = client.latest_in_bulk(names.len());
    let found = try_concurrently(&names, |name| match listed.get(&client.unqualified(name.clone())) {
        Some(version) => Ok(Some(version.clone())),
        None => client.latest(name),
    })?;
    Ok(found.into_iter().filter_map(|(name, found)| Some(SchemaVersion { subject: name.clone(), ..found? })).collect())
}

impl<T> Pages<T> {
    /// Whether the length could be a limit that an operator has configured.
    pub(crate) fn has_round_length(&self) -> bool {
        !self.entries.is_empty() && self.entries.len().is_multiple_of(100)
    }
}

impl Listing<'_> {
    /// Whether a subject has the prefix of this listing.
    pub(crate) fn selects(&self, subject: &str) -> bool {
        let prefix = self.prefix.unwrap_or_default();
        let (context, start) = prefix.strip_prefix(":*:").map_or_else(|| subject_context(prefix), |start| ("", start));
        let (own_context, name) = subject_context(subject);
        subject.starts_with(prefix) || (name.starts_with(start) && (context.is_empty() || context == own_context))
    }

    fn query(&self) -> Vec<String> {
        let mut query = Vec::new();
        query.extend(self.prefix.map(|prefix| format!("subjectPrefix={}", encode(prefix))));
        query.extend(self.deleted.then(|| "deleted=true".to_owned()));
        query
    }
}

impl Entry for String {
    fn key(&self) -> (String, u32) {
        (self.clone(), 0)
    }
}

impl Entry for u32 {
    fn key(&self) -> (String, u32) {
        (String::new(), *self)
    }
}

impl Entry for SchemaVersion {
    const PER_PAGE: usize = SCHEMAS_PER_PAGE;

    fn key(&self) -> (String, u32) {
        (self.subject.clone(), self.version)
    }
}
